package codec

import (
	"math"
	"net/netip"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// AddPodReport writes a sidecar's observations into its report.
func AddPodReport(to *hansev1.ProxyReport, r model.PodReport) {
	for _, client := range r.PlainClients {
		to.PlainClients = append(to.PlainClients, client.String())
	}
	for _, one := range r.Rejections {
		to.Rejections = append(to.Rejections, &hansev1.RejectedConnections{Reason: string(one.Reason), From: one.From.String(), To: one.To.String(), AtLeast: one.AtLeast})
	}
	to.Protocols = map[uint32]string{}
	for port, protocol := range r.Protocols {
		to.Protocols[uint32(port)] = string(protocol)
	}
}

// PodReportFromProto returns a sidecar's observations, without invalid and excess entries.
func PodReportFromProto(r *hansev1.ProxyReport) (out model.PodReport) {
	for _, text := range r.GetPlainClients()[:min(len(r.GetPlainClients()), model.MaxPlainClients)] {
		if client, err := netip.ParseAddrPort(text); err == nil {
			out.PlainClients = append(out.PlainClients, client)
		}
	}
	for _, one := range r.GetRejections()[:min(len(r.GetRejections()), model.MaxRejections)] {
		from, fromErr := netip.ParseAddr(one.GetFrom())
		if to, err := netip.ParseAddrPort(one.GetTo()); err == nil && fromErr == nil && from.Zone()+to.Addr().Zone() == "" {
			out.Rejections = append(out.Rejections, model.Rejection{Reason: model.RejectionReason(one.GetReason()), From: from, To: to, AtLeast: one.GetAtLeast()})
		}
	}
	out.Protocols = map[uint16]model.Protocol{}
	for port, name := range r.GetProtocols() {
		if p := model.Protocol(name); port <= math.MaxUint16 && (p.IsHTTP() || p == model.ProtocolTCP) {
			out.Protocols[uint16(port)] = p
		}
	}
	return out
}
