package reflex

import (
	"slices"
	"time"
)

const (
	// LastAttempt is the number of attempts that a client's Envoy makes at most.
	LastAttempt = 5
	// ReturnAttempt is the first attempt at which a refused request can have been elsewhere and come back.
	ReturnAttempt = 3
	// LargeBody is the length in bytes beyond which a client may be unable to send a body again.
	LargeBody = 1 << 20
	// ProbeTimeout is the time that a probe waits for its response to begin.
	ProbeTimeout = 500 * time.Millisecond
)

// Traits is a set of properties of an attempt, which a server's Envoy reads from its headers.
type Traits uint16

// The traits.
const (
	// Movable is set if the client's failover policy allows refusals.
	Movable Traits = 1 << iota
	// Pinned is set if the client's route has too few retries or leads to a canary, or its Envoy is short of CPU.
	Pinned
	// Large is set for a body beyond LargeBody.
	Large
	// Sized is set if the body has a declared length, Typed if it has a type, and Message if that is one of APIs.
	Sized
	Typed
	Message
	// Upgrade is set for WebSockets and other upgrades.
	Upgrade
	// Safe is set for GET and HEAD.
	Safe
	// Local is set if the client is in the server's cluster.
	Local
	// Shifted is set while the client's agent shifts requests to other clusters, and Home if it takes them from the
	// server's.
	Shifted
	Home
	// Refused is set after a gate has refused an earlier attempt. The next two describe the first refusal.
	Refused
	// RefusedHere is set if that gate is in the server's cluster.
	RefusedHere
	// Optional is set if that gate's workload might have served the request, because it is not down.
	Optional
)

// Action is Envoy's treatment of an attempt.
type Action uint8

// The actions.
const (
	// Bypass forwards it without a limit, and the gate ignores it.
	Bypass Action = iota
	// Forward forwards it without a limit.
	Forward
	// Admit forwards it within Settings.Limit.
	Admit
	// AdmitGuest forwards it within Settings.GuestLimit.
	AdmitGuest
	// Probe is Admit with ProbeTimeout, and the client retries a failure elsewhere.
	Probe
	// Refuse makes the client retry elsewhere.
	Refuse
	// RefuseOptional is Refuse, and makes further attempts Optional.
	RefuseOptional
	// Decline is Refuse for another workload's request. It says nothing about this workload's health.
	Decline
)

// Switch is a percentage of attempts that a gate sets.
type Switch uint8

// The switches. Without a gate, Always and Quiet are 100 and the others 0, which admits everything.
const (
	Always Switch = iota
	// Quiet lets ordinary attempts skip the other rules.
	Quiet
	// Probing selects probes.
	Probing
	// Failing and Down send the workload's own requests elsewhere.
	Failing
	Down
	// NoOptional and NoMoved keep the requests of other workloads out, and NoForeign those of other clusters.
	NoOptional
	NoMoved
	NoForeign
	// Crowded makes other clusters' requests guests until they return.
	Crowded
	// Shedding applies the limit to requests that no other place has taken, and ShedGuests that of guests.
	Shedding
	ShedGuests
	switches
)

// Rule is a route of a server's Envoy.
type Rule struct {
	Name string
	// It matches the percentage When of the attempts that have all traits of With and none of Without, and whose
	// numbers are from First to Last. 0 is no bound.
	When          Switch
	With, Without Traits
	First, Last   int
	Action        Action
	// Final is set if no other place has taken the request. Beyond a limit, it is shed instead of refused.
	Final bool
}

