package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/pods"
)

const (
	nodeComponent = "server"
	nodeSet       = "hanse-server"
)

// Groundwork is the part of a plan that starts no pod: namespaces, CRDs, service accounts and load balancers.
func (p Plan) Groundwork() Plan {
	return p.only(func(s Step) bool {
		return s.object != nil && (slices.Contains([]string{"Namespace", "CustomResourceDefinition", "ServiceAccount"}, s.Kind) || s.isBalancer())
	})
}

// Missing is the part of a plan that changes nothing that works: new objects, and load balancers without an address.
func (p Plan) Missing() Plan {
	return p.only(func(s Step) bool { return s.Action == Create || s.isBalancer() && !s.hasAddress })
}

// Nodes is the part of a plan that runs the federation nodes, without their own load balancers.
func (p Plan) Nodes() Plan {
	return p.only(func(s Step) bool {
		outgoing := s.object != nil && s.Kind == "NetworkPolicy" && s.Name == "hanse-outgoing"
		return outgoing || s.isOfNodes() && !s.isNodeBalancer()
	})
}

// NodeBalancer is the part of a plan with the n-th node's load balancer.
func (p Plan) NodeBalancer(n int) Plan {
	return p.only(func(s Step) bool { return s.isNodeBalancer() && s.Name == pods.NodePod(n) })
}

// WithoutNodes is the part of a plan that leaves the federation nodes as they are.
func (p Plan) WithoutNodes() Plan {
	return p.only(func(s Step) bool { return !s.isOfNodes() })
}

func (s Step) isOfNodes() bool {
	return s.object != nil && s.object.GetLabels()[labelComponent] == nodeComponent
}

func (s Step) isNodeBalancer() bool { return s.isBalancer() && strings.HasPrefix(s.Name, nodeSet+"-") }

func (s Step) isBalancer() bool {
	if s.Kind != "Service" || s.object == nil {
		return false
	}
	kind, _, _ := unstructured.NestedString(s.object.Object, "spec", "type")
	return kind == "LoadBalancer"
}

// nodeSet returns the planned StatefulSet of the federation nodes.
func (p Plan) nodeSet() (*unstructured.Unstructured, error) {
	for _, s := range p.Steps {
		if s.Kind == "StatefulSet" && s.Name == nodeSet && s.object != nil {
			return s.object, nil
		}
	}
	return nil, errors.New("the chart's values run no federation node")
}

// AwaitBalancers waits until each load balancer of a plan has an address, and returns those of the federation nodes, in their order.
func (i *Installer) AwaitBalancers(ctx context.Context, p Plan) ([]string, error) {
	addresses := map[string]string{}
	for _, s := range p.only(Step.isBalancer).Steps {
		told := false
		err := i.untilRestoring(ctx, p.Groundwork(), func() (bool, error) {
			o, err := i.get(ctx, s.Kind, s.Namespace, s.Name)
			if addresses[s.Name] = balancerAddress(o); addresses[s.Name] == "" && err == nil && !told {
				told = true
				i.Say("waiting for the load balancer of Service %s", s.Name)
			}
			return addresses[s.Name] != "", err
		})
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, fmt.Errorf("%w: no load balancer has given Service %s an address: see kubectl --namespace %s describe service %[2]s; a cluster outside a "+
				"cloud needs a load balancer implementation, such as MetalLB or cloud-provider-kind, and the ServiceLB of k3s a free port for each Service",
				ErrLate, s.Name, s.Namespace)
		}
		if err != nil {
			return nil, err
		}
		i.Say("Service %s is at %s", s.Name, addresses[s.Name])
	}
	var nodes []string
	for n := 0; addresses[pods.NodePod(n)] != ""; n++ {
		nodes = append(nodes, addresses[pods.NodePod(n)])
	}
	return nodes, nil
}

// balancerAddress returns the first host:port of a Service's load balancer; empty if it has none.
func balancerAddress(service *unstructured.Unstructured) string {
	if service == nil || terminating(service) {
		return ""
	}
	ingress := firstOf(service.Object, "status", "loadBalancer", "ingress")
	ip, _ := ingress["ip"].(string)
	name, _ := ingress["hostname"].(string)
	if ip+name == "" {
		return ""
	}
	return net.JoinHostPort(cmp.Or(name, ip), fmt.Sprint(firstOf(service.Object, "spec", "ports")["port"]))
}

// firstOf returns the first object in a list; nil if there is none.
func firstOf(object map[string]any, path ...string) map[string]any {
	list, _, _ := unstructured.NestedSlice(object, path...)
	if len(list) == 0 {
		return nil
	}
	first, _ := list[0].(map[string]any)
	return first
}

// NodesReady reports whether so many federation nodes are ready, and no rollout is replacing them.
func (i *Installer) NodesReady(ctx context.Context, nodes int) (bool, error) {
	o, err := i.get(ctx, "StatefulSet", helm.Namespace, nodeSet)
	if err != nil || o == nil || terminating(o) {
		return false, err
	}
	current := number(o, "status", "observedGeneration") >= o.GetGeneration()
	return current && min(number(o, "status", "availableReplicas"), number(o, "status", "updatedReplicas")) >= int64(nodes), nil
}

// nodeClaims returns the PersistentVolumeClaims of the federation nodes.
func (i *Installer) nodeClaims(ctx context.Context) ([]unstructured.Unstructured, error) {
	selector := labelName + "=" + helm.Release + "," + labelComponent + "=" + nodeComponent
	claims, err := i.of("PersistentVolumeClaim", helm.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("list persistentvolumeclaims: %w", err)
	}
	return claims.Items, nil
}
