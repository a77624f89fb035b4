package nft

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/netnstest"
)

// serve greets each client with name and the client's address, then echoes.
func serve(n *netnstest.Namespace, name string, addresses ...string) {
	for _, address := range addresses {
		l := n.Listen(address)
		fixture.Serve(l, func(c net.Conn) {
			fmt.Fprintln(c, name, c.RemoteAddr().(*net.TCPAddr).IP)
			fixture.Echo(c)
		})
	}
}

type client struct {
	in            *netnstest.Namespace
	uid, gid, ttl int
}

// greeting returns the server's first line, or "refused".
func (c client) greeting(address string) string {
	dialer := net.Dialer{Timeout: time.Minute, Control: func(network, _ string, raw syscall.RawConn) (err error) {
		level, option := unix.IPPROTO_IP, unix.IP_TTL
		if network == "tcp6" {
			level, option = unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS
		}
		if c.ttl != 0 {
			_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), level, option, c.ttl) })
		}
		return err
	}}
	var line string
	err := c.in.Do(func() error {
		// A socket's owner is the file system ID of the thread that opens it.
		if err := errors.Join(unix.Setfsgid(c.gid), unix.Setfsuid(c.uid)); err != nil {
			return err
		}
		conn, err := dialer.Dial("tcp", address)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		line, err = bufio.NewReader(conn).ReadString('\n')
		return err
	})
	if errors.Is(err, unix.ECONNREFUSED) {
		return "refused"
	} else if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(line)
}

func (c client) expect(t *testing.T, host string, port int, want string) {
	t.Helper()
	address := net.JoinHostPort(host, fmt.Sprint(port))
	if got := c.greeting(address); !strings.HasPrefix(got, want) {
		t.Errorf("user %d, group %d, TTL %d to %s: got %q, want %q", c.uid, c.gid, c.ttl, address, got, want)
	}
}

func write(t *testing.T, n *netnstest.Namespace, rules []capture.Rule) {
	t.Helper()
	if err := (Namespace{n.File}).Write(rules); err != nil {
		t.Fatal(err)
	}
}

// addresses are those of one family in the network of newPod. All but pod and second are on the node.
type addresses struct{ pod, second, node, service, public, loopback string }

var (
	v4 = addresses{"10.9.0.2", "10.9.0.3", "10.9.0.1", "172.20.0.1", "203.0.113.9", "127.0.0.1"}
	v6 = addresses{"fd09::2", "fd09::3", "fd09::1", "fd20::1", "2001:db8::9", "::1"}
)

func newPod(t *testing.T) (pod, node *netnstest.Namespace) {
	pod, node = netnstest.New(t), netnstest.New(t)
	pod.Connect("eth0", []string{v4.second + "/24", v4.pod + "/24", v6.pod + "/64", v6.second + "/64"}, node, []string{v4.node + "/24", v6.node + "/64"})
	pod.Run("echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter")
	for _, a := range []addresses{v4, v6} {
		pod.Run("ip route add default via " + a.node)
		node.Run("ip address add "+a.service+" dev lo", "ip address add "+a.public+" dev lo")
		serve(pod, "outbound", net.JoinHostPort(a.loopback, "7723"))
		serve(pod, "resume", net.JoinHostPort(a.loopback, "7724"))
		serve(pod, "mtls", net.JoinHostPort(a.pod, "7721"))
		serve(pod, "plain", net.JoinHostPort(a.pod, "7725"))
	}
	serve(pod, "health", ":7720")
	serve(pod, "application", ":8080", ":9000")
	serve(node, "node", ":53", ":80", ":5432")
	return pod, node
}

func podRules(t *testing.T, ips string, annotations map[string]string) []capture.Rule {
	t.Helper()
	list, err := capture.ParsePodIPs(ips)
	scope, scopeErr := capture.ScopeOf(annotations)
	if err := errors.Join(err, scopeErr); err != nil {
		t.Fatal(err)
	}
	return capture.PodRules(list, scope)
}

