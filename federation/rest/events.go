package rest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/monitor"
)

// EventTypes lists the types of events.
func EventTypes() []string { return enumOf[EventFilter]("Type") }

// EventKinds lists the kinds of objects that events are about.
func EventKinds() []string { return enumOf[EventFilter]("Kind") }

// enumOf returns the fixed set of values of a parameter, from the tag that the API's description is made of.
func enumOf[T any](field string) []string {
	f, _ := reflect.TypeFor[T]().FieldByName(field)
	return strings.Split(f.Tag.Get("enum"), ",")
}

const eventsDescription = `Events observed by the responding node, oldest first. Each node records its own events and keeps the last 1,000, also across
restarts. It checks every two seconds (at least every ten for services and missing gateways), so shorter conditions may be
missed. To follow events, repeat the request with "after" set to the last event's sequence number. Events about denied requests (CredentialRefused,
RightsLacking) are returned only to the admin role.`

// EventFilter chooses events.
type EventFilter struct {
	After uint64            `query:"after" maximum:"9007199254740991" doc:"Only events with a higher sequence number"`
	Type  monitor.EventType `query:"type" enum:"ClusterJoined,ClusterLeft,NodeJoined,NodeLeft,LeaderChanged,CredentialRefused,RightsLacking,NoLeader,NodeDead,AgentConnected,FeedSilent,FeedStale,SlowedDown,Conflict,RecordRefused,RemovalsHeld,Dropped,Nack,GatewayUnreachable,GatewayMissing,ServiceDown,ClusterLost,WorkloadLost,RenewalDue,TrafficProblem" doc:"Only events of this type"`
	Kind  string            `query:"kind" enum:"Cluster,Node,Federation,Service" doc:"Only events about objects of this kind"`
	Name  string            `query:"name" maxLength:"253" doc:"Only events about objects with this name"`
}

func (f EventFilter) admits(e monitor.Event) bool {
	return e.Sequence > f.After && cmp.Or(f.Type, e.Type) == e.Type &&
		cmp.Or(f.Kind, e.Subject.Kind) == e.Subject.Kind && cmp.Or(f.Name, e.Subject.Name) == e.Subject.Name
}

func (f EventFilter) texts() []string {
	return []string{strconv.FormatUint(f.After, 10), string(f.Type), f.Kind, f.Name}
}

func (s *service) registerEvents(api huma.API) {
	const path = "/v1/events"
	op := described(operation("Events", "list-events", http.MethodGet, path, "List this node's events, oldest first"), eventsDescription)
	huma.Register(api, op, func(ctx context.Context, in *struct {
		ReadOptions
		PageOptions
		EventFilter
	}) (*struct{ Body List[monitor.Event] }, error) {
		admin := callerOf(ctx).May(access.Administer, nil) == nil
		shown := keep(s.monitor.Events(), func(e monitor.Event) bool { return in.admits(e) && (admin || !e.TellsOfRefusal()) })
		if own := s.scope(ctx); !own.All() {
			shown = keep(shown, func(e monitor.Event) bool { return e.VisibleTo(own.Has) })
		}
		found, err := page(shown, eventKey, in.PageOptions, path, in.texts()...)
		return &struct{ Body List[monitor.Event] }{found}, err
	})
}

func eventKey(e monitor.Event) string { return fmt.Sprintf("%020d", e.Sequence) }
