package rest

import (
	"cmp"
	"context"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
)

// WatchEvent is the data of a server-sent event of a watch.
type WatchEvent struct {
	Index uint64 `json:"index" doc:"Raft index of the change. For a bookmark, the index up to which all changes have been sent"`
	// At is the time of the change by the clock of the node that took it; absent for objects that were there when the watch began.
	At time.Time `json:"at,omitzero"`
	// Kind and Name are absent in bookmarks.
	Kind string `json:"kind,omitempty"`
	Name string `json:"name,omitempty"`
	// Object is absent in a delete.
	Object any `json:"object,omitempty" doc:"The object after the change, without secrets"`
}

// The types of events of a watch.
const (
	eventPut      = "put"
	eventDelete   = "delete"
	eventBookmark = "bookmark"
	eventGone     = "gone"
)

const watchPath = "/v1/watch"

const watchDescription = `Server-sent events: "put" and "delete" for each change, exactly once and in log order; "bookmark" when the watch
has caught up, and every few seconds while idle; "gone" when the node no longer has the next changes.
The data is a WatchEvent.

Without "after", the stream starts with a consistent snapshot of the current objects, as puts without an id. The first bookmark marks its end.

The kind Service, which must be named, has the exported services as NAMESPACE/NAME. The object is a ServiceView with
the counts "ready" and "total". Services are sampled once a second, and their events have no id. Every stream, also a
resumed one, lists all of them before its first bookmark.

To resume on any node, pass an event's id in the Last-Event-ID header or in "after". The id is the Raft index, or INDEX.N for the
Nth of several changes at the same index. After status 410 or "gone", restart the watch without an id. Status 503 means that this node is behind: retry
or use another node. The client's credential is rechecked during the watch, which closes when the client loses read access.`

type watchInput struct {
	Kinds       []string `query:"kind,explode" maxItems:"32" doc:"Kinds to watch. Default: all kinds that the client may read, except Service"`
	Name        string   `query:"name" maxLength:"253" doc:"Only objects with this name"`
	After       string   `query:"after" maxLength:"32" pattern:"^([0-9]{1,20}([.][0-9]{1,9})?)?$" doc:"ID of the last event received"`
	LastEventID string   `header:"Last-Event-ID" maxLength:"32" pattern:"^([0-9]{1,20}([.][0-9]{1,9})?)?$" doc:"Same as after, and takes precedence over it"`
}

func (s *service) registerWatch(api huma.API) {
	event := s.schemas.Schema(reflect.TypeFor[WatchEvent](), true, "")
	op := described(operation("Watch", "watch", http.MethodGet, watchPath, "Watch the replicated state and services"),
		watchDescription)
	op.Responses = map[string]*huma.Response{
		"200": {
			Description: "An open-ended event stream",
			Content: map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{
				Type: huma.TypeString, Extensions: map[string]any{"x-event-data": event},
			}}},
		},
		"410": {
			Description: "The next changes are no longer available: restart the watch without after",
			Content:     map[string]*huma.MediaType{"application/problem+json": {Schema: &huma.Schema{Ref: schemaPrefix + "Problem"}}},
		},
	}
	huma.Register(api, op, s.watch)
	for _, p := range api.OpenAPI().Paths[watchPath].Get.Parameters {
		if p.Name == "kind" {
			p.Schema.Items.Enum = mapped(watchKinds(), func(kind string) any { return kind })
			p.Schema.PrecomputeMessages()
		}
	}
}

// watch answers with a problem, or with a stream that lasts.
func (s *service) watch(ctx context.Context, in *watchInput) (*huma.StreamResponse, error) {
	caller := callerOf(ctx)
	kinds, err := in.kinds(caller)
	if err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	w := &watcher{service: s, filter: watchFilter{kinds: kinds, name: in.Name, caller: caller}, input: in}
	if w.at, w.resumes, err = in.after(); err != nil {
		return nil, unprocessable(&Fault{Location: "query.after", Message: err.Error(), Remedy: "specify the ID of the last event received"})
	}
	release, err := s.seats.take(caller.Actor)
	if err != nil {
		return nil, err
	}
	if err := s.canResume(ctx, w); err != nil {
		release()
		return nil, err
	}
	return &huma.StreamResponse{Body: func(c huma.Context) {
		defer release()
		r, out := humago.Unwrap(c)
		out.Header().Set("Content-Type", "text/event-stream")
		out.Header().Set("Cache-Control", "no-store")
		out.WriteHeader(http.StatusOK)
		if r.Method == http.MethodHead {
			return
		}
		w.out, w.control = out, http.NewResponseController(out)
		w.run(r)
	}}, nil
}

// after returns the position from which the client resumes; resumes is false for a new watch.
func (in *watchInput) after() (at position, resumes bool, err error) {
	text := cmp.Or(in.LastEventID, in.After)
	if text == "" {
		return position{}, false, nil
	}
	at, err = parsePosition(text)
	return at, true, err
}

// kinds returns the kinds that the caller watches: sorted as watchKinds, each once.
func (in *watchInput) kinds(caller access.Caller) ([]string, error) {
	if err := caller.Somewhere(access.Read); err != nil {
		return nil, err
	}
	var out []string
	for _, kind := range watchKinds() {
		named := slices.Contains(in.Kinds, kind)
		denied := mayWatch(caller, kind)
		switch {
		case named && denied != nil:
			return nil, denied
		case named, len(in.Kinds) == 0 && kind != kindService && denied == nil:
			out = append(out, kind)
		}
	}
	return out, nil
}

// mayWatch returns an error if the caller may see no object of a kind. Policies and services are filtered one by one.
func mayWatch(caller access.Caller, kind string) error {
	switch {
	case secret(kind):
		return caller.May(access.Administer, nil)
	case kind == kindService, policy.Kind(kind).Known():
		return nil
	}
	return caller.May(access.Read, nil)
}

// secret reports whether only administrators may see a kind, as in lists: tokens, because they tell which credentials there are.
func secret(kind string) bool { return kind == model.KindToken }

// watchFilter selects the objects of a watch.
type watchFilter struct {
	kinds []string
	// name is empty for all.
	name   string
	caller access.Caller
}

// admits reports whether the watch shows an object that belongs to some namespaces.
func (f watchFilter) admits(ref model.Ref, namespaces ...string) bool {
	return slices.Contains(f.kinds, ref.Kind) && (f.name == "" || f.name == ref.Name) && f.caller.MayRead(namespaces...)
}

// textOf returns a change as the watch sends it; nil if it does not. A policy that leaves the caller's namespaces
// appears as deleted.
func (f watchFilter) textOf(e event) []byte {
	c := e.change
	switch {
	case f.admits(c.Ref, c.NamespacesAfter...):
		return e.text
	case f.admits(c.Ref, c.NamespacesBefore...):
		return encodeEvent(eventDelete, e.at.String(), WatchEvent{Index: c.Index, At: c.At, Kind: c.Kind, Name: c.Name})
	}
	return nil
}
