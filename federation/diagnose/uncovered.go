package diagnose

import (
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Enforced returns the policies of the report that Envoys enforce.
func (r Report) Enforced() policy.Enforced {
	return policy.Enforced{
		Authorization: r.Authorization.Value(), RateLimits: r.RateLimits.Value(), Traffic: r.Traffic.Value(),
		HTTPRoutes: r.HTTPRoutes.Value(), GRPCRoutes: r.GRPCRoutes.Value(), TCPRoutes: r.TCPRoutes.Value(), JWTProviders: r.JWTProviders.Value(),
		External: r.External.Value(), Authorizers: r.Authorizers.Value(),
	}
}

// PlainServices returns the exposure of the services that have workloads without an Envoy.
func PlainServices(services []Service) (out policy.Exposure) {
	for _, s := range services {
		for _, o := range s.Offers {
			if o.Plain {
				out.Add(policy.PlainService{Cluster: o.Cluster, Service: s.Service, Ports: o.Ports})
			}
		}
	}
	return out
}

// uncovered names the requests to which policies do not apply: those that pass no Envoy, and those that routes divert.
func (d *diagnosis) uncovered() {
	all := d.report.Enforced()
	coverage, exposure := policy.NewCoverage(all.Set()), PlainServices(d.report.Services.Value())
	for _, c := range d.report.Clusters.Value() {
		if c.Status != nil && c.Status.Kubernetes {
			exposure.Kubernetes = append(exposure.Kubernetes, c.Name)
		}
	}
	look := func(p policy.Document) {
		subject := model.PolicySubject(string(p.Kind), p.Name())
		if text, certain := exposure.Bypass(p); certain {
			d.add(policyBypassed, subject, text, nil)
		} else if text != "" {
			d.addAs(Info, policyBypassed, subject, text, nil)
		}
		for _, text := range coverage.Escapes(p) {
			d.add(policyEscaped, subject, text, nil, text)
		}
	}
	for _, p := range all.Authorization {
		look(policy.Document{Kind: policy.KindAuthorizationPolicy, Policy: &p})
	}
	for _, p := range all.RateLimits {
		look(policy.Document{Kind: policy.KindRateLimit, Policy: &p})
	}
	for _, p := range all.Traffic {
		look(policy.Document{Kind: policy.KindTrafficPolicy, Policy: &p})
	}
}
