package state

import (
	"bytes"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
)

const (
	// RequestRetention is the time for which a request is recognised, by the clock of the log.
	RequestRetention = 24 * time.Hour
	// maxRequests and maxRequestBytes bound the requests that are remembered; the oldest go first.
	maxRequests     = 10_000
	maxRequestBytes = 8 << 20
	// MaxAnswer bounds an answer that is remembered, in bytes.
	MaxAnswer = 16 << 10
)

// Request identifies a caller's request. When it is sent again, it is not carried out, and has the first one's result.
type Request struct {
	// Key is a hash of the caller and of the key that the caller has given the request; nil when it has given none.
	Key []byte
	// Content is a hash of the request's content.
	Content []byte
	// Answer is stored for repetitions. The state does not read it.
	Answer []byte
}

// answered is a request that was carried out.
type answered struct {
	Request
	index   uint64
	at      time.Time
	changed bool
}

func (a answered) size() int { return 64 + len(a.Key) + len(a.Content) + len(a.Answer) }

// Answered returns the result of the request with this key, if it was carried out before. A request with the same key and another content is
// refused.
func (v *View) Answered(r Request) (Result, bool) {
	held, found := v.answeredByKey.Get(string(r.Key))
	switch {
	case r.Key == nil || !found:
		return Result{}, false
	case !bytes.Equal(held.Content, r.Content):
		return Result{Index: v.Index, Err: refuse(Invalid, "this idempotency key was used for a different request, at index %d: use a unique key for each request", held.index)}, true
	}
	return Result{Index: held.index, Changed: held.changed, Repeated: true, Answer: held.Answer}, true
}

func checkRequest(r Request) error {
	if r.Key != nil && (len(r.Key) > 64 || len(r.Content) > 64 || len(r.Answer) > MaxAnswer) {
		return refuse(Invalid, "the request's idempotency data is too large: %d, %d and %d bytes", len(r.Key), len(r.Content), len(r.Answer))
	}
	return nil
}

// forgetRequests removes the requests that are too old at a time of the log.
func (s *State) forgetRequests(now time.Time) {
	old := 0
	for old < len(s.view.answered) && now.Sub(s.view.answered[old].at) > RequestRetention {
		old++
	}
	s.dropRequests(old)
}

// answer remembers a request that was carried out. As with changes, what stands in the slice is never written again.
func (s *State) answer(a answered) {
	s.view.answered, s.view.answeredByKey = append(s.view.answered, a), s.view.answeredByKey.With(string(a.Key), a)
	s.requestBytes += a.size()
	gone, left := 0, s.requestBytes
	for len(s.view.answered)-gone > maxRequests || left > maxRequestBytes {
		left -= s.view.answered[gone].size()
		gone++
	}
	s.dropRequests(gone)
}

func (s *State) dropRequests(n int) {
	for _, a := range s.view.answered[:n] {
		s.requestBytes -= a.size()
		s.view.answeredByKey = s.view.answeredByKey.Without(string(a.Key))
	}
	s.view.answered = s.view.answered[n:]
}

func requestToProto(r Request) *hansev1.Request {
	if r.Key == nil {
		return nil
	}
	return &hansev1.Request{Key: r.Key, Content: r.Content, Answer: r.Answer}
}

func requestFromProto(p *hansev1.Request) Request {
	if len(p.GetKey()) == 0 {
		return Request{}
	}
	return Request{Key: p.GetKey(), Content: p.GetContent(), Answer: p.GetAnswer()}
}

func answeredToProto(a answered) *hansev1.AnsweredRequest {
	return &hansev1.AnsweredRequest{Request: requestToProto(a.Request), Index: a.index, At: timestamppb.New(a.at), Changed: a.changed}
}

func answeredFromProto(p *hansev1.AnsweredRequest) (answered, error) {
	if err := p.GetAt().CheckValid(); err != nil {
		return answered{}, fmt.Errorf("time of an answered request: %w", err)
	}
	return answered{Request: requestFromProto(p.GetRequest()), index: p.GetIndex(), at: p.GetAt().AsTime(), changed: p.GetChanged()}, nil
}
