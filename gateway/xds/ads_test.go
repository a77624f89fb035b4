package xds

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/telemetry"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// ads is just enough of a delta server for one Envoy: it sends what is subscribed to, in the order of Types, and notes refusals.
type ads struct {
	discoveryv3.UnimplementedAggregatedDiscoveryServiceServer
	mu      sync.Mutex
	set     Resources
	changed chan struct{}
	nacks   []string
	// settled is set when the Envoy has answered for all of the set.
	settled bool
	// told takes what the Envoy tells of calls; nil for nobody.
	told func(*logsv1.LogsData)
	// traced takes its spans.
	traced func(*tracev1.TracesData)
	// minor is the Envoy's minor version, for ForEnvoy.
	minor int
	// closures, if set, receive the rejections and apply to the set, as in a proxy.
	closures Closures
}

func serveADS(t *testing.T, socket string, set Resources, minor int) *ads {
	t.Helper()
	l := fixture.ListenAt(t, "unix", socket)
	a := &ads{set: ForEnvoy(set, minor), minor: minor, changed: make(chan struct{})}
	s := grpc.NewServer()
	discoveryv3.RegisterAggregatedDiscoveryServiceServer(s, a)
	telemetry.ServeTraces(s, func(d *tracev1.TracesData) {
		a.mu.Lock()
		traced := a.traced
		a.mu.Unlock()
		if traced != nil {
			traced(d)
		}
	})
	telemetry.ServeLogs(s, func(d *logsv1.LogsData) {
		a.mu.Lock()
		told := a.told
		a.mu.Unlock()
		if told != nil {
			told(d)
		}
	})
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.Serve(l)
	}()
	t.Cleanup(func() {
		s.Stop()
		<-done
	})
	return a
}

func (a *ads) Set(set Resources) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.set, a.settled = ForEnvoy(set, a.minor), false
	close(a.changed)
	a.changed = make(chan struct{})
}

func (a *ads) current() (Resources, <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.closures.Apply(a.set), a.changed
}

func (a *ads) refusals() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.nacks)
}

// answered takes note that the Envoy has answered for all of the set that was there until changed is closed.
func (a *ads) answered(changed <-chan struct{}) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.settled = a.changed == changed
}

// waits returns an error until the Envoy has answered for all that it is to have.
func (a *ads) waits() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.settled {
		return errors.New("not all is answered")
	}
	return nil
}

// refused notes the rejection of a response.
func (a *ads) refused(r *discoveryv3.DeltaDiscoveryResponse, reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.nacks = append(a.nacks, r.GetTypeUrl()+": "+reason)
	for _, one := range r.GetResources() {
		if ref := (Ref{r.GetTypeUrl(), one.GetName()}); a.closures != nil && ref.Guard() {
			a.closures[ref] = Closure{Version: one.GetVersion(), Nack: model.Nack{Reason: reason}}
		}
	}
}

// responses splits a response into one for each resource if there are closures, which must know the rejected one.
func (a *ads) responses(r *discoveryv3.DeltaDiscoveryResponse) []*discoveryv3.DeltaDiscoveryResponse {
	a.mu.Lock()
	defer a.mu.Unlock()
	if r == nil {
		return nil
	}
	var out []*discoveryv3.DeltaDiscoveryResponse
	for a.closures != nil && len(r.GetResources()) > 1 {
		out = append(out, &discoveryv3.DeltaDiscoveryResponse{TypeUrl: r.GetTypeUrl(), Resources: r.GetResources()[:1]})
		r.Resources = r.GetResources()[1:]
	}
	return append(out, r)
}

// DeltaAggregatedResources serves one stream.
func (a *ads) DeltaAggregatedResources(stream discoveryv3.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	requests := make(chan *discoveryv3.DeltaDiscoveryRequest)
	go func() {
		defer close(requests)
		for {
			r, err := stream.Recv()
			if err != nil {
				return
			}
			select {
			case requests <- r:
			case <-stream.Context().Done():
				return
			}
		}
	}()
	// sent holds the version of each name by type; a subscribed name that was not sent has none.
	sent := map[string]map[string]string{}
	// open are the responses that Envoy has not acknowledged, by nonce.
	open := map[string]*discoveryv3.DeltaDiscoveryResponse{}
	for n := 0; ; {
		set, changed := a.current()
		for _, typeURL := range Types {
			if sent[typeURL] == nil {
				continue
			}
			for _, r := range a.responses(delta(typeURL, set[typeURL], sent[typeURL])) {
				n++
				r.Nonce = fmt.Sprint(n)
				if err := stream.Send(r); err != nil {
					return err
				}
				open[r.GetNonce()] = r
			}
		}
		if len(open) == 0 {
			a.answered(changed)
		}
		select {
		case <-stream.Context().Done():
			return status.FromContextError(stream.Context().Err()).Err()
		case <-changed:
		case r, ok := <-requests:
			if !ok {
				return status.Error(codes.Canceled, "the stream ended")
			}
			if r.GetErrorDetail() != nil {
				a.refused(open[r.GetResponseNonce()], r.GetErrorDetail().GetMessage())
			}
			delete(open, r.GetResponseNonce())
			if sent[r.GetTypeUrl()] == nil {
				sent[r.GetTypeUrl()] = map[string]string{}
			}
			for _, name := range r.GetResourceNamesSubscribe() {
				sent[r.GetTypeUrl()][name] = ""
			}
			for _, name := range r.GetResourceNamesUnsubscribe() {
				delete(sent[r.GetTypeUrl()], name)
			}
		}
	}
}

func delta(typeURL string, set []*Resource, sent map[string]string) *discoveryv3.DeltaDiscoveryResponse {
	out := &discoveryv3.DeltaDiscoveryResponse{TypeUrl: typeURL}
	wildcard := typeURL == ClusterType || typeURL == ListenerType
	for _, r := range set {
		if version, subscribed := sent[r.Name]; version != r.Version && (subscribed || wildcard) {
			sent[r.Name] = r.Version
			out.Resources = append(out.Resources, &discoveryv3.Resource{Name: r.Name, Version: r.Version, Resource: r.Body})
		}
	}
	if wildcard {
		for name := range sent {
			if find(set, name) == nil {
				delete(sent, name)
				out.RemovedResources = append(out.RemovedResources, name)
			}
		}
	}
	if len(out.GetResources())+len(out.GetRemovedResources()) == 0 {
		return nil
	}
	return out
}
