package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// Wait waits until everything that the plan runs is there and ready, and says how it goes. The agent is ready once the federation has let
// it in. When ctx ends, the error says what is missing, and why as far as the cluster tells.
// Objects of the plan that disappear meanwhile are created again.
func (i *Installer) Wait(ctx context.Context, p Plan) error {
	return i.WaitWhile(ctx, p, func() error { return nil })
}

// WaitWhile is Wait with a function that runs after each poll that finds something missing. Its error ends the wait.
func (i *Installer) WaitWhile(ctx context.Context, p Plan, meanwhile func() error) error {
	said, looks := map[string]progress{}, 0
	var missing []string
	err := i.untilRestoring(ctx, p, func() (bool, error) {
		var now []string
		looks++
		for _, s := range p.Steps {
			if s.Kind != "Deployment" && s.Kind != "StatefulSet" && s.Kind != "DaemonSet" || s.Action == Remove {
				continue
			}
			how, err := i.progress(ctx, s)
			if err != nil {
				return false, err
			}
			if !how.ready {
				now = append(now, how.text)
			}
			if i.Brief && looks <= quietLooks {
				how.text, _, _ = strings.Cut(how.text, " (")
				how.stage = how.text
			}
			if before, told := said[s.Name]; !told || before.stage != how.stage {
				said[s.Name] = how
				i.Say("%s", how.text)
			}
		}
		missing = now
		if len(missing) == 0 {
			return true, nil
		}
		return false, meanwhile()
	})
	if errors.Is(err, context.DeadlineExceeded) && len(missing) > 0 {
		return fmt.Errorf("%w:\n  %s\nKubernetes keeps retrying, and keeps the old pods meanwhile. Fix the cause, and run the command again",
			ErrLate, strings.Join(missing, "\n  "))
	}
	return err
}

// quietLooks is the number of polls in which brief progress omits causes. In every installation pods first wait for their volumes and for the agent.
const quietLooks = 20

// ErrLate is what an error is when something was not ready in time.
var ErrLate = errors.New("not ready in time")

// progress is how far a workload's rollout is.
type progress struct {
	text string
	// stage is the same for as long as text says nothing new, though in other words.
	stage string
	ready bool
}

func (i *Installer) progress(ctx context.Context, s Step) (progress, error) {
	o, err := i.get(ctx, s.Kind, s.Namespace, s.Name)
	if err != nil {
		return progress{}, err
	}
	if o == nil || terminating(o) {
		text := s.Name + ": deleted during the rollout"
		return progress{text: text, stage: text}, nil
	}
	if s.Kind == "DaemonSet" {
		return i.daemonProgress(ctx, o)
	}
	wanted := number(o, "spec", "replicas")
	there, available := number(o, "status", "updatedReplicas"), number(o, "status", "availableReplicas")
	current := number(o, "status", "observedGeneration") >= o.GetGeneration()
	if current && there == wanted && number(o, "status", "replicas") == wanted && available == wanted {
		text := fmt.Sprintf("%s: %d of %d ready", s.Name, available, wanted)
		return progress{text, text, true}, nil
	}
	if !current {
		there = 0
	}
	// The status does not tell which of the available pods are new. Former ones go last.
	former := min(available, max(0, number(o, "status", "replicas")-there))
	text := fmt.Sprintf("%s: %d of %d ready", s.Name, min(there, available-former), wanted)
	if former > 0 {
		text += fmt.Sprintf(", %d old still running", former)
	}
	if available-former >= wanted {
		return progress{text, text, false}, nil
	}
	return i.delayed(ctx, o, text)
}

// daemonProgress counts a DaemonSet as ready once a pod of its newest version is: a large cluster always has a node that is down.
func (i *Installer) daemonProgress(ctx context.Context, o *unstructured.Unstructured) (progress, error) {
	nodes := number(o, "status", "desiredNumberScheduled")
	ready := max(0, number(o, "status", "updatedNumberScheduled")+number(o, "status", "numberAvailable")-nodes)
	if number(o, "status", "observedGeneration") < o.GetGeneration() {
		ready = 0
	}
	if ready == 0 {
		return i.delayed(ctx, o, o.GetName()+": ready on no node yet")
	}
	return progress{fmt.Sprintf("%s: ready on %d of %d nodes", o.GetName(), ready, nodes), "ready", true}, nil
}

// delayed returns the progress of a workload that is not ready, with the cause if its pods show one.
func (i *Installer) delayed(ctx context.Context, o *unstructured.Unstructured, text string) (progress, error) {
	why, stage, err := i.trouble(ctx, o.GetNamespace(), o.GetLabels()[labelComponent])
	if why == "" {
		return progress{text, text, false}, err
	}
	return progress{text + " (" + why + ")", text + " (" + stage + ")", false}, err
}

func number(o *unstructured.Unstructured, path ...string) int64 {
	n, _, _ := unstructured.NestedInt64(o.Object, path...)
	return n
}

// trouble is what keeps the pods of a component from being ready, in the cluster's words; stage is as in progress.
func (i *Installer) trouble(ctx context.Context, namespace, component string) (why, stage string, err error) {
	list, err := i.podsOf(ctx, namespace, component)
	if err != nil {
		return "", "", err
	}
	for _, pod := range list {
		if image, why := unpulled(pod); why != "" {
			return fmt.Sprintf("%s: the kubelet cannot pull image %s: %s", pod.Name, image, why), "without " + image, nil
		}
		if why := whyNotReady(pod); why != "" {
			return pod.Name + ": " + why, pod.Name + ": " + why, nil
		}
		if message, stage := i.complaint(ctx, pod); message != "" {
			return pod.Name + ": " + message, pod.Name + ": " + stage, nil
		}
	}
	return "", "", nil
}

