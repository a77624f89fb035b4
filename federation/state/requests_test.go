package state

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// One request, one effect: however often a request is written, and whatever is written in between, the first one that was carried out counts, and
// the others have its result.
func TestARepeatedRequestHasOneEffect(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(fakeRule)
		first := map[string]Result{}
		for i, e := range genLog().Draw(t, "log") {
			before := snapshot(t, s.View())
			r := s.Apply(uint64(i+1), e)
			key := string(e.Request.Key)
			done, known := first[key+string(e.Request.Content)]
			switch {
			case key == "" || r.Err != nil:
			case known:
				if !r.Repeated || r.Index != done.Index || r.Changed != done.Changed || !bytes.Equal(r.Answer, e.Request.Answer) {
					t.Fatalf("entry %d: the repetition of entry %d has the result %+v", i+1, done.Index, r)
				}
				if after := s.View(); !bytes.Equal(withoutIndex(t, before), withoutIndex(t, snapshot(t, after))) {
					t.Fatalf("entry %d repeats entry %d and changes something", i+1, done.Index)
				}
			default:
				first[key+string(e.Request.Content)] = r
			}
		}
	})
}

// withoutIndex is a snapshot of the same state at index 1.
func withoutIndex(t *rapid.T, data []byte) []byte {
	v, err := FromSnapshot(data)
	if err != nil {
		t.Fatal(err)
	}
	v.Index = 1
	return snapshot(t, v)
}

func TestRequestsAreForgottenInTime(t *testing.T) {
	s := New(fakeRule)
	index := uint64(0)
	apply := func(key string, at time.Time, c Command) Result {
		index++
		request := Request{Key: hash(key), Content: hash(fmt.Sprint(c))}
		return s.Apply(index, Entry{Version: model.PreviousVersion, At: at, Command: c, Request: request})
	}
	start := clockTime(0)
	apply("init", start, InitFederation{
		Name: "hanse", Root: []byte("root"), Node: model.Node{Name: "n-0", GRPCAddress: "n-0:1", RaftAddress: "n-0:2", CommandMax: 5},
		OperatorToken: model.Token{ID: "op", Kind: model.TokenOperator, SecretHash: hash("op")},
	})
	apply("put", start, put("a", `{}`))
	gone := DeletePolicy{Kind: "ExportRule", Name: "a"}
	if r := apply("delete", start, gone); r.Err != nil || !r.Changed {
		t.Fatalf("the first request: %+v", r)
	}
	if r := apply("delete", start.Add(RequestRetention), gone); r.Err != nil || !r.Changed || !r.Repeated {
		t.Errorf("a day later: %+v", r)
	}
	if r := apply("delete", start, DeletePolicy{Kind: "ExportRule", Name: "b"}); CodeOf(r.Err) != Invalid {
		t.Errorf("the same key for something else: %+v", r)
	}
	if r := apply("delete", start.Add(RequestRetention+time.Second), gone); CodeOf(r.Err) != NotFound {
		t.Errorf("after more than a day: %+v", r)
	}
	for i := range maxRequests + 10 {
		if r := apply(fmt.Sprint(i), start.Add(RequestRetention+time.Second), RevokeToken{ID: "op"}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	if n := len(s.View().answered); n != maxRequests {
		t.Errorf("%d requests are remembered", n)
	}
	if _, known := s.View().Answered(Request{Key: hash("9"), Content: hash(fmt.Sprint(RevokeToken{ID: "op"}))}); known {
		t.Error("the oldest is remembered")
	}
}
