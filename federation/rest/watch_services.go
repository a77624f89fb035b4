package rest

import (
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// kindService is the kind of exported services in a watch. They come from the catalog, which has no log, so a
	// watch sends the differences between samples.
	kindService = "Service"
	// sampleInterval is the time between two samples. Offers also change without any write, by becoming stale.
	sampleInterval = time.Second
)

// watchKinds returns all kinds that a watch can name.
func watchKinds() []string { return slices.Concat(state.Kinds(), []string{kindService}) }

// WatchedService is the object of a watch event of the kind Service.
type WatchedService struct {
	ServiceView
	// Ready and Total count the workloads of all offers. Those of a lost cluster are not ready.
	Ready uint32 `json:"ready"`
	Total uint32 `json:"total"`
}

// serviceSample is the state of all exported services at one time. It is immutable.
type serviceSample struct {
	at time.Time
	// byName has the services by NAMESPACE/NAME.
	byName map[string]sampledService
}

type sampledService struct {
	object WatchedService
	// digest covers all but the ages of the offers, which change constantly.
	digest [sha256.Size]byte
}

func sampleService(s ServiceView) sampledService {
	object := WatchedService{ServiceView: s}
	ageless := slices.Clone(s.Offers)
	for i, o := range s.Offers {
		ageless[i].AgeSeconds = 0
		ready, total := o.Ready()
		object.Total += total
		if !o.Lost {
			object.Ready += ready
		}
	}
	text, _ := json.Marshal(ageless) // An offer has only strings, integers and booleans besides its age.
	return sampledService{object, sha256.Sum256(text)}
}

// changedSince returns the sorted names of the services that were added, changed or removed since an earlier sample.
func (s serviceSample) changedSince(before serviceSample) []string {
	changed := map[string]bool{}
	for _, sample := range []serviceSample{before, s} {
		for name := range sample.byName {
			if s.byName[name].digest != before.byName[name].digest {
				changed[name] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(changed))
}

// serviceSampler is a cache through which all watches of a node share one sample. It is safe for concurrent use.
type serviceSampler struct {
	mu   sync.Mutex
	last serviceSample
}

// sample returns a sample that is younger than sampleInterval.
func (s *serviceSampler) sample(c Clock, read func() *view.View) serviceSample {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Now().Sub(s.last.at) < sampleInterval {
		return s.last
	}
	byName := map[string]sampledService{}
	for _, service := range read().Services(nil) {
		byName[service.Namespace+"/"+service.Name] = sampleService(service)
	}
	s.last = serviceSample{c.Now(), byName}
	return s.last
}

func (w *watcher) watchesServices() bool { return slices.Contains(w.filter.kinds, kindService) }

// sendServices sends the changes of services since its last call. It reports whether the client still reads.
func (w *watcher) sendServices() bool {
	if !w.watchesServices() {
		return true
	}
	before := w.sampled
	w.sampled = w.sampler.sample(w.Clock, w.view)
	if w.sampled.at.Equal(before.at) {
		return true
	}
	for _, name := range w.sampled.changedSince(before) {
		namespace, _, _ := strings.Cut(name, "/")
		if !w.filter.admits(model.Ref{Kind: kindService, Name: name}, namespace) {
			continue
		}
		kind := eventDelete
		data := WatchEvent{Index: w.at.index, At: w.sampled.at, Kind: kindService, Name: name}
		if service, exists := w.sampled.byName[name]; exists {
			kind = eventPut
			data.Object = service.object
		}
		if !w.write(encodeEvent(kind, "", data)) {
			return false
		}
	}
	return true
}

// nextWake returns the time of the watch's next bookmark or sample.
func (w *watcher) nextWake() time.Time {
	bookmark := w.told.Add(bookmarkEvery)
	if !w.watchesServices() {
		return bookmark
	}
	return clock.Sooner(bookmark, w.sampled.at.Add(sampleInterval))
}
