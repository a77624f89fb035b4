package accesslog

import (
	"bytes"
	"encoding/json"
	"time"
)

// The sides at which a call is logged.
const (
	CallerSide = "caller"
	ServerSide = "server"
)

// Entry is what is written of a call or TCP session. Its JSON is one line.
type Entry struct {
	Time time.Time `json:"time"`
	// Side tells whose Envoy writes: that of the caller or that of the server.
	Side    string `json:"side"`
	Service string `json:"service,omitempty"`
	Port    uint16 `json:"port,omitempty"`
	// Backend is the service that a route has sent the call to, if it is another one.
	Backend string `json:"backend,omitempty"`
	// Caller and Server are SPIFFE IDs.
	Caller        string `json:"caller,omitempty"`
	CallerCluster string `json:"caller_cluster,omitempty"`
	Server        string `json:"server,omitempty"`
	ServerCluster string `json:"server_cluster,omitempty"`
	// Address is that of the connection on which the call arrived. At an ingress it is the client's IP address.
	Address string `json:"address,omitempty"`
	Method  string `json:"method,omitempty"`
	// Path is without the query string.
	Path   string `json:"path,omitempty"`
	Status int    `json:"status,omitempty"`
	// GRPCStatus is a number, as gRPC defines them; nil for other calls.
	GRPCStatus *int `json:"grpc_status,omitempty"`
	// Received and Sent count the bytes of bodies or sessions, as the caller has sent and got them.
	Received   uint64 `json:"bytes_received"`
	Sent       uint64 `json:"bytes_sent"`
	DurationMS uint64 `json:"duration_ms"`
	// Attempts is the number of times that the call was sent, or that it was tried to.
	Attempts int     `json:"attempts"`
	Tried    []Tried `json:"tried,omitempty"`
	// Reason says in plain words why the call failed; it is empty for one that did not.
	Reason string `json:"reason,omitempty"`
	// Flags and Details are Envoy's own words for it.
	Flags   string `json:"envoy_flags,omitempty"`
	Details string `json:"envoy_details,omitempty"`
	// Request is the same at the caller and at the server.
	Request string `json:"request_id,omitempty"`
	Trace   string `json:"trace_id,omitempty"`
	// setting is the SNI by which the setting for the service port is found.
	setting string
}

// Tried is a host that a call was sent to.
type Tried struct {
	Host    string `json:"host"`
	Cluster string `json:"cluster,omitempty"`
	// Reason says why this attempt failed.
	Reason string `json:"reason,omitempty"`
}

// Record is one line of the log.
type Record interface {
	// Line returns it as JSON, with a line end.
	Line() []byte
	At() time.Time
	// Failure says what went wrong, in plain words; it is empty if nothing has.
	Failure() string
}

// Line returns the entry as JSON.
func (e *Entry) Line() []byte { return line(e) }

// At returns the time at which the call began.
func (e *Entry) At() time.Time { return e.Time }

// Failure returns the reason why the call failed or was refused.
func (e *Entry) Failure() string { return e.Reason }

// Gap stands in the log for lines that are missing.
type Gap struct {
	Time   time.Time `json:"time"`
	Lost   uint64    `json:"lost_lines"`
	Reason string    `json:"reason"`
}

// Line returns the gap as JSON.
func (g *Gap) Line() []byte { return line(g) }

// At returns the time at which lines could be written again.
func (g *Gap) At() time.Time { return g.Time }

// Failure returns the reason.
func (g *Gap) Failure() string { return g.Reason }

func line(v any) []byte {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	enc.SetEscapeHTML(false)
	// Both kinds are plain data, which can always be written.
	_ = enc.Encode(v)
	return out.Bytes()
}
