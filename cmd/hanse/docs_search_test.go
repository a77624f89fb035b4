package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// searchTerms are the terms that users of a service mesh search a manual for.
var searchTerms = []string{
	"service mesh", "service discovery", "mTLS", "SPIFFE", "sidecar",
	"authorization", "JWT authentication", "external authorization", "RBAC", "OIDC",
	"traffic splitting", "traffic mirroring", "canary", "request timeout", "retries",
	"circuit breaker", "outlier detection", "rate limiting", "fault injection", "failover",
	"load balancing", "session affinity", "health check", "egress", "graceful shutdown",
	"access logs", "distributed tracing", "Prometheus", "web UI", "no healthy upstream",
	"backup", "disaster recovery", "upgrading", "high availability", "key rotation",
	"audit log", "threat model", "Helm", "GitOps", "Istio",
}

func TestDocumentationHeadingsHaveSearchTerms(t *testing.T) {
	var headings []string
	for _, page := range docPages(t) {
		text := generatedPart.ReplaceAllString(readSource(t, pageName(page)), "")
		headings = append(headings, heading.FindAllString(fence.ReplaceAllString(text, ""), -1)...)
	}
	all := strings.Join(headings, "\n")
	for _, term := range searchTerms {
		if !regexp.MustCompile(`(?i)\b` + regexp.QuoteMeta(term)).MatchString(all) {
			t.Errorf("no heading contains %q", term)
		}
	}
}

// releasedPages are the paths that released artifacts mention, each with the artifact. They must keep leading somewhere.
var releasedPages = map[string]string{
	"docs/policies.md":                "the CRDs",
	"docs/get-started/kubernetes.md":  "an error of hanse cluster join",
	"docs/guides/canary-rollouts.md":  "the help of hanse rollout",
	"docs/guides/relays.md":           "the self-test's remedies",
	"docs/operations/platforms.md":    "the self-test's remedies",
	"docs/reference/configuration.md": "the packages' configuration files",
}

func TestDocumentationKeepsReleasedPaths(t *testing.T) {
	for name, artifact := range releasedPages {
		if _, err := os.Stat(filepath.Join("..", "..", name)); err != nil {
			t.Errorf("%s is mentioned by %s: %v", name, artifact, err)
		}
	}
}
