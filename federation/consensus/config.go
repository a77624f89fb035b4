package consensus

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hanse-mesh/hanse/federation/state"
)

// Clock tells the time that entries carry.
type Clock interface{ Now() time.Time }

// Config holds the settings and dependencies of a node.
type Config struct {
	// Dir is the folder of the node's log and snapshots. A new node's is made when it is missing.
	Dir string
	// Mark is a file beside Dir that notes how far the log has come. Dir may be a volume of its own: the mark tells of the log while that
	// is not mounted, or holds an older copy.
	Mark string
	// HadLog is true if the node has had a log, though there may be no mark to prove it.
	HadLog bool
	// Name is the node's name in the federation, Address the host:port under which other nodes reach its Listener.
	Name    string
	Address string
	// Federation is the federation's name; a directory of another federation is refused.
	Federation string
	// Listener takes the other nodes' connections; it and Dial speak TLS already. Run closes the listener. It must complete no handshake before Open
	// returns, or a node that has moved may take itself for a copy.
	Listener net.Listener
	// Dial must fail unless the named node is at the address. Addresses are reused, and Raft would count one node's responses for two.
	Dial func(ctx context.Context, name, address string) (net.Conn, error)
	// Bootstrap makes this node the first of a new federation. A node that has a log ignores it.
	Bootstrap *state.InitFederation
	// BundleRule judges a bundle that is to replace another.
	BundleRule state.BundleRule
	// SnapshotThreshold is the number of entries after which the log is compacted, and the number that stays for nodes that lag. Zero is 8192.
	SnapshotThreshold uint64
	// SnapshotEarly has a node take its first snapshot within seconds of receiving a state, not after thousands of entries. A restart then takes the
	// same path in a new federation, and so in every test, as in one that is years old.
	SnapshotEarly bool
	// Committed, when it is set, is told how long each entry of this node took to be written by a majority and applied.
	Committed func(took time.Duration)
	// Written, when it is set, is told how long each write of entries to this node's disk took, until they were there.
	Written func(took time.Duration)
	Logger  *slog.Logger
	Clock   Clock

	// Only tests change these: the time without a leader before an election (1 s), the sizes of a log segment (64 MiB) and of the log, and the disk.
	heartbeat   time.Duration
	segmentSize int
	maxLog      int64
	wrapStore   func(logStore) logStore
}

// ioTimeout bounds a connection attempt, and the wait for the response to a small request.
const ioTimeout = 5 * time.Second

func (c *Config) fill() error {
	switch {
	case c.Dir == "" || c.Mark == "" || c.Name == "" || c.Address == "":
		return errors.New("data directory, mark, name and raft address must be given")
	case c.Listener == nil || c.Dial == nil || c.BundleRule == nil || c.Logger == nil || c.Clock == nil:
		return errors.New("listener, dial, bundle rule, logger and clock must be given")
	}
	if c.Federation == "" && c.Bootstrap != nil {
		c.Federation = c.Bootstrap.Name
	}
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, 8192)
	c.maxLog = cmp.Or(c.maxLog, maxLogSize)
	c.heartbeat = cmp.Or(c.heartbeat, time.Second)
	return nil
}

func (c *Config) raft(logger raftLogger) *raft.Config {
	r := raft.DefaultConfig()
	r.LocalID = raft.ServerID(c.Name)
	r.Logger = logger
	// The others elect no earlier than a heartbeat after they have heard of the leader; until then it need not give up either. What it
	// would answer meanwhile is not wrong: consistent reads go through the log. Half of that, as is usual, is one lost packet away when
	// nodes are 300 ms apart.
	r.HeartbeatTimeout, r.ElectionTimeout, r.LeaderLeaseTimeout = c.heartbeat, c.heartbeat, c.heartbeat
	// A follower learns what is committed with the next message: at the default of 50 ms it would lag up to 100 ms behind.
	r.CommitTimeout = 5 * time.Millisecond
	r.MaxAppendEntries = 512
	r.BatchApplyCh = true
	r.SnapshotThreshold, r.TrailingLogs = c.SnapshotThreshold, c.SnapshotThreshold
	// Whether there are enough entries is looked for every 10 to 20 s: the default of two to four minutes would let a busy log grow by far more.
	r.SnapshotInterval = 10 * time.Second
	r.NoLegacyTelemetry = true
	// A node that is removed stays up as a follower without a group, so that it can say so.
	r.ShutdownOnRemove = false
	return r
}
