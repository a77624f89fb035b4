package uplink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/overload"
	"github.com/hanse-mesh/hanse/internal/run"
	"google.golang.org/grpc"
)

const (
	// OpenTimeout bounds an attempt until the node's welcome.
	OpenTimeout = 5 * time.Second
	// SendTimeout bounds one message: a node that takes none for so long is as good as gone.
	SendTimeout = 10 * time.Second
	// maxText bounds a name or reason taken from a node, in bytes.
	maxText = 1024
)

var (
	errHungUp    = errors.New("the node closed the session")
	errReconnect = errors.New("the agent's key has changed: starting a new session")
)

// connection is the gRPC stream of a session.
type connection struct {
	up     *Uplink
	conn   *grpc.ClientConn
	stream hansev1.FederationService_SessionClient
	// abort ends the stream with a reason.
	abort context.CancelCauseFunc
}

// session talks to one node until the stream ends; welcomed says whether it had begun.
func (u *Uplink) session(ctx context.Context, address string) (welcomed bool, err error) {
	stream, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer func() {
		if cause := context.Cause(stream); cause != nil && !errors.Is(cause, context.Canceled) {
			err = cause
		}
		u.note(func(st *Stats) { st.LastError = fmt.Sprint(err) })
	}()
	c := &connection{up: u, abort: abort}
	s, err := c.open(stream, address)
	if c.conn != nil {
		defer func() { _ = c.conn.Close() }()
	}
	if err != nil {
		return false, fmt.Errorf("opening a session with %s: %w", address, err)
	}
	defer s.Close()
	receive := func(ctx context.Context) error { return c.receive(ctx, s) }
	err = run.Group(stream, receive, s.run, func(ctx context.Context) error {
		if u.cfg.Known != nil {
			if err := s.seekFresher(ctx, c.conn, address); ctx.Err() == nil {
				abort(err)
			}
		}
		// Whichever ends first, the other may be blocked on the stream.
		<-ctx.Done()
		abort(context.Canceled)
		return nil
	})
	return true, fmt.Errorf("session with node %s: %w", s.node(), err)
}

// enter sets the current session; nil is none.
func (u *Uplink) enter(s *session) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.current = s
}

func (u *Uplink) connected(node, address string, connected bool) {
	now := u.cfg.Clock.Now()
	u.note(func(st *Stats) {
		st.Node, st.Address, st.Connected, st.Since = node, address, connected, now
		if connected {
			st.LastError = ""
		}
	})
	u.cfg.Logger.Info("federation session", "node", node, "address", address, "connected", connected)
	u.cfg.Handler.Connected(node, connected)
}

// open dials, sends the hello and waits for the welcome. conn must be closed even after an error.
func (c *connection) open(ctx context.Context, address string) (*SessionCore, error) {
	link := Link{Address: address, Abort: c.abort, Send: func(m *hansev1.SessionRequest) error { return c.send(ctx, m) }}
	var first *hansev1.SessionResponse
	err := c.within(OpenTimeout, "the node's welcome message", func() (err error) {
		if c.conn, err = c.up.cfg.Dial(ctx, address); err != nil {
			return err
		}
		link.Client = hansev1.NewFederationServiceClient(c.conn)
		c.stream, err = link.Client.Session(overload.WithBackoff(ctx), grpc.MaxCallRecvMsgSize(MaxMessageBytes))
		if err != nil {
			return err
		}
		// A failed send means that the answer holds the reason.
		_ = c.stream.Send(c.up.Hello())
		first, err = c.stream.Recv()
		return err
	})
	if err != nil {
		return nil, err
	}
	return c.up.Open(link, first)
}

// receive passes messages to the session until the stream ends.
func (c *connection) receive(ctx context.Context, s *SessionCore) error {
	for {
		m, err := c.stream.Recv()
		if errors.Is(err, io.EOF) {
			return errHungUp
		}
		if err == nil {
			err = s.Handle(ctx, m)
		}
		if err != nil {
			return err
		}
	}
}

func (c *connection) send(ctx context.Context, m *hansev1.SessionRequest) error {
	err := c.within(SendTimeout, "sending", func() error { return c.stream.Send(m) })
	if errors.Is(err, io.EOF) {
		// The stream has ended; the receiver knows why.
		<-ctx.Done()
		return ctx.Err()
	}
	return err
}

func checkWelcome(w *hansev1.SessionWelcome) error {
	switch {
	case w == nil:
		return errors.New("the node's first message is not a welcome message")
	case w.GetProtocol() < model.PreviousVersion || w.GetProtocol() > model.CurrentVersion:
		return fmt.Errorf("the node chose protocol %d, but this agent supports %d to %d: upgrade the older of them",
			w.GetProtocol(), model.PreviousVersion, model.CurrentVersion)
	case w.GetIncarnation() == 0:
		return errors.New("the node sent no incarnation for this cluster")
	}
	return nil
}

// within runs f and aborts the session when it takes longer than d; f must return when the session's context ends.
func (c *connection) within(d time.Duration, what string, f func() error) error {
	timer := c.up.cfg.Clock.NewTimer(d)
	done, watcher := make(chan struct{}), sync.WaitGroup{}
	watcher.Go(func() {
		select {
		case <-timer.C():
			c.abort(fmt.Errorf("%s took longer than %v", what, d))
		case <-done:
		}
	})
	err := f()
	close(done)
	watcher.Wait()
	timer.Stop()
	return err
}

// bounded cuts a text from outside to a length that a log can take.
func bounded(s string) string {
	if len(s) > maxText {
		s = s[:maxText]
	}
	return strings.ToValidUTF8(s, "")
}
