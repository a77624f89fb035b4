package install

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

const imagePod = "hanse-image-check"

// CheckNodes returns an error if the operator's permissions, or the cluster's load balancers or storage, do not suffice for so many federation nodes. It changes nothing.
func (i *Installer) CheckNodes(ctx context.Context, p Plan, nodes int) error {
	var rights []right
	for _, resource := range []string{"secrets", "pods"} {
		for _, verb := range []string{"get", "create", "patch", "delete"} {
			rights = append(rights, right{verb, "", resource, helm.Namespace, ""})
		}
	}
	if err := i.check(ctx, rights); err != nil {
		return err
	}
	if err := i.checkBalancers(ctx, p); err != nil {
		return err
	}
	set, err := p.nodeSet()
	if err != nil {
		return err
	}
	claims, err := i.nodeClaims(ctx)
	if err != nil || len(claims) >= nodes {
		return err
	}
	class, _, _ := unstructured.NestedString(firstOf(set.Object, "spec", "volumeClaimTemplates"), "spec", "storageClassName")
	err = i.checkStorage(ctx, class, nodes-len(claims))
	if apierrors.IsForbidden(err) {
		i.Say("storage was not checked, because you may not list StorageClasses or PersistentVolumes")
		return nil
	}
	return err
}

// checkStorage looks for the StorageClass, which is the default one if its name is empty, or else for enough unclaimed volumes of that class.
func (i *Installer) checkStorage(ctx context.Context, class string, needed int) error {
	classes, err := i.of("StorageClass", "").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list storageclasses: %w", err)
	}
	var names []string
	for _, c := range classes.Items {
		if c.GetName() == class || class == "" && c.GetAnnotations()["storageclass.kubernetes.io/is-default-class"] == "true" {
			return nil
		}
		names = append(names, c.GetName())
	}
	volumes, err := i.of("PersistentVolume", "").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("list persistentvolumes: %w", err)
	}
	free := slices.DeleteFunc(volumes.Items, func(v unstructured.Unstructured) bool {
		has, _, _ := unstructured.NestedString(v.Object, "spec", "storageClassName")
		phase, _, _ := unstructured.NestedString(v.Object, "status", "phase")
		return has != class || phase != string(corev1.VolumeAvailable)
	})
	if len(free) >= needed {
		return nil
	}
	missing, remedy := "StorageClass "+class, "install a volume provisioner"
	if class == "" {
		missing = "default StorageClass"
	}
	if len(names) > 0 {
		remedy = "set server.persistence.storageClassName in --values to one of " + strings.Join(names, ", ")
	}
	return fmt.Errorf("there is no %s for the volumes of federation nodes: %s", missing, remedy)
}

// CheckImage runs the planned image of the federation nodes once, unless they have it already. An image that cannot run thus replaces no running pod.
func (i *Installer) CheckImage(ctx context.Context, p Plan) error {
	set, err := p.nodeSet()
	if err != nil {
		return err
	}
	running, err := i.get(ctx, "StatefulSet", helm.Namespace, nodeSet)
	image := containerOf(set)["image"]
	if err != nil || running != nil && containerOf(running)["image"] == image {
		return err
	}
	if err := i.endCheck(ctx, imagePod); err != nil {
		return err
	}
	if _, err := i.apply(ctx, Step{Kind: "Pod", Namespace: helm.Namespace, Name: imagePod, object: versionPod(set)}); err != nil {
		return err
	}
	i.Say("checking that image %s runs", image)
	result := i.awaitImage(ctx)
	return errors.Join(result, i.endCheck(context.WithoutCancel(ctx), imagePod))
}

func (i *Installer) awaitImage(ctx context.Context) error {
	why := ""
	err := i.until(ctx, func() (bool, error) {
		pod, err := i.Cluster.CoreV1().Pods(helm.Namespace).Get(ctx, imagePod, metav1.GetOptions{})
		if err != nil {
			return false, fmt.Errorf("get pod %s: %w", imagePod, err)
		}
		if image, reason := unpulled(*pod); reason != "" {
			return false, fmt.Errorf("the kubelet cannot pull image %s: check --image, and imagePullSecrets in --values: %s", image, reason)
		}
		if pod.Status.Phase == corev1.PodFailed {
			text := lastWords(pod)
			return false, fmt.Errorf("image %s does not run 'hanse version': %s", pod.Spec.Containers[0].Image, text)
		}
		why = whyNotReady(*pod)
		return pod.Status.Phase == corev1.PodSucceeded, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("%w: %s", ErrLate, strings.TrimSuffix("the pod that checks the image has not completed: "+why, ": "))
	}
	return err
}

func containerOf(workload *unstructured.Unstructured) map[string]any {
	return firstOf(workload.Object, "spec", "template", "spec", "containers")
}

// versionPod returns a pod that is scheduled like those of a workload, and prints the version of their image.
func versionPod(workload *unstructured.Unstructured) *unstructured.Unstructured {
	container := containerOf(workload)
	for _, key := range []string{"env", "ports", "volumeMounts", "startupProbe", "livenessProbe", "readinessProbe"} {
		delete(container, key)
	}
	container["args"] = []any{"version", "--client"}
	spec, _, _ := unstructured.NestedMap(workload.Object, "spec", "template", "spec")
	for _, key := range []string{"volumes", "affinity", "topologySpreadConstraints"} {
		delete(spec, key)
	}
	spec["containers"], spec["restartPolicy"] = []any{container}, string(corev1.RestartPolicyNever)
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Pod", "spec": spec, "metadata": map[string]any{"name": imagePod, "namespace": helm.Namespace},
	}}
}