// Rules are the routes of every gated port, of which the first match applies.
//
// Retries go through the client's priorities, and then begin again with the first. So a request that no other place
// takes returns to where it would have been served without a gate. Only Shedding fails it there.
var Rules = []Rule{
	{Name: "local", When: Quiet, With: Local, Without: Pinned | Upgrade | Refused, Action: Admit},
	{Name: "remote", When: Quiet, With: Movable, Without: Pinned | Upgrade | Refused | Shifted, Action: Admit},

	{Name: "unmarked", Without: Movable, Action: Bypass},
	{Name: "large", With: Large, Action: Bypass},
	{Name: "upload", With: Typed, Without: Sized | Message | Safe, Action: Bypass},
	// Only Hanse's shift has brought these here, so they must not harm the cluster's own clients.
	{Name: "pinned-shifted", With: Pinned | Shifted, Without: Local | Home | Upgrade, Action: AdmitGuest},
	{Name: "pinned", With: Pinned, Action: Bypass},

	{Name: "probe", When: Probing, With: Safe, Without: Upgrade, Last: 1, Action: Probe},
	{Name: "failing", When: Failing, Without: Shifted, Last: 1, Action: RefuseOptional},
	{Name: "down", When: Down, Last: 1, Action: Refuse},
	// With two places, this also gives the other one a second chance.
	{Name: "no-moved", When: NoMoved, First: 2, Last: ReturnAttempt, Action: Refuse},
	// A request that a shift's receiver has refused is no guest in the cluster that it was taken from.
	{Name: "shifted-back", With: Home | Refused, Without: RefusedHere | Upgrade, Action: Admit, Final: true},
	{Name: "no-foreign", When: NoForeign, With: Refused, Without: RefusedHere, Last: LastAttempt - 1, Action: Decline},
	{Name: "no-shifted", When: NoForeign, With: Shifted, Without: Local | Home, Last: LastAttempt - 1, Action: Decline},
	{Name: "no-optional-near", When: NoOptional, With: Optional, Last: ReturnAttempt - 1, Action: Decline},
	{
		Name: "no-optional", When: NoOptional, With: Optional, Without: RefusedHere, Last: LastAttempt - 1,
		Action: Decline,
	},

	// An upgraded connection would hold its place in a limit for hours.
	{Name: "upgrade", With: Upgrade, Action: Bypass},
	{Name: "shifted", With: Shifted, Without: Local | Home, Action: AdmitGuest},
	{
		Name: "returned-guest", When: ShedGuests, With: RefusedHere, Without: Local, First: ReturnAttempt,
		Action: AdmitGuest, Final: true,
	},
	{Name: "returned-limited", When: Shedding, With: RefusedHere, First: ReturnAttempt, Action: Admit, Final: true},
	{Name: "returned", With: RefusedHere, First: ReturnAttempt, Action: Forward, Final: true},
	{Name: "last", First: LastAttempt, Action: Admit, Final: true},
	{Name: "optional", With: Optional, Action: AdmitGuest},
	{Name: "moved", With: Refused, Action: AdmitGuest},
	{Name: "own", With: Local, Action: Admit},
	{Name: "crowded", When: Crowded, Action: AdmitGuest},
	{Name: "other", Action: Admit},
}

// Refuses reports whether Envoy itself responds.
func (r *Rule) Refuses() bool {
	return r.Action == Refuse || r.Action == RefuseOptional || r.Action == Decline
}

// SendsAway reports whether a rule refuses first attempts.
func (r *Rule) SendsAway() bool { return r.Refuses() && r.Last == 1 }

// Unlimited is the value of a limit that is not in force.
const Unlimited = 1 << 20

// Settings are a gate's values in Envoy's runtime.
type Settings struct {
	Percent [switches]int
	// Limit and GuestLimit are separate limits of requests in flight.
	Limit, GuestLimit int
}

// Open are the settings without a gate.
var Open = Settings{Percent: [switches]int{Always: 100, Quiet: 100}, Limit: Unlimited, GuestLimit: Unlimited}

// Route returns the rule that Envoy applies to an attempt, for which it has drawn a number below 100.
func (s Settings) Route(t Traits, attempt, draw int) *Rule {
	return &Rules[slices.IndexFunc(Rules, func(r Rule) bool {
		numbered := attempt >= r.First && (r.Last == 0 || attempt <= r.Last)
		return draw < s.Percent[r.When] && t&r.With == r.With && t&r.Without == 0 && numbered
	})]
}
