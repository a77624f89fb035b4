//go:build e2ekube

package kube

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// trafficSituations concern the connections of running pods.
var trafficSituations = []situation{
	{"an application with the proxy's user ID is captured", mesh.proxyUser},
	{"servers see their clients' addresses", mesh.clientAddresses},
	{"a server speaks first at any port", mesh.serverFirst},
	{"a server is reached at the pod's address and not at localhost", mesh.boundAddresses},
	{"PostgreSQL and Redis serve plain and meshed clients", mesh.databases},
	{"protocol detection finds HTTP and gRPC, and leaves MariaDB and PostgreSQL alone", mesh.detection},
	{"capture needs no legacy iptables", mesh.noIptables},
	{"StatefulSet peers reach each other and themselves", mesh.statefulSet},
	{"ports without a Service work under strict", mesh.undeclaredPorts},
	{"a scraper needs a sidecar or plain-ports under strict", mesh.scrapeStrict},
	{"a replaced gRPC server behind a headless name", mesh.replacedGRPC},
	{"a pod has no Service, then two", mesh.twoServices},
	{"a policy holds by every name and address", mesh.policyEverywhere},
	{"a sidecar holds only what its pod requests", mesh.onlyRequested},
	{"the proxy's own ports cause no loop", mesh.noLoop},
	{"large DNS responses and SRV records are unchanged", mesh.largeDNS},
}

func (m mesh) proxyUser(t *testing.T) {
	pod := m.client.object(t)
	if proxy := pod.Spec.InitContainers[0]; *proxy.SecurityContext.RunAsUser != *pod.Spec.SecurityContext.RunAsUser {
		t.Fatalf("the proxy has the user ID %d, unlike the application", *proxy.SecurityContext.RunAsUser)
	}
	m.client.getByMTLS(t, "server:80", "server."+m.namespace+":80", "server."+m.namespace+".svc.cluster.local:80")
}

// clusterIPs returns the ClusterIPs of a Service, in the order of a pod's addresses.
func (m mesh) clusterIPs(t *testing.T, name string) []string {
	return []string{m.plain.sh(t, "dig +short +search A "+name), m.plain.sh(t, "dig +short +search AAAA "+name)}
}

func (m mesh) clientAddresses(t *testing.T) {
	services, pods := m.clusterIPs(t, "server"), m.server.addresses(t)
	for _, from := range []pod{m.client, m.plain} {
		for family, own := range from.addresses(t) {
			for _, r := range from.get(t, net.JoinHostPort(services[family], "80"), net.JoinHostPort(pods[family], "8080")) {
				// A sidecar may reach a dual-stack Service's pod in either family.
				if !slices.Contains(from.addresses(t), r.Client) || (r.Peer != "") != (from == m.client) {
					t.Errorf("%s at %s to %s was seen as %s with the identity %q", from.name, own, r.Address, r.Client, r.Peer)
				}
			}
		}
	}
	forged := m.plain.sh(t, "curl -sS -H 'X-Forwarded-Client-Cert: URI=spiffe://forged' http://server/")
	must(t, containing(forged, `"peer":""`))
}

// greeting returns what a server sends to a client that sends nothing. The timeout is below those of protocol detection.
func (p pod) greeting(address string) string {
	out, _ := p.exec("socat", "-u", "-T5", "TCP:"+address+",connect-timeout=5", "-")
	return out
}

func (m mesh) serverFirst(t *testing.T) {
	for _, from := range []pod{m.client, m.plain} {
		for _, host := range append(m.server.addresses(t), m.clusterIPs(t, "tcp")...) {
			if from.greeting(net.JoinHostPort(host, "3306")) == "" {
				t.Errorf("%s got no greeting from %s", from.name, host)
			}
		}
	}
}

func (m mesh) boundAddresses(t *testing.T) {
	for _, from := range []pod{m.client, m.plain} {
		for _, host := range []string{m.server.addresses(t)[0], m.clusterIPs(t, "tcp")[0]} {
			if local, own := from.greeting(host+":9001"), from.greeting(host+":9002"); local != "" || own == "" {
				t.Errorf("%s to %s: the server at localhost sent %q, the one at the pod's address %q", from.name, host, local, own)
			}
		}
	}
	if m.server.greeting("127.0.0.1:9001") == "" {
		t.Error("the pod does not reach its own localhost")
	}
}

