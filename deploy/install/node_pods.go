package install

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/pods"
)

// NodePod is the state of a federation node's pod.
type NodePod struct {
	Ordinal int
	// Started is set once the container has run, also if it keeps crashing. Ready means that the node has a leader.
	Started, Ready bool
	// Outdated is set if the StatefulSet has a newer template.
	Outdated bool
	// Trouble is the reason why the pod does not run, if Kubernetes gives one.
	Trouble string

	uid types.UID
}

// NodePods returns the nodes' pods, except those that are being deleted. It returns none until the StatefulSet's
// controller has seen the last change.
func (i *Installer) NodePods(ctx context.Context) ([]NodePod, error) {
	set, err := i.get(ctx, "StatefulSet", helm.Namespace, nodeSet)
	if err != nil || set == nil || number(set, "status", "observedGeneration") < set.GetGeneration() {
		return nil, err
	}
	revision, _, _ := unstructured.NestedString(set.Object, "status", "updateRevision")
	list, err := i.podsOf(ctx, helm.Namespace, nodeComponent)
	var out []NodePod
	for _, pod := range list {
		if pod.DeletionTimestamp != nil {
			continue
		}
		ready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
		out = append(out, NodePod{
			Ordinal: pods.Ordinal(pod.Name), Started: pod.Status.Phase == corev1.PodRunning, Ready: ready,
			Outdated: pod.Labels["controller-revision-hash"] != revision, Trouble: whyNotReady(pod), uid: pod.UID,
		})
	}
	return out, err
}

// RestartNode deletes a node's pod, unless it has been replaced already.
func (i *Installer) RestartNode(ctx context.Context, pod NodePod) error {
	options := metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &pod.uid}}
	err := i.Cluster.CoreV1().Pods(helm.Namespace).Delete(ctx, pods.NodePod(pod.Ordinal), options)
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return err
}

// RefreshNode changes an annotation of a node's pod. The kubelet then mounts a changed Secret at once, and not within
// the next minute or two.
func (i *Installer) RefreshNode(ctx context.Context, pod NodePod, now time.Time) error {
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{"server.hanse.dev/refreshed":"%d"}}}`, now.Unix())
	_, err := i.Cluster.CoreV1().Pods(helm.Namespace).
		Patch(ctx, pods.NodePod(pod.Ordinal), types.MergePatchType, patch, metav1.PatchOptions{})
	return err
}
