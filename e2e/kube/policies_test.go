//go:build e2ekube

package kube

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// The kinds of policies that are written as objects here.
var (
	authorizations = policyResource("authorizationpolicies")
	externals      = policyResource("externalservices")
	rollouts       = policyResource("rollouts")
)

func policyResource(plural string) schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: policy.ObjectGroup, Version: policy.ObjectVersion, Resource: plural}
}

// refusalManifest keeps the pods of the first cluster out of a service of the second one, and straysManifest speaks for another namespace than its own.
const (
	refusalManifest = `apiVersion: policy.hanse.dev/v1
kind: AuthorizationPolicy
metadata: {name: keep-out, namespace: NAMESPACE}
spec:
  target: {services: [crew]}
  action: Deny
  rules: [{from: [{clusters: [CALLER]}]}]
`
	straysManifest = `apiVersion: policy.hanse.dev/v1
kind: AuthorizationPolicy
metadata: {name: strays, namespace: NAMESPACE}
spec: {target: {namespaces: [default]}, action: Allow}
`
)

// A policy that somebody applies in a cluster denies requests there without a further step, and no longer than it exists.
func TestPoliciesAsObjects(t *testing.T) {
	s := labStage(t, 5*time.Minute)
	must(t, s.crew(s.second, "crew"))
	must(t, s.awaitCall(t, "before", "200"))
	begin := time.Now()
	if err := s.apply(s.second, strings.ReplaceAll(refusalManifest, "CALLER", s.first.Name)+"---\n"+straysManifest); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		policy string
		words  []string
	}{
		{"keep-out", []string{"Accepted=True Accepted", "Programmed=True Programmed"}},
		{"strays", []string{"Accepted=False Invalid", "spec.target.namespaces", `refers to "default"`, "Programmed=False"}},
	} {
		said, err := s.awaitObject(s.second, authorizations, step.policy, step.words...)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s after %v: %s", step.policy, time.Since(begin).Round(time.Millisecond), said)
	}
	if err := s.awaitCall(t, "with the policy", "403"); err != nil {
		t.Fatal(err)
	}
	err := s.second.Dynamic.Resource(authorizations).Namespace(s.namespace).Delete(s.ctx, "keep-out", metav1.DeleteOptions{})
	if err == nil {
		err = s.awaitCall(t, "after its deletion", "200")
	}
	if err != nil {
		t.Fatal(err)
	}
}

// awaitCall waits until a plain pod of the first cluster gets a status from the service crew.
func (s *stage) awaitCall(t *testing.T, when, status string) error {
	begin := time.Now()
	url := "http://crew." + s.namespace + ".svc.clusterset.local/"
	err := suite.Wait(s.ctx, func(ctx context.Context) error {
		got, err := s.first.ExecIn(ctx, s.namespace, "request", "request", "curl", "-sS", "-m", "5", "-o", "/dev/null", "-w", "%{http_code}", url)
		if err == nil && got != status {
			err = fmt.Errorf("%s: status %s, want %s", when, got, status)
		}
		return err
	})
	t.Logf("%s: status %s after %v", when, status, time.Since(begin).Round(time.Millisecond))
	return err
}

// expectSaid fails the test unless the conditions of a policy in the second cluster come to have all the words.
func (s *stage) expectSaid(t *testing.T, kind schema.GroupVersionResource, name string, words ...string) {
	t.Helper()
	said, err := s.awaitObject(s.second, kind, name, words...)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s:\n%s", name, said)
}

// awaitObject waits until the conditions of a policy have all the words, and returns them.
func (s *stage) awaitObject(m *member, kind schema.GroupVersionResource, name string, words ...string) (said string, err error) {
	err = suite.Wait(s.ctx, func(ctx context.Context) error {
		o, err := m.Dynamic.Resource(kind).Namespace(s.namespace).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		said = ""
		conditions, _, _ := unstructured.NestedSlice(o.Object, "status", "conditions")
		for _, c := range conditions {
			fields := c.(map[string]any)
			said += fmt.Sprintf("%v=%v %v: %v\n", fields["type"], fields["status"], fields["reason"], fields["message"])
		}
		for _, word := range words {
			if !strings.Contains(said, word) {
				return fmt.Errorf("%s %s says %q, want %q", kind.Resource, name, said, word)
			}
		}
		return nil
	})
	return strings.TrimSpace(said), err
}
