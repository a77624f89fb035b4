package conf

import (
	"net/netip"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"

	"github.com/hanse-mesh/hanse/api/model"
)

// rejectionMark begins the log records of rejected connections. They go to the proxy, because Envoy would keep a counter for each client forever.
const rejectionMark = "rejected "

// LogRejected makes a listener report the connections that match a filter as rejected.
func LogRejected(l *listenerv3.Listener, reason model.RejectionReason, filter *accesslogv3.AccessLogFilter) {
	l.AccessLog = append(l.AccessLog,
		ProxyLog(rejectionMark+string(reason)+" %DOWNSTREAM_DIRECT_REMOTE_ADDRESS% %DOWNSTREAM_LOCAL_ADDRESS%", filter))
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
