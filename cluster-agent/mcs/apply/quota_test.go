package apply

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// crowded are the facts of a cluster that imports many services into namespace full, and one into demo.
func crowded(n int) mcs.Facts {
	f := facts()
	f.Namespaces["full"] = true
	for i := range n {
		e := export()
		e.Service = model.ServiceKey{Namespace: "full", Name: fmt.Sprint("s", i)}
		f.Remotes = append(f.Remotes, mcs.Remote{Cluster: "west", Export: e})
	}
	f.Ports, _ = mcs.AllotPorts(nil, mcs.WantedPorts(f), mcs.FirstEgressPort, mcs.LastEgressPort)
	return f
}

func TestAFullQuotaIsNamedAndAskedRarely(t *testing.T) {
	const services = 100
	s := exported(t)
	a := running(t, s)
	room := false
	s.mu.Lock()
	s.fail = func(request string) *metav1.Status {
		if room || !strings.HasPrefix(request, "patch services full/") {
			return nil
		}
		out := refusal(403, metav1.StatusReasonForbidden, "services", "x")
		out.Message = `services "x" is forbidden: exceeded quota: few, requested: services=1, used: services=5, limited: services=5`
		return out
	}
	s.mu.Unlock()
	f := crowded(services)
	// apply returns how often a Service was made in the full namespace, or tried to.
	apply := func() (tries int, err error) {
		s.told()
		err = a.Apply(t.Context(), planOf(f))
		for _, r := range s.told() {
			if strings.HasPrefix(r, "patch services full/") {
				tries++
			}
		}
		return tries, err
	}
	tries, err := apply()
	if tries > requestsAtOnce || err == nil || strings.Count(err.Error(), `namespace full has no room for another imported service: its ResourceQuota "few" for services is exhausted`) != 1 ||
		strings.Contains(err.Error(), "patch") {
		t.Errorf("%d tries: %v", tries, err)
	}
	if s.get(derivedKey) == nil {
		t.Error("another namespace's service is held up")
	}
	status := fmt.Sprint(s.get("serviceimports/full/s7")["status"])
	if !strings.Contains(status, "hanse.dev/imports") || !strings.Contains(status, "False") {
		t.Errorf("the import says %s", status)
	}
	if tries, err := apply(); tries > 0 || err == nil {
		t.Errorf("at once again: %d tries, %v", tries, err)
	}
	a.cfg.Clock.(*clock.Fake).Advance(quotaPause)
	if tries, err := apply(); tries != 1 || err == nil {
		t.Errorf("after the pause: %d tries, %v", tries, err)
	}
	s.mu.Lock()
	room = true
	s.mu.Unlock()
	a.cfg.Clock.(*clock.Fake).Advance(quotaPause)
	// The first one that is made tells the others.
	for made, _ := apply(); made < services; {
		fixture.Receive(t, a.Changed(), "only %d Services are created, and nothing prompts another Apply", made)
		tries, _ := apply()
		made += tries
	}
	if _, err := apply(); err != nil {
		t.Errorf("there is room: %v", err)
	}
	if status := fmt.Sprint(s.get("serviceimports/full/s7")["status"]); !strings.Contains(status, "True") {
		t.Errorf("the import says %s", status)
	}
}
