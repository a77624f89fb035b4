package codec

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// MaxReportedPairs is the largest number of services with their clusters, and of rules, in one report of calls.
const MaxReportedPairs = 5000

// maxClientID is the largest length of a client's SPIFFE ID in a report.
const maxClientID = 512

// CallReportToProto encodes a proxy's report of calls.
func CallReportToProto(r model.CallReport) *hansev1.CallReport {
	out := &hansev1.CallReport{Instance: r.Instance, Sequence: r.Sequence, Results: resultsToProto(r.Results), TellsResults: r.TellsResults}
	out.Pinning = r.Pinning
	for _, c := range r.Calls {
		one := &hansev1.ServiceCalls{
			Service: c.Service, Cluster: string(c.ServingCluster),
			Requests: c.Requests, ClientErrors: c.ClientErrors, ServerErrors: c.ServerErrors, Unavailable: c.Unavailable, Timeouts: c.Timeouts,
			Cancelled: c.Cancelled, Connections: c.Connections, Refused: c.Refused, FailedAttempts: c.FailedAttempts, Sent: c.Sent, Received: c.Received,
			Durations: string(c.Durations),
		}
		if c.Latency != (model.Latency{}) {
			one.Latency = c.Latency[:]
		}
		out.Calls = append(out.Calls, one)
	}
	for _, f := range r.Refusals {
		out.Refusals = append(out.Refusals, &hansev1.ServiceRefusals{
			Service: f.Service, Policy: f.Policy, Reason: f.Reason, Refused: f.Refused, WouldRefuse: f.WouldRefuse, Unanswered: f.Unanswered,
		})
	}
	for _, o := range r.Outcomes {
		out.Outcomes = append(out.Outcomes, &hansev1.ServiceOutcome{
			Service: o.Service, Cluster: string(o.ServingCluster), Inbound: o.Inbound, Client: o.CallerIdentity, Tcp: o.TCP, Reason: string(o.Reason), Detail: o.Detail, Count: uint64(o.Count),
		})
	}
	if r.TellsOpen {
		out.Open = &hansev1.OpenCalls{}
	}
	for _, o := range r.Open {
		out.Open.Services = append(out.Open.Services, &hansev1.ServiceOpen{Service: o.Service, Cluster: string(o.ServingCluster), Open: uint64(o.Open)})
	}
	for _, a := range r.Answers {
		out.Answers = append(out.Answers, &hansev1.PortAnswers{Port: uint32(a.Port), Calls: a.Calls, Errors: a.Errors})
	}
	return out
}

