//go:build e2ekube

package kube

import (
	"fmt"
	"path/filepath"
	"testing"

	"k8s.io/client-go/util/cert"

	"github.com/hanse-mesh/hanse/deploy/image"
)

// These addresses are on the first cluster's node.
const (
	pebbleACME       = "127.0.0.1:14000"
	pebbleManagement = "127.0.0.1:15000"
	acmeDNS          = "127.0.0.1:8053"
	acmeDNSControl   = "127.0.0.1:8055"
)

const certManagerWebhook = `---
apiVersion: admissionregistration.k8s.io/v1
kind: %sWebhookConfiguration
metadata: {name: cert-manager}
webhooks:
- name: webhook.cert-manager.io
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {url: "https://127.0.0.1:9443/%s", caBundle: %s}
  rules: [{apiGroups: [cert-manager.io, acme.cert-manager.io], apiVersions: [v1], %s}]
`

// loopbackTLS is the certificate of pebble's API and of cert-manager's webhook.
type loopbackTLS struct {
	chain              []byte
	chainFile, keyFile string
}

func newLoopbackTLS(t *testing.T) loopbackTLS {
	chain, key, err := cert.GenerateSelfSignedCertKey("127.0.0.1", nil, nil)
	must(t, err)
	return loopbackTLS{chain: chain, chainFile: addOnFile(t, string(chain)), keyFile: addOnFile(t, string(key))}
}

// startPebble starts an ACME CA with a name server, and returns its root certificate. It reuses no authorizations, so
// each renewal has a challenge.
func (s *stage) startPebble(t *testing.T, serving loopbackTLS) (root string) {
	s.startAddOn(t, "acme-dns", installedProgram(t, "pebble-challtestsrv"), "-dns01="+acmeDNS,
		"-management="+acmeDNSControl, "-defaultIPv4=", "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01=")
	config := brief(map[string]any{"pebble": map[string]any{
		"listenAddress": pebbleACME, "managementListenAddress": pebbleManagement, "httpPort": 80, "tlsPort": 443,
		"certificate": serving.chainFile, "privateKey": serving.keyFile,
	}})
	s.startAddOn(t, "pebble", "PEBBLE_AUTHZREUSE=0", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0",
		installedProgram(t, "pebble"), "-config="+addOnFile(t, config), "-dnsserver="+acmeDNS)
	return s.curlOnNode(t, "--cacert", serving.chainFile, "https://"+pebbleManagement+"/roots/0")
}

// resolveTo sets the address of all host names for pebble and cert-manager.
func (s *stage) resolveTo(t *testing.T, address string) {
	s.curlOnNode(t, "--data", fmt.Sprintf(`{"ip":%q}`, address), acmeDNSControl+"/set-default-ipv4")
}

// startCertManager starts its webhook and its controller, whose name servers would default to public ones.
func (s *stage) startCertManager(t *testing.T, dir string, serving loopbackTLS) {
	files, err := image.Programs(map[string]string{"acmesolver": filepath.Join(dir, "acmesolver")})
	must(t, err)
	solver := image.Image{
		Name: "docker.io/library/hanse-lab-acmesolver:1", Entrypoint: []string{"/acmesolver"}, User: "1000:1000",
		Layers: [][]image.File{append(image.Base(), files...)},
	}
	must(t, s.first.Import(s.ctx, solver), s.first.ApplyCRDs(s.ctx, dir))
	kubeconfig := "--kubeconfig=" + s.first.KubeconfigFile()
	s.startAddOn(t, "cert-manager-webhook", filepath.Join(dir, "webhook"), kubeconfig, "--secure-port=9443",
		"--tls-cert-file="+serving.chainFile, "--tls-private-key-file="+serving.keyFile, "--metrics-listen-address=0")
	must(t, s.first.Apply(s.ctx, fmt.Sprintf(certManagerWebhook, "Mutating", "mutate", brief(serving.chain),
		"operations: [CREATE], resources: [certificaterequests]")))
	must(t, s.first.Apply(s.ctx, fmt.Sprintf(certManagerWebhook, "Validating", "validate", brief(serving.chain),
		`operations: [CREATE, UPDATE], resources: ["*/*"]`)))
	s.startAddOn(t, "cert-manager", "SSL_CERT_FILE="+serving.chainFile, filepath.Join(dir, "controller"), kubeconfig,
		"--enable-gateway-api", "--leader-elect=false", "--cluster-issuer-ambient-credentials=false",
		"--acme-http01-solver-image="+solver.Name, "--acme-http01-solver-nameservers="+acmeDNS,
		"--dns01-recursive-nameservers="+acmeDNS, "--dns01-recursive-nameservers-only")
}
