package policies

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/process"
)

// verdict is the federation's decision about one object.
type verdict struct {
	kind       string
	generation int64
	result     model.PolicyObjectResult
	// looked is true once it was asked which Envoys follow, programmed when all that are concerned do; else waiting says which do not.
	looked, programmed bool
	waiting            string
}

// tooMany is the reason for which an object is not sent, beside those of model.
const tooMany = "TooMany"

// tolerated is the number of failures that the objects' status does not show: the next node may take them.
const tolerated = 3

// mustSend reports whether it is time to send the objects.
func (k *Keeper) mustSend() bool {
	now := k.cfg.Clock.Now()
	if !k.readable() || now.Before(k.notBefore) {
		return false
	}
	return k.changed() || k.failures > 0 || !k.again.IsZero() && !now.Before(k.again) || k.outdated() || k.mayBeBypassed(now)
}

// mayBeBypassed reports whether it is time to ask again which requests the objects do not cover. That depends on other documents, so it is asked after any
// change of the federation's state, but seldom: every cluster with objects does so.
func (k *Keeper) mayBeBypassed(now time.Time) bool {
	if k.cfg.Federation.StateIndex() <= k.sentAt.index || now.Before(k.sentAt.time.Add(recheck)) {
		return false
	}
	for _, v := range k.verdicts {
		if v.result.Refused == "" && policy.Kind(v.kind).Coverable() {
			return true
		}
	}
	return false
}

// outdated reports whether the federation's state has changed so that the same objects may have another outcome: somebody has changed or deleted one of
// their documents, or may have given the cluster the right that an object lacked.
func (k *Keeper) outdated() bool {
	index := k.cfg.Federation.StateIndex()
	if index <= k.looked || index < k.answered {
		return false
	}
	k.looked = index
	for _, v := range k.verdicts {
		switch v.result.Refused {
		case "":
			if k.cfg.Federation.PolicyIndex(model.Ref{Kind: v.kind, Name: v.result.Document}) != v.result.Index {
				return true
			}
		case model.ObjectNotPermitted, model.ObjectConflicted:
			return true
		}
	}
	return false
}

// outgoing is an object that is about to be sent.
type outgoing struct {
	object
	kind string
}

// send brings all objects to the federation, and keeps its verdicts.
func (k *Keeper) send(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	began := k.cfg.Clock.Now()
	k.sentAt.time, k.sentAt.index = began, k.cfg.Federation.StateIndex()
	objects, set := k.collect(ctx)
	chosen, left := choose(objects)
	for _, o := range left {
		// Their documents stay as they are: it is not known which of them have one.
		set.Complete = slices.DeleteFunc(set.Complete, func(kind string) bool { return kind == o.kind })
	}
	for _, o := range chosen {
		set.Objects = append(set.Objects, model.PolicyObject{
			Kind: o.kind, Namespace: o.namespace, Name: o.name, Spec: o.spec, Scope: o.scope(),
		})
	}
	if len(set.Objects)+len(set.Complete)+len(set.Deleted) == 0 {
		k.done()
		k.judge(nil, nil, left)
		k.reportRejected(objects)
		return
	}
	answer, err := k.cfg.Federation.ApplyObjects(ctx, set)
	if err == nil && len(answer.Results) != len(chosen) {
		err = fmt.Errorf("the federation returned results for %d of %d objects", len(answer.Results), len(chosen))
	}
	now := k.cfg.Clock.Now()
	if err != nil {
		k.failed(err)
		k.notBefore = now.Add(k.retry.Next())
		return
	}
	k.done()
	// Most of the leader's time is left to others.
	k.notBefore = now.Add(max(rest, 4*now.Sub(began)))
	k.answered, k.looked = answer.Index, max(k.looked, answer.Index)
	for _, o := range set.Deleted {
		delete(k.kindOf(o.Kind).absence.gone, key{o.Namespace, o.Name})
	}
	k.judge(chosen, answer.Results, left)
	k.reportRejected(objects)
	k.reportLeft(answer.Left)
	k.looks.Reset()
	k.nextLook = now.Add(k.looks.Next())
}

// reportRejected reports the objects that are not in force. Their status says so too, but kubectl apply does not show it.
func (k *Keeper) reportRejected(objects []outgoing) {
	var list []model.SiteProblem
	for _, o := range objects {
		if r := k.verdicts[o.uid].result; r.Refused != "" {
			list = append(list, model.SiteProblem{
				Code: model.ProblemObjectRejected, Subject: path.Join("object", string(k.cfg.Cluster), o.kind, o.namespace, o.name),
				Text: fmt.Sprintf("%s %s/%s is not in force as written: %s", o.kind, o.namespace, o.name, r.Message),
			})
		}
	}
	k.cfg.Problems.Part("rejected").Set(list)
}

// reportLeft tells of documents that stay although their objects are gone.
func (k *Keeper) reportLeft(left []string) {
	if len(left) == 0 {
		k.report("left", "")
		return
	}
	k.report("left", fmt.Sprintf("%d policies remain although their Kubernetes objects were deleted: delete them with 'hanse delete', or grant this cluster permission; the first is %s", len(left), left[0]))
}

// failed records that no node has taken the objects.
func (k *Keeper) failed(err error) {
	k.failures++
	if k.failures < tolerated {
		return
	}
	k.unreachable = "no federation node is accepting the objects at the moment; previously accepted policies remain in effect"
	if code := status.Code(err); code == codes.InvalidArgument || code == codes.PermissionDenied {
		k.unreachable = status.Convert(err).Message()
	}
	k.report("send", k.unreachable)
	k.cfg.Logger.Debug("policy objects were not sent", "error", err)
}

