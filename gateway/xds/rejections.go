package xds

import (
	"net/netip"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/hanse-mesh/hanse/api/model"
)

// rejectionMark begins the log records of rejected connections. They go to the proxy, because Envoy would keep a counter for each client forever.
const rejectionMark = "rejected "

// logRejections makes a listener for captured connections log those that it rejects. The log must not depend on the filter chains: changing it closes all
// connections.
func logRejections(l *listenerv3.Listener) {
	switch name := l.GetName(); {
	case name == PlainListener:
		logRejected(l, model.RejectedStrict, celFilter("xds.filter_chain_name == '"+strictChain+"'"))
		logRejected(l, model.RejectedPlainProtocol, responseFlags("DPE"))
	case name == InboundListener && l.GetFilterChainMatcher() != nil, strings.HasPrefix(name, learnedPrefix):
		logRejected(l, model.RejectedProtocol, responseFlags("DPE"))
	}
}

func logRejected(l *listenerv3.Listener, reason model.RejectionReason, filter *accesslogv3.AccessLogFilter) {
	l.AccessLog = append(l.AccessLog, proxyLog(rejectionMark+string(reason)+" %DOWNSTREAM_DIRECT_REMOTE_ADDRESS% %DOWNSTREAM_LOCAL_ADDRESS%", filter))
}

// ParseRejection parses a log record, and reports whether it is that of a rejected connection.
func ParseRejection(record string) (model.Rejection, bool) {
	rest, ok := strings.CutPrefix(record, rejectionMark)
	if !ok {
		return model.Rejection{}, false
	}
	reason, addresses, _ := strings.Cut(rest, " ")
	client, server, _ := strings.Cut(addresses, " ")
	from, fromErr := netip.ParseAddrPort(client)
	to, err := netip.ParseAddrPort(server)
	return model.Rejection{Reason: model.RejectionReason(reason), From: from.Addr(), To: to}, fromErr == nil && err == nil
}
