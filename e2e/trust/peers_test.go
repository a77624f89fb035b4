//go:build e2e

package trust

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// peerWorld is an svidWorld whose identities are also used by other projects' libraries and servers.
type peerWorld struct {
	*svidWorld
	t *testing.T
	// programs is the directory from spiffe.sh, and dir has the files of servers and of the company's CA.
	programs, dir string
	// Each client sends one request on a new connection to a port. servers are ports.
	clients map[string]func(port, serverName string) error
	servers map[string]string
	files   fileServers
	// handshakes counts those that had to succeed.
	handshakes int
}

// Every client connects to every server, all the time, while the CA of eu changes.
func TestIdentities(t *testing.T) {
	programs := os.Getenv("HANSE_SPIFFE")
	if programs == "" {
		t.Skip("run make e2e SUITE=identities")
	}
	w := &peerWorld{svidWorld: raiseSVIDWorld(t), t: t, programs: programs, clients: map[string]func(string, string) error{}, servers: map[string]string{}}
	w.startLibraries(w.eu)
	w.startLibraries(w.us)
	w.startFileServers()
	w.write("first.pem", string(w.read(w.eu.file("bundle.pem"))))
	w.phase("before a rotation", func() {})
	w.nameGrantsNothing()
	w.phase("a rotation", func() { w.run(t, "keys", "rotate", "ca", "eu") })
	w.phase("the adoption of an own CA", w.adoptCompany)
	w.companyRootAlone()
	w.phase("leaving the own CA", func() { w.run(t, "keys", "rotate", "ca", "eu", "--self-signed") })
}

// phase makes handshakes during a change, until the former key is erased and the applications know that.
func (w *peerWorld) phase(name string, change func()) {
	before, done := w.handshakes, make(chan struct{})
	go func() { defer close(done); change() }()
	defer func() { <-done }()
	must(w.t, suite.Within(w.t.Context(), 3*suite.Timeout, func(context.Context) error {
		// The last round starts after the retirement.
		pending := w.retired(done)
		if err := w.round(); err != nil {
			return fmt.Errorf("%s: %w: %w", name, suite.ErrFinal, err)
		}
		return pending
	}))
	w.t.Logf("%s: %d handshakes, none failed", name, w.handshakes-before)
}

func (w *peerWorld) retired(changed <-chan struct{}) error {
	select {
	case <-changed:
	default:
		return errors.New("the command is running")
	}
	if step := w.keys().Status().Step; step != model.CASettled {
		return fmt.Errorf("the rotation is %s", step)
	}
	var held struct {
		Domains map[string]struct {
			Sequence uint64 `json:"spiffe_sequence"`
		} `json:"trust_domains"`
	}
	published, _ := w.printedBundle(w.t, w.eu.id.TrustDomain()).SequenceNumber()
	for _, a := range []*svidApp{w.eu, w.us} {
		must(w.t, json.Unmarshal(w.read(a.file("bundles.json")), &held))
		if is := held.Domains[w.eu.id.TrustDomain().Name()].Sequence; is != published {
			return fmt.Errorf("%s has bundle %d of eu, not %d", a.name, is, published)
		}
	}
	return nil
}

func (w *peerWorld) keys() ca.Keyring {
	keys, err := ca.ParseKeyring(w.read(filepath.Join(w.Data(w.eu.site.AgentName()), "ca.pem")))
	must(w.t, err)
	return keys
}

func (w *peerWorld) round() error {
	var failed []error
	try := func(what string, err error) {
		if w.handshakes++; err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", what, err))
		}
	}
	for client, get := range w.clients {
		for server, port := range w.servers {
			// A round can outlast a certificate.
			w.reloadFileServers()
			try(client+" to "+server, get(port, "peer.test"))
		}
	}
	try("psql", w.login(w.eu.dir, "cart"))
	try("go-spiffe to Envoy", w.envoy("go-spiffe in eu"))
	try("OpenSSL to Envoy", w.envoy("OpenSSL in eu"))
	try("java-spiffe to Envoy", w.envoy("java-spiffe in eu"))
	try("OpenSSL with the first bundle", w.sh("cp "+w.eu.file("svid.pem")+" now.pem; openssl verify -purpose sslclient -CAfile first.pem -untrusted now.pem now.pem"))
	return errors.Join(failed...)
}

