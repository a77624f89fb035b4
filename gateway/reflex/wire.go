package reflex

import (
	"strconv"
	"strings"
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
	// CauseFailing marks an application that responds with errors, and CauseDown one that hangs or is unavailable.
	CauseFailing = "errors/"
	CauseDown    = "down/"
	// CauseFull marks a guest beyond the limit, and CauseDeclined any other that the workload does not take.
	CauseFull     = "full/"
	CauseDeclined = "declined/"
	// CauseShed is final: it marks a guest without room that can neither be retried nor wait.
	CauseShed = "shed/"
	// CauseProbe marks a failed probe, which has reached the application. 0.5.0 sends it.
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

// From returns the value of FromHeader for the clients in a cluster that names no home: "eu/". It is the prefix of
// all their values, and the only one that ends with a slash.
func From[Name ~string](cluster Name) string { return string(cluster) + "/" }

// FromHomes returns it for a client that some clusters usually serve, and that is a guest in all others: "eu/us/home",
// or "eu/us/shifted" for Shifted requests.
func FromHomes[Name ~string](cluster Name, homes []Name, shifted bool) string {
	for _, home := range homes {
		cluster += "/" + home
	}
	if shifted {
		return string(cluster) + ShiftedSuffix
	}
	return string(cluster) + "/home"
}

// gateMark separates the two parts of a gate's name.
const gateMark = "|gate|"

// Name returns the name of a gate, from those of the application's Envoy cluster and of the route configuration.
func Name(cluster, routes string) string { return cluster + gateMark + routes }

// Original returns the name of an Envoy cluster, or of the one that a gate or its Cluster is for.
func Original(cluster string) string {
	original, _, _ := strings.Cut(cluster, gateMark)
	return original
}

// Routes returns the name of a gate's route configuration.
func Routes(gate string) string {
	_, routes, _ := strings.Cut(gate, gateMark)
	return routes
}

// Cluster returns the Envoy cluster for an action at a gate. Guests go to copies of the application's, so that their
// limits apply neither to other ports nor to the workload's own requests.
func (a Action) Cluster(gate string) string {
	switch a {
	case Host:
		return gate + "|guests"
	case Wait:
		return gate + "|waiting"
	case Serve, Refuse:
	}
	return Original(gate)
}

// RuntimeLayer names the layer of Envoy's runtime that has the settings of all gates.
const RuntimeLayer = "gates"

// The keys in Envoy's runtime have the name of the gate's route configuration, which its listener knows too.
const keyPrefix = "hanse.gate."

// Key returns the key of a switch.
func (s Switch) Key(routes string) string { return keyPrefix + routes + "." + strconv.Itoa(int(s)) }

// BeginningsKey returns the key of the percentage of requests that Envoy reports with BeginFormat.
func BeginningsKey(routes string) string { return keyPrefix + routes + ".beginnings" }

// EndsKey returns the same for EndFormat.
func EndsKey(routes string) string { return keyPrefix + routes + ".ends" }

// Runtime returns a gate's values in Envoy's runtime, without those that equal Open.
func (s Settings) Runtime(gate string) map[string]int {
	out, routes := map[string]int{}, Routes(gate)
	if s.GuestLimit != Open.GuestLimit {
		out["circuit_breakers."+Host.Cluster(gate)+".default.max_requests"] = s.GuestLimit
		out["circuit_breakers."+Wait.Cluster(gate)+".default.max_connections"] = s.WaitingLimit
	}
	if s.Shedding {
		// Unlike the limit of pending requests, this one also empties the queue.
		out["circuit_breakers."+Wait.Cluster(gate)+".default.max_requests"] = 0
	}
	if s.Reported != Open.Reported {
		out[BeginningsKey(routes)] = 0
		out[EndsKey(routes)] = s.Reported
	}
	for i := Quiet; i < switches; i++ {
		if s.Percent[i] != Open.Percent[i] {
			out[i.Key(routes)] = s.Percent[i]
		}
	}
	return out
}

// RouteName returns the name of a rule's route.
func (r *Rule) RouteName(gate string) string { return r.Name + " " + gate }
