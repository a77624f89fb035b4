// Package switchover owns the judgement of a change of a FailoverPolicy's active cluster: whether it is possible, and which clusters may serve although
// their proxies have acknowledged it. It is pure.
package switchover

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// Facts are a policy, and the federation around it.
type Facts struct {
	Policy   policy.FailoverPolicy
	Policies []policy.FailoverPolicy
	Clusters []view.Cluster
	Services []view.Service
}

// Doubt is a reason why a cluster may not follow the policy.
type Doubt struct {
	Cluster model.ClusterName `json:"cluster"`
	Reason  string            `json:"reason"`
}

// Order returns the policy's entry.
func (f Facts) Order() policy.RegionOrder {
	o, _ := f.Policy.Spec.Fence()
	return o
}

func (f Facts) services() (out []model.ServiceKey) {
	for _, name := range f.Policy.Spec.Services {
		out = append(out, model.ServiceKey{Namespace: f.Policy.Spec.Namespace, Name: name})
	}
	return out
}

func (f Facts) offer(k model.ServiceKey, c model.ClusterName) (view.Offer, bool) {
	if at := slices.IndexFunc(f.Services, func(s view.Service) bool { return s.ServiceKey == k }); at >= 0 {
		for _, o := range f.Services[at].Offers {
			if o.Cluster == c {
				return o, true
			}
		}
	}
	return view.Offer{}, false
}

// Check returns why a cluster cannot become active; none stands for a pause. With force, it need not export the services.
func (f Facts) Check(to model.ClusterName, force bool) error {
	if f.Order().Active == "" {
		return fmt.Errorf(`FailoverPolicy %s has no active cluster: apply it with failover: [{from: "*", active: CLUSTER}] first`, f.Policy.Name)
	}
	if to != "" && !slices.ContainsFunc(f.Clusters, func(c view.Cluster) bool { return c.Name == to }) {
		return fmt.Errorf("there is no cluster %.64q: 'hanse cluster list' shows the members", to)
	}
	for _, k := range f.services() {
		if name, _ := route.PolicyFor(append(slices.Clip(f.Policies), f.Policy), k, model.Locality{}); name != f.Policy.Name {
			return fmt.Errorf("FailoverPolicy %s also names an active cluster for %s, and takes precedence: remove the service from one of them", name, k.Path())
		}
		if _, offered := f.offer(k, to); !offered && !force && to != "" && string(to) != f.Order().Active {
			return fmt.Errorf("cluster %s does not export %s: start it there, or use --force", to, k.Path())
		}
	}
	return nil
}

// Serves reports whether a cluster may have workloads of the services. Any of them may have missed an earlier, forced switchover.
func (f Facts) Serves(c model.ClusterName) bool {
	return string(c) == f.Order().Active || f.offers(c) || slices.ContainsFunc(f.Doubts(), func(d Doubt) bool { return d.Cluster == c })
}

// Undone reports whether agents follow a later version of a FailoverPolicy, which a recovery has lost. A stale status
// does not count: that of a lost cluster would outlast every switchover.
func Undone(name string, clusters []view.Cluster) bool {
	subject := model.PolicySubject(string(policy.KindFailoverPolicy), name)
	isUndone := func(p model.SiteProblem) bool {
		return p.Code == model.ProblemSwitchoverUndone && p.Subject == subject
	}
	return slices.ContainsFunc(clusters, func(c view.Cluster) bool {
		return c.Status != nil && !c.Feed.Stale && slices.ContainsFunc(c.Status.Problems, isUndone)
	})
}

// Doubts returns what acknowledgements do not show: agents and proxies that cannot enforce the policy, and lost proxies, whose Envoys may still run.
func (f Facts) Doubts() (out []Doubt) {
	for _, c := range f.Clusters {
		if c.Status == nil {
			continue
		}
		for _, p := range c.Status.Problems {
			switch {
			case p.Code == model.ProblemPolicyIneffective && p.Subject == model.PolicySubject(string(policy.KindFailoverPolicy), f.Policy.Name),
				p.Code == model.ProblemProxyUnregistered && f.mayBePod(c.Name, p.Subject):
				out = append(out, Doubt{c.Name, p.Text})
			case p.Code == model.ProblemWorkloadLost && f.guards(c.Name, p.Related):
				out = append(out, Doubt{c.Name, p.Subject + " is lost, and its Envoy may still serve: restart it or, if it is gone, run 'hanse workload deregister'"})
			}
		}
	}
	return out
}

func (f Facts) offers(c model.ClusterName) bool {
	return slices.ContainsFunc(f.services(), func(k model.ServiceKey) bool {
		_, offered := f.offer(k, c)
		return offered
	})
}

// mayBePod reports whether a proxy's subject may be that of a pod of the services. It shows only the pod's namespace: see model.PodWorkloadID.
func (f Facts) mayBePod(c model.ClusterName, subject string) bool {
	return f.offers(c) && strings.HasPrefix(subject, model.ProxySubject(c, f.Policy.Spec.Namespace+"-"))
}

// guards reports whether a proxy with a service's record key may stand in front of the services. One without any may be a gateway.
func (f Facts) guards(c model.ClusterName, service string) bool {
	return slices.ContainsFunc(f.services(), func(k model.ServiceKey) bool {
		o, _ := f.offer(k, c)
		return service == model.RecordKey(k) || service == "" && len(o.Terminated) > 0
	})
}

// Notes returns what an operator must know although the policy is in force.
func (f Facts) Notes() (out []string) {
	order := f.Order()
	for _, k := range f.services() {
		if o, _ := f.offer(k, model.ClusterName(order.Active)); !order.Paused && !o.Serves() {
			out = append(out, fmt.Sprintf("%s is not ready in %s: requests fail until it is", k.Path(), order.Active))
		}
		for _, c := range f.Clusters {
			if o, _ := f.offer(k, c.Name); order.Excludes(c.Name) && o.Serves() && c.Status != nil && c.Status.Kubernetes {
				out = append(out, fmt.Sprintf("%s is still ready in %s, where pods without a sidecar can reach it by its ordinary name", k.Path(), c.Name))
			}
		}
	}
	return out
}
