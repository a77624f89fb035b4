package monitor

import (
	"slices"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// EventType names a kind of event.
type EventType string

// The types of events. Those in the first group happen at one moment; the others last, and have two events: began and ended.
const (
	EventClusterJoined EventType = "ClusterJoined"
	EventClusterLeft   EventType = "ClusterLeft"
	EventNodeJoined    EventType = "NodeJoined"
	EventNodeLeft      EventType = "NodeLeft"
	EventLeaderChanged EventType = "LeaderChanged"
	// These two are reported at most once a minute of the same address or operator, and to admins only.
	EventCredentialRefused EventType = "CredentialRefused"
	EventRightsLacking     EventType = "RightsLacking"

	EventNoLeader           EventType = "NoLeader"
	EventNodeDead           EventType = "NodeDead"
	EventAgentConnected     EventType = "AgentConnected"
	EventFeedSilent         EventType = "FeedSilent"
	EventFeedStale          EventType = "FeedStale"
	EventSlowedDown         EventType = "SlowedDown"
	EventConflict           EventType = "Conflict"
	EventRecordRefused      EventType = "RecordRefused"
	EventRemovalsHeld       EventType = "RemovalsHeld"
	EventDropped            EventType = "Dropped"
	EventNack               EventType = "Nack"
	EventGatewayUnreachable EventType = "GatewayUnreachable"
	EventGatewayMissing     EventType = "GatewayMissing"
	EventServiceDown        EventType = "ServiceDown"
	EventClusterLost        EventType = "ClusterLost"
	EventWorkloadLost       EventType = "WorkloadLost"
	EventTrafficProblem     EventType = "TrafficProblem"
	EventRenewalDue         EventType = "RenewalDue"
)

// Phase is the beginning or the end of something that lasts; it is empty for events of one moment.
type Phase string

// The phases.
const (
	PhaseBegan Phase = "began"
	PhaseEnded Phase = "ended"
)

// Event is something that an operator may want to know of, as one node saw it.
type Event struct {
	// Sequence rises with each event of a node, also over its restarts.
	Sequence uint64    `json:"sequence"`
	At       time.Time `json:"at"`
	Type     EventType `json:"type" enum:"ClusterJoined,ClusterLeft,NodeJoined,NodeLeft,LeaderChanged,CredentialRefused,RightsLacking,NoLeader,NodeDead,AgentConnected,FeedSilent,FeedStale,SlowedDown,Conflict,RecordRefused,RemovalsHeld,Dropped,Nack,GatewayUnreachable,GatewayMissing,ServiceDown,ClusterLost,WorkloadLost,RenewalDue,TrafficProblem"`
	Phase    Phase     `json:"phase,omitempty" enum:"began,ended" doc:"Absent for instantaneous events"`
	// Recovered tells an end after which it is well again from one by which nothing is better: what had the problem may be gone.
	Recovered bool      `json:"recovered,omitempty" doc:"True if the event ends a problem and the subject has recovered. Absent if that is unknown or the subject no longer exists"`
	Subject   model.Ref `json:"subject"`
	Message   string    `json:"message"`
}

// TellsOfRefusal reports whether an event names somebody whose request was refused, which is for admins to read.
func (e Event) TellsOfRefusal() bool {
	return e.Type == EventCredentialRefused || e.Type == EventRightsLacking
}

// VisibleTo reports whether somebody who may read only some services may see the event. The messages of the other
// types can name services and workloads of any namespace.
func (e Event) VisibleTo(hasService func(path string) bool) bool {
	shared := []EventType{
		EventClusterJoined, EventClusterLeft, EventClusterLost, EventNodeJoined, EventNodeLeft, EventNodeDead,
		EventLeaderChanged, EventNoLeader, EventFeedSilent, EventFeedStale, EventGatewayUnreachable,
	}
	return slices.Contains(shared, e.Type) || e.Type == EventServiceDown && hasService(e.Subject.Name)
}

// maxEvents is the number of events that a node remembers; at most maxRefusals of them are refusals, so that strangers cannot drive out the others.
const maxEvents, maxRefusals = 1000, 200

// journal holds a node's last events. It is safe for concurrent use.
type journal struct {
	mu     sync.Mutex
	events []Event
	last   uint64
}

// startJournal returns a journal with the stored events. Its sequence begins with the time in milliseconds: a client that follows goes on even if events
// were not stored, as no node sees a thousand events a second for long. If the clock was set back, it skips the numbers that such events may have had.
func startJournal(now time.Time, stored []Event) *journal {
	return &journal{events: stored, last: max(uint64(max(0, now.UnixMilli())), lastSequence(stored)+maxEvents)}
}

// lastSequence returns the sequence number of the newest event; 0 if there is none.
func lastSequence(events []Event) uint64 {
	if len(events) == 0 {
		return 0
	}
	return events[len(events)-1].Sequence
}

// add numbers events and stores them.
func (j *journal) add(now time.Time, events []Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, e := range events {
		j.last++
		e.Sequence, e.At = j.last, now
		j.events = append(j.events, e)
	}
	more := -maxRefusals
	for _, e := range j.events {
		if e.TellsOfRefusal() {
			more++
		}
	}
	if more > 0 {
		j.events = slices.DeleteFunc(slices.Clone(j.events), func(e Event) bool {
			drop := more > 0 && e.TellsOfRefusal()
			if drop {
				more--
			}
			return drop
		})
	}
	j.events = j.events[max(0, len(j.events)-maxEvents):]
}

// Events returns the events, oldest first.
func (j *journal) Events() []Event {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.events[:len(j.events):len(j.events)]
}
