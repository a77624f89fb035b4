// Package pods owns an operator's access to the chart's federation nodes and agents through a Kubernetes API server.
//
// It runs hanse in their containers, where the admin sockets need no credential. The permission to exec into these
// pods is therefore the only one that it relies on.
package pods

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

const (
	nodePrefix   = "hanse-server-"
	nodeSelector = "app.kubernetes.io/name=hanse,app.kubernetes.io/component=server"
	agentLease   = "hanse-agent"
)

// Cluster is the access to one cluster.
type Cluster struct {
	*kubeclient.Clients
	// Warnings, unless nil, receives the warnings of commands.
	Warnings io.Writer
}

// Open returns the access to a context's cluster, without contacting it.
func Open(c kubeclient.Context) (Cluster, error) {
	config, err := c.Config()
	if err != nil {
		return Cluster{}, err
	}
	clients, err := kubeclient.New(config)
	return Cluster{Clients: clients}, err
}

// Nodes lists the pods of the federation nodes.
func (c Cluster) Nodes(ctx context.Context) ([]corev1.Pod, error) {
	// client-go would log a cancellation, which is normal when another cluster has responded first.
	quiet := klog.NewContext(ctx, klog.Logger{})
	list, err := c.CoreV1().Pods(model.SystemNamespace).List(quiet, metav1.ListOptions{LabelSelector: nodeSelector})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// NodePod returns the name of the n-th node's pod, which is also that of its Service.
func NodePod(n int) string { return nodePrefix + strconv.Itoa(n) }

// Ordinal returns the number of a node's pod.
func Ordinal(pod string) int {
	n, _ := strconv.Atoi(strings.TrimPrefix(pod, nodePrefix))
	return n
}

// Advertised returns the address that the chart value server.addresses has given a node's pod; empty without one.
func Advertised(pod metav1.Object) string {
	var flags struct{ Advertise string }
	text := pod.GetAnnotations()[fmt.Sprint("server.hanse.dev/node-", Ordinal(pod.GetName()))]
	if json.Unmarshal([]byte(text), &flags) != nil {
		return ""
	}
	return flags.Advertise
}

// InNode runs hanse beside the n-th federation node, and returns its output.
func (c Cluster) InNode(ctx context.Context, n int, input []byte, args ...string) ([]byte, error) {
	return c.run(ctx, NodePod(n), "server", input, args)
}

// InAgent runs hanse beside the active agent, and returns its output.
func (c Cluster) InAgent(ctx context.Context, args ...string) ([]byte, error) {
	lease, err := c.CoordinationV1().Leases(model.SystemNamespace).Get(ctx, agentLease, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("find the cluster's active agent: %w", err)
	}
	holder := lease.Spec.HolderIdentity
	if holder == nil || *holder == "" {
		return nil, process.WithCode(process.ExitUnavailable, errors.New("the cluster has no active agent"))
	}
	return c.run(ctx, *holder, "agent", nil, args)
}

func (c Cluster) run(ctx context.Context, pod, container string, input []byte, args []string) ([]byte, error) {
	out, err := c.Exec(ctx, kubeclient.Command{
		Namespace: model.SystemNamespace, Pod: pod, Container: container,
		Args: args, Input: input, Warnings: c.Warnings,
	})
	// client-go keeps only the text of the status with which the API server has denied an exec.
	if err != nil && strings.Contains(err.Error(), `resource "pods/exec"`) {
		err = process.WithCode(process.ExitDenied, err)
	}
	return out, err
}

// User returns the name under which the API server knows the operator.
func (c Cluster) User(ctx context.Context) (string, error) {
	review, err := c.AuthenticationV1().SelfSubjectReviews().
		Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return "", fmt.Errorf("ask the API server for your user name: %w", err)
	}
	return review.Status.UserInfo.Username, nil
}
