package kube

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// A pod whose sidecar is not registered must not count as a plain pod: requests would bypass the sidecar and its policies. EndpointSlices do not show sidecars,
// and a new agent has no memory of them, so the pods themselves are watched.

const (
	// allPods is the name of that kind.
	allPods = "pods"
	// serviceFlag and serviceVariable name the service that a sidecar serves.
	serviceFlag     = "--service"
	serviceVariable = "HANSE_SERVICE"
	// sidecarPatience is the age from which a pod's sidecar is expected to be registered.
	sidecarPatience = time.Minute
)

// sidecar describes a pod with a container that is given a token for the agent.
type sidecar struct {
	// service is the one that it serves, in the pod's namespace; empty if it only calls.
	service string
	// runningSince is zero unless the pod runs and is not being deleted.
	runningSince time.Time
	ready        bool
}

// sidecarOf returns the container of a pod that mounts a token with Hanse's audience, and that volume.
func sidecarOf(p *corev1.Pod) (corev1.Container, corev1.Volume, bool) {
	forAgent := func(s corev1.VolumeProjection) bool {
		return s.ServiceAccountToken != nil && s.ServiceAccountToken.Audience == model.TokenAudience
	}
	for _, v := range p.Spec.Volumes {
		if v.Projected == nil || !slices.ContainsFunc(v.Projected.Sources, forAgent) {
			continue
		}
		for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
			mounts := slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name })
			if mounts && slices.Contains(wordsOf(c), "proxy") {
				return c, v, true
			}
		}
	}
	return corev1.Container{}, corev1.Volume{}, false
}

// wordsOf splits a container's command line, which may be one argument of a shell.
func wordsOf(c corev1.Container) []string {
	return strings.Fields(strings.Join(slices.Concat(c.Command, c.Args), " "))
}

// servedBy returns the service that a sidecar's command line or environment names.
func servedBy(c corev1.Container) (service string) {
	variables := map[string]string{}
	for _, v := range c.Env {
		variables["$("+v.Name+")"] = v.Value
	}
	service, words := variables["$("+serviceVariable+")"], wordsOf(c)
	for i, word := range words {
		if value, ok := strings.CutPrefix(word, serviceFlag+"="); ok {
			service = value
		} else if word == serviceFlag && i+1 < len(words) {
			service = words[i+1]
		}
	}
	if value, isVariable := variables[service]; isVariable {
		return value
	}
	return strings.Trim(service, `"'`)
}

func readSidecar(p *corev1.Pod) (sidecar, bool) {
	c, _, ok := sidecarOf(p)
	if !ok {
		return sidecar{}, false
	}
	s := sidecar{service: servedBy(c), ready: slices.ContainsFunc(p.Status.Conditions, isReady)}
	if p.Status.Phase == corev1.PodRunning && p.DeletionTimestamp == nil && p.Status.StartTime != nil {
		s.runningSince = p.Status.StartTime.UTC()
	}
	return s, true
}

func isReady(c corev1.PodCondition) bool {
	return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
}

// Ready reports whether a pod with a proxy is ready; false unless pods are watched. It is true until they are listed,
// so that a slow API server does not make a new agent drop registrations.
func (s *Source) Ready(pod model.Pod) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unseen[allPods] || s.index.sidecars.held[objectKey{pod.Namespace, pod.Name}].ready
}

// sidecarSpec returns the part of a pod's spec that readSidecar reads.
func sidecarSpec(p *corev1.Pod) (spec corev1.PodSpec) {
	if c, v, ok := sidecarOf(p); ok {
		spec.Volumes = []corev1.Volume{v}
		spec.Containers = []corev1.Container{{Args: []string{"proxy", serviceFlag + "=" + servedBy(c)}, VolumeMounts: []corev1.VolumeMount{{Name: v.Name}}}}
	}
	return spec
}

// sidecarKinds returns the pods of all namespaces as a kind to watch, if that is wanted. Nothing waits for them if the agent may not see them.
func (s *Source) sidecarKinds() []kind {
	if !s.cfg.WatchPods {
		return nil
	}
	pods := s.cfg.Client.CoreV1().Pods(metav1.NamespaceAll)
	page := func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
		// For version 0 the API server ignores the limit, and all pods of a large cluster would be in memory at once.
		if o.ResourceVersion == "0" {
			o.ResourceVersion = ""
		}
		list, err := pods.List(ctx, o)
		for i := 0; err == nil && i < len(list.Items); i++ {
			stripPod(&list.Items[i])
		}
		return list, err
	}
	held := holders{s.index.sidecars, s.index.pods, s.index.isolation.pods}
	source := kubeclient.Source{Example: &corev1.Pod{}, List: page, Watch: pods.Watch}
	return []kind{{resource: allPods, source: source, held: held, optional: true}}
}

func (x *index) sidecarChanged(k objectKey, was, is *sidecar) {
	if was != nil && is != nil && was.service == is.service {
		return
	}
	for _, s := range []*sidecar{was, is} {
		if s != nil {
			x.touch(model.ServiceKey{Namespace: k.namespace, Name: s.service})
		}
	}
}

// plainOnly returns the slices of a service without the pods whose sidecars serve it.
func (x *index) plainOnly(k model.ServiceKey, all []slice) []slice {
	guarded := func(e endpoint) bool { return x.sidecars.held[objectKey{k.Namespace, e.pod}].service == k.Name }
	out := slices.Clone(all)
	for i, s := range out {
		if slices.ContainsFunc(s.endpoints, guarded) {
			out[i].endpoints = slices.DeleteFunc(slices.Clone(s.endpoints), guarded)
		}
	}
	return out
}

// Unregistered reports the pods that have run for a while with a sidecar that the agent does not know. It is given the names of workloads.
func (s *Source) Unregistered(registered func(workload string) bool) []model.SiteProblem {
	s.mu.Lock()
	var expected []objectKey
	before := s.cfg.Clock.Now().Add(-sidecarPatience)
	for k, pod := range s.index.sidecars.held {
		if k.namespace != s.cfg.SystemNamespace && !pod.runningSince.IsZero() && pod.runningSince.Before(before) {
			expected = append(expected, k)
		}
	}
	s.mu.Unlock()
	slices.SortFunc(expected, objectKey.compare)
	var out []model.SiteProblem
	for _, k := range expected {
		if id := model.PodWorkloadID(k.namespace, k.name); !registered(id) {
			out = append(out, model.SiteProblem{
				Code: model.ProblemProxyUnregistered, Subject: model.ProxySubject(s.cfg.Cluster, id),
				Text: fmt.Sprintf("the sidecar of pod %s/%s is not registered, so it gets no configuration: "+
					"check its log, or delete the pod", k.namespace, k.name),
			})
		}
	}
	return out
}
