package model

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// QueryTap starts or renews a tap, and collects its requests: TapOrder, SiteTap.
const QueryTap QueryKind = "tap"

// The limits of taps. Rates are in requests per second.
const (
	DefaultTapRate, MaxTapRate         = 100, 500
	DefaultTapDuration, MaxTapDuration = 5 * time.Minute, time.Hour
	// MaxTaps is the largest number of concurrent taps at a node, an agent or a proxy.
	MaxTaps = 8
	// TapLease is the time after which an agent or a proxy ends a tap that is not renewed.
	TapLease = 10 * time.Second
)

// TapSpec selects the requests of a tap. All filters must match.
type TapSpec struct {
	Service  string `json:"service,omitempty" maxLength:"127" doc:"Tap the requests to this service, as NAMESPACE/NAME" example:"shop/cart"`
	Workload string `json:"workload,omitempty" maxLength:"127" doc:"Tap the requests that this workload receives and sends, as CLUSTER/NAME"`
	Status   string `json:"status,omitempty" maxLength:"16" doc:"Only this HTTP status or class, such as 503 or 5xx"`
	Failures bool   `json:"failures,omitempty" doc:"Only requests that failed, or were rejected or cancelled"`
	Method   string `json:"method,omitempty" maxLength:"32" doc:"Only this HTTP method"`
	Path     string `json:"path,omitempty" maxLength:"256" doc:"Only paths with this prefix"`
	Client   string `json:"client,omitempty" maxLength:"317" doc:"Only clients with this identity, as NAMESPACE or NAMESPACE/SERVICE-ACCOUNT"`
	Cluster  string `json:"cluster,omitempty" maxLength:"63" doc:"Only requests from this cluster"`
	ServedBy string `json:"servedBy,omitempty" maxLength:"63" doc:"Only requests that this cluster serves"`
	Rate     int    `json:"rate,omitempty" doc:"Maximum number of requests shown per second, up to 500. Default: 100"`
	Seconds  int    `json:"seconds,omitempty" doc:"Duration of the tap, up to 3600. Default: 300"`
}

var (
	tapStatus = regexp.MustCompile(`^([1-5](\d\d|xx))?$`)
	tapMethod = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]*$")
	// pathSecrets matches a fragment, and parameters such as ";jsessionid=…". Envoy removes only the query string.
	pathSecrets = regexp.MustCompile(`(?s)#.*|;[^/#]*`)
)

// Validate checks a spec whose rate and duration are set.
func (s TapSpec) Validate() error {
	field, form := "service", "NAMESPACE/NAME"
	if s.Workload != "" {
		field, form = "workload", "CLUSTER/NAME"
	}
	scope, name, paired := strings.Cut(s.Service+s.Workload, "/")
	switch {
	case (s.Service == "") == (s.Workload == ""):
		return errors.New("specify either a service or a workload")
	case !paired:
		return fmt.Errorf("%s %q is not %s", field, scope, form)
	case !tapStatus.MatchString(s.Status):
		return fmt.Errorf("status %q is neither an HTTP status, such as 503, nor a class, such as 5xx", s.Status)
	case !tapMethod.MatchString(s.Method):
		return fmt.Errorf("method %q is not a single HTTP method, such as GET", s.Method)
	case s.Path != "" && s.Path[0] != '/' || strings.ContainsAny(s.Path, "?#;"):
		return fmt.Errorf("path %q must begin with / and have no query string, fragment or parameters", s.Path)
	case s.Rate < 1 || s.Rate > MaxTapRate:
		return fmt.Errorf("the rate must be 1 to %d requests per second", MaxTapRate)
	case s.Seconds < 1 || s.Seconds > int(MaxTapDuration/time.Second):
		return fmt.Errorf("the duration must be 1 to %d seconds", int(MaxTapDuration/time.Second))
	}
	return cmp.Or(ValidateLabel(field, scope), ValidateLabel(field, name), s.validateClient())
}

func (s TapSpec) validateClient() error {
	switch namespace, account, paired := strings.Cut(s.Client, "/"); {
	case paired:
		return cmp.Or(ValidateLabel("client namespace", namespace), ValidateServiceAccount("client service account", account))
	case namespace != "":
		return ValidateLabel("client namespace", namespace)
	}
	return nil
}

// Matches reports whether the tap selects a request.
func (s TapSpec) Matches(r TappedRequest) bool {
	is := func(wanted, value string) bool { return wanted == "" || strings.EqualFold(wanted, value) }
	return is(s.Service, r.Service) && is(s.Method, r.Method) && is(s.Cluster, string(r.Client.Cluster)) && is(s.ServedBy, string(r.Server.Cluster)) &&
		(!s.Failures || r.Reason != "") && strings.HasPrefix(r.Path, escaped(s.Path, maxTapPath)) &&
		strings.HasPrefix(strconv.Itoa(r.Status), strings.TrimRight(s.Status, "x")) &&
		(s.Client == "" || strings.HasPrefix(r.Client.Account()+"/", s.Client+"/"))
}

