package codec

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// The limits of a status record. Only people read it, so what exceeds them is cut from the end, and is no error.
const (
	maxStatusList = 200
	// maxNacks is the largest number of refused configurations of one proxy: one per resource type at most.
	maxNacks = 8
	// minProxies is enough for one proxy with each kind of fault.
	minProxies = 8
	// maxStatusText is the longest text, in bytes.
	maxStatusText = 512
	// maxStatus is the largest status, in bytes. It leaves room for the rest of the record within MaxRecord.
	maxStatus = MaxRecord - 512
)

// NackToProto encodes a refused configuration. Envoy's reasons quote configuration, so they are cut and made valid UTF-8.
func NackToProto(n model.Nack) *hansev1.Nack { return nackToProto(n, maxStatusText) }

func nackToProto(n model.Nack, text int) *hansev1.Nack {
	return &hansev1.Nack{TypeUrl: atMostText(n.TypeURL, text), Reason: atMostText(n.Reason, text), At: timestamppb.New(n.At)}
}

// NackFromProto decodes a refused configuration.
func NackFromProto(p *hansev1.Nack) model.Nack {
	return model.Nack{
		TypeURL: atMostText(p.GetTypeUrl(), maxStatusText), Reason: atMostText(p.GetReason(), maxStatusText), At: lenientTime(p.GetAt()),
	}
}

// statusToProto encodes a status so that it always fits into a record: first texts are cut, then the ends of lists. Proxies give way before
// problems, because the totals stand for them.
func statusToProto(s model.SiteStatus) *hansev1.SiteStatus {
	out := statusWithin(s, maxStatusList, maxStatusText)
	for list := maxStatusList; proto.Size(out) > maxStatus; {
		out = statusWithin(s, list, maxStatusText/4)
		if half := len(out.Proxies) / 2; half >= minProxies {
			s.Proxies = s.Proxies[:half]
		} else {
			list /= 2
		}
	}
	return out
}

func statusWithin(s model.SiteStatus, list, text int) *hansev1.SiteStatus {
	out := &hansev1.SiteStatus{
		AgentVersion: atMostText(s.AgentVersion, text),
		Dropped:      atMostTexts(s.Dropped, list, text), Introduced: atMostTexts(s.Introduced, list, text),
		Held: atMostTexts(s.Held, list, text), Labels: labelsToProto(s, list),
		Enforces: atMostTexts(s.Enforces, list, text), CertificateSeconds: s.CertificateSeconds, Revoked: s.Revoked, Kubernetes: s.Kubernetes,
	}
	out.Protocol = s.Protocol
	out.UnexportedReady, out.UnexportedTotal = s.UnexportedReady, s.UnexportedTotal
	// A shortened list would declare the remaining Services meshed.
	if len(s.Unmeshed) <= list {
		out.Unmeshed, out.UnmeshedKnown = atMostTexts(s.Unmeshed, list, text), s.UnmeshedKnown
	}
	if t := s.Totals; t != nil {
		out.Totals = &hansev1.ProxyTotals{All: uint32(t.All), Connected: uint32(t.Connected), Ready: uint32(t.Ready), Ingresses: uint32(t.Ingresses)}
	}
	if !s.EarliestExpiry.IsZero() {
		out.EarliestExpiry = timestamppb.New(s.EarliestExpiry)
	}
	for _, p := range atMost(s.Proxies, list) {
		proxy := &hansev1.ProxyStatus{
			Workload: atMostText(p.Workload, text), Connected: p.Connected, Ready: p.Ready, Draining: p.Draining, EnvoyVersion: atMostText(p.EnvoyVersion, text),
			Declared: p.Declared, RestartPending: p.RestartPending, Reason: atMostText(p.Reason, text), Passing: p.Passing, Owner: atMostText(p.Owner, text),
			Ingress: atMostText(p.Ingress, text), Namespace: atMostText(p.Namespace, maxStatusText),
		}
		for _, n := range atMost(p.Nacks, maxNacks) {
			proxy.Nacks = append(proxy.Nacks, nackToProto(n, text))
		}
		out.Proxies = append(out.Proxies, proxy)
	}
	return out
}

