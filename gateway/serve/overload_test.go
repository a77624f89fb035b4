package serve

import (
	"fmt"
	"testing"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/metadata"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/overload"
)

func TestAStreamBeyondTheQueueIsToldToReturnLater(t *testing.T) {
	r, _, _ := crowded(t)
	ads := discovery.NewAggregatedDiscoveryServiceClient(r.conn)
	ended := make(chan error, maxWaiting+1)
	for i := range maxWaiting + 1 {
		ctx := metadata.AppendToOutgoingContext(overload.WithBackoff(t.Context()), "class", fmt.Sprint("proxy-", i))
		stream := fixture.Must(ads.DeltaAggregatedResources(ctx))
		go func() {
			_, err := stream.Recv()
			ended <- err
		}()
	}
	if err := fixture.Receive(t, ended, "no stream is rejected"); overload.Delay(err) == 0 {
		t.Errorf("got %v, want a delay", err)
	}
}