// CallReportFromProto decodes and checks a proxy's report of calls.
func CallReportFromProto(r *hansev1.CallReport) (model.CallReport, error) {
	out := model.CallReport{Instance: r.GetInstance(), Sequence: r.GetSequence()}
	switch {
	case out.Sequence == 0 || len(out.Instance) > 64:
		return out, errors.New("a traffic report needs a sequence number of at least 1 and an instance ID of at most 64 bytes")
	case max(len(r.GetCalls()), len(r.GetRefusals()), len(r.GetOutcomes()), len(r.GetResults()), len(r.GetOpen().GetServices())) > MaxReportedPairs:
		return out, fmt.Errorf("a traffic report has more than %d entries", MaxReportedPairs)
	case len(r.GetAnswers()) > MaxWorkloadPorts:
		return out, fmt.Errorf("a traffic report has responses for more than %d ports", MaxWorkloadPorts)
	}
	for _, c := range r.GetCalls() {
		durations := model.Durations(c.GetDurations())
		if err := cmp.Or(checkCalled(c.GetService(), "cluster", c.GetCluster()), durations.Validate()); err != nil {
			return out, err
		}
		one := model.PairCalls{CallPair: model.CallPair{Service: c.GetService(), ServingCluster: model.ClusterName(c.GetCluster())}, Calls: model.Calls{
			Requests: c.GetRequests(), ClientErrors: c.GetClientErrors(), ServerErrors: c.GetServerErrors(), Unavailable: c.GetUnavailable(), Timeouts: c.GetTimeouts(),
			Cancelled: c.GetCancelled(), Connections: c.GetConnections(), Refused: c.GetRefused(), FailedAttempts: c.GetFailedAttempts(), Sent: c.GetSent(), Received: c.GetReceived(),
			Durations: durations,
		}}
		copy(one.Latency[:], c.GetLatency())
		out.Calls = append(out.Calls, one)
	}
	for _, f := range r.GetRefusals() {
		if err := cmp.Or(checkCalled(f.GetService(), "policy", f.GetPolicy()), checkCalled(f.GetService(), "reason", f.GetReason())); err != nil {
			return out, err
		}
		out.Refusals = append(out.Refusals, model.RuleRefusals{
			CallRule: model.CallRule{Service: f.GetService(), Policy: f.GetPolicy(), Reason: f.GetReason()},
			Refusals: model.Refusals{Refused: f.GetRefused(), WouldRefuse: f.GetWouldRefuse(), Unanswered: f.GetUnanswered()},
		})
	}
	out.Results, out.TellsResults = resultsFromProto(r.GetResults()), r.GetTellsResults()
	out.Pinning = r.GetPinning()
	out.Outcomes, out.TellsOpen = outcomesFromProto(r.GetOutcomes()), r.GetOpen() != nil
	for _, o := range r.GetOpen().GetServices() {
		if err := checkCalled(o.GetService(), "cluster", o.GetCluster()); err != nil {
			return out, err
		}
		pair := model.CallPair{Service: o.GetService(), ServingCluster: model.ClusterName(o.GetCluster())}
		out.Open = append(out.Open, model.OpenCalls{CallPair: pair, Open: model.Open(o.GetOpen())})
	}
	for _, a := range r.GetAnswers() {
		port, err := portNumber("answers.port", a.GetPort())
		if err != nil {
			return out, err
		}
		if a.GetErrors() > a.GetCalls() {
			return out, fmt.Errorf("%d of %d requests on port %d failed", a.GetErrors(), a.GetCalls(), port)
		}
		out.Answers = append(out.Answers, model.PortAnswers{Port: port, Calls: a.GetCalls(), Errors: a.GetErrors()})
	}
	return out, nil
}

// outcomesFromProto skips invalid outcomes. Their texts come from Envoy, and an error would have the proxy send the same report for ever.
func outcomesFromProto(list []*hansev1.ServiceOutcome) (out []model.OutcomeCount) {
	for _, o := range list {
		text := o.GetClient() + o.GetDetail()
		if cmp.Or(checkCalled(o.GetService(), "cluster", o.GetCluster()), checkCalled(o.GetService(), "reason", o.GetReason())) != nil ||
			len(o.GetDetail()) > model.MaxOutcomeDetail || len(o.GetClient()) > maxClientID || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' }) {
			continue
		}
		out = append(out, model.OutcomeCount{Count: model.Count(o.GetCount()), Outcome: model.Outcome{
			CallPair: model.CallPair{Service: o.GetService(), ServingCluster: model.ClusterName(o.GetCluster()), CallerIdentity: o.GetClient()},
			Inbound:  o.GetInbound(), TCP: o.GetTcp(), Reason: model.OutcomeReason(o.GetReason()), Detail: o.GetDetail(),
		}})
	}
	return out
}

// checkCalled checks the names in a part of a report: a service, and a cluster or policy that may be empty.
func checkCalled(service, field, name string) error {
	if name != "" {
		if err := model.ValidateLabel("calls."+field, name); err != nil {
			return err
		}
	}
	if service == model.OtherCalls {
		return nil
	}
	namespace, own, _ := strings.Cut(service, "/")
	if err := (model.ServiceKey{Namespace: namespace, Name: own}).Validate(); err != nil {
		return fmt.Errorf("calls.service: %w", err)
	}
	return nil
}
