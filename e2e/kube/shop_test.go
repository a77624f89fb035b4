//go:build e2ekube

package kube

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/kube/images"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// shopDeployment is a version of one of the shop's services. Nothing in it refers to Hanse.
const shopDeployment = `---
apiVersion: v1
kind: ServiceAccount
metadata: {name: %[1]s, namespace: shop}
---
apiVersion: v1
kind: Service
metadata: {name: %[1]s, namespace: shop}
spec: {selector: {app: %[1]s}, ports: [{name: http, port: 9080}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s-%[2]s, namespace: shop}
spec:
  selector: {matchLabels: {app: %[1]s, version: %[2]s}}
  template:
    metadata: {labels: {app: %[1]s, version: %[2]s}}
    spec:
      serviceAccountName: %[1]s
      securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: app
        image: ` + images.Client + `
        command: [/sample, app, --service=%[1]s, --instance=%[2]s, --region=CLUSTER, "--http=:9080", "--next=%[3]s"]
        securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        readinessProbe: {httpGet: {path: /healthz, port: 9080}, periodSeconds: 2, timeoutSeconds: 5}
`

const (
	onlyReviews = `kind: AuthorizationPolicy
name: ratings
spec:
  target: {namespaces: [shop], services: [ratings]}
  action: Allow
  rules: [{from: [{identities: [spiffe://c1.lab.test/ns/shop/sa/reviews, spiffe://c2.lab.test/ns/shop/sa/reviews]}]}]
`
	ninetyToTen = `kind: HTTPRoute
name: reviews
spec:
  parentRefs: [{kind: Service, namespace: shop, name: reviews}]
  rules: [{backendRefs: [{name: reviews-v1, weight: 90}, {name: reviews-v2, weight: 10}]}]
`
)

// shopLimits would reject a sidecar with fixed defaults, by the minimum, the maximum and the ratio.
var shopLimits = manifest("v1", "LimitRange", "shop", `spec: {limits: [{type: Container,
  min: {memory: 80Mi}, max: {cpu: 800m}, maxLimitRequestRatio: {cpu: 20},
  default: {cpu: 600m, memory: 256Mi}, defaultRequest: {cpu: 30m, memory: 80Mi}}]}`)

func shopQuota(cpus int) string {
	return manifest("v1", "ResourceQuota", "shop",
		fmt.Sprintf("spec: {hard: {requests.cpu: 1, requests.memory: 2Gi, limits.cpu: %d, limits.memory: 6Gi}}", cpus))
}

// shop is the application of the demo: front requests reviews, which requests ratings.
type shop struct {
	*stage
	// outside is a namespace without NetworkPolicies.
	outside *stage
}

// An application that uses its ordinary names gets mTLS, authorization, traffic splits, failover and a call graph from one label. This is `make demo-kube`.
func TestShop(t *testing.T) {
	outside := labStage(t, 20*time.Minute)
	s := shop{stage: outside.another(t, "shop", "pod-security.kubernetes.io/enforce: restricted"), outside: outside}
	s.installGatewayAPI(t)
	// This restarts the agents, whose counts the call graph needs.
	const hardened = "injection: {capture: auto}\nnetworkPolicy: {enabled: true, namespaces: [shop]}\n"
	s.configure(t, hardened+"ingress: {enabled: true}", hardened)
	t.Cleanup(func() {
		for kind, name := range map[string]string{"authorizationpolicies": "ratings", "httproutes": "reviews"} {
			_, err := world.lab.Federation.CLI(world.ctx, "delete", "--yes", "--ignore-not-found", kind, name)
			must(t, err)
		}
	})
	for i, step := range []struct {
		title string
		show  func(*testing.T)
	}{
		{"The application without the mesh: front -> reviews -> ratings", s.deploy},
		{"Its namespace has default deny, a quota, a LimitRange and Pod Security restricted", s.restrictions},
		{"Label the namespace hanse.dev/mesh=enabled, and restart its Deployments", s.join},
		{"Only reviews may request ratings", s.authorize},
		{"Split the requests for reviews 90 to 10", s.split},
		{"Export reviews, and remove its pods in c1", s.failOver},
		{"Let visitors in through a Gateway", s.ingress},
		{"The call graph", s.graph},
	} {
		fmt.Printf("\n%d. %s\n", i+1, step.title)
		step.show(t)
	}
}

func show(format string, args ...any) {
	fmt.Println("   " + strings.ReplaceAll(strings.TrimSpace(fmt.Sprintf(format, args...)), "\n", "\n   "))
}

