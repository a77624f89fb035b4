//go:build e2e

package trust

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/keypair/keypairtest"
)

// fileServers are nginx and PostgreSQL, which use the files of eu.
type fileServers struct {
	// loaded is the content of the files at the last reload.
	loaded []byte
	// database is PostgreSQL's port.
	database string
}

// asNobody precedes PostgreSQL's programs, which refuse to run as root.
const asNobody = "setpriv --reuid=65534 --regid=65534 --clear-groups "

func (w *peerWorld) read(path string) []byte {
	data, err := os.ReadFile(path)
	must(w.t, err)
	return data
}

func (w *peerWorld) write(name, text string) {
	must(w.t, os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o600))
}

func (w *peerWorld) guide(name string) string { return string(w.read("../../docs/" + name)) }

// example returns the code block of the Workload API's guide that starts with a text.
func (w *peerWorld) example(start string) string {
	block := regexp.MustCompile("\n" + regexp.QuoteMeta(start) + "[^`]*").FindString(w.guide("guides/spiffe.md"))
	must(w.t, suite.Expect(block != "", "the guide has no example %q", start))
	return block
}

func (w *peerWorld) sh(script string) error {
	cmd := exec.CommandContext(w.t.Context(), "sh", "-ec", script)
	cmd.Dir, cmd.Env = w.dir, append(os.Environ(), "HOME="+w.dir, "PGHOSTADDR=127.0.0.1", "PGPORT="+w.files.database)
	out, err := cmd.CombinedOutput()
	return suite.Expect(err == nil, "%v: %s", err, out)
}

func (w *peerWorld) startFileServers() {
	// Other users cannot enter the suite's directory.
	var err error
	w.dir, err = os.MkdirTemp("", "hanse-peers-")
	must(w.t, err, os.Chown(w.dir, 65534, 65534))
	w.t.Cleanup(func() { w.Processes.Kill("nginx", "postgres"); must(w.t, os.RemoveAll(w.dir)) })
	w.clients["OpenSSL in eu"] = w.opensslGet
	w.startPostgreSQL()
	w.startNginx()
}

// opensslGet reads the bundle of the server's trust domain, and a copy of the SVID, because OpenSSL opens it once for each option. It takes the CAs
// from a file of their own, which must not be empty.
func (w *peerWorld) opensslGet(port, serverName string) error {
	roots := "bundle.pem"
	for name, at := range w.servers {
		if at == port && strings.HasSuffix(name, " in us") {
			roots = "federated." + w.us.id.TrustDomain().Name() + ".pem"
		}
	}
	return w.sh(fmt.Sprintf(`cp %s own.pem; sed '1,/END CERT/d' own.pem >above.pem; chain=$(grep -q CERT above.pem && echo -cert_chain above.pem || true)
		printf 'GET / HTTP/1.1\r\nHost: peer\r\nConnection: close\r\n\r\n' |
		openssl s_client -quiet -verify_return_error -connect 127.0.0.1:%s -servername %s -cert own.pem $chain -CAfile %s | grep ' 200 '`,
		w.eu.file("svid_combined.pem"), port, serverName, w.eu.file(roots)))
}

func (w *peerWorld) startNginx() {
	address := w.Ports.Address()
	w.servers["nginx"] = portOf(address)
	w.write("nginx.conf", fmt.Sprintf(`daemon off; pid nginx.pid; events {} http {
		access_log off; client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
		server {
			listen %s ssl; ssl_protocols TLSv1.3; ssl_certificate nginx.pem; ssl_certificate_key nginx.pem;
			ssl_verify_client on; ssl_verify_depth 2; ssl_trusted_certificate clients.pem; ssl_client_certificate clients.pem;
			return 200;
		}}`, address))
	must(w.t, w.Start("nginx", w.programs+"/nginx", "-p", w.dir, "-c", "nginx.conf", "-e", "stderr"))
	suite.Until(w.t, func() error { return w.opensslGet(w.servers["nginx"], "peer.test") })
}

