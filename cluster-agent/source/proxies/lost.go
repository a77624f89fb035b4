package proxies

import (
	"fmt"
	"maps"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// lostFor is the time for which a lost workload is reported, unless it or another one in its place comes back sooner.
	lostFor = 24 * time.Hour
	// maxLost is the largest number of lost workloads that are remembered.
	maxLost = 50
)

// lostWorkload is a workload whose proxy ended without withdrawing it, and did not come back: its machine, its network or the proxy itself has failed.
type lostWorkload struct {
	Workload model.Workload `json:"workload"`
	// At is the time at which it was removed.
	At time.Time `json:"at"`
}

// lose remembers that a workload is lost; s.mu is held. In a Kubernetes cluster that is no news: Kubernetes replaces pods itself.
func (s *Site) lose(w model.Workload, at time.Time) {
	if s.cfg.Pods == nil && len(s.lost) < maxLost {
		s.lost[w.ID] = lostWorkload{w, at}
		s.versions.lost++
	}
}

// makeGood forgets that a workload is lost when it is there again, or when a new one has taken its place; s.mu is held.
func (s *Site) makeGood(w model.Workload, isNew bool) {
	if len(s.lost) == 0 {
		return
	}
	found := w.ID
	if _, returned := s.lost[w.ID]; !returned {
		if found = s.longestLost(w); found == "" || !isNew {
			return
		}
	}
	delete(s.lost, found)
	s.versions.lost++
}

// longestLost returns the workload that was lost first of those that did the same as another one; empty if there is none.
func (s *Site) longestLost(as model.Workload) string {
	first := ""
	for id, l := range s.lost {
		w := l.Workload
		same := w.Service == as.Service && w.Namespace == as.Namespace && w.ServiceAccount == as.ServiceAccount && (w.Gateway == nil) == (as.Gateway == nil)
		if same && (first == "" || l.At.Before(s.lost[first].At)) {
			first = id
		}
	}
	return first
}

// dismiss forgets a lost workload, as an operator asks; s.mu is held.
func (s *Site) dismiss(l lostWorkload, w model.WorkloadWrite) (model.WorkloadWritten, error) {
	out := model.WorkloadWritten{Changed: true, Before: &model.SiteWorkload{
		ProxyStatus: (&entry{workload: l.Workload}).status(), Version: codec.RegistrationVersion(l.Workload), Registration: codec.RegistrationOf(l.Workload),
	}}
	if err := meets(w, out.Before); err != nil {
		return model.WorkloadWritten{}, err
	}
	if !w.DryRun {
		delete(s.lost, w.Workload)
		s.versions.lost++
	}
	return out, nil
}

// losses returns the lost workloads as problems of the site; s.mu is held.
func (s *Site) losses(now time.Time) []model.SiteProblem {
	before := len(s.lost)
	maps.DeleteFunc(s.lost, func(_ string, l lostWorkload) bool { return now.Sub(l.At) >= lostFor })
	if len(s.lost) < before {
		s.versions.lost++
	}
	var out []model.SiteProblem
	for id, l := range s.lost {
		what, related := kindOf(l.Workload)
		out = append(out, model.SiteProblem{
			Code: model.ProblemWorkloadLost, Subject: model.ProxySubject(s.cfg.Cluster, id), Related: related,
			Text: fmt.Sprintf("%s was lost at %s: its proxy disconnected and has not returned", what, l.At.UTC().Format("2006-01-02 15:04 UTC")),
		})
	}
	return out
}

// kindOf returns the kind of a workload in words, and the record key of its service; empty if it has none.
func kindOf(w model.Workload) (text, related string) {
	switch {
	case w.Service != (model.ServiceKey{}):
		return "a workload of service " + w.Service.Path(), model.RecordKey(w.Service)
	case w.Gateway != nil:
		return "a gateway", ""
	case w.Ingress != nil:
		return "an ingress proxy of Gateway " + w.IngressGateway().Path(), ""
	default:
		return "a client-only workload", ""
	}
}
