//go:build e2e

package trust

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/foreign/foreigntest"
)

// fails runs a command that must fail with a text.
func (w *triangle) fails(line, says string) {
	w.t.Helper()
	if _, err := w.Run(w.t.Context(), strings.Fields(line)...); err == nil || !strings.Contains(err.Error(), says) {
		w.t.Errorf("hanse %s: %v; want %q", line, err, says)
	}
}

// declareForeign adds a ForeignTrustDomain, for which proxies present the chain to their upstream CA. It returns the function that deletes it.
func declareForeign(t *testing.T, f *local.Federation) (remove func()) {
	file, roots := f.Data("foreign.yaml"), foreigntest.PEM(foreigntest.NewCA(t).Root.Raw)
	must(t, os.WriteFile(file, fmt.Appendf(nil, "{kind: ForeignTrustDomain, name: partner, spec: {trustDomain: %s, bundle: %q}}", foreigntest.Domain, roots), 0o600))
	_, err := f.Run(t.Context(), "apply", "--yes", "-f", file)
	must(t, err)
	return func() {
		_, err := f.Run(t.Context(), "delete", "foreigntrustdomain", "partner", "--yes")
		must(t, err)
	}
}

// The company has two levels of RSA CAs, which write no key identifiers, and sends its chain as Windows saves it.
func TestOwnCAByFiles(t *testing.T) {
	w, dir := raiseTriangle(t, [3]string{"--svid-ttl 480h"}), t.TempDir()
	eu := w.sites[0]
	sh := func(script, input string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
		cmd.Dir, cmd.Stdin = dir, strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	sh(`cat >ext
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=root -days 90 -keyout root.key -out root.pem
		openssl req -newkey rsa:2048 -nodes -subj /CN=issuing -keyout issuing.key | openssl x509 -req -CA root.pem -CAkey root.key -days 90 -extfile ext -out issuing.pem
		cat root.pem issuing.pem | sed 's/$/\r/' | iconv -t UTF-16 >above.pem`,
		"basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign\nsubjectKeyIdentifier=none\nauthorityKeyIdentifier=none\n")
	const sign = "openssl x509 -req -CA issuing.pem -CAkey issuing.key -extfile ext -out eu.pem "
	install := "ca install eu -f " + filepath.Join(dir, "above.pem") + " -f " + filepath.Join(dir, "eu.pem")
	stop := w.requests()

	sh(sign, w.run("ca request eu"))
	w.run("keys rotate ca eu --cancel")
	w.fails(install, "no certificate was requested")
	csr := w.run("ca request eu")
	w.fails(install, "another key")
	sh(sign+"; truncate -s 500 eu.pem", csr)
	w.fails(install, "truncated")
	sh(sign+"-sha1", csr)
	w.fails(install, "insecure algorithm")
	sh(sign+"-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:max", csr)
	w.fails(install, "RSA-PSS needs")
	sh("grep -v keyUsage ext >bare; "+sign+"-extfile bare", csr)
	w.fails(install, "has no key usage")
	sh(sign+"-subj /CN=eu -days 10 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest", csr)
	w.fails(install+" -f "+filepath.Join(dir, "root.key"), "only certificates")
	w.run(install)
	chain := filepath.Join(w.Data(eu.app.Name), "svid.pem")
	verifies := func(flags ...string) {
		suite.Until(w.t, func() error {
			return exec.CommandContext(t.Context(), "openssl", append(append([]string{"verify"}, flags...), "-CAfile", filepath.Join(dir, "root.pem"), "-untrusted", chain, chain)...).Run()
		})
	}
	// The next regular renewal is days away.
	declareForeign(t, w.Federation)
	verifies()

	first := w.keyring(eu).Status()
	sh("cp eu.pem first.pem; "+sign+"-days 60; openssl crl2pkcs7 -nocrl -certfile eu.pem -certfile root.pem -outform der -out eu.p7b; "+
		"openssl crl2pkcs7 -nocrl -certfile issuing.pem | sed s/PKCS7/CERTIFICATE/ >issuing.p7b", w.run("ca request eu --renew"))
	w.run("ca install eu -f " + filepath.Join(dir, "eu.p7b") + " -f " + filepath.Join(dir, "issuing.p7b"))
	if is := w.keyring(eu).Status(); is.Fingerprint != first.Fingerprint || !is.UpstreamExpiry.After(first.UpstreamExpiry) {
		t.Errorf("%+v is no renewal of %+v", is, first)
	}
	// The first intermediate expires before the workload's certificate, which must therefore be replaced.
	verifies("-attime", strconv.FormatInt(first.UpstreamExpiry.Unix()+1, 10))
	w.fails("ca install eu -f "+filepath.Join(dir, "first.pem"), "older than")
	w.fails("keys rotate ca eu", "--self-signed")
	sh(sign+"-subj /CN=eu", w.run("ca request eu"))
	w.fails(install, "same subject")
	w.run("keys rotate ca eu --cancel")

	revoked := w.revoke("revoked")
	w.reaches(eu.app)
	// These fill the bundle, each root with a CRL.
	for range 6 {
		w.run("keys rotate ca eu --self-signed")
		w.reaches(eu.app)
	}
	w.fails("keys rotate ca eu", "which is the limit")
	must(t, revoked.rejected())
	w.noneFailed(stop())
}

func TestRestoreFromBeforeARotation(t *testing.T) {
	w, backup := raiseTriangle(t, [3]string{"", "--trust-confirmations", "--trust-confirmations"}), t.TempDir()
	eu := w.sites[0]
	dir := w.Data(eu.AgentName())
	must(t, w.Stop(eu.AgentName()))
	must(t, exec.CommandContext(t.Context(), "cp", "-aT", dir, backup).Run())
	w.restart(eu)
	w.awaitCA(eu, func(rest.ClusterCA) bool { return true })
	w.run("keys rotate ca eu")

	stop := w.requests()
	w.Processes.Kill(eu.AgentName())
	must(t, os.RemoveAll(dir))
	must(t, os.Rename(backup, dir))
	w.restart(eu)
	// No proxy attaches to an outdated agent.
	suite.Until(w.t, func() error {
		if said := w.run("keys status"); !strings.Contains(said, "restore a backup") {
			return errors.New(said)
		}
		return nil
	})
	w.fails("keys rotate ca eu", "current keys")
	w.reaches(eu.app)
	w.noneFailed(stop())

	w.fails("keys rotate ca eu --compromised --timeout 3s --fingerprint "+w.prepare(eu), "restarted with a new token")
	// Proxies with certificates of the lost key need new tokens.
	w.Processes.Kill(eu.GatewayName())
	w.KillWorkload(eu.app)
	eu.app.Token = ""
	must(t, w.StartGateway(t.Context(), eu.Site))
	must(t, w.RaiseWorkloads(t.Context(), eu.app))
	w.awaitCA(eu, func(c rest.ClusterCA) bool { return c.Status.Step == model.CASettled && c.Status.Problem == "" })
	for _, s := range w.sites {
		w.reaches(s.app)
	}
}