func (w *peerWorld) startPostgreSQL() {
	pair := keypairtest.New(w.t, "db.example.org", time.Hour)
	w.files.database = portOf(w.Ports.Address())
	must(w.t, w.sh("mkdir .postgresql; "+asNobody+"$(pg_config --bindir)/initdb -D db --username=owner --no-sync --no-locale"))
	for name, text := range map[string]string{
		".postgresql/root.crt": string(pair.Chain), "db/server.crt": string(pair.Chain), "db/server.key": string(pair.Key),
		"db/pg_hba.conf": "local all all trust\nhostssl all owner all cert" + w.example("# pg_hba.conf"), "db/pg_ident.conf": strings.Replace(w.example("# pg_ident.conf"), "shop/cart", "shop/web", 1),
	} {
		w.write(name, text)
	}
	w.copyFiles()
	must(w.t, w.sh("chown -R 65534 db"))
	must(w.t, w.Start("postgres", "sh", "-c", fmt.Sprintf("cd %s; exec %s$(pg_config --bindir)/postgres -D db -F -h 127.0.0.1 -p %s -k %[1]s --dynamic_shared_memory_type=mmap --ssl=on --ssl_ca_file=../bundle.pem",
		w.dir, asNobody, w.files.database)))
	suite.Until(w.t, func() error { return w.sh(`unset PGHOSTADDR; psql -h "$PWD" -U owner postgres -c 'create user cart'`) })
}

// copyFiles gives the servers the present files, and reports whether they have changed.
func (w *peerWorld) copyFiles() bool {
	own, roots := w.read(w.eu.file("svid_combined.pem")), w.read(w.eu.file("bundle.pem"))
	now := slices.Concat(own, roots)
	if bytes.Equal(now, w.files.loaded) {
		return false
	}
	w.files.loaded = now
	w.write("own.next", string(own))
	w.write("bundle.next", string(roots))
	w.write("clients.next", string(roots)+string(w.read(w.eu.file("federated."+w.us.id.TrustDomain().Name()+".pem"))))
	must(w.t, w.sh("chmod 644 bundle.next; mv own.next nginx.pem; mv bundle.next bundle.pem; mv clients.next clients.pem"))
	return true
}

func (w *peerWorld) reloadFileServers() {
	if w.copyFiles() {
		must(w.t, w.Processes.Signal("nginx", syscall.SIGHUP), w.Processes.Signal("postgres", syscall.SIGHUP))
	}
}

// login runs the guide's commands with the files of a directory.
func (w *peerWorld) login(dir, user string) error {
	return w.sh(strings.NewReplacer("/run/hanse-proxy/svid/", dir+"/", "user=cart", "user="+user).Replace(w.example("install -m")))
}

// nameGrantsNothing enrolls a machine of another namespace under the name of the database's superuser, who has no name map.
// Its files are for all users, as in a pod.
func (w *peerWorld) nameGrantsNothing() {
	token, err := w.WorkloadToken(w.t.Context(), "eu", "--namespace", "sandbox", "--service-account", "web")
	must(w.t, err)
	dir := w.Data("svid-owner")
	must(w.t, w.StartProxy("owner", w.Ports.Address(), token, "--locality", "eu", "--svid-dir", dir, "--svid-user", "*"))
	suite.Until(w.t, func() error { _, err := os.Stat(dir + "/svid.pem"); return err })
	// The handshake succeeds, so libpq has accepted the key.
	for _, user := range []string{"owner", "cart"} {
		must(w.t, svidFails(w.login(dir, user), "certificate authentication failed"))
	}
	w.Processes.Kill("owner")
	must(w.t, w.sh(fmt.Sprintf("mkdir proxy; cat %s/svid.pem %[1]s/key.pem >proxy/svid_combined.pem", w.Data("owner"))))
	must(w.t, svidFails(w.login(filepath.Join(w.dir, "proxy"), "owner"), "certificate authentication failed"))
}