// databaseScript runs Debian's servers. Its redis-server is a link to a program of redis-tools, which spares the machine a running service.
const databaseScript = `PATH=$(echo /usr/lib/postgresql/*/bin):$PATH
ln -s /usr/bin/redis-check-rdb /tmp/redis-server
/tmp/redis-server --protected-mode no --save '' &
initdb --no-sync --no-locale -U postgres /tmp/db
echo 'host all all all trust' >>/tmp/db/pg_hba.conf
exec postgres -D /tmp/db -h '*' -k /tmp -F`

func (m mesh) databases(t *testing.T) {
	for _, program := range []string{"psql", "redis-cli"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%v; run\n  apt-get install -y --no-install-recommends postgresql redis-tools", err)
		}
	}
	m.run(t, app{name: "db", script: databaseScript, spec: onSecondNode + withPrograms + "securityContext: {runAsUser: 65534}",
		container: usesPrograms + "readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2, timeoutSeconds: 5}"}.pod()+
		manifest("v1", "Service", "db", "spec: {selector: {app: db}, ports: [{name: postgres, port: 5432}, {name: redis, port: 6379}]}"), "db")
	const psql = "/usr/lib/postgresql/*/bin/psql -h db -U postgres -Atc "
	m.await(t, func() error {
		_, err := m.plain.exec("sh", "-c", psql+"'create table if not exists visits (client text)'")
		return err
	})
	for i, from := range []pod{m.plain, m.client} {
		address, visits := from.addresses(t)[0], strconv.Itoa(i+1)
		out := from.sh(t, psql+`"insert into visits values (repeat('x', 1000000))" -c 'select count(*), inet_client_addr() from visits'`)
		must(t, containing(out, visits+"|"+address))
		// Redis records its replicas and Sentinels by this address.
		must(t, containing(from.sh(t, "redis-cli -h db incr visits; redis-cli -h db client info"), visits+"\n", " addr="+address+":"))
	}
	m.pod("db").delete(t)
}

// mariaDBScript starts Debian's MariaDB, whose server speaks first.
const mariaDBScript = `mkdir /tmp/maria
/usr/sbin/mariadbd --no-defaults --datadir=/tmp/maria --socket=/tmp/maria.sock --skip-grant-tables --skip-name-resolve --skip-innodb --default-storage-engine=Aria &
`

func (m mesh) detection(t *testing.T) {
	if _, err := exec.LookPath("mariadb"); err != nil {
		t.Fatalf("%v; run\n  apt-get install -y --no-install-recommends mariadb-server-core mariadb-client-core", err)
	}
	s := m.another(t, m.namespace+"-detect", capture.LabelMesh+": enabled")
	s.run(t, app{name: "all", script: "(" + serveHTTP + " --grpc=:9000) &\n" + mariaDBScript + databaseScript, spec: onSecondNode + withPrograms + "securityContext: {runAsUser: 65534}",
		container: usesPrograms + "readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 2, timeoutSeconds: 5}"}.pod()+
		manifest("v1", "Service", "all, annotations: {"+capture.AnnotationDetect+": 'true'}", `spec: {selector: {app: all}, ports: [{name: web, port: 80, targetPort: 8080},
  {name: rpc, port: 9000}, {name: a, port: 1001, targetPort: 3306}, {name: b, port: 1002, targetPort: 5432}, {name: c, port: 1003, targetPort: 6379}]}`), "all")
	host := "all." + s.namespace
	m.await(t, func() error {
		return containing(fmt.Sprint(noFindings(m.ctx)), "port 1001 (not detected as HTTP), 1002 (not detected as HTTP), 1003 (not detected as HTTP), so")
	})
	m.client.awaitResponse(t, m.client.identity(t), host)
	for _, from := range []pod{m.plain, m.client} {
		out := from.sh(t, fmt.Sprintf("mariadb -h %[1]s -P 1001 -u root -Ne 'select 41'; /usr/lib/postgresql/*/bin/psql -h %[1]s -p 1002 -U postgres -Atc 'select 42'", host))
		must(t, containing(out, "41\n42"))
	}
}