func statusFromProto(p *hansev1.SiteStatus) model.SiteStatus {
	s := model.SiteStatus{
		AgentVersion: atMostText(p.GetAgentVersion(), maxStatusText), EarliestExpiry: lenientTime(p.GetEarliestExpiry()),
		Dropped:    atMostTexts(p.GetDropped(), maxStatusList, maxStatusText),
		Introduced: atMostTexts(p.GetIntroduced(), maxStatusList, maxStatusText),
		Held:       atMostTexts(p.GetHeld(), maxStatusList, maxStatusText),
		Enforces:   atMostTexts(p.GetEnforces(), maxStatusList, maxStatusText), CertificateSeconds: p.GetCertificateSeconds(), Kubernetes: p.GetKubernetes(),
	}
	s.Protocol = p.GetProtocol()
	s.UnexportedReady, s.UnexportedTotal = p.GetUnexportedReady(), p.GetUnexportedTotal()
	if len(p.GetUnmeshed()) <= maxStatusList {
		s.Unmeshed, s.UnmeshedKnown = atMostTexts(p.GetUnmeshed(), maxStatusList, maxStatusText), p.GetUnmeshedKnown()
	}
	if t := p.GetTotals(); t != nil {
		s.Totals = &model.ProxyTotals{All: int(t.GetAll()), Connected: int(t.GetConnected()), Ready: int(t.GetReady()), Ingresses: int(t.GetIngresses())}
	}
	if p != nil {
		s.Revoked = p.Revoked
	}
	for _, proxy := range atMost(p.GetProxies(), maxStatusList) {
		out := model.ProxyStatus{
			Workload: atMostText(proxy.GetWorkload(), maxStatusText), Connected: proxy.GetConnected(), Ready: proxy.GetReady(), Draining: proxy.GetDraining(),
			EnvoyVersion: atMostText(proxy.GetEnvoyVersion(), maxStatusText), Declared: proxy.GetDeclared(),
			RestartPending: proxy.GetRestartPending(), Reason: atMostText(proxy.GetReason(), maxStatusText), Passing: proxy.GetPassing(),
			Owner: atMostText(proxy.GetOwner(), maxStatusText), Ingress: atMostText(proxy.GetIngress(), maxStatusText),
			Namespace: atMostText(proxy.GetNamespace(), maxStatusText),
		}
		for _, n := range atMost(proxy.GetNacks(), maxNacks) {
			out.Nacks = append(out.Nacks, NackFromProto(n))
		}
		s.Proxies = append(s.Proxies, out)
	}
	s.Problems = problemsFromProto(p.GetLabels(), slices.Concat(s.Dropped, s.Held))
	return s
}

// labelsToProto encodes what the problems are about, for those whose texts stay when each list of texts is cut to a length.
func labelsToProto(s model.SiteStatus, list int) []*hansev1.ProblemLabel {
	if len(s.Problems) != len(s.Dropped)+len(s.Held) {
		return nil
	}
	var out []*hansev1.ProblemLabel
	for _, p := range slices.Concat(atMost(s.Problems[:len(s.Dropped)], list), atMost(s.Problems[len(s.Dropped):], list)) {
		out = append(out, &hansev1.ProblemLabel{
			Code: atMostText(string(p.Code), maxStatusText), Subject: atMostText(p.Subject, maxStatusText), Related: atMostText(p.Related, maxStatusText),
		})
	}
	return out
}

// problemsFromProto joins labels with their texts. Without a label for each text nobody could tell which belongs to which.
func problemsFromProto(labels []*hansev1.ProblemLabel, texts []string) []model.SiteProblem {
	if len(labels) != len(texts) {
		return nil
	}
	var out []model.SiteProblem
	for i, l := range labels {
		out = append(out, model.SiteProblem{
			Code: model.ProblemCode(atMostText(l.GetCode(), maxStatusText)), Subject: atMostText(l.GetSubject(), maxStatusText),
			Related: atMostText(l.GetRelated(), maxStatusText), Text: texts[i],
		})
	}
	return out
}

func atMost[T any](list []T, n int) []T { return list[:min(len(list), n)] }

func atMostTexts(list []string, n, text int) []string {
	var out []string
	for _, s := range atMost(list, n) {
		out = append(out, atMostText(s, text))
	}
	return out
}

// atMostText cuts a text, never within a character, and replaces nothing that is valid: protobuf refuses strings that are not UTF-8.
func atMostText(s string, n int) string { return strings.ToValidUTF8(s[:min(len(s), n)], "") }
