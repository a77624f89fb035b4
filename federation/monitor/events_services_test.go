package monitor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/view"
)

func offered(ready uint32, names ...string) []view.Service {
	return mapped(names, func(name string) view.Service {
		return view.Service{ServiceKey: model.ServiceKey{Namespace: "shop", Name: name}, Offers: []view.Offer{{Cluster: "eu"}, {Cluster: "us", Capacity: []model.Capacity{{Ready: ready, Total: 1}}}}}
	})
}

func messages(events []Event) []string {
	return mapped(events, func(e Event) string { return e.Message })
}

func TestServicesThatNeverLivedDoNotDie(t *testing.T) {
	s := servedServices{}
	for _, services := range [][]view.Service{offered(0, "new"), offered(0, "new"), nil, offered(1, "new")} {
		if got := s.next(time.Unix(1, 0), services, diagnose.Losses{}); len(got) != 0 {
			t.Errorf("%v", messages(got))
		}
	}
	if got := s.next(time.Unix(1, 0), offered(0, "new"), diagnose.Losses{}); len(got) != 1 {
		t.Errorf("when it dies: %v", messages(got))
	}
}

func TestManyServicesThatDieAtOnceAreOneEvent(t *testing.T) {
	var names []string
	for i := range mostSingleServices + 1 {
		names = append(names, fmt.Sprintf("s%02d", i))
	}
	s, at := servedServices{}, time.Unix(1, 0)
	s.next(at, offered(1, names...), diagnose.Losses{})
	if got := s.next(at, offered(1, names[mostSingleServices]), diagnose.Losses{}); len(got) != mostSingleServices {
		t.Errorf("%d services have %d events", mostSingleServices, len(got))
	}
	if got, want := messages(s.next(at, offered(1, names...), diagnose.Losses{})), mostSingleServices; len(got) != want {
		t.Errorf("%d came back: %v", want, got)
	}
	want := []string{"11 services have no workload that is ready: shop/s00, shop/s01, shop/s02, shop/s03, shop/s04 and 6 more"}
	if got := messages(s.next(at, nil, diagnose.Losses{})); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestDeadServicesAreForgottenAfterADay(t *testing.T) {
	s, at := servedServices{}, time.Unix(1, 0)
	s.next(at, offered(1, "cart"), diagnose.Losses{})
	s.next(at, nil, diagnose.Losses{})
	s.next(at.Add(serviceForgotten+time.Second), nil, diagnose.Losses{})
	if len(s) != 0 {
		t.Errorf("it remembers %v", s)
	}
}

func mapped[A, B any](list []A, f func(A) B) (out []B) {
	for _, a := range list {
		out = append(out, f(a))
	}
	return out
}
