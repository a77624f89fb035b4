//go:build e2ekube

package kube

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// bookinfo is the sample application in the shape of Istio's Bookinfo: productpage requests reviews, whose versions 2 and 3 request ratings.
type bookinfo struct {
	*stage
	application   string
	page, reviews pod
}

func virtualService(host, routes string) string {
	return manifest("networking.istio.io/v1", "VirtualService", host, "spec: {hosts: ["+host+"], http: ["+routes+"]}")
}

func destinationRule(host, spec string) string {
	return manifest("networking.istio.io/v1", "DestinationRule", host, "spec: {host: "+host+", "+spec+"}")
}

func istioGuard(name, spec string) string {
	return manifest("security.istio.io/v1", "AuthorizationPolicy", name, "spec: {"+spec+"}")
}

func toReviews(version string) string {
	return "route: [{destination: {host: reviews, subset: " + version + "}}]"
}

const (
	toRatings = "route: [{destination: {host: ratings}}]"
	forAda    = "match: [{headers: {end-user: {exact: ada}}}]"
	asAda     = "-Hend-user:ada"
)

// The tasks of Istio's tutorial have their effect after 'hanse convert'.
func TestBookinfo(t *testing.T) {
	b := bookinfo{stage: labStage(t, 20*time.Minute).another(t, "bookinfo", capture.LabelMesh+": enabled")}
	for _, w := range [][3]string{
		{"productpage", "v1", "http://reviews:9080"}, {"ratings", "v1"},
		{"reviews", "v1"}, {"reviews", "v2", "http://ratings:9080"}, {"reviews", "v3", "http://ratings:9080"},
	} {
		b.application += fmt.Sprintf(strings.ReplaceAll(shopDeployment, "namespace: shop", "namespace: NAMESPACE"), w[0], w[1], w[2])
	}
	b.run(t, b.application)
	must(t, b.awaitRollouts(b.first))
	b.page, b.reviews = b.podWith(t, "app=productpage"), b.podWith(t, "app=reviews,version=v2")
	empty := filepath.Join(t.TempDir(), "empty.yaml")
	must(t, os.WriteFile(empty, []byte("[]"), 0o600))
	t.Cleanup(func() {
		_, err := world.lab.Federation.CLI(world.ctx, "apply", "--set=bookinfo", "--prune", "--yes", "-f", empty)
		must(t, err)
	})
	b.await(t, func() error { return equal("versions without a route", len(b.versions(t, 60)), 3) })
	t.Run("routing by version", b.byVersion)
	t.Run("routing by user", b.byUser)
	t.Run("shifting", b.shifting)
	t.Run("fault injection", b.faults)
	t.Run("timeouts", b.timeouts)
	t.Run("mirroring", b.mirroring)
	t.Run("circuit breaking", b.circuitBreaking)
	t.Run("authorization", b.authorization)
}

func (b bookinfo) podWith(t *testing.T, selector string) pod {
	list, err := b.first.Kube.CoreV1().Pods(b.namespace).List(b.ctx, metav1.ListOptions{LabelSelector: selector})
	must(t, err)
	return b.pod(list.Items[0].Name)
}

// configure converts Istio's objects, and replaces the previous task's policies with the result.
func (b bookinfo) configure(t *testing.T, objects ...string) {
	dir := t.TempDir()
	input, services, policies := filepath.Join(dir, "istio.yaml"), filepath.Join(dir, "services.yaml"), filepath.Join(dir, "policies.yaml")
	subsets := destinationRule("reviews", "subsets: [{name: v1, labels: {version: v1}}, {name: v2, labels: {version: v2}}, {name: v3, labels: {version: v3}}]")
	must(t, os.WriteFile(input, []byte(strings.ReplaceAll(b.application+subsets+strings.Join(objects, ""), "NAMESPACE", b.namespace)), 0o600))
	out, err := world.lab.Federation.CLI(b.ctx, "convert", "-f", input, "--manifests", services, "--trust-domain", b.first.TrustDomain())
	must(t, errors.Join(err, os.WriteFile(policies, out, 0o600)))
	out, err = os.ReadFile(services)
	must(t, err)
	b.run(t, string(out))
	_, err = world.lab.Federation.CLI(b.ctx, "apply", "--yes", "--set=bookinfo", "--prune", "-f", policies)
	must(t, err)
}