func (m mesh) noIptables(t *testing.T) {
	m.client.getByMTLS(t, "server:80")
	out := m.server.sh(t, "cat /proc/net/ip_tables_names /proc/net/ip6_tables_names 2>/dev/null || true")
	if out != "" {
		t.Errorf("the pod has legacy tables: %s", out)
	}
}

func (m mesh) statefulSet(t *testing.T) {
	for i, r := range m.strict.pod("peer-0").get(t, "peer-0.peer:8080", "peer-1.peer:8080") {
		must(t, containing(r.Instance, fmt.Sprint("peer-", i)))
	}
	m.strict.pod("peer-0").getByMTLS(t, "peer-1.peer:8080")
	m.server.getByMTLS(t, "server."+m.namespace+":80") // The short name is in its hosts file.
}

func (m mesh) undeclaredPorts(t *testing.T) {
	for _, address := range m.strict.pod("peer-1").addresses(t) {
		m.strict.pod("peer-0").get(t, net.JoinHostPort(address, "9091"))
	}
}

func (m mesh) scrapeStrict(t *testing.T) {
	m.client.get(t, m.peer(0)+":9090", m.peer(0)+":9091")
	m.plain.get(t, m.peer(0)+":9090")
	for _, r := range m.plain.try(t, m.peer(0)+":8080", m.peer(0)+":9091") {
		if r.Err == "" {
			t.Errorf("plain text reached %s", r.Address)
		}
	}
}

// call has the client make a call, on the connection of that name if it has kept one.
func (m mesh) call(t *testing.T, connection string, protocol caller.Protocol, address string) string {
	outcomes, err := m.tell(m.first, m.client.name, []caller.Call{{Connection: connection, Protocol: protocol, Address: address}})
	must(t, err)
	return string(outcomes[0])
}

func (m mesh) replacedGRPC(t *testing.T) {
	server := app{name: "remote", script: serveHTTP + " --grpc=:9000"}
	m.run(t, server.controller("Deployment", "")+manifest("v1", "Service", "remote", "spec: {clusterIP: None, selector: {app: remote}, ports: [{name: grpc, port: 9000}]}"))
	expect := func(connection, want string) {
		m.await(t, func() error { return containing(m.call(t, connection, caller.GRPC, "remote:9000"), want) })
	}
	expect("old", string(caller.Answered))
	must(t, m.first.restart(m.ctx, m.namespace, "remote"))
	// A client resolves the name again only when its connection ends.
	expect("old", "the connection has ended")
	expect("new", string(caller.Answered))
}

func (m mesh) twoServices(t *testing.T) {
	m.run(t, app{name: "twice"}.pod(), "twice")
	m.client.get(t, m.pod("twice").addresses(t)[0]+":8080")
	m.run(t, httpService("one", "twice")+httpService("two", "twice"))
	m.plain.awaitServed(t, "one:80", "two:80")
	m.client.getByMTLS(t, "one:80", "two:80")
	m.pod("twice").delete(t)
}

func (m mesh) policyEverywhere(t *testing.T) {
	m.run(t, app{name: "guarded"}.pod()+httpService("guarded", "guarded")+httpService("alias", "guarded"), "guarded")
	targets := []string{"guarded:80", "alias:80"}
	for _, address := range m.pod("guarded").addresses(t) {
		targets = append(targets, net.JoinHostPort(address, "8080"))
	}
	m.plain.awaitServed(t, targets...)
	must(t, m.applyDocuments(fmt.Sprintf(`kind: AuthorizationPolicy
name: %[1]s
spec: {target: {namespaces: [%[1]s], services: [guarded]}, action: Allow, rules: [{from: [{identities: [%[2]q]}]}]}`, m.namespace, m.client.identity(t))))
	defer func() {
		_, err := world.lab.Federation.CLI(m.ctx, "delete", "--yes", "authorizationpolicies", m.namespace)
		must(t, err)
	}()
	m.await(t, func() error { return containing(m.plain.try(t, targets[0])[0].Err, "status 403") })
	for _, denied := range []pod{m.plain, m.server} {
		for _, r := range denied.try(t, targets...) {
			if !strings.Contains(r.Err, "status 403") {
				t.Errorf("%s to %s: %q, want status 403", denied.name, r.Address, r.Err)
			}
		}
	}
	m.client.getByMTLS(t, targets...)
	m.pod("guarded").delete(t)
}