func (s shop) front(t *testing.T) pod {
	list, err := s.first.Kube.CoreV1().Pods(s.namespace).List(s.ctx, metav1.ListOptions{LabelSelector: "app=front"})
	must(t, err)
	return s.pod(list.Items[0].Name)
}

// browse requests the front page, and counts the responses by something that their reviews report.
func (s shop) browse(t *testing.T, times int, by func(r caller.Result) string) map[string]int {
	t.Helper()
	counts := map[string]int{}
	for _, r := range s.front(t).get(t, fmt.Sprint("--times=", times), "--concurrency=4", "localhost:9080") {
		counts[by(r)]++
	}
	return counts
}

// sniff browses, and counts the HTTP requests and TLS records in the packets between the pods.
func (s shop) sniff(t *testing.T) (plain, encrypted int, callers map[string]int) {
	packets, err := s.first.Nodes[0].Capture(s.ctx, "tcp port 9080 and not host "+s.first.Addresses.Pods[0].Addr().Next().String(), func() {
		callers = s.browse(t, 20, func(r caller.Result) string {
			return fmt.Sprintf("reviews saw %q, ratings saw %q", r.Next.Peer, r.Next.Next.Peer)
		})
	})
	must(t, err)
	plain, encrypted = bytes.Count(packets, []byte("GET / HTTP/1.1")), bytes.Count(packets, []byte("\x17\x03\x03"))
	show("tcpdump at port 9080: %d readable requests, %d TLS records", plain, encrypted)
	for text := range callers {
		show("%s", text)
	}
	return plain, encrypted, callers
}

func (s shop) deploy(t *testing.T) {
	must(t, s.each(func(m *member) error { return s.apply(m, defaultDeny+shopLimits+shopQuota(4)) }))
	must(t, s.outside.each(func(m *member) error { return s.outside.apply(m, app{name: "outsider"}.pod()) }))
	both := fmt.Sprintf(shopDeployment, "ratings", "v1", "") + fmt.Sprintf(shopDeployment, "reviews", "v1", "http://ratings:9080")
	must(t, s.apply(s.second, both))
	s.run(t, both+fmt.Sprintf(shopDeployment, "reviews", "v2", "http://ratings:9080")+fmt.Sprintf(shopDeployment, "front", "v1", "http://reviews:9080"))
	must(t, s.each(s.awaitRollouts))
	s.front(t).awaitServed(t, "--times=10", "localhost:9080")
	if plain, _, _ := s.sniff(t); plain == 0 {
		t.Fatal("the capture misses the application's requests")
	}
}

// restrictions shows that both clusters enforce the NetworkPolicies, and that the quota has no room for sidecars yet.
func (s shop) restrictions(t *testing.T) {
	s.enforcePolicies(t)
	for _, m := range s.members {
		must(t, s.outside.awaitReady(m, "outsider"))
		outsider := s.outside.addressesOf(t, m, "outsider")[0]
		list, err := m.Kube.CoreV1().Pods(s.namespace).List(s.ctx, metav1.ListOptions{LabelSelector: "app=reviews"})
		must(t, err)
		reviews := list.Items[0].Name
		connects := func(from *stage, pod, container, address string, want bool) {
			s.await(t, func() error {
				script := "nc -z -w 2 " + address + " 2>/dev/null && echo true || echo false"
				out, err := m.ExecIn(s.ctx, from.namespace, pod, container, "sh", "-c", script)
				return errors.Join(err, equal(pod+" connects to "+address, strings.TrimSpace(out), fmt.Sprint(want)))
			})
		}
		connects(s.stage, reviews, "app", "ratings.shop 9080", true)
		connects(s.outside, "request", "request", outsider+" 8080", true)
		connects(s.outside, "request", "request", "ratings.shop 9080", false)
		connects(s.stage, reviews, "app", outsider+" 8080", false)
		show("%s denies connections into and out of the namespace", m.Name)
	}
	s.await(t, func() error { return containing(fmt.Sprint(s.labelWarnings(t)), "ResourceQuota shop will reject") })
	show("a dry run of the label warns: %s", s.labelWarnings(t))
	must(t, s.each(func(m *member) error { return s.apply(m, shopQuota(8)) }))
	must(t, equal("warnings", fmt.Sprint(s.labelWarnings(t)), "[]"))
	show("with a quota of 8 CPUs, it does not")
}

func (s shop) join(t *testing.T) {
	s.label(t, capture.ModeEnabled)
	s.expectInjection(t)
	must(t, s.each(s.restartAll))
	must(t, s.each(s.awaitRollouts))
	const want = `reviews saw "spiffe://c1.lab.test/ns/shop/sa/front", ratings saw "spiffe://c1.lab.test/ns/shop/sa/reviews"`
	if plain, encrypted, callers := s.sniff(t); plain > 0 || encrypted == 0 || len(callers) != 1 || callers[want] == 0 {
		t.Fatalf("want only TLS, and %s", want)
	}
}

