package rest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/rollout"
	"github.com/hanse-mesh/hanse/federation/state"
)

// maxUnenforced is the largest number of clusters that are named in warnings about one document.
const maxUnenforced = 20

// enforcement tells what becomes of the policies that a request writes. What it goes by is read once, and only if a document needs it.
type enforcement struct {
	now      time.Time
	names    func() policy.Known
	clusters func() []enforcer
	rollouts func() map[model.Ref]rollout.Situation
	coverage *policy.Coverage
	exposure func() policy.Exposure
}

// enforcer is a cluster whose agent enforces policies.
type enforcer struct {
	name model.ClusterName
	// status is nil until its agent has reported one.
	status *model.SiteStatus
	// connected tells whether the federation has heard of its agent lately.
	connected bool
}

func (e enforcer) enforces(k policy.Kind) bool {
	return slices.Contains(e.status.Enforces, string(k))
}

// enforcement is of a state, with the documents of a set that are about to be added to it.
func (s *service) enforcement(v *state.View, set ...policy.Document) enforcement {
	now := s.Clock.Now()
	return enforcement{
		now:      now,
		rollouts: sync.OnceValue(func() map[model.Ref]rollout.Situation { return rolloutsByRoute(v, now) }),
		coverage: policy.ReadCoverage(v.Documents.All(), set...),
		exposure: sync.OnceValue(func() policy.Exposure { return s.exposure(v) }),
		names:    sync.OnceValue(func() policy.Known { return s.knownNames(v, set) }),
		clusters: sync.OnceValue(func() []enforcer { return s.enforcers(v) }),
	}
}

// ifConnected returns the same without warnings of clusters that are not connected: they pass, and nobody may ask again.
func (e enforcement) ifConnected() enforcement {
	all := e.clusters
	e.clusters = sync.OnceValue(func() []enforcer {
		out := slices.Clone(all())
		for i := range out {
			out[i].connected = true
		}
		return out
	})
	return e
}

func (s *service) enforcers(v *state.View) []enforcer {
	var out []enforcer
	published := s.published(v)
	for _, c := range v.ClusterList() {
		_, status := s.siteRecords(c.Name)
		// Its agent may have its session at any node: how fresh its feed is tells all of them.
		feed, heard := published[c.Name]
		out = append(out, enforcer{name: c.Name, status: status, connected: heard && s.Live.Feed(feed).Age <= silentAfter})
	}
	return out
}

// warnings warns of what will not happen as a document says.
func (e enforcement) warnings(d policy.Document) []string {
	return slices.Concat(e.idle(d), e.uncovered(d), e.followed(d))
}

// uncovered names the requests to which a policy does not apply, and the policies past which a route sends requests.
func (e enforcement) uncovered(d policy.Document) []string {
	out := e.coverage.Escapes(d)
	if d.Kind != policy.KindAuthorizationPolicy && d.Kind != policy.KindRateLimit {
		return out
	}
	if text, _ := e.exposure().Bypass(d); text != "" {
		out = append(out, text)
	}
	return out
}

func (s *service) exposure(v *state.View) policy.Exposure {
	out := diagnose.PlainServices(ReportServices(s.services(nil)))
	for _, c := range s.enforcers(v) {
		if c.status != nil && c.status.Kubernetes {
			out.Kubernetes = append(out.Kubernetes, c.name)
		}
	}
	return out
}

// followed warns of misspelt names in a document, and of the clusters that will not do what it says.
func (e enforcement) followed(d policy.Document) []string {
	if spec, ok := d.Spec().(policy.FailoverPolicySpec); ok {
		return e.reduced(spec)
	}
	if d.Kind == policy.KindRollout {
		return e.names().Misspelt(d)
	}
	spec, enforced := d.Spec().(interface{ EnforcedIn() []string })
	if !enforced {
		return nil
	}
	return slices.Concat(e.names().Misspelt(d), e.unenforced(d.Kind, spec.EnforcedIn()), e.stricter(d))
}

// stricter warns of the clusters whose agents get a stricter authorization policy than a document, because they could not read it.
func (e enforcement) stricter(d policy.Document) []string {
	spec, ok := d.Spec().(policy.AuthorizationPolicySpec)
	if !ok || !spec.Extended() {
		return nil
	}
	var out []string
	for _, c := range e.clusters() {
		if len(out) < maxUnenforced && c.status != nil && spec.StricterIn(c.name, c.status.Enforces) {
			out = append(out, fmt.Sprintf("cluster %s %s; upgrade it", c.name, policy.Stricter))
		}
	}
	return out
}

// unenforced warns of the clusters whose Envoys will not do what a document says: because their agent is too old, or hears nothing at present.
func (e enforcement) unenforced(kind policy.Kind, where []string) []string {
	var out []string
	for _, c := range e.clusters() {
		if !policy.EnforcedAt(where, c.name) {
			continue
		}
		switch {
		case c.status != nil && !c.enforces(kind):
			out = append(out, fmt.Sprintf("cluster %s does not enforce it: its agent (%s) runs an older release; upgrade it", c.name, c.status.AgentVersion))
		case !c.connected:
			out = append(out, fmt.Sprintf("cluster %s is not connected: its proxies will not receive this change until it reconnects", c.name))
		}
	}
	if more := len(out) - maxUnenforced; more > 0 {
		out = append(out[:maxUnenforced], fmt.Sprintf("%d more clusters are affected", more))
	}
	return out
}

// reduced warns of the clusters whose agents know nothing of a failover policy but the order of regions.
func (e enforcement) reduced(spec policy.FailoverPolicySpec) []string {
	var old []string
	if !spec.Extended() {
		return nil
	}
	for _, c := range e.clusters() {
		if c.status != nil && !c.enforces(policy.KindFailoverPolicy) {
			old = append(old, string(c.name))
		}
	}
	if len(old) == 0 {
		return nil
	}
	more := ""
	if n := len(old) - maxUnenforced; n > 0 {
		old, more = old[:maxUnenforced], fmt.Sprintf(" and %d others", n)
	}
	return []string{fmt.Sprintf("agents of an older release use only the order of regions: upgrade the agents of %s%s", strings.Join(old, ", "), more)}
}

// knownNames returns the names that policies may mention.
func (s *service) knownNames(v *state.View, set []policy.Document) policy.Known {
	named := func(k policy.Kind) []string {
		names := append([]string{}, v.Names(string(k))...)
		for _, d := range set {
			if d.Kind == k {
				names = append(names, d.Name())
			}
		}
		return names
	}
	out := policy.Known{JWTProviders: named(policy.KindJWTProvider), Authorizers: named(policy.KindExternalAuthorizer)}
	for _, c := range v.ClusterList() {
		out.TrustDomains = append(out.TrustDomains, c.TrustDomain)
	}
	out.Ports = map[model.ServiceKey][]model.Port{}
	for _, one := range s.services(nil) {
		out.Services = append(out.Services, one.ServiceKey)
		for _, o := range one.Offers {
			out.Ports[one.ServiceKey] = append(out.Ports[one.ServiceKey], o.Ports...)
		}
	}
	for _, d := range storedDocuments[policy.ExternalServiceSpec](v) {
		out.Services = append(out.Services, d.Spec.Key())
	}
	return out
}

// warnOfUnenforced adds those warnings to the documents of a set that change. The plan's results begin with those of the documents, in their order.
func (s *service) warnOfUnenforced(p *planned, docs []policy.Document) {
	e := s.enforcement(p.view, docs...)
	for i, d := range docs {
		if r := &p.results[i]; r.Action != ActionUnchanged {
			r.Warnings = append(r.Warnings, e.warnings(d)...)
		}
	}
}
