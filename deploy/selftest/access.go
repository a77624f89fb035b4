package selftest

import (
	"context"

	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"

	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// Access holds the clients of a cluster.
type Access struct {
	Objects dynamic.Interface
	Core    coreclient.CoreV1Interface
	// Send runs the client of a test pod, and returns its output.
	Send func(ctx context.Context, namespace, pod string, input []byte) ([]byte, error)
}

// Connect returns the clients of a cluster, without contacting it. Commands reach pods through the kubelet, as those of 'kubectl exec' do, because firewalls
// often keep the API server from pods' ports. The pods thus need no port that takes orders.
func Connect(config *rest.Config) (Access, error) {
	// A cluster's warnings about the pods' privileges are not the operator's to act on.
	config = rest.CopyConfig(config)
	config.WarningHandler = rest.NoWarnings{}
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return Access{}, err
	}
	clients, err := kubeclient.New(config)
	if err != nil {
		return Access{}, err
	}
	send := func(ctx context.Context, namespace, pod string, input []byte) ([]byte, error) {
		return clients.Exec(ctx, kubeclient.Command{
			Namespace: namespace, Pod: pod, Container: plan.Container,
			Args: []string{plan.Command, "send"}, Input: input,
		})
	}
	return Access{Objects: objects, Core: clients.CoreV1(), Send: send}, nil
}
