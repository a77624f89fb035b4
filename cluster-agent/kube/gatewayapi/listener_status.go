package gatewayapi

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// listenerSummary is the outcome of the listeners of a Gateway or a ListenerSet.
type listenerSummary struct {
	statuses []gatewayv1.ListenerStatus
	// valid counts the accepted listeners that have their certificates.
	accepted, valid int
	// The first faults, with the reasons for their owner's conditions.
	invalid, unresolved, pending Fault
}

func (g gatewayPass) listeners(set model.ServiceKey, before []gatewayv1.ListenerStatus, generation int64) (out listenerSummary) {
	for i, l := range g.served.Listeners {
		if l.Set != set {
			continue
		}
		status := gatewayv1.ListenerStatus{Name: gatewayv1.SectionName(l.Name), AttachedRoutes: int32(l.Attached), SupportedKinds: []gatewayv1.RouteGroupKind{}}
		kinds, _ := l.RouteKinds()
		for _, k := range kinds {
			status.SupportedKinds = append(status.SupportedKinds, gatewayv1.RouteGroupKind{Group: new(gatewayv1.Group(gatewayv1.GroupName)), Kind: gatewayv1.Kind(k)})
		}
		if at := slices.IndexFunc(before, func(s gatewayv1.ListenerStatus) bool { return s.Name == status.Name }); at >= 0 {
			status.Conditions = before[at].Conditions
		}
		o := g.outcome(l, g.faults[i], g.pending(status.Conditions, generation))
		status.Conditions = merged(status.Conditions, generation, g.now, append(g.rivals(l),
			unless(o.rejected, accepted, "The listener is accepted"), unless(o.unresolved, resolvedRefs, allResolved), unless(cmp.Or(o.invalid, o.pending), programmed, inEffect))...)
		out.add(status, o)
	}
	return out
}

func (s *listenerSummary) add(status gatewayv1.ListenerStatus, o listenerOutcome) {
	if s.statuses = append(s.statuses, status); o.rejected.Reason == "" {
		s.accepted++
	}
	if o.invalid.Reason == "" {
		s.valid, s.pending = s.valid+1, cmp.Or(s.pending, o.pending)
	} else {
		s.invalid = cmp.Or(s.invalid, fault(gatewayv1.GatewayReasonListenersNotValid, "Listener %s: %s", status.Name, o.invalid.Message))
	}
	if o.unresolved.Reason != "" {
		reason := gatewayv1.GatewayReasonListenersNotResolved
		if o.unresolved.isPending() {
			reason = gatewayv1.GatewayReasonPending
		}
		s.unresolved = worse(s.unresolved, fault(reason, "Listener %s: %s", status.Name, o.unresolved.Message))
	}
}

// listenerOutcome adds the faults of the condition Programmed: why the listener cannot be served, and why it is not served yet.
type listenerOutcome struct {
	listenerFaults
	invalid, pending Fault
}

func (g gatewayPass) outcome(l *snapshot.IngressListener, faults listenerFaults, pending Fault) listenerOutcome {
	o := listenerOutcome{faults, conflict(l), pending}
	if o.rejected = cmp.Or(o.invalid, o.rejected); l.Invalid != "" {
		o.invalid = cmp.Or(o.invalid, fault(gatewayv1.ListenerReasonInvalid, "%s", l.Invalid))
	}
	for _, name := range l.Certificates(g.Source.Namespace) {
		f := g.certificateFault(name, string(gatewayv1.ListenerReasonInvalidCertificateRef))
		o.unresolved = worse(o.unresolved, f)
		if c, known := g.certificate(name); !known {
			o.pending = cmp.Or(o.pending, f)
		} else if c.NotAfter.IsZero() {
			o.invalid = cmp.Or(o.invalid, fault(gatewayv1.ListenerReasonInvalid, "%s", f.Message))
		}
	}
	if g.service != nil && !slices.Contains(g.service.ports, l.Port) {
		o.pending = cmp.Or(o.pending, fault(gatewayv1.ListenerReasonPending, "The ingress controller has not added port %d to the Service yet", l.Port))
	}
	return o
}

func conflict(l *snapshot.IngressListener) Fault {
	if l.Conflicted == "" {
		return Fault{}
	}
	return fault(l.Conflicted, "Listener %s uses port %d too: give them compatible protocols and different host names", l.Rival, l.Port)
}

// rivals returns the conditions that other listeners of the port cause.
func (g gatewayPass) rivals(l *snapshot.IngressListener) []metav1.Condition {
	if f := conflict(l); f.Reason != "" {
		return []metav1.Condition{condition(gatewayv1.ListenerConditionConflicted, true, f.Reason, f.Message)}
	}
	for _, o := range g.served.Listeners {
		if o != l && o.Port == l.Port && l.Encrypted() && o.Distinct() && (model.CoversHost(l.Host(), o.Host()) || model.CoversHost(o.Host(), l.Host())) {
			return []metav1.Condition{condition(gatewayv1.ListenerConditionOverlappingTLSConfig, true, gatewayv1.ListenerReasonOverlappingHostnames,
				"The host name overlaps with that of listener "+o.ID())}
		}
	}
	return nil
}

func (g servedGateway) certificate(name string) (c CertificateReport, known bool) {
	if g.service != nil {
		c, known = g.service.report.Certificates[name]
	}
	return c, known
}

// certificateFault returns what the controller reports against a Secret; invalid is the reason for that.
func (g gatewayPass) certificateFault(name, invalid string) Fault {
	c, known := g.certificate(name)
	if !known {
		return fault(gatewayv1.ListenerReasonPending, "The ingress controller has not read Secret %s yet", name)
	}
	if text := c.problem(g.now); text != "" {
		return fault(invalid, "Secret %s: %s", name, text)
	}
	return Fault{}
}

// problem returns what is wrong with the certificate at a time, if anything.
func (c CertificateReport) problem(at time.Time) string {
	end := c.NotAfter.UTC().Format(time.RFC3339)
	switch {
	case c.NotAfter.IsZero():
		return c.Error
	case c.Error != "":
		return c.Error + "; the certificate in use is valid until " + end
	case at.After(c.NotAfter):
		return "the certificate is not valid after " + end
	}
	return ""
}