// TapPeer is one end of a tapped request, as far as the reporting proxy knows it.
type TapPeer struct {
	Cluster  ClusterName `json:"cluster,omitempty" example:"eu"`
	Workload string      `json:"workload,omitempty" doc:"Known only at the end that reports the request" example:"cart-1"`
	Identity string      `json:"identity,omitempty" doc:"The SPIFFE ID. Absent without mTLS"`
	Address  string      `json:"address,omitempty" doc:"The address as the reporting Envoy sees it, which may be a gateway's"`
}

// Account returns NAMESPACE/SERVICE-ACCOUNT of the peer's identity; empty without one.
func (p TapPeer) Account() string {
	_, account, _ := strings.Cut(p.Identity, "/ns/")
	return strings.Replace(account, "/sa/", "/", 1)
}

// OutcomeCancelled is the reason of a tapped request whose client left before the response was complete.
const OutcomeCancelled OutcomeReason = "cancelled"

// TappedRequest is a request or a TCP connection that has ended.
type TappedRequest struct {
	Time       time.Time     `json:"time" doc:"When the request began"`
	Inbound    bool          `json:"inbound" doc:"True if the server's proxy reports the request; false if the client's does"`
	Service    string        `json:"service" example:"shop/cart"`
	Port       uint16        `json:"port"`
	Backend    string        `json:"backend,omitempty" doc:"The service that a route chose, if it is another one"`
	Client     TapPeer       `json:"client"`
	Server     TapPeer       `json:"server"`
	TCP        bool          `json:"tcp,omitempty" doc:"True for a TCP connection"`
	Method     string        `json:"method,omitempty"`
	Path       string        `json:"path,omitempty" doc:"Without query string, fragment and parameters; percent-encoded, and cut after 512 bytes"`
	Status     int           `json:"status,omitempty"`
	GRPCStatus *int          `json:"grpcStatus,omitempty"`
	Reason     OutcomeReason `json:"reason,omitempty" doc:"As in outcomes, or cancelled. Absent on success"`
	Detail     string        `json:"detail,omitempty" doc:"The reason in words"`
	DurationMS uint64        `json:"durationMs"`
	Received   uint64        `json:"bytesReceived" doc:"Bytes from the client"`
	Sent       uint64        `json:"bytesSent" doc:"Bytes to the client"`
}

const maxTapPath = 512

// Clean returns the request with bounded texts of printable ASCII, and without the parts of its path that may hold credentials.
func (r TappedRequest) Clean() TappedRequest {
	r.Path = pathSecrets.ReplaceAllString(r.Path, "")
	for _, text := range []*string{
		&r.Service, &r.Backend, &r.Method, &r.Path, (*string)(&r.Reason), &r.Detail,
		(*string)(&r.Client.Cluster), &r.Client.Workload, &r.Client.Identity, &r.Client.Address,
		(*string)(&r.Server.Cluster), &r.Server.Workload, &r.Server.Identity, &r.Server.Address,
	} {
		*text = escaped(*text, maxTapPath)
	}
	return r
}

// escaped percent-encodes the bytes that are not printable ASCII, and cuts the result after so many bytes.
func escaped(text string, most int) string {
	var out []byte
	for i := 0; i < len(text) && len(out) <= most; i++ {
		if c := text[i]; c < ' ' || c > '~' {
			out = fmt.Appendf(out, "%%%02X", c)
		} else {
			out = append(out, c)
		}
	}
	if len(out) > most {
		out = append(out[:most], "..."...)
	}
	return string(out)
}

// TapOrder starts, renews or stops a tap. A node sends it to agents, and an agent to its proxies.
type TapOrder struct {
	ID   string  `json:"id"`
	Spec TapSpec `json:"spec"`
	// Namespace is the one for which the tap was authorized. A workload's name may pass to another namespace meanwhile.
	Namespace string `json:"namespace,omitempty"`
	// DryRun only asks whether the agent knows the service or workload.
	DryRun bool `json:"dryRun,omitempty"`
	Stop   bool `json:"stop,omitempty"`
}

// TapBatch holds the requests of a tap since the last batch.
type TapBatch struct {
	Requests []TappedRequest `json:"requests,omitempty"`
	// Skipped is the number of matching requests that were over the rate limit, or found no room.
	Skipped uint64 `json:"skipped,omitempty"`
}

// TapReport is a proxy's batch. An empty one confirms that its Envoy is tapped.
type TapReport struct {
	ID string `json:"id"`
	TapBatch
}

// SiteTap is an agent's batch, with the state of the site's proxies.
type SiteTap struct {
	TapBatch
	// Namespace is that of the service or workload; empty if the site does not know it.
	Namespace string `json:"namespace,omitempty"`
	// Servers and Clients count the proxies that are tapped, and Starting those that have not yet confirmed their first order.
	Servers  int      `json:"servers,omitempty"`
	Clients  int      `json:"clients,omitempty"`
	Starting int      `json:"starting,omitempty"`
	Gaps     []TapGap `json:"gaps,omitempty"`
}

// TapGap is a cluster, or some of its workloads, that a tap does not cover.
type TapGap struct {
	Cluster   ClusterName `json:"cluster" example:"eu"`
	Count     int         `json:"count,omitempty" doc:"The number of workloads. Absent if the whole cluster is not tapped"`
	Workloads []string    `json:"workloads,omitempty" doc:"The first few of them"`
	Reason    string      `json:"reason"`
}
