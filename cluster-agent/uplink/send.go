package uplink

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// heartbeat is the longest time between two batches; one without records is sent when nothing has changed.
	heartbeat = 2 * time.Second
	// epochPause is the least time between two epochs of one session, whoever asks for them.
	epochPause = time.Second
	// maxLeap bounds how far a node may move the epoch: a lie near the end of the range would silence the cluster for good.
	maxLeap = 1 << 32
)

// sender publishes on one stream. Only its own goroutine touches it.
type sender struct {
	*session
	// version is that of the last batch sent; zero before the session's first batch, which is a full one.
	version model.Version
	// sent are the keys that the node holds of this cluster.
	sent    map[string]struct{}
	bundles int
	// namespaces are the last that were sent after the hello.
	namespaces *hansev1.LocalNamespaces
	// beat is the time at which a batch is due even without changes; epochAt is the earliest time of the next epoch.
	beat, epochAt time.Time
	// publisherDeadline is the time until which nothing is published before the node's first message about the publisher; zero once it has come.
	publisherDeadline time.Time
}

func newSender(s *session) *sender {
	return &sender{session: s, sent: map[string]struct{}{}, publisherDeadline: s.waitsForWord()}
}

// run sends everything as soon as it is there: no timer delays a change.
func (s *sender) run(ctx context.Context) error {
	timer := s.up.cfg.Clock.NewTimer(heartbeat)
	defer timer.Stop()
	for {
		next, err := s.Step()
		if err != nil {
			return err
		}
		timer.ResetAt(next)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.up.Woken():
		case <-timer.C():
		}
	}
}

// Step sends what is due and returns the time of the next step if nothing changes.
func (s *sender) Step() (next time.Time, err error) {
	if local := s.up.namespaces.Load(); local != s.namespaces {
		s.namespaces = local
		m := &hansev1.SessionRequest_Namespaces{Namespaces: local}
		if err := s.link.Send(&hansev1.SessionRequest{Message: m}); err != nil {
			return next, err
		}
	}
	withheld := s.up.cfg.Outdated != nil && (!s.up.informed.Load() || s.up.cfg.Outdated() != nil)
	if bundle, bundles := s.up.want.bundleSince(s.bundles); bundle != nil && !withheld {
		s.bundles = bundles
		m := &hansev1.SessionRequest_Bundle{Bundle: codec.SignedBundleToProto(*bundle)}
		if err := s.link.Send(&hansev1.SessionRequest{Message: m}); err != nil {
			return next, err
		}
	}
	if err := s.hear(); err != nil {
		return next, err
	}
	origins, republish := s.requests.take()
	for _, origin := range origins {
		m := &hansev1.SessionRequest_Resync{Resync: &hansev1.ImportResync{Origin: string(origin)}}
		if err := s.link.Send(&hansev1.SessionRequest{Message: m}); err != nil {
			return next, err
		}
	}
	if withheld {
		next = s.up.cfg.Clock.Now().Add(heartbeat)
	} else if next, err = s.publish(republish); err != nil {
		return next, err
	}
	return next, s.answerQuestions()
}

// publish sends the batch that is due, if one is: the full state, a change, or a sign of life.
func (s *sender) publish(republish bool) (next time.Time, err error) {
	now := s.up.cfg.Clock.Now()
	complete, whole := s.up.want.ready()
	if !complete {
		return now.Add(heartbeat), nil
	}
	if now.Before(s.publisherDeadline) {
		return s.publisherDeadline, nil
	}
	if may, at := s.up.tenure.May(now); !may {
		return s.yield(now, at)
	}
	if s.version.IsZero() || whole || republish {
		if now.Before(s.epochAt) {
			return s.epochAt, nil
		}
		return now.Add(heartbeat), s.full(now)
	}
	upserts, removals := s.up.want.delta()
	batch := model.Batch{From: s.version, To: s.version}
	batch.To.Seq++
	batch.Upserts, batch.Removals = s.sign(upserts, batch.To), s.known(removals)
	if len(batch.Upserts)+len(batch.Removals) == 0 {
		if now.Before(s.beat) {
			return s.beat, nil
		}
		batch.To = batch.From
	}
	return now.Add(heartbeat), s.batch(batch, now)
}

