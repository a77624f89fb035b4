//go:build e2ekube

package kube

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/trust/upstream/certmanager"
)

// acmeShop is the guide's namespace, in which cert-manager gets certificates for the first cluster's Gateway.
type acmeShop struct {
	*stage
	// remote is the same namespace in the second cluster. Its pod visitor trusts only pebble.
	remote  *stage
	address string
}

// A real cert-manager issues and renews certificates by HTTP-01 as its guide says.
func TestCertManager(t *testing.T) {
	s := optionalStage(t, "HANSE_CERT_MANAGER", "e2e-cert-manager", 30*time.Minute)
	s.installIngress(t)
	serving := newLoopbackTLS(t)
	root := s.startPebble(t, serving)
	s.startCertManager(t, os.Getenv("HANSE_CERT_MANAGER"), serving)
	a := &acmeShop{
		stage:  s.another(t, "shop", capture.LabelMesh+": strict"),
		remote: &stage{ctx: s.ctx, namespace: "shop", first: s.second},
	}
	a.expectInjection(t)
	a.run(t, app{name: "web"}.pod()+httpService("web", "web"), "web")
	a.remote.run(t, app{name: "visitor", labels: withoutSidecar}.pod(), "visitor")
	a.remote.pod("visitor").sh(t, "echo '"+root+"' >/tmp/roots")
	if !t.Run("Gateway", a.gateway) {
		return
	}
	t.Run("Ingress", a.ingress)
	t.Run("Allow policy", a.allowPolicy)
	t.Run("GlobalName", a.globalName)
}

func (a *acmeShop) applyExample(t *testing.T, issuer string) {
	example := guideExample(t, "ingress.md", issuer)
	example = strings.Replace(example, "acme.example.org/directory", pebbleACME+"/dir", 1)
	must(t, a.first.ApplyWhenServed(a.ctx, example))
}

// served sends a request for NAME.example.org over HTTPS, and returns the server's certificate.
func (a *acmeShop) served(name string) (string, error) {
	host := name + ".example.org"
	out, err := a.remote.pod("visitor").exec("curl", "-sS", "--max-time", "30", "--write-out", "%{certs}",
		"--cacert", "/tmp/roots", "--resolve", host+":443:"+a.address, "https://"+host)
	if err := cmp.Or(err, containing(out, `"instance":"web"`)); err != nil {
		return "", err
	}
	leaf, _ := pem.Decode([]byte(out))
	if leaf == nil {
		return "", fmt.Errorf("curl printed no certificate: %s", out)
	}
	return string(leaf.Bytes), nil
}

// awaitCertificate waits until the ingress serves a certificate other than an old one, and returns it.
func (a *acmeShop) awaitCertificate(t *testing.T, name, old string) (leaf string) {
	t.Helper()
	a.await(t, func() (err error) {
		leaf, err = a.served(name)
		return cmp.Or(err, suite.Expect(leaf != old, "%s keeps its certificate", name))
	})
	return leaf
}

// keepVisiting sends requests until the test ends. The first failure fails the test.
func (a *acmeShop) keepVisiting(t *testing.T, name string) *suite.Loop {
	return suite.Repeat(t, 200*time.Millisecond, func() error {
		_, err := a.served(name)
		return err
	})
}

// renew starts a renewal under traffic, as `cmctl renew` does. The result waits for the new certificate.
func (a *acmeShop) renew(t *testing.T, name string) (await func()) {
	old := a.awaitCertificate(t, name, "")
	visits := a.keepVisiting(t, name)
	resource := certmanager.Resource.GroupVersion().WithResource("certificates")
	certificates := a.first.Dynamic.Resource(resource).Namespace(a.namespace)
	a.await(t, func() error {
		certificate, err := certificates.Get(a.ctx, name+"-tls", metav1.GetOptions{})
		return cmp.Or(err, equal("still issuing", strings.Contains(brief(certificate), `"type":"Issuing"`), false))
	})
	patch := []byte(`[{"op": "add", "path": "/status/conditions/-", "value": {"type": "Issuing", "status": "True",
		"reason": "ManuallyTriggered", "lastTransitionTime": ` + brief(metav1.Now()) + `}}]`)
	_, err := certificates.Patch(a.ctx, name+"-tls", types.JSONPatchType, patch, metav1.PatchOptions{}, "status")
	must(t, err)
	return func() {
		a.awaitCertificate(t, name, old)
		visits.Advance(10)
	}
}