// done records that the federation has the objects.
func (k *Keeper) done() {
	k.failures, k.unreachable = 0, ""
	k.retry.Reset()
	k.report("send", "")
	next := resend
	if k.unsettled {
		next = resend / 10
	}
	k.again = k.cfg.Clock.Now().Add(next)
}

// collect returns all objects, and a set that says which others are known to be gone. The definitions are read last: what went before was deleted, if they
// still stand.
func (k *Keeper) collect(ctx context.Context) ([]outgoing, model.PolicyObjects) {
	set := model.PolicyObjects{Cluster: k.cfg.Cluster, Objects: []model.PolicyObject{}}
	var objects []outgoing
	present, readable := map[*kind]map[key]bool{}, map[*kind]bool{}
	k.mu.Lock()
	for _, one := range k.kinds {
		present[one] = make(map[key]bool, len(one.objects))
		for _, o := range one.objects {
			objects, present[one][o.key] = append(objects, outgoing{o, string(one.Kind)}), true
		}
		readable[one], one.changed = one.seen, false
	}
	k.mu.Unlock()
	k.unsettled = false
	problem := ""
	for _, one := range k.kinds {
		if !readable[one] {
			continue
		}
		d, err := k.definition(ctx, one)
		if err != nil {
			problem, k.unsettled = "the policy CRDs cannot be read, so no policy is deleted: "+reasonOf(err, "get"), true
			continue
		}
		if one.absence.look(present[one], d, k.cfg.Clock.Now()) {
			set.Complete = append(set.Complete, string(one.Kind))
		} else {
			k.unsettled = true
		}
		for o := range one.absence.gone {
			set.Deleted = append(set.Deleted, model.PolicyObject{Kind: string(one.Kind), Namespace: o.namespace, Name: o.name})
		}
	}
	k.report("definitions", problem)
	return objects, set
}

// reasonOf returns why a request failed; it is the same for as long as the cause is.
func reasonOf(err error, verb string) string {
	if apierrors.IsForbidden(err) {
		return "grant the agent the verb " + verb + " on this resource, " +
			"as " + process.Installer() + " does"
	}
	return "the API server is not responding or rejects the request"
}

var definitions = schema.GroupVersionResource{Group: "apiextensions.k8s.io", Version: "v1", Resource: "customresourcedefinitions"}

// definition reads the state of a kind's definition.
func (k *Keeper) definition(ctx context.Context, one *kind) (definition, error) {
	d, err := k.cfg.Client.Resource(definitions).Get(ctx, one.Plural()+"."+policy.ObjectGroup, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return definition{}, nil
	}
	if err != nil {
		return definition{}, err
	}
	return definition{uid: d.GetUID(), created: d.GetCreationTimestamp().Time, ending: d.GetDeletionTimestamp() != nil}, nil
}

// choose returns the objects that are sent, and those that are too many or too large: the newest give way, and no namespace can take the room of others.
func choose(objects []outgoing) (chosen, left []outgoing) {
	slices.SortFunc(objects, func(a, b outgoing) int {
		return cmp.Or(a.created.Compare(b.created), strings.Compare(a.namespace, b.namespace), strings.Compare(a.name, b.name), strings.Compare(a.kind, b.kind))
	})
	number, bytes, all := map[string]int{}, map[string]int{}, 0
	for _, o := range objects {
		n, b := number[o.namespace]+1, bytes[o.namespace]+len(o.spec)
		if n > model.MaxNamespaceObjects || b > model.MaxNamespaceObjectBytes || len(chosen) == model.MaxObjects || all+len(o.spec) > model.MaxObjectBytes/2 {
			left = append(left, o)
			continue
		}
		number[o.namespace], bytes[o.namespace] = n, b
		all += len(o.spec)
		chosen = append(chosen, o)
	}
	return chosen, left
}

// judge keeps the verdicts about the objects that there are.
func (k *Keeper) judge(chosen []outgoing, results []model.PolicyObjectResult, left []outgoing) {
	before := k.verdicts
	k.verdicts = make(map[types.UID]*verdict, len(chosen)+len(left))
	for i, o := range chosen {
		v := &verdict{kind: o.kind, generation: o.generation, result: results[i]}
		if was := before[o.uid]; was != nil && was.result.Index == v.result.Index {
			v.looked, v.programmed, v.waiting = was.looked, was.programmed, was.waiting
		} else if was == nil {
			// An agent that has just started need not ask again.
			v.programmed = v.result.Refused == "" && o.status.follows(v)
		}
		k.verdicts[o.uid] = v
	}
	for _, o := range left {
		k.verdicts[o.uid] = &verdict{kind: o.kind, generation: o.generation, result: model.PolicyObjectResult{Refused: tooMany, Message: fmt.Sprintf(
			"at most %d policy objects totaling %d MiB are accepted per namespace, and %d per cluster, oldest first: delete some", model.MaxNamespaceObjects,
			model.MaxNamespaceObjectBytes>>20, model.MaxObjects)}}
	}
}

func (k *Keeper) kindOf(name string) *kind {
	return k.kinds[slices.IndexFunc(k.kinds, func(one *kind) bool { return string(one.Kind) == name })]
}
