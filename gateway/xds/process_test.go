package xds

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/bootstrap"
	"github.com/hanse-mesh/hanse/gateway/envoy"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// process is one real Envoy with the server of its resources.
type process struct {
	*ads
	run   *os.Process
	admin *http.Client
	// refuses is set when the test expects it to refuse a resource.
	refuses bool
}

// parallel holds the tests that have asked for an Envoy. They run in parallel, because they mostly wait.
var parallel sync.Map

func findEnvoy(t *testing.T) string {
	t.Helper()
	path := fixture.Envoy(t)
	if _, asked := parallel.LoadOrStore(t, true); !asked && !strings.Contains(t.Name(), "/") {
		t.Parallel()
	}
	return path
}

// startEnvoy runs an Envoy until the test ends, and then fails the test if it refused any resource.
func startEnvoy(t *testing.T, binary, name string, set Resources) *process {
	t.Helper()
	return startEnvoyWithin(t, binary, name, set, 0, 1)
}

// startEnvoyWithin is startEnvoy for a machine with so many bytes of memory, and for another drain than one second.
func startEnvoyWithin(t *testing.T, binary, name string, set Resources, memory uint64, drain int) *process {
	t.Helper()
	// t.TempDir may be longer than a socket's path may be.
	dir := fixture.ShortDir(t)
	p := &process{ads: serveADS(t, filepath.Join(dir, "x"), set, minorOf(t, binary)), admin: &http.Client{Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, "unix", filepath.Join(dir, "a"))
		},
	}}}
	t.Cleanup(p.admin.CloseIdleConnections)
	text, err := bootstrap.Build(bootstrap.Config{
		NodeID: name, Cluster: "test", XDSSocket: filepath.Join(dir, "x"), AdminSocket: filepath.Join(dir, "a"), Locality: here, Memory: memory,
	})
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, "c.json")
	if err := os.WriteFile(config, text, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(binary, "-c", config, "--disable-hot-restart", "--concurrency", "2", "--drain-time-s", strconv.Itoa(drain), "--log-level", "warning")
	said, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = said.Close() }()
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.run = cmd.Process
	t.Cleanup(func() {
		if t.Failed() {
			a, err := call(p.admin, "GET", "http://admin/clusters", "")
			t.Logf("%s saw (%v):\n%s", name, err, a.body)
		}
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		said, _ := os.ReadFile(said.Name())
		for _, line := range strings.Split(string(said), "\n") {
			// The stream ends with the test, and of the two ways to lead datagrams to a cluster one is new and the other goes.
			expected := strings.Contains(line, "DeltaAggregatedResources") || strings.Contains(line, "UdpProxyConfig.matcher") ||
				strings.Contains(line, "allow_custom_methods") || memory > 0 && strings.Contains(line, "resetting")
			// Envoy 1.38 ignores suppress_client_ca_list, which matters only with hundreds of clusters, and a setting of DNS clusters.
			expected = expected || p.minor < envoyCurrent && (strings.Contains(line, "Secret) with unknown field set {18}") || strings.Contains(line, "DnsCluster"))
			if strings.Contains(line, "[warning]") && !expected && !p.refuses {
				t.Errorf("%s warns: %s", name, line)
			}
		}
		if t.Failed() {
			t.Logf("%s said:\n%s", name, said)
		}
		if p.refuses {
			return
		}
		for _, n := range p.refusals() {
			t.Errorf("%s refused %s", name, n)
		}
	})
	return p
}

// freeze stops the Envoy until thaw is called or the test ends. It waits for that: after SIGSTOP the workers serve on until the main thread gets a core.
func (p *process) freeze(t *testing.T) (thaw func()) {
	t.Helper()
	thaw = func() { suite.Must(t, p.run.Signal(syscall.SIGCONT)) }
	suite.Must(t, p.run.Signal(syscall.SIGSTOP))
	t.Cleanup(thaw)
	_, err := syscall.Wait4(p.run.Pid, nil, syscall.WUNTRACED, nil)
	suite.Must(t, err)
	return thaw
}

// releases remembers the minor version of each binary: asking takes as long as a start.
var releases sync.Map

func minorOf(t *testing.T, binary string) int {
	t.Helper()
	if minor, known := releases.Load(binary); known {
		return minor.(int)
	}
	release, err := envoy.CheckRelease(t.Context(), binary)
	if err != nil {
		t.Fatal(err)
	}
	releases.Store(binary, envoy.Minor(release))
	return envoy.Minor(release)
}

var eventually = suite.Eventually

// awaitListener waits until an Envoy accepts connections, as a proxy does before it reports ready.
func awaitListener(t *testing.T, port uint16) {
	t.Helper()
	eventually(t, "Envoy listens", func() error {
		c, err := net.DialTimeout("tcp", loopback(port), time.Second)
		if err != nil {
			return err
		}
		return c.Close()
	})
}

var (
	portsGiven atomic.Uint32
	firstPort  = rand.Uint32N(manyPorts)
)

// manyPorts below those that the kernel gives to connections: one of these would be taken again before an Envoy listens.
// They also end below those of internal/freeport, which other packages' tests use at the same time.
const manyPorts = 10000

// freePort returns a port that is free for TCP and UDP. None is given twice.
func freePort(t *testing.T) uint16 {
	t.Helper()
	for {
		port := uint16(10000 + (firstPort+portsGiven.Add(1))%manyPorts)
		tcp, err := net.Listen("tcp", loopback(port))
		if err != nil {
			continue
		}
		_ = tcp.Close()
		udp, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			continue
		}
		_ = udp.Close()
		return port
	}
}

// freeVIP returns a virtual address that no other test has.
func freeVIP(t *testing.T) netip.Addr {
	n := freePort(t)
	return netip.AddrFrom4([4]byte{127, 77, byte(n >> 8), byte(n)})
}

func loopback(port uint16) string { return fmt.Sprint("127.0.0.1:", port) }