func TestPod(t *testing.T) {
	for ips, families := range map[string][]addresses{v4.pod: {v4}, v6.pod: {v6}, v6.pod + "," + v4.pod: {v4, v6}} {
		t.Run(ips, func(t *testing.T) {
			pod, node := newPod(t)
			write(t, pod, podRules(t, ips, nil))
			for _, a := range families {
				app := client{in: pod, uid: 65532, gid: 65532}
				app.expect(t, a.service, 80, "outbound")
				app.expect(t, a.node, 81, "outbound")
				app.expect(t, a.service, 53, "node")
				app.expect(t, a.public, 80, "node")
				app.expect(t, a.public, 81, "refused")
				app.expect(t, a.pod, 8080, "application")
				app.expect(t, a.second, 8080, "application")
				app.expect(t, a.loopback, 8080, "application")
				client{in: pod, ttl: capture.ReturnTTL}.expect(t, a.node, 8080, "outbound")
				client{in: pod, ttl: capture.ResumeTTL}.expect(t, a.service, 80, "outbound")
				client{in: pod, gid: capture.Group, ttl: capture.ResumeTTL}.expect(t, a.service, 80, "resume")

				client{in: pod, gid: capture.Group}.expect(t, a.service, 80, "node")
				client{in: pod, gid: capture.Group, ttl: capture.MarkTTL}.expect(t, a.service, 80, "node")
				client{in: pod, gid: capture.Group, ttl: capture.MarkTTL}.expect(t, a.pod, 8080, "mtls")
				for _, from := range []string{a.node, a.public, a.pod} {
					client{in: pod, gid: capture.Group, ttl: capture.ReturnTTL}.expect(t, from, 8080, "application "+from)
				}

				for ttl, want := range map[int]string{64: "plain", 128: "plain", 159: "plain", 160: "mtls", 190: "mtls", 191: "plain", 255: "plain"} {
					client{in: node, ttl: ttl}.expect(t, a.pod, 8080, want+" "+a.node)
				}
				client{in: node}.expect(t, a.pod, capture.TLSPort, "mtls")
				client{in: node, ttl: capture.MarkTTL}.expect(t, a.pod, capture.HealthPort, "mtls")
				client{in: node}.expect(t, a.pod, capture.HealthPort, "health")
			}
			client{in: node}.expect(t, v4.second, 8080, "refused")
			client{in: node}.expect(t, v6.second, 8080, "refused")
			if rules := pod.Run("nft list ruleset"); strings.Contains(rules, "fib ") {
				t.Errorf("the rules need nft_fib_inet:\n%s", rules)
			}
		})
	}
}

func TestScope(t *testing.T) {
	pod, _ := newPod(t)
	ips, app := v4.pod+","+v6.pod, client{in: pod}
	write(t, pod, podRules(t, ips, map[string]string{capture.AnnotationInclude: "all", capture.AnnotationExclude: "5432, 172.20.0.0/16 fd20::1"}))
	for _, a := range []addresses{v4, v6} {
		app.expect(t, a.public, 80, "outbound")
		app.expect(t, a.public, 5432, "node")
		app.expect(t, a.service, 80, "node")
	}
	var ranges, ports string
	for i := range 100 {
		ranges, ports = ranges+fmt.Sprintf("2001:db8:%x::/48,", i), ports+fmt.Sprint(1000+i, ",")
	}
	longest := podRules(t, ips, map[string]string{capture.AnnotationServiceCIDRs: ranges, capture.AnnotationExclude: ports})
	write(t, pod, longest)
	app.expect(t, v6.public, 5432, "outbound")
	app.expect(t, v4.public, 80, "node")
	if !(Namespace{pod.File}).Has(longest) {
		t.Error("the longest table is not recognised")
	}
}

// echoes fails the test unless c is still connected to serve.
func echoes(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	fmt.Fprintln(c, "ping")
	for lines := bufio.NewScanner(c); lines.Text() != "ping"; {
		if !lines.Scan() {
			t.Fatalf("the connection to %s ended: %v", c.RemoteAddr(), lines.Err())
		}
	}
}

func open(t *testing.T, n *netnstest.Namespace, address string) net.Conn {
	t.Helper()
	c, err := n.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	echoes(t, c)
	return c
}

func TestRewritingKeepsOpenConnections(t *testing.T) {
	pod, node := newPod(t)
	rules := podRules(t, v4.pod, nil)
	write(t, pod, rules)
	conns := []net.Conn{open(t, pod, v4.service+":80"), open(t, node, v4.pod+":8080")}
	write(t, pod, rules)
	for _, c := range conns {
		echoes(t, c)
	}
}

// The race detector checks that the writes share no state.
func TestConcurrentWrites(t *testing.T) {
	rules := podRules(t, v4.pod, nil)
	pods := []Namespace{{netnstest.New(t).File}, {netnstest.New(t).File}}
	var writes sync.WaitGroup
	for _, pod := range pods {
		writes.Go(func() {
			if err := pod.Write(rules); err != nil || !pod.Has(rules) {
				t.Errorf("the table lacks its rules: %v", err)
			}
		})
	}
	writes.Wait()
}

func TestOwnFirewallOfPod(t *testing.T) {
	pod, node := newPod(t)
	before := pod.Run(`nft 'table inet own {
		chain in { type filter hook input priority 0; ip saddr 203.0.113.9 tcp dport 9000 reject with tcp reset; }
		chain out { type filter hook output priority 0; tcp dport 5432 reject with tcp reset; }
		chain nat { type nat hook prerouting priority -100; tcp dport 81 redirect to :8080; }; }'`, "nft list ruleset")
	write(t, pod, podRules(t, v4.pod, nil))
	toApp := client{in: pod, gid: capture.Group, ttl: capture.ReturnTTL}
	toApp.expect(t, v4.public, 9000, "refused")
	toApp.expect(t, v4.node, 9000, "application")
	client{in: pod, gid: capture.Group}.expect(t, v4.service, 5432, "refused")
	client{in: node}.expect(t, v4.pod, 81, "plain")
	client{in: node}.expect(t, v4.second, 81, "refused")
	for range 2 {
		if err := (Namespace{pod.File}).Remove(); err != nil {
			t.Fatal(err)
		}
	}
	if after := pod.Run("nft list ruleset"); after != before {
		t.Errorf("the rules were\n%s\nand are\n%s", before, after)
	}
}

