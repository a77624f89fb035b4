package install

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

const (
	checkPod = "hanse-names-check"
	// checkSeconds is the longest time for which the pod asks. The kubelet can take a minute and a half until it brings a changed configuration to CoreDNS, which reads it
	// within half a minute.
	checkSeconds = 180
)

// ErrNames is what an error is when pods get no answers for clusterset.local.
var ErrNames = errors.New("pods cannot resolve clusterset.local")

// CheckNames has a pod ask for a name of clusterset.local, as applications do, and returns an error that is ErrNames if there is no answer.
func (i *Installer) CheckNames(ctx context.Context) error {
	pod, err := i.checkingPod(ctx)
	if err != nil || pod == nil {
		return err
	}
	if err := i.endCheck(ctx, checkPod); err != nil {
		return err
	}
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(pod)
	if err != nil {
		return err
	}
	unstructured.RemoveNestedField(object, "status")
	pods := i.of("Pod", helm.Namespace)
	if _, err := pods.Apply(ctx, checkPod, &unstructured.Unstructured{Object: object}, metav1.ApplyOptions{FieldManager: Manager}); err != nil {
		return fmt.Errorf("run a pod that resolves clusterset.local: %w", err)
	}
	i.Say("checking that a pod can resolve clusterset.local")
	result := i.until(ctx, func() (bool, error) {
		now, err := i.Cluster.CoreV1().Pods(helm.Namespace).Get(ctx, checkPod, metav1.GetOptions{})
		if err != nil {
			return false, fmt.Errorf("get pod %s: %w", checkPod, err)
		}
		switch now.Status.Phase {
		case corev1.PodSucceeded:
			return true, nil
		case corev1.PodFailed:
			return false, fmt.Errorf("%w: %s", ErrNames, lastWords(now))
		default:
			return false, nil
		}
	})
	// It goes also when the caller has been interrupted.
	return errors.Join(result, i.endCheck(context.WithoutCancel(ctx), checkPod))
}

// endCheck deletes the pod, and returns when it is gone.
func (i *Installer) endCheck(ctx context.Context, pod string) error {
	now := int64(0)
	err := i.Cluster.CoreV1().Pods(helm.Namespace).Delete(ctx, pod, metav1.DeleteOptions{GracePeriodSeconds: &now})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("delete pod %s: %w", pod, err)
	}
	return i.awaitDeletion(ctx, Step{Kind: "Pod", Namespace: helm.Namespace, Name: pod})
}

// checkingPod returns a pod that is scheduled and started as those of the name server; nil where there is none.
func (i *Installer) checkingPod(ctx context.Context) (*corev1.Pod, error) {
	o, err := i.get(ctx, "Deployment", helm.Namespace, "hanse-dns")
	if err != nil || o == nil {
		return nil, err
	}
	var server struct {
		Spec struct {
			Template corev1.PodTemplateSpec `json:"template"`
		} `json:"spec"`
	}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &server); err != nil {
		return nil, fmt.Errorf("read Deployment hanse-dns: %w", err)
	}
	like := server.Spec.Template.Spec
	if len(like.Containers) == 0 {
		return nil, errors.New("the Deployment hanse-dns has no container")
	}
	seconds, no := int64(checkSeconds+60), false
	return &corev1.Pod{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"},
		ObjectMeta: metav1.ObjectMeta{
			Name: checkPod, Namespace: helm.Namespace, Labels: map[string]string{labelManagedBy: Manager, labelName: helm.Release, labelComponent: "names-check"},
		},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, ActiveDeadlineSeconds: &seconds, AutomountServiceAccountToken: &no, EnableServiceLinks: &no,
			SecurityContext: like.SecurityContext, ImagePullSecrets: like.ImagePullSecrets, Tolerations: like.Tolerations, NodeSelector: like.NodeSelector,
			PriorityClassName: like.PriorityClassName, RuntimeClassName: like.RuntimeClassName,
			Containers: []corev1.Container{{
				Name: "check", Image: like.Containers[0].Image, ImagePullPolicy: like.Containers[0].ImagePullPolicy, Command: like.Containers[0].Command,
				Args:      []string{"dns", "check", fmt.Sprintf("--wait=%ds", checkSeconds)},
				Resources: like.Containers[0].Resources, SecurityContext: like.Containers[0].SecurityContext,
				TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			}},
		},
	}, nil
}

// lastWords returns what a pod that has failed has said last.
func lastWords(pod *corev1.Pod) string {
	for _, c := range pod.Status.ContainerStatuses {
		if c.State.Terminated != nil && c.State.Terminated.Message != "" {
			lines := strings.Split(strings.TrimSpace(c.State.Terminated.Message), "\n")
			return strings.TrimPrefix(lines[len(lines)-1], "hanse: ")
		}
	}
	return strings.TrimPrefix(pod.Status.Reason+": "+pod.Status.Message, ": ")
}
