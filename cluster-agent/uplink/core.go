package uplink

import (
	"context"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// Link is the connection of a session.
type Link struct {
	Address string
	Send    func(*hansev1.SessionRequest) error
	// Abort ends the connection, for Uplink.Reconnect. Client is for Uplink.Client.
	Abort  context.CancelCauseFunc
	Client hansev1.FederationServiceClient
}

// SessionCore is an agent's side of a session. Except for queries, it has no goroutines or timers: Run drives it from a gRPC stream, and the simulation from
// its event loop. Handle may run concurrently with Step.
type SessionCore struct{ *sender }

// session is the state that the sender and the receiver share; requests holds what the receiver wants the sender to send.
type session struct {
	up       *Uplink
	link     Link
	welcome  *hansev1.SessionWelcome
	requests requests
	answers  answers
	// told is the federation's state as the node has told it last. It belongs to the receiver, as do the others.
	told       *hansev1.State
	complained bool
	// last has the version and instance of each origin's last batch, to which confirmations refer.
	last          map[model.ClusterName]model.Batch
	confirmations codec.ConfirmationsDecoder
}

// Hello returns the first message of a session.
func (u *Uplink) Hello() *hansev1.SessionRequest {
	return &hansev1.SessionRequest{Message: &hansev1.SessionRequest_Hello{Hello: &hansev1.SessionHello{
		ProtocolMin: model.PreviousVersion, ProtocolMax: model.CurrentVersion, Cluster: string(u.cfg.Cluster),
		Instance: u.cfg.Instance, AgentVersion: u.cfg.AgentVersion,
		Namespaces: u.namespaces.Load(),
	}}}
}

// Open begins a session with the node's response to the hello. It must be closed before the next one is opened.
func (u *Uplink) Open(link Link, first *hansev1.SessionResponse) (*SessionCore, error) {
	s := &session{up: u, link: link, welcome: first.GetWelcome(), last: map[model.ClusterName]model.Batch{}}
	if err := checkWelcome(s.welcome); err != nil {
		return nil, err
	}
	u.enter(s)
	u.connected(s.node(), link.Address, true)
	return &SessionCore{newSender(s)}, nil
}

// Woken is sent to when the open session needs a step.
func (u *Uplink) Woken() <-chan struct{} { return u.want.wake }

// Handle processes a message of the node. An error ends the session.
func (c *SessionCore) Handle(ctx context.Context, m *hansev1.SessionResponse) error {
	ignored, err := c.dispatch(ctx, m)
	// One complaint per session: a node that sends nonsense must not fill the log.
	if ignored != nil && !c.complained {
		c.complained = true
		c.up.cfg.Logger.Warn("ignored a message of the node; further ones are not logged", "error", ignored)
	}
	return err
}

// Close ends the session. The contexts that were passed to Handle must have ended, if the node has sent queries.
func (c *SessionCore) Close() {
	c.answers.tasks.Wait()
	// A report about the publisher may have arrived after the last step. Its only error would end the session.
	_ = c.hear()
	c.up.want.unfollow()
	c.up.connected(c.node(), c.link.Address, false)
	c.up.enter(nil)
}

func (s *session) node() string { return bounded(s.welcome.GetNode()) }
