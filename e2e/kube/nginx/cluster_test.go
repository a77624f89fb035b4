//go:build e2e

package nginx

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/mcs-api/config/crd"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/kubeclient/kubetest"
)

// The addresses are on the loopback interface of the suite's own network namespace.
const nginxIP, gatewayIP, backendIP, controllerIP = "203.0.113.10", "203.0.113.20", "203.0.113.30", "203.0.113.40"

// cluster is a real API server with an agent and an ingress controller. The test acts as its kubelet.
type cluster struct {
	*local.Federation
	t               *testing.T
	api             *kubetest.Server
	site            *local.Site
	dir, kubeconfig string
}

func startCluster(t *testing.T) *cluster {
	c := &cluster{t: t, dir: t.TempDir()}
	suite.Must(t, wan.Alone())
	// The API server takes its own address from the default route.
	c.sh("ip address add 203.0.113.1/24 dev lo; ip route add default dev lo")
	c.api = kubetest.Start(t)
	c.kubeconfig = c.api.Kubeconfig()
	c.api.Define(crd.ServiceExportCRD, "v1beta1")
	c.api.Define(crd.ServiceImportCRD, "v1beta1")
	for _, plural := range []string{"gatewayclasses", "gateways", "httproutes"} {
		c.api.Define(kubetest.GatewayAPI(t, "standard", plural), "v1")
	}
	c.write("cluster.yaml", fixture.Must(os.ReadFile("testdata/cluster.yaml")))
	c.sh("kubectl create -f cluster.yaml")
	shop := c.certificate("shop")
	vault := c.certificate("vault")
	c.sh("cat shop.crt vault.crt >trusted.pem; kubectl -n shop create secret tls site --cert shop.crt --key shop.key")
	c.serve(backendIP+":80", application)
	c.serve(backendIP+":443", application, vault)
	c.serve(nginxIP+":443", c.imitateNginx, shop, vault)

	c.Federation = suite.Federation(t, "nginx.test")
	c.site = c.NewSite("eu")
	suite.Must(t, os.Symlink(c.Hanse, filepath.Join(c.dir, "hanse")))
	suite.Must(t, c.RaiseNodes(t.Context(), c.NewNode("node-1", "eu")))
	suite.Must(t, c.Join(t.Context(), c.site, "--kubernetes", "--ingress", "--kubeconfig", c.kubeconfig))
	c.write("roots.pem", []byte(fixture.Must(c.Run(t.Context(), "trust", "bundle", "eu", "--format", "pem"))))
	c.startPod("hanse-system", "ingress-controller", controllerIP, "ingress-controller",
		"--pod", "ingress-controller", "--kubeconfig", c.kubeconfig, "--listen", controllerIP+":7730",
		"--pod-template", "{spec: {containers: [{name: proxy, image: none}]}}")
	return c
}

func (c *cluster) write(name string, content []byte) {
	suite.Must(c.t, os.WriteFile(filepath.Join(c.dir, name), content, 0o600))
}