func (s shop) authorize(t *testing.T) {
	must(t, s.applyDocuments(onlyReviews))
	s.await(t, func() error { return containing(s.front(t).try(t, "ratings:9080")[0].Err, "status 403") })
	show("front -> ratings: %s", s.front(t).try(t, "ratings:9080")[0].Err)
	show("front -> reviews -> ratings: %d of 20 requests succeeded", len(s.front(t).get(t, "--times=20", "localhost:9080")))
}

func (s shop) split(t *testing.T) {
	for _, version := range []string{"v1", "v2"} {
		s.run(t, manifest("v1", "Service", "reviews-"+version, "spec: {selector: {app: reviews, version: "+version+"}, ports: [{name: http, port: 9080}]}"))
	}
	must(t, s.applyDocuments(ninetyToTen))
	version := func(r caller.Result) string { return r.Next.Instance }
	s.await(t, func() error {
		if counts := s.browse(t, 100, version); counts["v2"] > 25 {
			return fmt.Errorf("versions of reviews: %v", counts)
		}
		return nil
	})
	counts := s.browse(t, 1000, version)
	show("of 1000 requests, reviews v1 served %d and v2 %d", counts["v1"], counts["v2"])
	// These bounds are over four standard deviations away.
	if counts["v2"] < 60 || counts["v2"] > 140 {
		t.Fatal("want about 100 for v2")
	}
	_, err := world.lab.Federation.CLI(s.ctx, "delete", "--yes", "httproutes", "reviews")
	must(t, err)
}

func (s shop) failOver(t *testing.T) {
	must(t, s.each(func(m *member) error { return s.exportNamed(m, "reviews") }))
	s.await(t, func() error {
		imported, err := s.first.mcs.MulticlusterV1beta1().ServiceImports(s.namespace).Get(s.ctx, "reviews", metav1.GetOptions{})
		if err == nil && len(imported.Status.Clusters) != 2 {
			err = fmt.Errorf("reviews is imported from %v", imported.Status.Clusters)
		}
		return err
	})
	expect := func(when string, m *member) {
		counts := s.browse(t, 50, func(r caller.Result) string { return r.Next.Region })
		show("%s: c1 served %d and c2 %d of 50 requests for http://reviews:9080", when, counts["c1"], counts["c2"])
		if counts[m.Name] != 50 {
			t.Fatalf("want all from %s", m.Name)
		}
	}
	expect("before", s.first)
	s.awaitNoFinding(t, "blocked by NetworkPolicy shop/")
	deployments := s.first.Kube.AppsV1().Deployments(s.namespace)
	must(t, errors.Join(deployments.Delete(s.ctx, "reviews-v1", metav1.DeleteOptions{}), deployments.Delete(s.ctx, "reviews-v2", metav1.DeleteOptions{})))
	must(t, s.awaitRollouts(s.first))
	expect("after", s.second)
}

func (s shop) ingress(t *testing.T) {
	visitors := manifest("networking.k8s.io/v1", "NetworkPolicy", "visitors",
		"spec: {podSelector: {matchLabels: {app.kubernetes.io/component: ingress}}, ingress: [{ports: [{port: 80}]}]}")
	s.run(t, visitors+publicGateway("front", 9080))
	address, identity := s.publicAddress(t), "spiffe://c1.lab.test/ns/shop/sa/"+publicProxies
	s.await(t, func() error {
		page, err := s.second.Command(s.ctx, "curl", "-sS", "--noproxy", "*", "--max-time", "10", address).CombinedOutput()
		return errors.Join(err, containing(string(page), identity))
	})
	show("a visitor outside of c1 requested http://%s, and front saw %q", address, identity)
}

func (s shop) graph(t *testing.T) {
	var table []byte
	s.await(t, func() (err error) {
		table, err = world.lab.Federation.CLI(s.ctx, "top", "--window", "total")
		for _, edge := range []string{
			`shop/front +shop/ingress/public +c1 +c1 `,
			`shop/reviews +shop/front-v1 +c1 +c1 `, `shop/reviews +shop/front-v1 +c1 +c2 `, `shop/ratings +shop/reviews-v1 +c1 +c1 `, `shop/ratings +shop/reviews-v1 +c2 +c2 `,
		} {
			if !regexp.MustCompile(edge).Match(table) {
				return errors.Join(err, fmt.Errorf("no row matches %q:\n%s", edge, table))
			}
		}
		return err
	})
	show("$ hanse top --window total\n%s", table)
}