// envoyClusters returns the endpoints of all clusters in the Envoy of a pod.
func (p pod) envoyClusters(t *testing.T) string { return p.envoyAdmin(t, "/clusters") }

func (p pod) envoyAdmin(t *testing.T, path string) string {
	pids, err := p.stage.first.Processes(p.stage.ctx, p.stage.namespace, p.name, inject.ProxyContainer)
	must(t, err)
	curl := exec.CommandContext(p.stage.ctx, "curl", "-sSf", "--unix-socket", dataDirOf(pids[0])+"envoy/admin.sock", "http://envoy"+path)
	curl.Stderr = os.Stderr
	out, err := curl.Output()
	must(t, err)
	return string(out)
}

func (m mesh) onlyRequested(t *testing.T) {
	m.client.getByMTLS(t, "server:80")
	if clusters := m.client.envoyClusters(t); !strings.Contains(clusters, "server") || strings.Contains(clusters, "unvisited") {
		t.Errorf("want a cluster for the Service server, and none for unvisited:\n%s", clusters)
	}
}

func (m mesh) noLoop(t *testing.T) {
	m.run(t, app{name: "idle", script: "exec sleep 3600"}.pod(), "idle")
	idle := m.pod("idle")
	// A loop needs established connections, so this is ActiveOpens less AttemptFails. The sidecar's signals to its
	// rules are failed attempts, and their number depends on the order of its updates.
	opened := func() int {
		count, err := strconv.Atoi(idle.sh(t, `awk '/^Tcp: [0-9]/ { print $6 - $8 }' /proc/net/snmp`))
		must(t, err)
		return count
	}
	var targets []string
	for _, host := range append(idle.addresses(t), "127.0.0.1", "::1") {
		for _, port := range []int{capture.TLSPort, capture.OutboundPort, capture.ResumePort, capture.PlainPort, 9999} {
			targets = append(targets, net.JoinHostPort(host, strconv.Itoa(port)))
		}
	}
	before := opened()
	for from, list := range map[pod][]string{idle: targets, m.plain: targets[:len(targets)/2], m.client: targets[:len(targets)/2]} {
		for _, r := range from.try(t, append([]string{"--concurrency=16"}, list...)...) {
			if r.Err == "" || strings.Contains(r.Err, "timeout") {
				t.Errorf("%s to %s: %q, want a closed connection", from.name, r.Address, r.Err)
			}
		}
	}
	if made, count := 2*len(targets), opened()-before; count > made {
		t.Errorf("%d connections made the pod open %d", made, count)
	}
	idle.delete(t)
}

func (m mesh) largeDNS(t *testing.T) {
	const count = 100
	endpoints := ""
	for i := range count {
		endpoints += fmt.Sprintf("{addresses: [192.0.2.%d], hostname: host-%[1]d}, ", i+1)
	}
	m.run(t, manifest("v1", "Service", "many", "spec: {clusterIP: None, ipFamilyPolicy: SingleStack, ports: [{name: http, port: 80}]}")+`---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: many, namespace: NAMESPACE, labels: {kubernetes.io/service-name: many}},
  addressType: IPv4, ports: [{name: http, port: 80}], endpoints: [`+endpoints+"]}")
	for _, query := range []string{"A many", "+tcp A many", "SRV _http._tcp.many"} {
		script, want := "dig +short "+query+"."+m.namespace+".svc.cluster.local | sort", ""
		m.await(t, func() error {
			want = m.plain.sh(t, script)
			return equal("records for "+query, strings.Count(want, "\n")+1, count)
		})
		if got := m.client.sh(t, script); got != want {
			t.Errorf("dig %s with a sidecar:\n%s\nwithout:\n%s", query, got, want)
		}
	}
}
