package serve

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Events receives the events of all streams. Calls come from the streams' own goroutines, several at a time, and must not block.
type Events interface {
	// Opened and Closed come in pairs, once per stream.
	Opened(class string)
	Closed(class string)
	// Acked tells that a client has accepted a response of a type. Whether it now has everything, Cache.Settled tells.
	Acked(class, typeURL string)
	Nacked(class string, nack model.Nack)
}

// Config holds the dependencies of a Server.
type Config struct {
	// ClassOf derives a stream's class from its peer. An error refuses the stream and is shown to the client as it is, so it should carry a gRPC status.
	// The node that the client sends is never considered.
	ClassOf func(ctx context.Context) (string, error)
	// Identifier, if set, returns the control plane identifier of a response.
	Identifier func() string
	// Events may be nil.
	Events Events
	// Rejected, if it is set, is called with each resource that a client has rejected in a response of its own, before Events.Nacked.
	Rejected func(name, version string, nack model.Nack)
	Clock    clock.Clock
	Logger   *slog.Logger
}

// Server answers aggregated delta xDS from a Cache. It is safe for concurrent use.
type Server struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	cache *Cache
	cfg   Config
	// slots has an entry for each stream that is in a large transfer.
	slots chan struct{}
}

// NewServer returns a server whose streams end with the gRPC server.
func NewServer(c *Cache, cfg Config) *Server {
	if cfg.Events == nil {
		cfg.Events = noEvents{}
	}
	return &Server{cache: c, cfg: cfg, slots: make(chan struct{}, maxTransfers)}
}

// Register offers the server's service.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	discovery.RegisterAggregatedDiscoveryServiceServer(r, s)
}

// StreamAggregatedResources refuses: only delta xDS is served.
func (s *Server) StreamAggregatedResources(discovery.AggregatedDiscoveryService_StreamAggregatedResourcesServer) error {
	return status.Error(codes.Unimplemented, "state of the world is not served: use delta xDS (api_type DELTA_GRPC)")
}

type stream = discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer

// DeltaAggregatedResources serves one stream, whose class is fixed for its life. Requests are read by a goroutine of their own, so a client that sends before it
// reads cannot block the stream.
func (s *Server) DeltaAggregatedResources(st stream) error {
	var session *session
	if err := run.Aside(func() (err error) { session, err = s.open(st.Context()); return err }); err != nil {
		return err
	}
	defer s.close(session)
	ended := make(chan error, 1)
	go func() { ended <- s.receive(st, session) }()
	var again <-chan time.Time
	for {
		select {
		case err := <-ended:
			return err
		case <-session.wake:
		case <-again:
		}
		// Not with run.Aside: to grow a new stack for each response would delay the last client.
		var err error
		if again, err = s.send(st, session); err != nil {
			return err
		}
	}
}

// open admits a stream, once it has a slot for its first exchange.
func (s *Server) open(ctx context.Context) (*session, error) {
	name, err := s.cfg.ClassOf(ctx)
	if err != nil {
		s.cfg.Logger.Warn("xds stream refused", "error", err)
		return nil, err
	}
	slot := &throttle{slots: s.slots, clock: s.cfg.Clock}
	if err := slot.acquire(ctx); err != nil {
		return nil, err
	}
	session := s.cache.open(name)
	session.slot = slot
	s.cfg.Logger.Debug("xds stream opened", "class", name)
	s.cfg.Events.Opened(name)
	return session, nil
}

func (s *Server) close(session *session) {
	s.cache.close(session)
	s.cfg.Logger.Debug("xds stream closed", "class", session.name)
	s.cfg.Events.Closed(session.name)
	session.slot.release()
}

// send sends the responses that are due. The channel, which may be nil, tells when others will be.
func (s *Server) send(st stream, session *session) (<-chan time.Time, error) {
	now := s.cfg.Clock.Now()
	s.cache.mu.Lock()
	responses, again, err := session.due(now)
	s.cache.mu.Unlock()
	if err == nil && sizeOf(responses) > largeTransfer {
		err = session.slot.acquire(st.Context())
	}
	for i := 0; i < len(responses) && err == nil; i++ {
		out := &outgoing{response: responses[i], more: !session.paced && i < len(responses)-1}
		if s.cfg.Identifier != nil {
			out.identifier = s.cfg.Identifier()
		}
		err = st.SendMsg(out)
	}
	if again.IsZero() {
		return nil, err
	}
	return s.cfg.Clock.After(again.Sub(now)), err
}

// receive handles a stream's requests until it ends.
func (s *Server) receive(st stream, session *session) error {
	for {
		req, err := st.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = s.handle(session, req)
		}
		if err != nil {
			return err
		}
	}
}

func (s *Server) handle(session *session, req *discovery.DeltaDiscoveryRequest) error {
	now := s.cfg.Clock.Now()
	var nack *model.Nack
	if detail := req.GetErrorDetail(); detail != nil {
		nack = &model.Nack{TypeURL: req.GetTypeUrl(), Reason: clip(detail.GetMessage()), At: now}
	}
	s.cache.takeOnDemand(req)
	s.cache.mu.Lock()
	r, answered := session.answer(req.GetTypeUrl(), req.GetResponseNonce(), nack)
	err := session.request(req, now)
	if session.pending() {
		session.signal()
	}
	if answered && !session.awaitsAnswer() {
		session.slot.release()
	}
	s.cache.mu.Unlock()
	switch {
	case !answered:
	case nack == nil:
		s.cfg.Events.Acked(session.name, req.GetTypeUrl())
	default:
		s.cfg.Logger.Warn("Envoy rejected a configuration", "class", session.name, "type", nack.TypeURL, "reason", nack.Reason)
		if r.version != "" && s.cfg.Rejected != nil {
			s.cfg.Rejected(r.names[0], r.version, *nack)
		}
		s.cfg.Events.Nacked(session.name, *nack)
	}
	return err
}

type noEvents struct{}

func (noEvents) Opened(string)             {}
func (noEvents) Closed(string)             {}
func (noEvents) Acked(string, string)      {}
func (noEvents) Nacked(string, model.Nack) {}