// awaitBlockedChallenge waits until cert-manager's own request for a challenge gets a status.
func (a *acmeShop) awaitBlockedChallenge(t *testing.T, status string) {
	challenges := schema.GroupVersionResource{Group: "acme.cert-manager.io", Version: "v1", Resource: "challenges"}
	a.await(t, func() error {
		list, err := a.first.Dynamic.Resource(challenges).Namespace(a.namespace).List(a.ctx, metav1.ListOptions{})
		return cmp.Or(err, containing(brief(list), "wrong status code '"+status+"'"))
	})
}

// gateway also redirects the host from HTTP to HTTPS, which must not affect the challenges.
func (a *acmeShop) gateway(t *testing.T) {
	a.applyExample(t, "acme-gateway")
	a.run(t, gatewayManifest("HTTPRoute", "web",
		"parentRefs: [{name: public, sectionName: https}], rules: [{backendRefs: [{name: web, port: 80}]}]"))
	a.run(t, gatewayManifest("HTTPRoute", "redirect", `parentRefs: [{name: public, sectionName: http}],
  hostnames: [shop.example.org], rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]}]`))
	a.address = a.publicAddress(t)
	a.awaitStatus(t, "Gateway", "public", "reason:InvalidCertificateRef")
	must(t, a.awaitRollouts(a.first))
	a.resolveTo(t, a.address)
	a.waitAsDocumented(t)
	awaitRenewal := a.renew(t, "shop")
	awaitRenewal()
}

// waitAsDocumented runs the guide's `kubectl wait`, and compares its output with the guide's.
func (a *acmeShop) waitAsDocumented(t *testing.T) {
	const guide = "guides/ingress.md"
	command := fromManual(t, guide, `(?m)^kubectl (wait .* certificate/.*)`)
	shown := fromManual(t, guide, "(?s)kubectl wait \\S+ certificate/.*?```text\n(.*?)```")
	args := append(strings.Fields(command), "--kubeconfig", a.first.KubeconfigFile())
	out, err := exec.CommandContext(a.ctx, installedProgram(t, "kubectl"), args...).CombinedOutput()
	must(t, err, suite.Expect(string(out) == shown, "the output is %q, and the guide shows %q", out, shown))
}

func (a *acmeShop) ingress(t *testing.T) {
	a.run(t, ingressClass)
	a.applyExample(t, "acme-ingress")
	awaitRenewal := a.renew(t, "blog")
	a.remote.pod("visitor").awaitResponse(t, "308 Permanent", "-H", "Host: blog.example.org", a.address)
	awaitRenewal()
	must(t, suite.Wait(a.ctx, noFindings))
}

func (a *acmeShop) allowPolicy(t *testing.T) {
	must(t, a.applyDocuments(`{kind: AuthorizationPolicy, name: home-page,
  spec: {target: {namespaces: [shop]}, action: Allow, rules: [{from: [{namespaces: [shop]}], to: [{paths: [/]}]}]}}`))
	awaitRenewal := a.renew(t, "shop")
	a.awaitBlockedChallenge(t, "403")
	must(t, a.applyDocuments(guideExample(t, "ingress.md", "acme-solvers")))
	awaitRenewal()
}

// globalName sends the CA to the second cluster, which has no solver.
func (a *acmeShop) globalName(t *testing.T) {
	a.remote.installGatewayAPI(t)
	must(t, world.lab.EnableIngress(a.ctx, a.second.Cluster, os.Stderr))
	a.remote.run(t, gatewayManifest("Gateway", "public",
		"gatewayClassName: hanse, listeners: [{name: http, port: 80, protocol: HTTP}]"))
	a.resolveTo(t, a.remote.publicAddress(t))
	must(t, a.awaitRollouts(a.second))
	awaitRenewal := a.renew(t, "shop")
	a.awaitBlockedChallenge(t, "404")
	example := guideExample(t, "global-names.md", "kind: GlobalName")
	must(t, a.applyDocuments(strings.Replace(example, "[eu, us]", "[c1, c2]", 1)))
	awaitRenewal()
}