// versions requests the product page, and counts the responses by the version of their reviews, or by their error.
func (b bookinfo) versions(t *testing.T, times int) map[string]int {
	counts := map[string]int{}
	for _, r := range b.page.try(t, fmt.Sprint("--times=", times), "--concurrency=4", "localhost:9080") {
		if r.Next != nil {
			counts[r.Next.Instance]++
		} else {
			counts[r.Err]++
		}
	}
	return counts
}

// responds checks that the response to a request with curl, followed by its status in brackets, contains a text.
func responds(from pod, want string, args ...string) error {
	out, err := from.exec(append([]string{"curl", "-sS", "--max-time", "30", "-w", "[%{http_code}]"}, args...)...)
	if err = errors.Join(err, containing(out, want)); err != nil {
		return fmt.Errorf("%s requested %s: %w", from.name, args, err)
	}
	return nil
}

func (b bookinfo) byVersion(t *testing.T) {
	b.configure(t, virtualService("reviews", "{"+toReviews("v1")+"}"))
	b.await(t, func() error { return equal("responses of v1", b.versions(t, 100)["v1"], 100) })
}

// The second rule is more specific than the first, and its prefix ends within a segment.
func (b bookinfo) byUser(t *testing.T) {
	b.configure(t, virtualService("reviews", "{"+forAda+", "+toReviews("v2")+"}, {match: [{uri: {prefix: /new}}], "+toReviews("v3")+"}, {"+toReviews("v1")+"}"))
	b.await(t, func() error {
		return errors.Join(
			responds(b.page, `"v2"`, asAda, "reviews:9080"), responds(b.page, `"v2"`, asAda, "reviews:9080/new"), responds(b.page, `"v3"`, "reviews:9080/newest"),
			equal("responses of v1", b.versions(t, 50)["v1"], 50),
		)
	})
}

func (b bookinfo) shifting(t *testing.T) {
	b.configure(t, virtualService("reviews", `{route: [{destination: {host: reviews, subset: v1}, weight: 75}, {destination: {host: reviews, subset: v3}, weight: 25},
  {destination: {host: reviews, subset: v2}}]}`))
	b.await(t, func() error { return equal("v3 responds", b.versions(t, 50)["v3"] > 0, true) })
	counts := b.versions(t, 1000)
	t.Log(counts)
	// These bounds are five standard deviations away.
	if counts["v1"]+counts["v3"] != 1000 || counts["v3"] < 180 || counts["v3"] > 320 {
		t.Fatal("want about 750 for v1 and 250 for v3")
	}
}

func (b bookinfo) faults(t *testing.T) {
	inject := func(fault string) {
		b.configure(t, virtualService("ratings", "{"+forAda+", fault: {"+fault+"}, "+toRatings+"}, {"+toRatings+"}"))
	}
	inject("abort: {httpStatus: 555, percentage: {value: 100}}")
	b.await(t, func() error {
		return errors.Join(responds(b.reviews, "[555]", asAda, "ratings:9080"), responds(b.reviews, "[200]", "ratings:9080"))
	})
	inject("delay: {fixedDelay: 2.5s, percentage: {value: 100.0}}")
	b.await(t, func() error {
		out, err := b.reviews.exec("curl", "-fsS", "--max-time", "30", "-o", "/dev/null", "-w", "%{time_total}", asAda, "ratings:9080")
		seconds, _ := strconv.ParseFloat(out, 64)
		return errors.Join(err, equal("delayed after "+out, seconds >= 2.4, true))
	})
}