// full begins an epoch with the whole state. An epoch that cannot be persisted is not used: publishing waits, the session goes on.
func (s *sender) full(now time.Time) error {
	s.epochAt = now.Add(epochPause)
	epoch, err := s.nextEpoch()
	if err != nil {
		return err
	}
	if epoch == 0 {
		return nil
	}
	s.requests.setRepublish(false)
	to := model.Version{Incarnation: s.welcome.GetIncarnation(), Epoch: epoch, Seq: 1}
	records, confirmed := s.up.want.all()
	clear(s.sent)
	batch := model.Batch{To: to, Full: true, Upserts: s.sign(records, to), Confirmed: confirmed}
	if len(records) > 0 && len(batch.Upserts) == 0 {
		return errors.New("no record could be signed; the full state is not sent")
	}
	if err := s.batch(batch, now); err != nil {
		return err
	}
	s.up.want.stated()
	s.leads()
	return nil
}

// nextEpoch returns an epoch that is larger than any this cluster has used, already persisted; 0 when the disk fails.
func (s *sender) nextEpoch() (uint64, error) {
	epoch, err := s.up.cfg.Epochs.LoadEpoch()
	if err == nil {
		for _, held := range []model.Version{codec.VersionFromProto(s.welcome.GetHeld()), s.up.tenure.Newest()} {
			if err := s.believable(held, epoch); err != nil {
				return 0, err
			}
			if held.Incarnation == s.welcome.GetIncarnation() {
				epoch = max(epoch, held.Epoch)
			}
		}
		epoch++
		err = s.up.cfg.Epochs.StoreEpoch(epoch)
	}
	if err != nil {
		s.up.cfg.Logger.Error("cannot persist the publishing epoch; nothing is published until it works", "error", err)
		s.up.note(func(st *Stats) { st.LastError = "persisting the epoch: " + err.Error() })
		return 0, nil
	}
	return epoch, nil
}

// sign signs records for the version that carries them first. One that cannot be signed is left out, so that it holds up no other.
func (s *sender) sign(records []model.Record, version model.Version) []model.SignedRecord {
	signed := make([]model.SignedRecord, 0, len(records))
	for _, r := range records {
		r.Version = version
		sr, err := s.up.cfg.Sign(r)
		if err == nil && len(sr.Record) > codec.MaxRecord {
			err = fmt.Errorf("it has %d bytes, %d are allowed, and nodes would reject a batch that contains it", len(sr.Record), codec.MaxRecord)
		}
		s.up.noteSigned(r.Key(), err)
		if err != nil {
			s.up.cfg.Logger.Error("a record cannot be signed or sent; it is not published", "key", r.Key(), "error", err)
			continue
		}
		s.sent[sr.Key] = struct{}{}
		signed = append(signed, sr)
	}
	return signed
}

// known returns those keys that the node holds, and forgets them.
func (s *sender) known(removals []string) (known []string) {
	for _, key := range removals {
		if _, sent := s.sent[key]; sent {
			delete(s.sent, key)
			known = append(known, key)
		}
	}
	return known
}

// believable refuses a node's claim of an epoch that this cluster cannot have reached from its own.
func (s *sender) believable(held model.Version, own uint64) error {
	if held.Incarnation == s.welcome.GetIncarnation() && held.Epoch > own && held.Epoch-own > maxLeap {
		return fmt.Errorf("the node claims epoch %d of this cluster, which is at %d: ignored", held.Epoch, own)
	}
	return nil
}

// batch publishes as the cluster.
func (s *sender) batch(b model.Batch, now time.Time) error {
	s.up.tenure = s.up.tenure.Publish(b.To)
	if err := s.state(b, now); err != nil {
		return err
	}
	s.version = b.To
	s.up.note(func(st *Stats) {
		st.Version, st.LastSent = b.To, now
		if b.Full {
			st.LastError = ""
		}
	})
	return nil
}

// state sends a batch. The times in batches never go back, so that a clock which was set back does not look like silence.
func (s *sender) state(b model.Batch, now time.Time) error {
	if !now.After(s.up.produced) {
		now = s.up.produced.Add(time.Millisecond)
	}
	s.up.produced, s.beat = now, s.up.cfg.Clock.Now().Add(heartbeat)
	b.Origin, b.Instance, b.ProducedAt = s.up.cfg.Cluster, s.up.cfg.Instance, now
	m := &hansev1.SessionRequest_Batch{Batch: codec.BatchToProto(b)}
	return s.link.Send(&hansev1.SessionRequest{Message: m})
}
