// Package caller owns the calls that a pod makes when a suite tells it to: over HTTP, gRPC and TCP, on connections that it keeps or on new ones.
package caller

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/deploy/sample"
)

// Protocol is the application protocol of a call.
type Protocol string

// The protocols of the sample application.
const (
	HTTP Protocol = "http"
	GRPC Protocol = "grpc"
	TCP  Protocol = "tcp"
	// Stream is an HTTP response without an end. Later calls on its connection are Answered while it is open, and then Refused.
	Stream Protocol = "stream"
	// Pool is HTTP by a client that replaces a connection which was closed between two requests, as applications do.
	Pool Protocol = "pool"
)

// Call is one call of the sample application.
type Call struct {
	// Connection is the name of a connection that is kept after the call, and used again by later calls with the name; empty is a new one for this call.
	Connection string   `json:"connection,omitempty"`
	Protocol   Protocol `json:"protocol"`
	Address    string   `json:"address"`
	// Method and Path are those of an HTTP request. gRPC has its own.
	Method string `json:"method,omitempty"`
	Path   string `json:"path,omitempty"`
	// Headers are those of an HTTP request, or the metadata of a gRPC call.
	Headers map[string]string `json:"headers,omitempty"`
}

// Outcome is what became of a call: Answered, Refused, or what went wrong.
type Outcome string

// The outcomes that policies decide between. Refused is status 403 over HTTP, PERMISSION_DENIED over gRPC, and over TCP a session that ends before the
// answer.
const (
	Answered Outcome = "answered"
	Refused  Outcome = "refused"
)

// Result is the response to one request of `sample get`, or its error.
type Result struct {
	sample.Answer
	Address, Err string
	Latency      time.Duration
}

// timeout is how long a call may take.
const timeout = 20 * time.Second

// connection is one connection to the application. It is never replaced by another one: a call after its end has an outcome that says so.
type connection interface {
	call(ctx context.Context, c Call) Outcome
	close()
}

// Caller makes calls, and keeps connections between them.
type Caller struct {
	mu   sync.Mutex
	kept map[string]connection
}

// New returns a caller without connections.
func New() *Caller { return &Caller{kept: map[string]connection{}} }

// ServeHTTP makes the calls that the body lists, all at once, and answers with their outcomes in the same order.
func (c *Caller) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var calls []Call
	if err := json.NewDecoder(r.Body).Decode(&calls); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(c.Make(r.Context(), calls))
}

// Make makes calls, all at once.
func (c *Caller) Make(ctx context.Context, calls []Call) []Outcome {
	outcomes := make([]Outcome, len(calls))
	var all sync.WaitGroup
	for i, call := range calls {
		all.Go(func() { outcomes[i] = c.make(ctx, call) })
	}
	all.Wait()
	return outcomes
}

// make makes one call. A new connection is kept only if its first call was answered.
func (c *Caller) make(ctx context.Context, call Call) Outcome {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c.mu.Lock()
	used, known := c.kept[call.Connection]
	c.mu.Unlock()
	if known {
		return used.call(ctx, call)
	}
	fresh, err := open(call)
	if err != nil {
		return Outcome(err.Error())
	}
	outcome := fresh.call(ctx, call)
	if call.Connection == "" || outcome != Answered {
		fresh.close()
		return outcome
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.kept[call.Connection] = fresh
	return outcome
}

func open(call Call) (connection, error) {
	switch call.Protocol {
	case HTTP:
		return newWeb(), nil
	case Pool:
		return &web{client: &http.Client{Transport: &http.Transport{}}}, nil
	case Stream:
		return &stream{web: newWeb()}, nil
	case GRPC:
		return newRemote(call.Address)
	case TCP:
		return newTalk(call.Address), nil
	}
	return nil, fmt.Errorf("protocol %q is not known", call.Protocol)
}