func (b bookinfo) timeouts(t *testing.T) {
	b.configure(t, virtualService("ratings", "{fault: {delay: {fixedDelay: 2s, percent: 100}}, "+toRatings+"}"),
		virtualService("reviews", "{"+forAda+", "+toReviews("v2")+"}, {timeout: 0.5s, "+toReviews("v2")+"}"))
	b.await(t, func() error {
		return errors.Join(responds(b.page, "[504]", "reviews:9080"), responds(b.page, "[200]", asAda, "reviews:9080"))
	})
}

// The mirrored request is one that makes its receivers fail from then on.
func (b bookinfo) mirroring(t *testing.T) {
	b.configure(t, virtualService("reviews", "{"+toReviews("v1")+", mirror: {host: reviews, subset: v3}, mirrorPercentage: {value: 100}}"))
	b.await(t, func() error { return responds(b.page, `"reviews","instance":"v1"`, "reviews:9080") })
	v3 := b.podWith(t, "app=reviews,version=v3")
	must(t, responds(v3, "[200]", "localhost:9080"))
	b.await(t, func() error {
		if responds(v3, "[500]", "localhost:9080") == nil {
			return nil
		}
		return errors.Join(errors.New("v3 got no copy"), responds(b.page, "[200]", "-XPOST", "reviews:9080/failing/100"))
	})
	must(t, responds(b.page, "[200]", "-XPOST", "reviews-v1:9080/failing/0"))
	must(t, equal("responses of v1 while the mirror fails", b.versions(t, 50)["v1"], 50))
	must(t, responds(v3, "[200]", "-XPOST", "localhost:9080/failing/0"))
}

func (b bookinfo) circuitBreaking(t *testing.T) {
	must(t, responds(b.reviews, "[200]", "-XPOST", "ratings:9080/delay/2s"))
	burst := []string{"--times=10", "--concurrency=10", "ratings:9080"}
	b.reviews.awaitServed(t, burst...)
	b.configure(t, destinationRule("ratings", "trafficPolicy: {connectionPool: {tcp: {maxConnections: 1}, http: {http1MaxPendingRequests: 1, maxRequestsPerConnection: 1}}}"))
	b.await(t, func() error {
		served, rejected := 0, 0
		for _, r := range b.reviews.try(t, burst...) {
			if r.Err == "" {
				served++
			} else if strings.Contains(r.Err, "status 503") {
				rejected++
			}
		}
		t.Logf("%d served, %d rejected", served, rejected)
		return equal("one or two of ten are served, and the others rejected", served > 0 && served <= 2 && served+rejected == 10, true)
	})
	must(t, responds(b.reviews, "[200]", "-XPOST", "ratings:9080/delay/0s"))
}

func (b bookinfo) authorization(t *testing.T) {
	viewer := func(app, client string) string {
		return istioGuard(app, "selector: {matchLabels: {app: "+app+"}}, rules: [{from: [{source: {principals: [cluster.local/ns/NAMESPACE/sa/"+client+
			"]}}], to: [{operation: {methods: [GET]}}]}]")
	}
	closed := istioGuard("closed", "")
	b.configure(t, closed)
	b.await(t, func() error {
		return errors.Join(responds(b.page, "[403]", "reviews:9080"), responds(b.reviews, "[403]", "ratings:9080"))
	})
	b.configure(t, closed, viewer("reviews", "productpage"), viewer("ratings", "reviews"))
	b.page.awaitServed(t, "--times=30", "localhost:9080")
	must(t, errors.Join(responds(b.page, "[403]", "ratings:9080"), responds(b.page, "[403]", "-XPOST", "reviews:9080")))

	// A policy for one version holds for requests to the Service of all versions.
	b.configure(t, istioGuard("v3", "selector: {matchLabels: {app: reviews, version: v3}}, action: DENY, rules: [{}]"))
	b.await(t, func() error {
		counts := b.versions(t, 90)
		return errors.Join(equal(fmt.Sprint("only v1 and v2 in ", counts), counts["v1"] > 0 && counts["v2"] > 0 && counts["v3"] == 0, true), containing(fmt.Sprint(counts), "status 403"))
	})
}
