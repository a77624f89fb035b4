package reflex

import (
	"strconv"
	"strings"
	"time"
)

// The headers between Envoys.
const (
	// FromHeader marks a Movable request: see From.
	FromHeader = "x-hanse-from"
	// PinnedHeader marks a Pinned request.
	PinnedHeader = "x-hanse-pinned"
	// RefusedHeader marks a gate's refusal with a cause, followed by the server's cluster. The client's Envoy repeats
	// the first one in all further attempts.
	RefusedHeader = "x-hanse-refused"
)

// The causes in RefusedHeader.
const (
	CauseFailing = "failing/"
	CauseDown    = "down/"
	CauseFull    = "full/"
	// CauseDeclined marks a guest that the workload does not take.
	CauseDeclined = "declined/"
	// CauseShed is final.
	CauseShed = "shed/"
	// CauseProbe marks a failed probe, which has reached the application.
	CauseProbe = "probe/"
	// CauseDenied marks a policy's rejection of a request that only another cluster's refusal has brought here.
	CauseDenied = "denied/"
)

// The value of FromHeader is in the metadata of a client's Envoy cluster, under MetadataKey and MetadataField.
const (
	MetadataKey   = "hanse.reflex"
	MetadataField = "from"
	// ShiftedSuffix ends the value for Shifted requests.
	ShiftedSuffix = "/shifted"
)

// From returns the value of FromHeader for the clients in a cluster: "eu/", or "eu/us/shifted" while their agent
// shifts requests away from us.
func From[Name ~string](cluster Name, shiftedFrom ...Name) string {
	if len(shiftedFrom) == 0 {
		return string(cluster) + "/"
	}
	for _, home := range shiftedFrom {
		cluster += "/" + home
	}
	return string(cluster) + ShiftedSuffix
}

// gateMark separates the two parts of a gate's name.
const gateMark = "|gate|"

// Name returns the name of a gate, which is that of its copy of the application's Envoy cluster. With the copy, limits
// apply neither to other ports nor to requests that bypass the gate.
func Name(cluster, routes string) string { return cluster + gateMark + routes }

// Original returns the name of an Envoy cluster, or of the one that it is a gate's copy of.
func Original(cluster string) string {
	original, _, _ := strings.Cut(cluster, gateMark)
	return original
}

// Routes returns the name of a gate's route configuration.
func Routes(gate string) string {
	_, routes, _ := strings.Cut(gate, gateMark)
	return routes
}

// PinnedKey is the key of a Client's percentage in Envoy's runtime.
const PinnedKey = "hanse.client" + gateMark + "pinned"

// IsKey reports whether a key in Envoy's runtime is PinnedKey or belongs to a gate.
func IsKey(key string) bool { return strings.Contains(key, gateMark) }

// Key returns the key of a gate's switch in Envoy's runtime.
func (s Switch) Key(gate string) string { return "hanse." + gate + "." + strconv.Itoa(int(s)) }

// Runtime returns all of a gate's keys in Envoy's runtime. Values that equal those of Open are empty.
func (s Settings) Runtime(gate string) map[string]string {
	text := func(value, open int) string {
		if value == open {
			return ""
		}
		return strconv.Itoa(value)
	}
	out := map[string]string{
		"circuit_breakers." + gate + ".default.max_requests": text(s.Limit, Unlimited),
		"circuit_breakers." + gate + ".high.max_requests":    text(s.GuestLimit, Unlimited),
	}
	for i := Quiet; i < switches; i++ {
		out[i.Key(gate)] = text(s.Percent[i], Open.Percent[i])
	}
	return out
}

// RouteName returns the name of a rule's route.
func (r *Rule) RouteName(gate string) string { return r.Name + " " + gate }

// The formats of Envoy's reports. No client can choose a value in them.
const (
	BeginFormat = "%ROUTE_NAME%\n"
	EndFormat   = "%ROUTE_NAME% %DURATION% %RESPONSE_CODE% %GRPC_STATUS_NUMBER% %RESPONSE_CODE_DETAILS%\n"
	// RefusedLine is a client's report of a request that a server has refused.
	RefusedLine = "refused"
)

// Report is the beginning or the end of an attempt.
type Report struct {
	Gate   string
	Rule   *Rule
	Ended  bool
	Result Result
	Took   time.Duration
}

// ParseReport reads a line without its end. It returns false for one that is damaged, or not about a gate.
func ParseReport(line string) (Report, bool) {
	next := func() string {
		field, rest, _ := strings.Cut(line, " ")
		line = rest
		return field
	}
	r := Report{Rule: ruleNamed(next()), Gate: next()}
	if r.Rule == nil || !IsKey(r.Gate) {
		return Report{}, false
	}
	if line == "" {
		return r, true
	}
	millis, err := strconv.ParseUint(next(), 10, 32)
	r.Ended = true
	r.Took = time.Duration(millis) * time.Millisecond
	r.Result = resultOf(next(), next(), next())
	return r, err == nil
}

func ruleNamed(name string) *Rule {
	for i := range Rules {
		if Rules[i].Name == name {
			return &Rules[i]
		}
	}
	return nil
}

func resultOf(status, grpc, details string) Result {
	reason, reset := strings.CutPrefix(details, "upstream_reset_")
	switch {
	case details == "via_upstream":
		return resultByStatus(status, grpc)
	case details == "upstream_per_try_timeout":
		return TimedOut
	case reset && strings.Contains(reason, "{overflow"):
		return Overflowed
	case reset && (strings.Contains(reason, "connection_failure") || strings.Contains(reason, "connection_timeout")):
		// Clients retry these without a gate.
		return Undelivered
	case reset:
		return Failed
	case status == "0":
		return Abandoned
	}
	return Undelivered
}

// resultByStatus classifies an application's response. A method that is not implemented is the client's error.
func resultByStatus(status, grpc string) Result {
	switch {
	case status == "503" || grpc == "14":
		return Unavailable
	case status >= "500" && status != "501":
		return Failed
	case status >= "400":
		return Rejected
	}
	switch grpc {
	case "-", "0":
		return Succeeded
	case "2", "4", "13", "15": // UNKNOWN, DEADLINE_EXCEEDED, INTERNAL and DATA_LOSS.
		return Failed
	}
	return Rejected
}
