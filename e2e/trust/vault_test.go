//go:build e2e

package trust

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// vaultWorld is a federation and a Vault server with two roots, at the mounts "first" (RSA) and "second" (ECDSA).
type vaultWorld struct {
	*triangle
	binary, address string
}

func (w vaultWorld) file(name string) string { return filepath.Join(w.Data("vault"), name) }

func (w vaultWorld) write(name, text string) string {
	must(w.t, os.WriteFile(w.file(name), []byte(text), 0o600))
	return w.file(name)
}

// vault retries a command, because the server may be starting.
func (w vaultWorld) vault(line string) string {
	w.t.Helper()
	var out []byte
	suite.Until(w.t, func() (err error) {
		var stderr strings.Builder
		cmd := exec.CommandContext(w.t.Context(), w.binary, strings.Fields(line)...)
		cmd.Stderr, cmd.Env = &stderr, []string{"HOME=" + w.file(""), "VAULT_ADDR=https://" + w.address, "VAULT_TOKEN=root", "VAULT_CACERT=" + w.file("vault-ca.pem")}
		if out, err = cmd.Output(); err != nil {
			return fmt.Errorf("vault %s: %w: %s", line, err, &stderr)
		}
		return nil
	})
	return string(out)
}

func raiseVault(t *testing.T) vaultWorld {
	if os.Getenv("HANSE_VAULT") == "" {
		t.Skip("run 'make e2e-vault'")
	}
	w := vaultWorld{triangle: raiseTriangle(t, [3]string{"--svid-ttl 1m", "--svid-ttl 1m", "--svid-ttl 1m"}), binary: os.Getenv("HANSE_VAULT")}
	w.address = w.Ports.Address()
	must(t, os.Mkdir(w.file(""), 0o700))
	must(t, w.Start("vault", w.binary, "server", "-dev-tls", "-dev-tls-cert-dir", w.file(""), "-dev-listen-address", w.address, "-dev-root-token-id", "root", "-dev-no-store-token"))
	for mount, key := range map[string]string{"first": "key_type=rsa", "second": "key_type=ec max_path_length=1"} {
		w.vault("secrets enable -max-lease-ttl=87600h -path=" + mount + " pki")
		w.write(mount+".pem", w.vault(fmt.Sprintf("write -field=certificate %s/root/generate/internal common_name=%[1]s ttl=87600h %s", mount, key)))
	}
	w.vault("policy write hanse " + w.write("policy.hcl", `path "+/root/sign-intermediate" { capabilities = ["update"] }`))
	return w
}

func (w vaultWorld) configure(s *corner, mount, ttl string) {
	w.restart(s, "--vault-address", "https://"+w.address, "--vault-path", mount+"/root/sign-intermediate", "--upstream-ttl", ttl,
		"--vault-token-file", w.file("token"), "--vault-ca-file", w.file("vault-ca.pem"))
}

func (w vaultWorld) verify(mount, chain string) error {
	out, err := exec.CommandContext(w.t.Context(), "openssl", "verify", "-purpose", "sslclient", "-CAfile", w.file(mount+".pem"), "-untrusted", chain, chain).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// adopted waits until a site's workload has a chain that OpenSSL verifies with a company's root alone.
func (w vaultWorld) adopted(s *corner, mount string) {
	w.t.Helper()
	w.awaitCA(s, func(c rest.ClusterCA) bool { return c.Status.Upstream == "CN="+mount && c.Status.Next == "" })
	defer declareForeign(w.t, w.Federation)()
	suite.Until(w.t, func() error { return w.verify(mount, filepath.Join(w.Data(s.app.Name), "svid.pem")) })
}

func (w vaultWorld) finds(text string) {
	w.t.Helper()
	suite.Until(w.t, func() error {
		if out, _ := w.Run(w.t.Context(), "check", "-o", "json"); !strings.Contains(out, text) {
			return errors.New(out)
		}
		return nil
	})
}

// signedBy returns a certificate with the identity of one site's workload from a site's intermediate. The company's root vouches for it.
func (w vaultWorld) signedBy(issuer, subject *corner) tls.Certificate {
	own, _ := w.forge(subject)
	leaf, err := x509.ParseCertificate(own.Certificate[0])
	must(w.t, err)
	key := w.keyring(issuer).Active
	authority, err := key.Authority()
	must(w.t, err)
	der, err := x509.CreateCertificate(rand.Reader, leaf, key.Certificate(), leaf.PublicKey, authority.Signer())
	must(w.t, err)
	own.Certificate = append([][]byte{der}, key.Upstream...)
	must(w.t, identity.SaveChain(w.file("signed.pem"), own.Certificate))
	must(w.t, w.verify("first", w.file("signed.pem")))
	return own
}

func TestVault(t *testing.T) {
	w := raiseVault(t)
	eu, us := w.sites[0], w.sites[1]
	late, stop := w.caller("late", eu, us), w.requests()
	w.write("token", "expired")
	w.configure(eu, "first", "8760h")
	w.finds("permission denied")
	token := w.vault("token create -field=token -policy=hanse")
	w.write("token", token)
	w.adopted(eu, "first")

	// The renewal is half a year away.
	w.vault("token revoke " + strings.TrimSpace(token))
	w.finds("the next renewal at the upstream CA would fail")
	w.write("token", w.vault("token create -field=token -policy=hanse -no-default-policy"))
	w.awaitCA(eu, func(c rest.ClusterCA) bool { return c.Status.Problem == "" })

	// By files, with a CA that replaces the subject and drops the URI.
	csr := w.write("us.csr", w.run("ca request us"))
	issued := w.write("us.pem", w.vault("write -field=certificate first/root/sign-intermediate common_name=us ttl=1000h csr=@"+csr))
	w.run("ca install us -f " + w.file("first.pem") + " -f " + issued)
	w.adopted(us, "first")
	for _, s := range w.sites {
		must(t, (&direct{certificate: w.signedBy(eu, eu), to: s.app, port: local.LinesPort}).request())
		must(t, (&direct{certificate: w.signedBy(us, eu), to: s.app, port: local.LinesPort}).rejected())
	}

	w.configure(eu, "second", "4m")
	w.awaitCA(eu, func(rest.ClusterCA) bool { return true })
	w.run("keys rotate ca eu")
	w.adopted(eu, "second")

	// Vault hangs until the intermediate has expired. A workload still enrols, with a token from before both adoptions.
	before := w.keyring(eu).Status()
	w.Processes.Freeze("vault")
	w.finds("request a certificate from Vault")
	w.finds("upstream certificate expired")
	must(t, w.RaiseWorkloads(t.Context(), late))
	w.reaches(late)
	w.Processes.Thaw("vault")
	w.awaitCA(eu, func(c rest.ClusterCA) bool {
		return c.Status.Step == model.CASettled && c.Status.Problem == "" && c.Status.Fingerprint == before.Fingerprint && c.Status.UpstreamExpiry.After(time.Now())
	})
	w.adopted(eu, "second")
	w.noneFailed(stop())
	t.Log("\n" + w.run("keys status"))
}