// podsOf lists the first pods of a component.
func (i *Installer) podsOf(ctx context.Context, namespace, component string) ([]corev1.Pod, error) {
	selector := labelName + "=" + helm.Release + "," + labelComponent + "=" + component
	list, err := i.Cluster.CoreV1().Pods(namespace).List(ctx, metav1.ListOptions{LabelSelector: selector, Limit: 100})
	if err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	return list.Items, nil
}

// complaint is what keeps a pod from being ready, by its events: what the agent in it last said that it waits for, or what the kubelet last complained of while it
// makes the containers, such as a Secret that is missing. Both are empty when there is nothing, or when it may not be read; stage is as in progress.
func (i *Installer) complaint(ctx context.Context, pod corev1.Pod) (message, stage string) {
	about := fields.Set{"involvedObject.uid": string(pod.UID)}
	events, err := i.Cluster.CoreV1().Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: about.String(), Limit: 100})
	if err != nil {
		return "", ""
	}
	last := corev1.Event{}
	for _, e := range events.Items {
		counts := e.ReportingController == agentName && e.Reason == "NotReady" || e.Type == corev1.EventTypeWarning && beingMade(pod)
		if counts && !timeOf(e).Before(timeOf(last)) {
			last = e
		}
	}
	if last.ReportingController == agentName {
		return last.Message, last.Message
	}
	// Some of the kubelet's messages have an ID in them that differs each time.
	return last.Message, last.Reason
}

// timeOf is when an event was last seen: the kubelet and the agent write that into different fields.
func timeOf(e corev1.Event) time.Time {
	if e.LastTimestamp.After(e.EventTime.Time) {
		return e.LastTimestamp.Time
	}
	return e.EventTime.Time
}

// beingMade reports whether the containers of a pod are being made.
func beingMade(pod corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Reason == "ContainerCreating"
	})
}

// whyNotReady is empty while a pod merely needs its time.
func whyNotReady(pod corev1.Pod) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason + ": " + c.Message
		}
	}
	for _, c := range pod.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil && !slices.Contains(underWay, w.Reason) {
			return strings.TrimSuffix(w.Reason+": "+w.Message, ": ")
		}
		if t := c.LastTerminationState.Terminated; t != nil && !c.Ready {
			why := fmt.Sprintf("last exit code %d", t.ExitCode)
			// The kubelet keeps the end of the log here. After a usage error, its last line only points to the help.
			message, _, _ := strings.Cut(t.Message, "\nsee 'hanse ")
			if lines := strings.Split(strings.TrimSpace(message), "\n"); lines[len(lines)-1] != "" {
				why += ": " + lines[len(lines)-1]
			}
			return fmt.Sprintf("%s: see kubectl --namespace %s logs --previous %s", why, pod.Namespace, pod.Name)
		}
	}
	return ""
}

// unpulled returns the image that a pod waits for in vain, and the kubelet's reason; both are empty if there is none.
func unpulled(pod corev1.Pod) (image, why string) {
	for _, c := range pod.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil && slices.Contains(noImage, w.Reason) {
			return c.Image, cmp.Or(w.Message, w.Reason)
		}
	}
	return "", ""
}

// noImage are the reasons for which a container waits that has no image. While the kubelet tries again, the first two take turns.
var noImage = []string{"ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull", "RegistryUnavailable", "SignatureValidationFailed"}

// underWay are the reasons for which a container waits that say nothing, or less than its last run does.
var underWay = []string{"ContainerCreating", "PodInitializing", "CrashLoopBackOff"}

// Gateways are the addresses that a load balancer has given this cluster's gateways; awaited is true until it has given any.
func (i *Installer) Gateways(ctx context.Context) (addresses []string, awaited bool, err error) {
	o, err := i.get(ctx, "Service", helm.Namespace, "hanse-gateway")
	if err != nil || o == nil {
		return nil, false, err
	}
	ingress, _, _ := unstructured.NestedSlice(o.Object, "status", "loadBalancer", "ingress")
	for _, at := range ingress {
		fields, _ := at.(map[string]any)
		for _, name := range []string{"ip", "hostname"} {
			if address, _ := fields[name].(string); address != "" {
				addresses = append(addresses, address)
			}
		}
	}
	kind, _, _ := unstructured.NestedString(o.Object, "spec", "type")
	return addresses, kind == "LoadBalancer" && len(addresses) == 0, nil
}

// ClosesIdle reports whether a gateway's address is that of a load balancer which closes connections without data, whatever TCP's keepalives do: a classic one
// of AWS. The names of its other ones have the region behind "elb".
func ClosesIdle(address string) bool {
	return strings.HasSuffix(address, ".elb.amazonaws.com") || strings.HasSuffix(address, ".elb.amazonaws.com.cn")
}

// NameServer is the address of the name server of clusterset.local, or empty.
func (i *Installer) NameServer(ctx context.Context) (string, error) {
	o, err := i.get(ctx, "Service", helm.Namespace, "hanse-dns")
	if err != nil || o == nil {
		return "", err
	}
	address, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP")
	return address, nil
}
