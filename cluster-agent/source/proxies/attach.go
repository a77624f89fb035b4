package proxies

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Attach registers the caller's workload for as long as the stream lives, and WithdrawTTL longer unless it was withdrawn.
func (s *Site) Attach(stream hansev1.SiteService_AttachServer) error {
	who, err := s.peer(stream.Context())
	if err != nil {
		return err
	}
	messages := run.Receive(stream.Context(), stream.Recv)
	var first run.Received[*hansev1.AttachRequest]
	select {
	case first = <-messages:
	case <-stream.Context().Done():
		return stream.Context().Err()
	}
	if first.Err != nil {
		return ended(first.Err)
	}
	r := first.Message.GetRegistration()
	if r == nil {
		return status.Error(codes.InvalidArgument, "the first message of an attach stream must be a registration")
	}
	protocol, err := negotiate(r)
	if err != nil {
		return err
	}
	a := newAttachment(who.id)
	a.since, a.protocol = s.cfg.Clock.Now(), protocol
	a.path = s.cfg.Network.pathOf(stream.Context())
	err = s.admit(who, a, r)
	if !s.IsRevoked(who.id, who.generation) {
		s.noteRefusal(who.id, err)
	}
	if err != nil {
		return err
	}
	defer s.detach(a)
	s.saveBeforeResponse()
	s.cfg.Logger.Info("proxy attached", "workload", who.id, "service", r.GetService(), "hanse_version", r.GetHanseVersion())
	welcome := &hansev1.AttachWelcome{Protocol: protocol, Cluster: string(s.cfg.Cluster), TrustDomain: s.cfg.TrustDomain, ConfirmsCallers: true}
	if err := stream.Send(&hansev1.AttachResponse{Message: &hansev1.AttachResponse_Welcome{Welcome: welcome}}); err != nil {
		return err
	}
	if err := s.tellIssuers(stream, a); err != nil {
		return err
	}
	return s.follow(stream, who, a, messages)
}

// follow handles the messages of a stream, and sends its proxy problems and confirmations, until the stream ends.
func (s *Site) follow(stream hansev1.SiteService_AttachServer, who peer, a *attachment, messages <-chan run.Received[*hansev1.AttachRequest]) error {
	for {
		select {
		case m := <-messages:
			if m.Err != nil {
				return ended(m.Err)
			}
			if done, err := s.handle(stream.Context(), who, a, m.Message); done || err != nil {
				return err
			}
			if err := s.countCalls(stream, a, m.Message.GetCalls()); err != nil {
				return err
			}
		case <-a.wake:
			if err := errors.Join(s.tellProblems(stream, a), s.tellCallers(stream, a), s.tellIssuers(stream, a)); err != nil {
				return err
			}
		case o := <-a.taps:
			if err := sendTap(stream, o); err != nil {
				return err
			}
		case err := <-a.end:
			return err
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

// handle applies one message; done says that the proxy has taken its workload out. Kinds that this build does not know are ignored.
func (s *Site) handle(ctx context.Context, who peer, a *attachment, m *hansev1.AttachRequest) (done bool, err error) {
	switch m := m.GetMessage().(type) {
	case *hansev1.AttachRequest_Registration:
		return false, s.admit(who, a, m.Registration)
	case *hansev1.AttachRequest_Health:
		s.setHealth(a, codec.WorkloadHealthFromProto(m.Health))
	case *hansev1.AttachRequest_Report:
		s.takeStatus(a, readReport(m.Report))
	case *hansev1.AttachRequest_Tapped:
		s.takeTapped(a, m.Tapped)
	case *hansev1.AttachRequest_Withdraw:
		if err := s.awaitUncalled(ctx, a); err != nil {
			return false, err
		}
		s.withdraw(a)
		s.saveBeforeResponse()
		return true, nil
	}
	return false, nil
}

// saveBeforeResponse writes the registrations, which a restarted agent publishes. A full disk must not keep proxies out; persist retries and reports it.
func (s *Site) saveBeforeResponse() { _ = s.saveRegistrations() }

func (s *Site) admit(who peer, a *attachment, r *hansev1.Registration) error {
	s.locate(r)
	w, err := codec.WorkloadFromRegistration(r)
	if err != nil {
		return status.Errorf(codes.InvalidArgument, "registration: %v", err)
	}
	return s.register(who, a, w)
}

func (s *Site) tellProblems(stream hansev1.SiteService_AttachServer, a *attachment) error {
	problems, changed := s.newProblems(a)
	if !changed {
		return nil
	}
	a.sent = problems
	return stream.Send(&hansev1.AttachResponse{Message: &hansev1.AttachResponse_Problems{
		Problems: &hansev1.Problems{Problems: problems},
	}})
}

// negotiate picks the newest protocol that both sides speak.
func negotiate(r *hansev1.Registration) (uint32, error) {
	newest := min(r.GetProtocolMax(), model.ProtocolMax)
	if newest < max(r.GetProtocolMin(), model.ProtocolMin) {
		return 0, status.Errorf(codes.FailedPrecondition,
			"the proxy supports protocol versions %d to %d, this agent %d to %d: upgrade the older of the two",
			r.GetProtocolMin(), r.GetProtocolMax(), model.ProtocolMin, model.ProtocolMax)
	}
	return newest, nil
}

// ended turns the end of a stream into the handler's result: a proxy that closes it in good order is no error.
func ended(err error) error {
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