func (w *peerWorld) envoy(client string) error {
	return w.clients[client](fmt.Sprint(w.cart.Inbound), model.PassthroughSNI(model.ServiceKey{Namespace: "shop", Name: "cart"}, local.HTTPPort))
}

func (w *peerWorld) startLibraries(a *svidApp) {
	in := " in " + a.site.Name
	w.servers["go-spiffe"+in] = portOf(a.at)
	w.clients["go-spiffe"+in] = func(port, serverName string) error {
		config := tlsconfig.MTLSClientConfig(a.source, a.source, tlsconfig.AuthorizeAny())
		config.ServerName = serverName
		_, err := suite.Get(w.t.Context(), svidClient(config), "https://127.0.0.1:"+port)
		return err
	}
	w.startPeer("java-spiffe"+in, a, "java", "-XX:TieredStopAtLevel=1", "-cp", w.programs+"/java/*", "testdata/Peer.java")
	w.startPeer("py-spiffe"+in, a, w.programs+"/python/bin/python", "testdata/peer.py")
}

// startPeer runs a program of testdata.
func (w *peerWorld) startPeer(name string, a *svidApp, argv ...string) {
	w.servers[name] = portOf(w.Ports.Address())
	cmd := exec.CommandContext(w.t.Context(), argv[0], slices.Concat(argv[1:], []string{a.file("api.sock"), w.servers[name]})...)
	var log bytes.Buffer
	cmd.Stderr = &log
	commands, noInput := cmd.StdinPipe()
	output, noOutput := cmd.StdoutPipe()
	must(w.t, noInput, noOutput, cmd.Start())
	w.t.Cleanup(func() {
		if _ = cmd.Wait(); w.t.Failed() {
			w.t.Logf("%s: %.4000s", name, &log)
		}
	})
	lines := bufio.NewReader(output)
	result := func() error {
		line, err := lines.ReadString('\n')
		return errors.Join(err, suite.Expect(line == "ok\n", "%s", line))
	}
	must(w.t, result())
	w.clients[name] = func(port, serverName string) error {
		_, err := io.WriteString(commands, port+" "+serverName+"\n")
		return errors.Join(err, result())
	}
}

// adoptCompany installs an intermediate below two RSA CAs. The root has no key usage, and the issuer has the name constraints of the guide.
func (w *peerWorld) adoptCompany() {
	constraints := regexp.MustCompile(`nameConstraints=.*`).FindString(w.guide("operations/certificates.md"))
	const extensions = "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\nsubjectKeyIdentifier=hash\n"
	w.write("eu.ext", extensions)
	w.write("issuing.ext", extensions+strings.Replace(constraints, "eu.acme.example", w.eu.id.TrustDomain().Name(), 1))
	w.write("eu.csr", w.run(w.t, "ca", "request", "eu"))
	must(w.t, suite.Expect(constraints != "", "the guide has no name constraints"), w.sh(`
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=root -days 90 -keyout root.key -out root.pem
		openssl req -newkey rsa:2048 -nodes -subj /CN=issuing -keyout issuing.key | openssl x509 -req -CA root.pem -CAkey root.key -extfile issuing.ext -out issuing.pem
		openssl x509 -req -in eu.csr -CA issuing.pem -CAkey issuing.key -extfile eu.ext -out eu.pem
		cat root.pem eu.pem issuing.pem >chain.pem`))
	w.run(w.t, "ca", "install", "eu", "-f", filepath.Join(w.dir, "chain.pem"))
}

// companyRootAlone checks the upstream chains of the files, of the Workload API and of an Envoy with a peer that knows nothing else.
func (w *peerWorld) companyRootAlone() {
	svids, err := w.eu.api.FetchX509SVIDs(w.t.Context())
	must(w.t, err, suite.Expect(len(svids) == 2 && svids[1].Hint == "upstream", "%d SVIDs", len(svids)))
	chain, _, err := svids[1].Marshal()
	must(w.t, err)
	w.write("hinted.pem", string(chain))
	verify := func(file string) error {
		return w.sh("openssl verify -purpose sslclient -CAfile root.pem -untrusted " + file + " " + file)
	}
	must(w.t, verify("hinted.pem"), verify(w.eu.file("svid_upstream.pem")))
	remove, proxy := declareForeign(w.t, w.Federation), w.Data(w.cart.Name+"/svid.pem")
	suite.Until(w.t, func() error { return verify(proxy) })
	remove()
	suite.Until(w.t, func() error { return w.envoy("java-spiffe in eu") })
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }
