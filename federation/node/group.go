package node

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Group names a Raft group, as NUMBER-TIME-RANDOM; empty is the group with which a federation begins. A recovery makes another group of the same federation, with
// a higher number. Members of different groups do not speak Raft with each other: lost nodes that come back could otherwise outvote the recovered one, and
// overwrite its log.
type Group string

// Recovery is a recovery that was begun. It is written before the log changes, and counts from then on: see GroupAt.
type Recovery struct {
	// Group is the group that the recovery makes, Index the first index of its log.
	Group Group  `json:"group"`
	Index uint64 `json:"index"`
}

// GroupAt returns the group of a node whose newest snapshot goes up to the index. A recovery that was cut short before it reached the log has not happened.
func (id Identity) GroupAt(covered uint64) Group {
	if id.Recovery != nil && covered >= id.Recovery.Index {
		return id.Recovery.Group
	}
	return id.Group
}

// NewGroup returns a group of a generation, as state.Generation gives it for the group's first index.
func NewGroup(generation int64, now time.Time) Group {
	random := make([]byte, 8)
	_, _ = rand.Read(random) // It never fails.
	return Group(fmt.Sprintf("%d-%d-%s", generation, now.Unix(), hex.EncodeToString(random)))
}

// Generation returns the group's number, which is higher for the group of a later recovery.
func (g Group) Generation() int64 { return g.number(0) }

// Since returns the time of the recovery that has made the group; zero for the first one.
func (g Group) Since() time.Time {
	if g == "" {
		return time.Time{}
	}
	return time.Unix(g.number(1), 0)
}

// number returns a part of the name; 0 when there is none.
func (g Group) number(part int) int64 {
	parts := strings.Split(string(g), "-")
	n, _ := strconv.ParseInt(parts[min(part, len(parts)-1)], 10, 64)
	return n
}

// Restrict limits the TLS configuration of a Raft connection to the group. The protocol's name tells the group, so that members of different groups
// get no connection.
func (g Group) Restrict(c *tls.Config) *tls.Config {
	c.NextProtos = []string{RaftProtocol + string(g)}
	return c
}
