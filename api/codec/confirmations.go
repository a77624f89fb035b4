package codec

import (
	"fmt"
	"slices"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// ConfirmationsEncoder encodes the batches without records of one session, in about two bytes each. The zero value is ready for use.
type ConfirmationsEncoder struct {
	// origins are those that were added so far, followed by the rest of those of the previous message. sent is set while they equal the latter.
	origins []string
	sent    bool
	millis  []int64
	steps   []uint64
}

// Add adds a batch within one epoch to the next message. A batch without a time only keeps the list of origins the same.
func (e *ConfirmationsEncoder) Add(b model.Batch) {
	if n := len(e.millis); n == len(e.origins) || e.origins[n] != string(b.Origin) {
		e.origins, e.sent = append(e.origins[:n], string(b.Origin)), false
	}
	var millis int64
	if !b.ProducedAt.IsZero() {
		// It is rounded up, so that the same confirmation from another node is not newer.
		millis = b.ProducedAt.Add(time.Millisecond - 1).UnixMilli()
	}
	e.millis, e.steps = append(e.millis, millis), append(e.steps, b.To.Seq-b.From.Seq)
}

// Take returns the message, or nil if no batch has a time, and begins the next.
func (e *ConfirmationsEncoder) Take() *hansev1.Confirmations {
	millis, steps := e.millis, e.steps
	e.millis, e.steps = millis[:0], steps[:0]
	if len(millis) < len(e.origins) {
		e.origins, e.sent = e.origins[:len(millis)], false
	}
	first := slices.IndexFunc(millis, func(m int64) bool { return m != 0 })
	if first < 0 {
		return nil
	}
	out := &hansev1.Confirmations{UnixMillis: millis[first], Offsets: make([]int64, len(millis))}
	// An offset of 0 means "no time", so the base must differ from every time. It is not derived from the latest one,
	// because any cluster whose clock is ahead would then lengthen all offsets.
	for slices.Contains(millis, out.UnixMillis) {
		out.UnixMillis++
	}
	for i, m := range millis {
		if m != 0 {
			out.Offsets[i] = m - out.UnixMillis
		}
	}
	if slices.Max(steps) > 0 {
		out.Steps = slices.Clone(steps)
	}
	if !e.sent {
		out.Origins, e.sent = slices.Clone(e.origins), true
	}
	return out
}

// ConfirmationsDecoder decodes those messages. The zero value is ready for use.
type ConfirmationsDecoder struct{ origins []string }

// Decode visits the batches of a message until visit fails. last has the Origin, To and Instance of the session's last batch of each origin.
func (d *ConfirmationsDecoder) Decode(p *hansev1.Confirmations, last map[model.ClusterName]model.Batch, visit func(model.Batch) error) error {
	if len(p.GetOrigins()) > 0 {
		d.origins = p.GetOrigins()
	}
	offsets, steps := p.GetOffsets(), p.GetSteps()
	if len(offsets) != len(d.origins) || len(steps) > 0 && len(steps) != len(offsets) {
		return fmt.Errorf("confirmations of %d origins have %d times and %d steps", len(d.origins), len(offsets), len(steps))
	}
	for i, origin := range d.origins {
		b, known := last[model.ClusterName(origin)]
		if !known || offsets[i] == 0 {
			continue
		}
		if b.From, b.ProducedAt = b.To, time.UnixMilli(p.GetUnixMillis()+offsets[i]).UTC(); len(steps) > 0 {
			b.To.Seq += steps[i]
		}
		if err := visit(b); err != nil {
			return err
		}
	}
	return nil
}
