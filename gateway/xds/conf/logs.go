package conf

import (
	"time"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	celv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/filters/cel/v3"
	opentelemetryv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/access_loggers/open_telemetry/v3"
	commonv1 "go.opentelemetry.io/proto/otlp/common/v1"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const (
	// LogKeys begins the runtime keys by which a proxy switches an access log without changing its listener.
	LogKeys = "hanse.log"
	// LogOn begins the key that turns a log on, in percent. The name of a switch follows.
	LogOn = LogKeys + "."
	// LogShare begins the key for the percentage of ordinary requests that are logged.
	LogShare = LogKeys + "_share."
	// LogSlow begins the key for the duration in milliseconds from which a request is slow.
	LogSlow = LogKeys + "_slow."
	// proxyCluster is the cluster that every Envoy has from its start: its own proxy.
	proxyCluster = "xds"
)

// ProxyLog returns an access log whose records go to the Envoy's proxy.
func ProxyLog(format string, filter *accesslogv3.AccessLogFilter) *accesslogv3.AccessLog {
	return &accesslogv3.AccessLog{
		Name: "envoy.access_loggers.open_telemetry", Filter: filter,
		ConfigType: &accesslogv3.AccessLog_TypedConfig{TypedConfig: Pack(&opentelemetryv3.OpenTelemetryAccessLogConfig{
			GrpcService: ToProxy(), LogName: "calls", DisableBuiltinLabels: true,
			// One text takes a fifth of the memory of an attribute for each operator.
			Body: &commonv1.AnyValue{Value: &commonv1.AnyValue_StringValue{StringValue: format}},
		})},
	}
}

// ToProxy returns the gRPC service of the Envoy's own proxy. What is sent while that restarts is retried.
func ToProxy() *corev3.GrpcService {
	return &corev3.GrpcService{
		TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{
			EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{ClusterName: proxyCluster},
		},
		Timeout: durationpb.New(20 * time.Second),
		RetryPolicy: &corev3.RetryPolicy{
			NumRetries: wrapperspb.UInt32(10), RetryOn: "connect-failure,unavailable",
			RetryBackOff: &corev3.BackoffStrategy{
				BaseInterval: durationpb.New(100 * time.Millisecond), MaxInterval: durationpb.New(2 * time.Second),
			},
		},
	}
}

// AnyFilter matches what one of the filters matches.
func AnyFilter(filters ...*accesslogv3.AccessLogFilter) *accesslogv3.AccessLogFilter {
	return &accesslogv3.AccessLogFilter{
		FilterSpecifier: &accesslogv3.AccessLogFilter_OrFilter{OrFilter: &accesslogv3.OrFilter{Filters: filters}},
	}
}

// AllFilters matches what each of the filters matches.
func AllFilters(filters ...*accesslogv3.AccessLogFilter) *accesslogv3.AccessLogFilter {
	filter := &accesslogv3.AndFilter{Filters: filters}
	return &accesslogv3.AccessLogFilter{
		FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{AndFilter: filter},
	}
}

// ResponseFlags matches one of some response flags, or without arguments any flag.
func ResponseFlags(flags ...string) *accesslogv3.AccessLogFilter {
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_ResponseFlagFilter{
		ResponseFlagFilter: &accesslogv3.ResponseFlagFilter{Flags: flags},
	}}
}

// CELFilter matches by a CEL expression.
func CELFilter(expression string) *accesslogv3.AccessLogFilter {
	config := Pack(&celv3.ExpressionFilter{Expression: expression})
	filter := &accesslogv3.ExtensionFilter{
		Name:       "envoy.access_loggers.extension_filters.cel",
		ConfigType: &accesslogv3.ExtensionFilter_TypedConfig{TypedConfig: config},
	}
	return &accesslogv3.AccessLogFilter{
		FilterSpecifier: &accesslogv3.AccessLogFilter_ExtensionFilter{ExtensionFilter: filter},
	}
}

// WithHeader matches by a request header.
func WithHeader(m *routev3.HeaderMatcher) *accesslogv3.AccessLogFilter {
	return &accesslogv3.AccessLogFilter{
		FilterSpecifier: &accesslogv3.AccessLogFilter_HeaderFilter{HeaderFilter: &accesslogv3.HeaderFilter{Header: m}},
	}
}