func TestVM(t *testing.T) {
	vm, other := newPod(t)
	const vip = "127.64.3.4"
	write(t, vm, capture.VMRules(0, nil, nil))
	client{in: vm, uid: 1000}.expect(t, vip, 80, "outbound")
	client{in: vm}.expect(t, "127.127.255.254", 8080, "outbound")
	client{in: vm}.expect(t, "127.128.0.1", 8080, "application")
	client{in: vm}.expect(t, v4.service, 80, "node")
	client{in: other}.expect(t, v4.pod, 8080, "application")

	// Docker publishes a port by DNAT.
	vm.Run(`nft 'table ip docker { chain nat { type nat hook prerouting priority -100; tcp dport 81 redirect to :9000; }; }'`)
	write(t, vm, capture.VMRules(999, []uint32{1000, 1001}, []uint16{81, 8080}))
	for uid, want := range map[int]string{0: "refused", 1000: "outbound", 1001: "outbound", 1002: "refused"} {
		client{in: vm, uid: uid}.expect(t, vip, 8080, want)
	}
	for uid, want := range map[int]string{999: "resume", 1000: "outbound", 1002: "refused"} {
		client{in: vm, uid: uid, ttl: capture.ResumeTTL}.expect(t, vip, 8080, want)
	}
	for _, a := range []addresses{v4, v6} {
		client{in: other}.expect(t, a.pod, 8080, "refused")
		client{in: other}.expect(t, a.pod, 81, "refused")
		client{in: other}.expect(t, a.pod, 9000, "application")
		client{in: vm}.expect(t, a.pod, 8080, "application")
		client{in: vm}.expect(t, a.loopback, 8080, "application")
	}
}

func TestHas(t *testing.T) {
	vm := netnstest.New(t)
	n, rules := Namespace{vm.File}, capture.VMRules(0, nil, []uint16{80})
	for _, change := range []string{"flush ruleset", "flush table inet hanse", "flush chain inet hanse guard", "insert rule inet hanse outbound return"} {
		write(t, vm, rules)
		if !n.Has(rules) || n.Has(capture.VMRules(0, nil, []uint16{81})) || n.Has(capture.VMRules(0, nil, nil)) {
			t.Fatal("Has does not recognise exactly the written rules")
		}
		if vm.Run("nft " + change); n.Has(rules) {
			t.Errorf("nft %s went unnoticed", change)
		}
	}
}

func TestAddresses(t *testing.T) {
	n := netnstest.New(t)
	n.Run("ip address add 10.9.0.2 peer 10.9.0.1 dev lo", "ip address add fd09::2 dev lo")
	got, err := Namespace{n.File}.Addresses()
	if slices.SortFunc(got, netip.Addr.Compare); err != nil || fmt.Sprint(got) != "[10.9.0.2 127.0.0.1 ::1 fd09::2]" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	err := netnstest.New(t).Do(func() error {
		var none [2]unix.CapUserData
		if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
			return err
		}
		return Namespace{}.Write(capture.PodRules([]netip.Addr{netip.MustParseAddr(v4.pod)}, capture.Scope{}))
	})
	if !strings.Contains(fmt.Sprint(err), "NET_ADMIN is missing") {
		t.Errorf("without capabilities: %v", err)
	}
	// The kernel's replies without nfnetlink, without nf_tables, and without an expression's module.
	for _, errno := range []error{unix.EPROTONOSUPPORT, unix.EOPNOTSUPP, unix.ENOENT} {
		got := explain("write", fmt.Errorf("receive: %w", errors.Join(errors.Join(errno, errno), errno))).Error()
		if !strings.Contains(got, "the kernel has no nftables") || strings.Contains(got, "\n") {
			t.Errorf("%v: %s", errno, got)
		}
	}
}

func TestAMissingModuleIsNamed(t *testing.T) {
	pod := netnstest.New(t)
	// The kernel rejects an unknown set with the same error as an unknown expression.
	absent := module{"absent", []expr.Any{load(expr.PayloadBaseNetworkHeader, 0, 4), &expr.Lookup{SourceRegister: first, SetName: "absent"}}}
	if got, left := (Namespace{pod.File}).firstMissing(append(slices.Clone(modules), absent)), pod.Run("nft list ruleset"); got != absent.name || left != "" {
		t.Errorf("missing: %q; rules: %s", got, left)
	}
}
