package kube

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

// request names a verb on a resource.
type request struct{ verb, resource string }

// trouble is the reason why a kind cannot be seen now. What was seen before stays in force.
type trouble struct {
	since time.Time
	// text names the cause and the remedy; it is the same for as long as the cause is.
	text string
	// detail is the newest error if the text does not say it all: it may differ each time.
	detail string
	// settled says that nobody waits for the kind: see the function of that name.
	settled bool
}

// troubleOf describes the failure of a request, and the remedy.
func troubleOf(r request, err error) (text, detail string) {
	switch {
	case errors.Is(err, kubeclient.ErrNotServed):
		return err.Error() + "; nothing is exported until then", ""
	case apierrors.IsForbidden(err) && strings.HasPrefix(r.resource, podsOf):
		return fmt.Sprintf("the agent may not list and watch %s: grant its ServiceAccount both verbs in a role, "+
			"as "+process.Installer()+" does; until then their pods use the cluster's identity", r.resource), ""
	case apierrors.IsForbidden(err) && r.resource == allPods:
		return "the agent may not list and watch pods: grant its ServiceAccount both verbs in a role, " +
			"as " + process.Installer() + " does, or start it with " +
			"--watch-pods=false; until then a pod whose sidecar is not registered is treated as a pod without a sidecar, and requests bypass the sidecar", ""
	case apierrors.IsForbidden(err):
		return fmt.Sprintf("the agent may not list and watch %s: grant its ServiceAccount both verbs in a role, "+
			"as "+process.Installer()+" does; until then the last known state is used", r.resource), ""
	case apierrors.IsUnauthorized(err):
		return "the API server rejects the agent's ServiceAccount token: check that the ServiceAccount still exists and that the clocks are in sync; until then the last known state is used", ""
	case apierrors.IsNotFound(err) && r.resource == gatewayapi.GatewayKind.String():
		return "the ingress is enabled, but the cluster has no definition of Gateways: install the CRDs of Gateway API", ""
	case apierrors.IsNotFound(err):
		return fmt.Sprintf("the API server does not serve %s: upgrade it, or enable the API", r.resource), ""
	}
	return "the API server is not responding, so the last known state is used: check that it is running and reachable from the agent's pod", err.Error()
}

// settled reports whether a kind that cannot be listed is not waited for: a cluster without the definition exports nothing.
func settled(k kind, err error) bool {
	return errors.Is(err, kubeclient.ErrNotServed) || undefined(k, err) || k.optional && (apierrors.IsNotFound(err) || apierrors.IsForbidden(err))
}

// silent reports whether an error is left out of the problems: what an optional kind helps with is known otherwise.
func silent(k kind, err error) bool {
	return k.silent && settled(k, err) || undefined(k, err) && !k.expected
}

func undefined(k kind, err error) bool { return k.custom && apierrors.IsNotFound(err) }

// troubleTexts lists each text once, sorted, with the time since when it is so.
func troubleTexts(all map[request]trouble) []string {
	first := map[string]trouble{}
	for _, t := range all {
		if was, ok := first[t.text]; !ok || t.since.Before(was.since) || t.since.Equal(was.since) && t.detail < was.detail {
			first[t.text] = t
		}
	}
	var out []string
	for _, text := range slices.Sorted(maps.Keys(first)) {
		t := first[text]
		line := fmt.Sprintf("%s (since %s)", text, t.since.UTC().Format(time.RFC3339))
		if t.detail != "" {
			line += ": " + t.detail
		}
		out = append(out, line)
	}
	return out
}

// unanswered says which of the Services that pods need to call other clusters are there, but have no pod that is ready.
func (x *index) unanswered() []string {
	var out []string
	for _, s := range []struct{ name, lost string }{
		{NameService, "names in clusterset.local do not resolve"},
		{EgressService, "pods without a sidecar cannot reach other clusters"},
	} {
		service := x.systemService(s.name)
		if _, there := x.services.held[objectKey{service.Namespace, service.Name}]; there && !x.answers(service) {
			out = append(out, fmt.Sprintf("no pod of Deployment %s is ready: %s", s.name, s.lost))
		}
	}
	return out
}

func (x *index) answers(k model.ServiceKey) bool {
	return slices.ContainsFunc(x.slicesOf(k), func(s slice) bool {
		return slices.ContainsFunc(s.endpoints, endpoint.open)
	})
}
