package rest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

// position is a place in the sequence of changes: after the first few changes with an index, or after all of them. One log entry may change
// several objects, and a client may lose its connection between two of them.
type position struct {
	index uint64
	// part counts the changes with that index that come before the position; allParts stands for all.
	part int
}

const allParts = math.MaxInt

// whole is the position after all changes with an index.
func whole(index uint64) position { return position{index, allParts} }

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.index, o.index), cmp.Compare(p.part, o.part))
}

// String is the event id: INDEX, or INDEX.PART.
func (p position) String() string {
	if p.part == allParts {
		return strconv.FormatUint(p.index, 10)
	}
	return fmt.Sprintf("%d.%d", p.index, p.part)
}

var errPosition = errors.New("is not an event ID, which is INDEX or INDEX.N with N of at least 1")

func parsePosition(text string) (position, error) {
	head, tail, partial := strings.Cut(text, ".")
	index, err := strconv.ParseUint(head, 10, 64)
	if err != nil {
		return position{}, errPosition
	}
	if !partial {
		return whole(index), nil
	}
	part, err := strconv.ParseUint(tail, 10, 31)
	if err != nil || part == 0 {
		return position{}, errPosition
	}
	return position{index, int(part)}, nil
}

// event is a change in the form that watches send.
type event struct {
	// at is the position after the change.
	at     position
	change state.Change
	// text is its form in the stream. It is shared and never changed.
	text []byte
}

// changesRights reports whether the change can alter what a caller may read.
func (e event) changesRights() bool {
	return secret(e.change.Kind) || policy.Kind(e.change.Kind).Descriptor().Reader == policy.API
}

// changeLog holds the changes that a node remembers, each encoded once for all watches. It has the bound of the state's own log, of which it
// is a copy. It is safe for concurrent use.
type changeLog struct {
	mu sync.Mutex
	// events are all changes after the index since, up to the index upTo. Readers share the slice; only its end grows.
	events      []event
	since, upTo uint64
}

// after returns the first events after a position, at most limit, and the position after them, which is the end of the log when there are no
// more. It returns false when changes after the position have been forgotten.
func (c *changeLog) after(v *state.View, p position, limit int) ([]event, position, bool) {
	c.mu.Lock()
	c.follow(v)
	events, since, end := c.events, c.since, whole(c.upTo)
	c.mu.Unlock()
	if p.index < since || p.index == since && p.part != allParts {
		return nil, p, false
	}
	first, found := slices.BinarySearchFunc(events, p, func(e event, p position) int { return e.at.compare(p) })
	if found {
		first++
	}
	if last := first + limit; last < len(events) {
		events, end = events[:last:last], p
		if limit > 0 {
			end = events[last-1].at
		}
	}
	if end.compare(p) < 0 {
		end = p
	}
	return events[first:], end, true
}

// follow adds the changes of a newer view. The lock is held.
func (c *changeLog) follow(v *state.View) {
	if v.Index <= c.upTo {
		return
	}
	more, ok := v.Changes(c.upTo)
	if !ok {
		c.events, c.since = nil, v.Remembered()
		more, _ = v.Changes(c.since)
	}
	for i := range more {
		c.events = append(c.events, encodeChange(more, i))
	}
	c.upTo = v.Index
	forgotten, _ := slices.BinarySearchFunc(c.events, v.Remembered()+1, func(e event, index uint64) int { return cmp.Compare(e.at.index, index) })
	c.events, c.since = c.events[forgotten:], max(c.since, v.Remembered())
}

// encodeChange encodes the i-th change of a list, which must have all changes with the same index.
func encodeChange(list []state.Change, i int) event {
	c, at := list[i], whole(list[i].Index)
	if i+1 < len(list) && list[i+1].Index == c.Index {
		at.part = 1
		for i > 0 && list[i-1].Index == c.Index {
			at.part++
			i--
		}
	}
	data := WatchEvent{Index: c.Index, At: c.At, Kind: c.Kind, Name: c.Name}
	kind := eventDelete
	if c.Object != nil {
		kind, data.Object = eventPut, c.Object
	}
	return event{at: at, change: c, text: encodeEvent(kind, at.String(), data)}
}

// encodeEvent encodes an event of the stream; without an id, the client keeps that of the event before. JSON holds no line break, so that the
// data is one line.
func encodeEvent(kind, id string, data WatchEvent) []byte {
	var out []byte
	if id != "" {
		out = append(append(append(out, "id: "...), id...), '\n')
	}
	text, _ := json.Marshal(data)
	out = append(append(append(out, "event: "...), kind...), "\ndata: "...)
	return append(append(out, text...), "\n\n"...)
}
