package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/internal/process"
)

func TestAnswersTellWhatIsAtANodesAddress(t *testing.T) {
	for _, c := range []struct {
		err  error
		want answer
	}{
		{nil, answerAlive},
		{status.Error(codes.Unimplemented, "unknown method"), answerAlive},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: authentication handshake failed: remote error: tls: bad certificate"`), answerAlive},
		{status.Error(codes.Unavailable, `connection error: desc = "error reading server preface: remote error: tls: bad certificate"`), answerAlive},
		{status.Error(codes.Unavailable, `connection error: desc = "error reading server preface: read tcp 10.0.0.2:1-\u003e10.0.0.1:7700: read: connection reset by peer"`), answerAlive},
		{status.Error(codes.Unavailable, "error reading from server: EOF"), answerAlive},
		{status.Error(codes.Unavailable, "write tcp 10.0.0.2:1->10.0.0.1:7700: write: broken pipe"), answerAlive},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp 10.0.0.1:7700: connect: connection refused"`), answerStopped},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp 10.0.0.1:7700: connect: no route to host"`), answerSilent},
		{status.Error(codes.DeadlineExceeded, "context deadline exceeded"), answerSilent},
		{errors.Join(status.Error(codes.DeadlineExceeded, "context deadline exceeded"), nil), answerSilent},
	} {
		if got := answerOf(progressAnswer{err: c.err}); got != c.want {
			t.Errorf("%v: %s, not %s", c.err, got, c.want)
		}
	}
}

// lost are the others of a voter or replica that goes on alone: so many voters, and a replica that lives.
func lost(replica bool, answers ...answer) *others {
	o := &others{}
	if !replica {
		o.self = "n1"
	}
	for i, a := range answers {
		o.lost = append(o.lost, lostNode{Name: string(rune('a' + i)), Role: "voter", Answer: a})
	}
	o.lost = append(o.lost, lostNode{Name: "r", Role: "replica", Answer: answerAlive})
	return o
}

func TestARecoveryIsRefusedWhileAMajorityCouldBeThere(t *testing.T) {
	for name, c := range map[string]struct {
		lost    *others
		refused bool
		absent  int
	}{
		"a voter whose peers are stopped":         {lost(false, answerStopped, answerStopped), false, 2},
		"a voter whose peers are silent":          {lost(false, answerSilent, answerSilent), false, 2},
		"a voter with one silent peer":            {lost(false, answerSilent, answerStopped), false, 2},
		"a voter with a living peer":              {lost(false, answerAlive, answerStopped), true, 0},
		"a replica with one living voter":         {lost(true, answerAlive, answerStopped, answerStopped), false, 2},
		"a replica with two living voters":        {lost(true, answerAlive, answerAlive, answerStopped), true, 0},
		"one of five, of which two may live":      {lost(false, answerSilent, answerSilent, answerStopped, answerStopped), false, 4},
		"one of five, of which three may live":    {lost(false, answerAlive, answerSilent, answerSilent, answerStopped), false, 3},
		"the last voter of two, the other silent": {lost(false, answerSilent), false, 1},
	} {
		if err := c.lost.judgeMajority(); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
		if got := len(c.lost.absent()); !c.refused && got != c.absent {
			t.Errorf("%s: %d nodes are absent, not %d", name, got, c.absent)
		}
	}
}

func TestANodeLearnsWhatBecameOfIt(t *testing.T) {
	now := time.Unix(1000, 0)
	says := func(group string, leader string, member bool) progressAnswer {
		return progressAnswer{node: model.Node{Name: "a"}, progress: &hansev1.GetProgressResponse{Group: group, GroupAgeSeconds: 10, Leader: leader, Member: member}}
	}
	for name, c := range map[string]struct {
		answers []progressAnswer
		want    fate
	}{
		"nobody answers":       {[]progressAnswer{{err: errors.New("gone")}}, fate{}},
		"it is a member":       {[]progressAnswer{says("", "a", true), says("", "a", false)}, fate{}},
		"it was removed":       {[]progressAnswer{says("", "a", false), {err: errors.New("gone")}}, fate{removed: true}},
		"another removed one":  {[]progressAnswer{says("", "", false)}, fate{}},
		"a recovery elsewhere": {[]progressAnswer{says("", "b", true), says("1-5-x", "", false)}, fate{successor: "a", since: now.Add(-10 * time.Second)}},
	} {
		if got := fateOf(c.answers, "", now); got != c.want {
			t.Errorf("%s: %+v, not %+v", name, got, c.want)
		}
	}
}

func TestALeaderIsBelievedOnItsOwnWord(t *testing.T) {
	says := func(name, leader string) progressAnswer {
		return progressAnswer{node: model.Node{Name: name}, progress: &hansev1.GetProgressResponse{Leader: leader}}
	}
	for _, c := range []struct {
		answers []progressAnswer
		want    bool
	}{
		{nil, false},
		{[]progressAnswer{says("a", ""), {err: errors.New("gone")}}, false},
		{[]progressAnswer{says("a", "b"), {err: errors.New("gone")}}, true},
		{[]progressAnswer{says("a", "b"), says("b", "b")}, false},
	} {
		if got := onlyHearsay(c.answers); got != c.want {
			t.Errorf("%v: %t", c.answers, got)
		}
	}
}

func TestACopyLeavesZerosOut(t *testing.T) {
	text := zerosBut(400_000, 70_000, 150_001)
	out := &sparse{data: make([]byte, len(text))}
	size, err := copySparse(out, bytes.NewReader(text))
	if err != nil || size != int64(len(text)) || !bytes.Equal(out.data, text) || out.written >= len(text)/2 {
		t.Errorf("%d bytes of %d are copied, %d written: %v", size, len(text), out.written, err)
	}
}

// zerosBut returns so many zeros with single bytes at some places.
func zerosBut(length int, at ...int) []byte {
	out := make([]byte, length)
	for _, i := range at {
		out[i] = 1
	}
	return out
}

type sparse struct {
	data    []byte
	written int
}

func (s *sparse) WriteAt(p []byte, at int64) (int, error) {
	s.written += len(p)
	return copy(s.data[at:], p), nil
}

func TestAFlagThatIsOutOfDateDoesNotKeepANodeFromStarting(t *testing.T) {
	var log bytes.Buffer
	p := &serverParts{opts: serverOptions{roleGiven: true}, node: model.Node{Name: "n1", Replica: true}, logger: slog.New(slog.NewTextHandler(&log, nil))}
	if err := p.takeRole(node.Identity{Name: "n1", RoleSet: true}); err != nil || p.node.Replica || !strings.Contains(log.String(), "leave the flag out") {
		t.Errorf("%v, replica %t, it says %s", err, p.node.Replica, log.String())
	}
}

func TestAnInterruptedQuestionJudgesNobody(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := newOthers([]model.Node{{Name: "n2", GRPCAddress: "127.0.0.1:1"}}, "", advice{})
	cut := func(ctx context.Context, _ string) (*grpc.ClientConn, error) { return nil, ctx.Err() }
	if err := o.ask(ctx, io.Discard, asking{dial: cut}); !errors.Is(err, context.Canceled) {
		t.Errorf("it says %v", err)
	}
}

func TestANodeThatCouldNotStartIsNotRecovered(t *testing.T) {
	var r recovery
	r.dataDir = t.TempDir()
	if _, err := foundFederation(optionsIn(r.dataDir), "example.org", printInstead, printInstead); err != nil {
		t.Fatal(err)
	}
	process.UnlockDataDir()
	defer process.UnlockDataDir()
	if err := os.Truncate(filepath.Join(r.dataDir, node.NodeKeyFile), 0); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(r.open(), r.close()); err == nil || !strings.Contains(err.Error(), "could not start") {
		t.Errorf("it says %v", err)
	}
}
