package meter

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// TestAnswersOfTheApplication reads the counters of a workload's Envoy one after the other.
func TestAnswersOfTheApplication(t *testing.T) {
	read := func(m *Meter, calls, errors, grpcCalls, failed int) []model.PortAnswers {
		t.Helper()
		now := Parse(fmt.Appendf(nil, "cluster.in|8080.upstream_rq_completed: %d\ncluster.in|8080.upstream_rq_5xx: %d\n"+
			"cluster.in|9090.upstream_rq_completed: %d\ncluster.in|9090.upstream_cx_http2_total: 1\n", calls, errors, grpcCalls))
		var hosts []byte
		if path := m.HostsPath(now); path != "" {
			if !strings.Contains(path, "9090") || strings.Contains(path, "8080") {
				t.Errorf("%s is read", path)
			}
			hosts = fmt.Appendf(nil, "in|9090::default_priority::max_connections::1048576\nin|9090::127.0.0.1:9090::rq_total::7\nin|9090::127.0.0.1:9090::rq_error::%d\n", failed)
		}
		d := m.Read(now, hosts)
		if len(d.Calls)+len(d.Refusals) > 0 {
			t.Errorf("the application's calls are reported as the workload's own: %+v", d)
		}
		return d.Answers
	}
	var m Meter
	for i, c := range []struct {
		calls, errors, grpcCalls, failed int
		want                             []model.PortAnswers
	}{
		{10, 2, 0, 0, []model.PortAnswers{{Port: 8080, Calls: 10, Errors: 2}}},
		{10, 2, 5, 3, []model.PortAnswers{{Port: 9090, Calls: 5, Errors: 3}}},
		{11, 3, 6, 3, []model.PortAnswers{{Port: 8080, Calls: 1, Errors: 1}, {Port: 9090, Calls: 1}}},
		{11, 3, 6, 3, nil},
		// The port's target has changed, and Envoy counts anew.
		{4, 0, 7, 9, []model.PortAnswers{{Port: 8080, Calls: 4}, {Port: 9090, Calls: 1, Errors: 1}}},
	} {
		if got := read(&m, c.calls, c.errors, c.grpcCalls, c.failed); !reflect.DeepEqual(got, c.want) {
			t.Errorf("reading %d: got %+v, want %+v", i, got, c.want)
		}
	}
	m.Anew()
	if got := read(&m, 1, 1, 1, 1); !reflect.DeepEqual(got, []model.PortAnswers{{Port: 8080, Calls: 1, Errors: 1}, {Port: 9090, Calls: 1, Errors: 1}}) {
		t.Errorf("of another Envoy: %+v", got)
	}
}

func TestAPodsResponsesToItsServicesCountTogether(t *testing.T) {
	var m Meter
	now := Parse([]byte(`cluster.pod|http.upstream_rq_completed: 5
cluster.pod|grpc.upstream_rq_completed: 4
cluster.pod|grpc.upstream_cx_http2_total: 1
cluster.pod|any-http.upstream_rq_completed: 70
`))
	if path := m.HostsPath(now); !strings.Contains(path, "pod") {
		t.Errorf("%q omits the pod's gRPC errors", path)
	}
	got := m.Read(now, []byte("pod|http::10.0.0.1:80::rq_error::2\npod|grpc::10.0.0.1:90::rq_error::1\n")).Answers
	if !slices.Equal(got, []model.PortAnswers{{Port: PodPort, Calls: 9, Errors: 3}}) {
		t.Error(got)
	}
}

func TestRequestsThatHangOrBreakOffAreTheApplicationsErrors(t *testing.T) {
	const in = outcomePrefix + "in;http;p.80.cart.shop.svc.clusterset.local;"
	now := Parse([]byte(`cluster.in|80.upstream_rq_completed: 9
` + in + `in|80;200;;UC;;;;upstream_reset_after_response_started{connection_termination}: 4
` + in + `in|80;200;;DC;;;;downstream_remote_disconnect: 2
` + in + `in|80;404;;-;;;;via_upstream: 1
` + in + `pod|http;0;;DC;;;;downstream_remote_disconnect: 3
`))
	if got := new(Meter).Read(now, nil).Answers; !slices.Equal(got, []model.PortAnswers{{Port: PodPort, Calls: 3, Errors: 3}, {Port: 80, Calls: 9, Errors: 4}}) {
		t.Error(got)
	}
}
