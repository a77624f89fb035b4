package model_test

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestShorteningLosesNoCode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var list []model.SiteProblem
		counts := rapid.MapOf(rapid.SampledFrom(model.ProblemCodes()), rapid.IntRange(1, 150)).Draw(t, "problems")
		for code, n := range counts {
			for i := range n {
				list = append(list, model.SiteProblem{Code: code, Related: strconv.Itoa(i % 70), Text: strconv.Itoa(i)})
			}
		}
		var s model.SiteStatus
		s.SetProblems(list)
		for _, p := range s.Problems {
			delete(counts, p.Code)
		}
		more := len(list) - model.MaxListed
		if len(counts) > 0 || len(s.Problems) > model.MaxListed+1 || more > 0 && !strings.HasPrefix(s.Dropped[len(s.Dropped)-1], fmt.Sprint(more, " more")) {
			t.Fatalf("%d problems become %q, without %v", len(list), s.Dropped, counts)
		}
	})
}

func TestARolloutHidesNoFaultyProxy(t *testing.T) {
	faulty := []model.ProxyStatus{{Workload: "away"}, {Workload: "unready", Connected: true}, {Workload: "drained", Connected: true, Ready: true, Draining: true}}
	var s model.SiteStatus
	s.SetProxies(append(slices.Repeat([]model.ProxyStatus{{Connected: true, Passing: true}}, 1997), faulty...))
	if got := s.CountProxies(); !reflect.DeepEqual(s.Proxies[:3], faulty) || got != (model.ProxyTotals{All: 2000, Connected: 1999, Ready: 1}) {
		t.Errorf("%+v, %+v", got, s.Proxies[:3])
	}
}

func TestHealthySidecarsHideNoIngress(t *testing.T) {
	sidecar := model.ProxyStatus{Connected: true, Ready: true}
	ingress := sidecar
	ingress.Ingress = "shop/edge"
	var s model.SiteStatus
	s.SetProxies(append(slices.Repeat([]model.ProxyStatus{sidecar}, 2000), ingress, ingress))
	if listed := (&model.SiteStatus{Proxies: s.Proxies}).CountProxies().Ingresses; listed != 2 {
		t.Errorf("%d of 2 ingresses are listed", listed)
	}
}