func (c *cluster) try(script string) (string, error) {
	cmd := exec.CommandContext(c.t.Context(), "bash", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = []string{
		"PATH=" + c.dir + ":" + os.Getenv("PATH"), "HOME=" + c.dir, "KUBECONFIG=" + c.kubeconfig,
		"CURL_CA_BUNDLE=trusted.pem",
	}
	out, err := cmd.CombinedOutput()
	return string(out), suite.Expect(err == nil, "%s: %v: %s", script, err, out)
}

func (c *cluster) sh(script string) string {
	c.t.Helper()
	out, err := c.try(script)
	suite.Must(c.t, err)
	return out
}

// await repeats a script until it succeeds and prints a text.
func (c *cluster) await(script, want string) {
	c.t.Helper()
	suite.Until(c.t, func() error {
		out, err := c.try(script)
		return suite.Expect(err == nil && strings.Contains(out, want), "%s: want success and %q: %s", script, want, out)
	})
}

func (c *cluster) certificate(name string) tls.Certificate {
	c.sh(fmt.Sprintf("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=%[1]s "+
		"-addext subjectAltName=DNS:%[1]s.example.org -out %[1]s.crt -keyout %[1]s.key", name))
	path := filepath.Join(c.dir, name)
	return fixture.Must(tls.LoadX509KeyPair(path+".crt", path+".key"))
}

func (c *cluster) serve(address string, handler http.HandlerFunc, certificates ...tls.Certificate) {
	s := &httptest.Server{Listener: fixture.ListenAt(c.t, "tcp", address), Config: &http.Server{Handler: handler}}
	if len(certificates) > 0 {
		s.Listener = tls.NewListener(s.Listener, &tls.Config{Certificates: certificates})
	}
	s.Start()
	c.t.Cleanup(s.Close)
}

// application fails if the password reaches it.
func application(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "" {
		w.WriteHeader(http.StatusBadRequest)
	}
}

// imitateNginx stands in for ingress-nginx and the application behind it. Like version 1.15, it serves an Ingress if
// its ingressClassName is nginx, and reads the class annotation only without that field.
func (c *cluster) imitateNginx(w http.ResponseWriter, r *http.Request) {
	name, _, _ := strings.Cut(r.Host, ".")
	if r.URL.Path == "/admin" {
		name = "admin"
	}
	in, err := c.api.Client.NetworkingV1().Ingresses("shop").Get(r.Context(), name, metav1.GetOptions{})
	if err != nil || ptr.Deref(in.Spec.IngressClassName, in.Annotations["kubernetes.io/ingress.class"]) != "nginx" {
		w.WriteHeader(http.StatusNotFound)
	} else if _, password, _ := r.BasicAuth(); name == "admin" && password != "secret" {
		w.WriteHeader(http.StatusUnauthorized)
	}
}

// startPod runs hanse with the identity of a pod, whose service account has the same name.
func (c *cluster) startPod(namespace, name, ip string, args ...string) {
	c.sh(fmt.Sprintf(`k="kubectl -n %[1]s"
$k run %[2]s --image none --overrides '{"spec": {"nodeName": "node-1", "serviceAccountName": "%[2]s"}}'
$k patch pod %[2]s --subresource status -p '{"status": {"phase": "Running", "podIP": "%[3]s"}}'
$k create token %[2]s --audience hanse --bound-object-kind Pod --bound-object-name %[2]s >%[2]s.token`,
		namespace, name, ip))
	health := c.Ports.Address()
	args = append(args, "--data-dir", c.Data(name), "--agent", c.site.Listen, "--health-listen", health,
		"--service-account-token", filepath.Join(c.dir, name+".token"),
		"--site-roots", filepath.Join(c.dir, "roots.pem"))
	suite.Must(c.t, c.Start(name, append([]string{c.Hanse}, args...)...))
	c.await("curl -sS --fail-with-body http://"+health+"/readyz", "")
}

// startGateway gives the Gateway's Deployment a pod, and its Service an address.
func (c *cluster) startGateway() {
	c.await("kubectl -n edge get deployment", "public-hanse")
	c.publish("-n edge service public-hanse", gatewayIP)
	c.startPod("edge", "public-hanse", gatewayIP, "proxy", "--envoy", c.Envoy, "--concurrency", "1",
		"--address", gatewayIP, "--ingress", "edge/public", "--ingress-bind", gatewayIP,
		"--ingress-controller", controllerIP+":7730", "--tls-dir", c.t.TempDir(), "--ingress-shutdown-delay", "0s")
}

// publish writes an address into the status of some objects.
func (c *cluster) publish(objects, ip string) {
	const patch = `{"status": {"loadBalancer": {"ingress": [{"ip": %q}]}}}`
	c.sh(fmt.Sprintf("kubectl patch %s --subresource status -p '"+patch+"'", objects, ip))
}
