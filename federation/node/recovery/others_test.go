package recovery

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/identity"
)

func TestAnswersTellWhatIsAtANodesAddress(t *testing.T) {
	for _, c := range []struct {
		err  error
		want Presence
	}{
		{nil, Alive},
		{status.Error(codes.Unimplemented, "unknown method"), Alive},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: authentication handshake failed: remote error: tls: bad certificate"`), Alive},
		{status.Error(codes.Unavailable, `connection error: desc = "error reading server preface: remote error: tls: bad certificate"`), Alive},
		{status.Error(codes.Unavailable, `connection error: desc = "error reading server preface: read tcp 10.0.0.2:1-\u003e10.0.0.1:7700: read: connection reset by peer"`), Alive},
		{status.Error(codes.Unavailable, "error reading from server: EOF"), Alive},
		{status.Error(codes.Unavailable, "write tcp 10.0.0.2:1->10.0.0.1:7700: write: broken pipe"), Alive},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp 10.0.0.1:7700: connect: connection refused"`), Stopped},
		{status.Error(codes.Unavailable, `connection error: desc = "transport: Error while dialing: dial tcp 10.0.0.1:7700: connect: no route to host"`), Silent},
		{status.Error(codes.DeadlineExceeded, "context deadline exceeded"), Silent},
		{errors.Join(status.Error(codes.DeadlineExceeded, "context deadline exceeded"), nil), Silent},
	} {
		if got := presenceOf(progressResponse{err: c.err}); got != c.want {
			t.Errorf("%v: %s, not %s", c.err, got, c.want)
		}
	}
}

func TestALoadBalancerWithoutANodeIsSilent(t *testing.T) {
	balancer := fixture.Serve(fixture.Listen(t), func(net.Conn) {})
	by := asking{dial: DialAs(identity.NewSource(clock.Real{}), "acme")}
	response := askProgress(t.Context(), by, []model.Node{{Name: "n2", GRPCAddress: balancer}})[0]
	if got := presenceOf(response); got != Silent {
		t.Errorf("%s, by %v", got, response.err)
	}
}

func TestANodeAtAnothersAddressIsNotCountedTwice(t *testing.T) {
	inherited := progressResponse{node: model.Node{Name: "n3"}, progress: &hansev1.GetProgressResponse{Node: "n2", Leader: "n2"}}
	if got := presenceOf(inherited); got != Silent {
		t.Errorf("n3 is %s", got)
	}
	if new(Others).refusalOf(inherited) == nil {
		t.Error("a recovery is allowed although n2 leads")
	}
}

func TestAJoiningNodeIsNoPartOfAQuorum(t *testing.T) {
	o := lost(false, Stopped, Alive)
	o.Lost[1].pending = true
	if err := o.judgeMajority(); err != nil {
		t.Error(err)
	}
}

// lost are the others of a voter or replica that goes on alone: so many voters, and a replica that lives.
func lost(replica bool, found ...Presence) *Others {
	o := &Others{}
	if !replica {
		o.self = "n1"
	}
	for i, a := range found {
		o.Lost = append(o.Lost, LostNode{Name: string(rune('a' + i)), Role: "voter", Presence: a})
	}
	o.Lost = append(o.Lost, LostNode{Name: "r", Role: "replica", Presence: Alive})
	return o
}

func TestARecoveryIsRefusedWhileAMajorityCouldBeThere(t *testing.T) {
	for name, c := range map[string]struct {
		lost    *Others
		refused bool
		absent  int
	}{
		"a voter whose peers are stopped":         {lost(false, Stopped, Stopped), false, 2},
		"a voter whose peers are silent":          {lost(false, Silent, Silent), false, 2},
		"a voter with one silent peer":            {lost(false, Silent, Stopped), false, 2},
		"a voter with a living peer":              {lost(false, Alive, Stopped), true, 0},
		"a replica with one living voter":         {lost(true, Alive, Stopped, Stopped), false, 2},
		"a replica with two living voters":        {lost(true, Alive, Alive, Stopped), true, 0},
		"one of five, of which two may live":      {lost(false, Silent, Silent, Stopped, Stopped), false, 4},
		"one of five, of which three may live":    {lost(false, Alive, Silent, Silent, Stopped), false, 3},
		"the last voter of two, the other silent": {lost(false, Silent), false, 1},
	} {
		if err := c.lost.judgeMajority(); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
		if got := len(c.lost.Absent()); !c.refused && got != c.absent {
			t.Errorf("%s: %d nodes are absent, not %d", name, got, c.absent)
		}
	}
}

func TestANodeLearnsWhatBecameOfIt(t *testing.T) {
	now := time.Unix(1000, 0)
	says := func(group string, leader string, member bool) progressResponse {
		return progressResponse{node: model.Node{Name: "a"}, progress: &hansev1.GetProgressResponse{Group: group, GroupAgeSeconds: 10, Leader: leader, Member: member}}
	}
	at := func(index uint64, member bool) progressResponse {
		r := says("", "b", member)
		r.progress.AppliedIndex = index
		return r
	}
	for name, c := range map[string]struct {
		responses []progressResponse
		want      fate
	}{
		"nobody responses":     {[]progressResponse{{err: errors.New("gone")}}, fate{}},
		"it is a member":       {[]progressResponse{says("", "a", true), says("", "a", false)}, fate{}},
		"it was removed":       {[]progressResponse{at(51, false), {err: errors.New("gone")}}, fate{removed: true}},
		"an empty joiner":      {[]progressResponse{at(0, false)}, fate{}},
		"an older state":       {[]progressResponse{at(49, false)}, fate{}},
		"a newer state":        {[]progressResponse{at(51, false), at(40, true)}, fate{removed: true}},
		"an even newer state":  {[]progressResponse{at(51, false), at(52, true)}, fate{}},
		"another group":        {[]progressResponse{says("0-5-x", "a", false)}, fate{}},
		"another removed one":  {[]progressResponse{says("", "", false)}, fate{}},
		"a recovery elsewhere": {[]progressResponse{says("", "b", true), says("1-5-x", "", false)}, fate{successor: "a", since: now.Add(-10 * time.Second)}},
	} {
		if got := fateOf(c.responses, "", 50, now); got != c.want {
			t.Errorf("%s: %+v, not %+v", name, got, c.want)
		}
	}
}

func TestALeaderIsBelievedOnItsOwnWord(t *testing.T) {
	says := func(name, leader string) progressResponse {
		return progressResponse{node: model.Node{Name: name}, progress: &hansev1.GetProgressResponse{Leader: leader}}
	}
	for _, c := range []struct {
		responses []progressResponse
		want      bool
	}{
		{nil, false},
		{[]progressResponse{says("a", ""), {err: errors.New("gone")}}, false},
		{[]progressResponse{says("a", "b"), {err: errors.New("gone")}}, true},
		{[]progressResponse{says("a", "b"), says("b", "b")}, false},
	} {
		if got := onlyHearsay(c.responses); got != c.want {
			t.Errorf("%v: %t", c.responses, got)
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

func TestAnInterruptedQuestionJudgesNobody(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o := newOthers([]model.Node{{Name: "n2", GRPCAddress: "127.0.0.1:1"}}, "", advice{})
	cut := func(ctx context.Context, _ string) (*grpc.ClientConn, error) { return nil, ctx.Err() }
	if err := o.ask(ctx, io.Discard, asking{dial: cut}); !errors.Is(err, context.Canceled) {
		t.Errorf("it says %v", err)
	}
}
