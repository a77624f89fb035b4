package codec

import (
	"cmp"
	"strings"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// maxResultRequests is more than one Envoy can send between two reports, and maxResultZone is longer than the name of any zone.
const maxResultRequests, maxResultZone = 10_000_000, 253

func resultsToProto(list []model.PortResults) (out []*hansev1.PortResults) {
	for _, r := range list {
		out = append(out, &hansev1.PortResults{
			Service: r.Service.Path(), Port: uint32(r.Port), Ordinary: r.Ordinary, Cluster: string(r.Cluster), Zone: r.Zone,
			Requests: r.Requests, Failed: r.Failed, Rejected: r.Rejected, Durations: string(r.Durations),
			Errors: r.Errors,
		})
	}
	return out
}

// resultsFromProto skips impossible results, which must neither move traffic nor cost the rest of their report.
func resultsFromProto(list []*hansev1.PortResults) (out []model.PortResults) {
	for _, p := range list {
		namespace, name, _ := strings.Cut(p.GetService(), "/")
		port, err := portNumber("results.port", p.GetPort())
		r := model.PortResults{
			Service: model.ServiceKey{Namespace: namespace, Name: name}, Port: port, Ordinary: p.GetOrdinary(), Cluster: model.ClusterName(p.GetCluster()), Zone: p.GetZone(),
			Requests: p.GetRequests(), Failed: p.GetFailed(), Rejected: p.GetRejected(), Durations: model.Durations(p.GetDurations()),
			Errors: min(p.GetErrors(), p.GetFailed()),
		}
		err = cmp.Or(err, r.Service.Validate(), model.ValidateLabel("results.cluster", p.GetCluster()), r.Durations.Validate())
		if err == nil && len(r.Zone) <= maxResultZone && r.Requests <= maxResultRequests && r.Failed <= r.Requests && r.Rejected <= r.Requests-r.Failed {
			out = append(out, r)
		}
	}
	return out
}
