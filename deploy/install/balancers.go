package install

import (
	"context"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// serviceLB is the prefix of the labels of k3s's load balancer. It runs a DaemonSet per Service, whose host ports are the Service's ports.
const serviceLB = "svccontroller.k3s.cattle.io/"

// checkBalancers reports what is known to keep a plan's new load balancers from getting an address. What the operator may not read is not checked.
func (i *Installer) checkBalancers(ctx context.Context, p Plan) error {
	balancers := p.only(func(s Step) bool { return s.isBalancer() && balancerClass(s.object) == "" })
	if balancers.Changes() == 0 {
		return nil
	}
	if i.isKind(ctx) {
		i.Say("kind has no load balancers: cloud-provider-kind or MetalLB must be running")
	}
	sets, err := i.of("DaemonSet", "").List(ctx, metav1.ListOptions{LabelSelector: serviceLB + "svcname"})
	if apierrors.IsForbidden(err) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("list daemonsets: %w", err)
	}
	if len(sets.Items) == 0 {
		return nil
	}
	return checkHostPorts(balancers, sets.Items)
}

func (i *Installer) isKind(ctx context.Context) bool {
	nodes, err := i.of("Node", "").List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil || len(nodes.Items) == 0 {
		return false
	}
	provider, _, _ := unstructured.NestedString(nodes.Items[0].Object, "spec", "providerID")
	return strings.HasPrefix(provider, "kind://")
}

// checkHostPorts rejects load balancers that share a port with each other, or with a DaemonSet of ServiceLB.
func checkHostPorts(balancers Plan, sets []unstructured.Unstructured) error {
	owners := map[string]string{}
	for _, set := range sets {
		namespace, name := set.GetLabels()[serviceLB+"svcnamespace"], set.GetLabels()[serviceLB+"svcname"]
		// A Service with a pool leaves its ports free on the other nodes.
		_, pooled, _ := unstructured.NestedString(set.Object, "spec", "template", "spec", "nodeSelector", serviceLB+"lbpool")
		if pooled || namespace == helm.Namespace {
			continue
		}
		containers, _, _ := unstructured.NestedSlice(set.Object, "spec", "template", "spec", "containers")
		for _, c := range containers {
			fields, _ := c.(map[string]any)
			if port := firstOf(fields, "ports"); port["protocol"] == "TCP" {
				owners[fmt.Sprint(port["hostPort"])] = namespace + "/" + name
			}
		}
	}
	for _, s := range balancers.Steps {
		port := fmt.Sprint(firstOf(s.object.Object, "spec", "ports")["port"])
		if owner, taken := owners[port]; taken {
			return fmt.Errorf("%w: the ServiceLB of k3s needs a different port for each Service, but %s and %s both have %s: pass --values a file with "+
				"{gateway: {service: {port: 7722}}, server: {loadBalancer: {port: 7700, consecutivePorts: true}}}, or with other free ports", helm.ErrValues, owner, s.Name, port)
		}
		owners[port] = s.Name
	}
	return nil
}

func balancerClass(service *unstructured.Unstructured) string {
	class, _, _ := unstructured.NestedString(service.Object, "spec", "loadBalancerClass")
	return class
}

// needsReplacing reports whether a step changes the immutable class of a load balancer that can be deleted: one that
// has no address yet, or that of a node, which 'hanse install' moves.
func (s Step) needsReplacing(found Found, there *unstructured.Unstructured) bool {
	expendable := !s.hasAddress || s.isNodeBalancer() && found.Record != ""
	return s.isBalancer() && expendable && balancerClass(there) != balancerClass(s.object)
}

// vacate deletes a step's object, and waits until its name is free.
func (i *Installer) vacate(ctx context.Context, s Step) error {
	if err := i.remove(ctx, s); err != nil {
		return err
	}
	return i.awaitDeletion(ctx, s)
}
