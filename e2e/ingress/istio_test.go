//go:build e2e

package ingress

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// The notes of 'hanse convert' that excuse a difference. Other notes change no request that is sent here.
var (
	changesAccess = regexp.MustCompile(`: (looser|stricter): `)
	// unknownService is about the test's ports, and excuses nothing.
	unknownService = regexp.MustCompile(`.*: becomes a public port.*\n`)
)

// TestConvertedIstioGateway compares an Envoy that has the result of 'hanse convert' with an evaluator of Istio's rules. ROUNDS sets the number of configurations.
func TestConvertedIstioGateway(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "12"))
	must(t, err)
	f := suite.Federation(t, "istio.test")
	s, ports := &site{Small: suite.Small(t, f)}, []int{0, 0}
	for i := range ports {
		ports[i], err = strconv.Atoi(portOf(s.Ports.Address()))
		must(t, err)
	}
	s.startEcho(t)
	ready, listed := s.Ports.Address(), 0
	must(t, s.StartIngress(t.Context(), s.EU, "edge", ready, "shop/istio"))
	for round := range rounds {
		c, dir := generateIstio(rand.New(rand.NewPCG(uint64(round), 0)), ports), t.TempDir()
		notes := s.convertAndApply(t, c, dir)
		must(t, s.Await(t.Context(), "edge", ready))
		if changesAccess.MatchString(notes) {
			listed++
		}
		if err := c.compare(ports, notes); err != nil {
			t.Errorf("round %d: %v\n%s%s", round, err, c, notes)
		}
		if policies, _ := os.ReadFile(filepath.Join(dir, "policies")); len(policies) > 0 {
			_, err = s.Run(t.Context(), "delete", "--yes", "-f", filepath.Join(dir, "policies"))
			must(t, err)
		}
	}
	t.Logf("%d configurations, of which convert listed a difference for %d", rounds, listed)
}

// startEcho starts a service whose ports respond with their number, and the request's host and path.
func (s *site) startEcho(t *testing.T) {
	token, err := s.WorkloadToken(t.Context(), "eu", "--namespace", "shop", "--service", "echo")
	must(t, err)
	flags := []string{"--service", "echo", "--locality", "eu/eu-a", "--inbound-port", portOf(s.Ports.Address())}
	for port := 81; port <= 83; port++ {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = fmt.Fprint(w, port, " ", r.Host, " ", r.RequestURI)
		}))
		t.Cleanup(server.Close)
		flags = append(flags, "--port", fmt.Sprintf("name=p%d,number=%[1]d,protocol=http,target=%s", port, server.Listener.Addr()))
	}
	ready := s.Ports.Address()
	must(t, s.StartProxy("echo", ready, token, flags...), s.Await(t.Context(), "echo", ready))
}

// convertAndApply returns the notes once the result is in force.
func (s *site) convertAndApply(t *testing.T, c istio, dir string) string {
	binary, err := suite.Binary()
	must(t, err)
	var notes bytes.Buffer
	convert := exec.CommandContext(t.Context(), binary, "convert", "-f", "-", "-n", "shop", "--root-namespace", "shop", "--force", "--manifests", filepath.Join(dir, "objects"))
	convert.Stdin, convert.Stderr = strings.NewReader(c.String()), &notes
	policies, err := convert.Output()
	if err != nil {
		t.Fatal(err, notes.String())
	}
	objects, err := os.ReadFile(filepath.Join(dir, "objects"))
	must(t, err, os.WriteFile(filepath.Join(dir, "policies"), policies, 0o600), s.Apply(t.Context(), string(objects)+string(policies)))
	_, err = s.Run(t.Context(), "wait")
	must(t, err)
	return unknownService.ReplaceAllString(notes.String(), "")
}

// compare returns the first request for which the ingress and the evaluator differ without an excuse.
func (c istio) compare(ports []int, notes string) error {
	for _, port := range ports {
		for _, host := range []string{"a.example", "b.example", "c.test"} {
			for _, path := range []string{"/", "/a", "/A", "/a/", "/ab", "/abb", "/a/b", "/a/bc", "/b"} {
				for _, by := range [][2]string{{"GET", "x"}, {"PUT", "x"}, {"GET", "yes"}, {"GET"}} {
					q := istioRequest{port, by[0], host, path, by[1]}
					if got, want := q.send(), c.evaluate(q); got != want && !c.excused(q, got, want, notes) {
						return fmt.Errorf("%+v: got %q, want %q", q, got, want)
					}
				}
			}
		}
	}
	return nil
}

// excused reports whether convert has listed a difference between two responses.
func (c istio) excused(q istioRequest, got, want, notes string) bool {
	switch {
	case changesAccess.MatchString(notes):
		return true
	case want == "403":
		c.policies = nil
		return got == "404" && c.evaluate(q) == "404" && strings.Contains(notes, "404 instead of 403")
	case got == "403":
		respelled := func(path string) bool { other := q; other.path = path; return path != "" && !c.allows(other) }
		return strings.Contains(notes, "other spellings") && slices.ContainsFunc([]string{strings.ToLower(q.path), strings.TrimSuffix(q.path, "/"), q.path + "/"}, respelled)
	}
	return false
}

func (q istioRequest) send() string {
	request, _ := http.NewRequest(q.method, fmt.Sprint("http://127.0.0.1:", q.port, q.path), nil)
	request.Host = q.host
	// A client must not be able to choose the scheme that routes match.
	request.Header.Set("X-Forwarded-Proto", "https")
	if q.user != "" {
		request.Header.Set("User", q.user)
	}
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	if body, _ := io.ReadAll(response.Body); response.StatusCode == http.StatusOK {
		return "200 " + string(body)
	}
	return strconv.Itoa(response.StatusCode)
}
