// Package netpol owns the table of Hanse's network flows, and the evaluation of Kubernetes NetworkPolicies: whether
// they allow a connection, and which of them deny a flow.
//
// It is pure. Where the result depends on the network plugin, as for IP blocks, Problems assumes that a connection is
// allowed.
package netpol

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Pod is a pod as NetworkPolicies select it.
type Pod struct {
	Namespace               string
	Labels, NamespaceLabels labels.Set
}

// port is a TCP or UDP port. Only a container's declared ports have names.
type port struct {
	number int32
	names  []string
	udp    bool
}

func (p port) protocol() corev1.Protocol {
	if p.udp {
		return corev1.ProtocolUDP
	}
	return corev1.ProtocolTCP
}

var tlsPort = port{number: capture.TLSPort}

// rule is an ingress or egress rule of a policy.
type rule struct {
	policy *networkingv1.NetworkPolicy
	peers  []networkingv1.NetworkPolicyPeer
	ports  []networkingv1.NetworkPolicyPort
}

// rulesOf returns the policies that isolate a pod in one direction, and their rules.
func rulesOf(
	all []networkingv1.NetworkPolicy, pod Pod, direction networkingv1.PolicyType,
) (policies []string, rules []rule) {
	for i := range all {
		p := &all[i]
		if p.Namespace != pod.Namespace || !slices.Contains(p.Spec.PolicyTypes, direction) || !selects(&p.Spec.PodSelector, pod.Labels) {
			continue
		}
		policies = append(policies, nameOf(p))
		if direction == networkingv1.PolicyTypeIngress {
			for _, r := range p.Spec.Ingress {
				rules = append(rules, rule{p, r.From, r.Ports})
			}
			continue
		}
		for _, r := range p.Spec.Egress {
			rules = append(rules, rule{p, r.To, r.Ports})
		}
	}
	return policies, rules
}

// lackingTLSPort returns the policies whose rules for the mesh allow peers at an application's port, while no rule
// allows them at the port of mTLS.
func (f filter) lackingTLSPort(forMesh func(rule) bool) (policies []string) {
	for _, r := range f.rules {
		allowed := func(o rule) bool { return o.covers(tlsPort) && o.includes(r) }
		if slices.ContainsFunc(r.ports, isApplicationPort) && !slices.ContainsFunc(f.rules, allowed) && forMesh(r) {
			policies = append(policies, nameOf(r.policy))
		}
	}
	return policies
}

func nameOf(p *networkingv1.NetworkPolicy) string { return p.Namespace + "/" + p.Name }

func isTCP(p networkingv1.NetworkPolicyPort) bool {
	return ptr.Deref(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
}

func isApplicationPort(p networkingv1.NetworkPolicyPort) bool {
	const dns = 53
	uncaptured := []int{dns, capture.HealthPort, agentPort}
	return isTCP(p) && p.Port != nil && !slices.Contains(uncaptured, p.Port.IntValue())
}

func (r rule) covers(target port) bool {
	return len(r.ports) == 0 || slices.ContainsFunc(r.ports, func(p networkingv1.NetworkPolicyPort) bool {
		switch {
		case ptr.Deref(p.Protocol, corev1.ProtocolTCP) != target.protocol():
			return false
		case p.Port == nil:
			return true
		case p.Port.Type == intstr.String:
			return slices.Contains(target.names, p.Port.StrVal)
		}
		return p.Port.IntVal <= target.number && target.number <= ptr.Deref(p.EndPort, p.Port.IntVal)
	})
}

// mayMatchAny reports whether a rule has peers that no selector limits.
func (r rule) mayMatchAny() bool {
	return len(r.peers) == 0 || slices.ContainsFunc(r.peers, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock != nil })
}

// names reports whether a rule's selectors match a pod.
func (r rule) names(pod Pod) bool {
	return slices.ContainsFunc(r.peers, func(p networkingv1.NetworkPolicyPeer) bool {
		inNamespace := p.NamespaceSelector == nil && pod.Namespace == r.policy.Namespace || selects(p.NamespaceSelector, pod.NamespaceLabels)
		return p.IPBlock == nil && inNamespace && (p.PodSelector == nil || selects(p.PodSelector, pod.Labels))
	})
}

// includes reports whether a rule is for all pods, or repeats each selector of another.
func (r rule) includes(other rule) bool {
	has := func(peer networkingv1.NetworkPolicyPeer) bool {
		return slices.ContainsFunc(r.peers, func(p networkingv1.NetworkPolicyPeer) bool { return reflect.DeepEqual(p, peer) })
	}
	if len(r.peers) == 0 || has(networkingv1.NetworkPolicyPeer{NamespaceSelector: &metav1.LabelSelector{}}) {
		return true
	}
	return len(other.peers) > 0 && !slices.ContainsFunc(other.peers, func(p networkingv1.NetworkPolicyPeer) bool { return p.IPBlock == nil && !has(p) })
}

// selects reports whether a selector matches labels; nil matches none. It runs for every pair of client and server, so
// it does not repeat the API server's validation, as metav1.LabelSelectorAsSelector does.
func selects(selector *metav1.LabelSelector, set labels.Set) bool {
	if selector == nil {
		return false
	}
	for key, want := range selector.MatchLabels {
		if value, exists := set[key]; !exists || value != want {
			return false
		}
	}
	for _, r := range selector.MatchExpressions {
		if !satisfies(set, r) {
			return false
		}
	}
	return true
}

func satisfies(set labels.Set, r metav1.LabelSelectorRequirement) bool {
	value, exists := set[r.Key]
	switch r.Operator {
	case metav1.LabelSelectorOpIn:
		return exists && slices.Contains(r.Values, value)
	case metav1.LabelSelectorOpNotIn:
		return !exists || !slices.Contains(r.Values, value)
	case metav1.LabelSelectorOpExists:
		return exists
	case metav1.LabelSelectorOpDoesNotExist:
		return !exists
	}
	return false
}
