//go:build e2ekube

package kube

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/hanse-mesh/hanse/api/client"
)

// guard is an authorization policy. Its spec is YAML on one line.
type guard struct{ name, spec string }

// guardsOf returns the policies for the service of a door.
func (s *stage) guardsOf(door string) []guard {
	identity := func(m *member, who string) string {
		return "spiffe://" + m.TrustDomain() + "/ns/" + s.namespace + "/sa/" + who
	}
	fill := strings.NewReplacer("NAMESPACE", s.namespace, "NEAR-ID", identity(s.second, near), "FAR-ID", identity(s.first, far),
		"FAR-CLUSTER", s.first.Name, "NEAR-DOMAIN", s.second.TrustDomain())
	ports := map[string][]string{}
	for _, port := range guardedPorts() {
		_, name, _ := strings.Cut(port, "-")
		ports[name] = append(ports[name], port)
	}
	var out []guard
	for name, rules := range guards {
		for i, rest := range rules {
			target := fmt.Sprintf("{target: {namespaces: [%s], services: [%s], ports: [%s]}, ", s.namespace, door, strings.Join(ports[name], ", "))
			out = append(out, guard{fmt.Sprintf("%s-%s-%d", door, name, i+1), target + fill.Replace(strings.TrimPrefix(rest, "{"))})
		}
	}
	return out
}

// writePolicies writes the same policies by each door for its service, and returns once all Envoys follow.
func (s *stage) writePolicies() error {
	if err := s.permit(s.second); err != nil {
		return err
	}
	var all errgroup.Group
	all.Go(func() error { return s.writeByREST(s.guardsOf(byREST)) })
	all.Go(func() error { return s.writeByCommand(s.guardsOf(byCommand)) })
	all.Go(func() error { return s.writeByObject(s.guardsOf(byObject)) })
	if err := all.Wait(); err != nil {
		return err
	}
	_, err := world.lab.Federation.CLI(s.ctx, "wait")
	return err
}

func (s *stage) writeByREST(list []guard) error {
	api, err := world.lab.Federation.API()
	if err != nil {
		return err
	}
	for _, g := range list {
		body, err := yaml.ToJSON([]byte("spec: " + g.spec))
		if err != nil {
			return err
		}
		answer, err := api.PutAuthorizationPolicyWithBodyWithResponse(s.ctx, g.name, &client.PutAuthorizationPolicyParams{}, "application/json", bytes.NewReader(body))
		if err != nil {
			return err
		}
		if answer.JSON200 == nil {
			return fmt.Errorf("put %s: %s: %s", g.name, answer.HTTPResponse.Status, answer.Body)
		}
	}
	return nil
}

func (s *stage) writeByCommand(list []guard) error {
	var text strings.Builder
	for _, g := range list {
		fmt.Fprintf(&text, "---\nkind: AuthorizationPolicy\nname: %s\nspec: %s\n", g.name, g.spec)
	}
	return s.applyDocuments(text.String())
}

// writeByObject returns once the objects say that they are in force.
func (s *stage) writeByObject(list []guard) error {
	var text strings.Builder
	for _, g := range list {
		fmt.Fprintf(&text, "---\napiVersion: policy.hanse.dev/v1\nkind: AuthorizationPolicy\nmetadata: {name: %s, namespace: NAMESPACE}\nspec: %s\n", g.name, g.spec)
	}
	if err := s.apply(s.second, text.String()); err != nil {
		return err
	}
	for _, g := range list {
		if _, err := s.awaitObject(s.second, authorizations, g.name, "Accepted=True", "Programmed=True"); err != nil {
			return err
		}
	}
	return nil
}

// permit lets a cluster write policies about the stage's namespace. The binding outlives the test; without its label,
// the objects of all later tests would need one too.
func (s *stage) permit(m *member) error {
	const binding = `{kind: RoleBinding, name: %[1]s, labels: {hanse.dev/default-scope: Cluster},
  spec: {role: operator, namespaces: [%[1]s], subjects: [{kind: cluster, name: %s}]}}`
	return s.applyDocuments(fmt.Sprintf(binding, s.namespace, m.Name))
}

// applyDocuments runs `hanse apply`.
func (s *stage) applyDocuments(text string) error {
	file := filepath.Join(world.dir, s.namespace+".yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return err
	}
	defer func() { _ = os.Remove(file) }()
	_, err := world.lab.Federation.CLI(s.ctx, "apply", "--yes", "-f", file)
	return err
}

// deletePolicies deletes the documents of the doors that leave them behind. Those of objects go with the stage's namespace.
func (s *stage) deletePolicies(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	args := []string{"delete", "--yes", "--ignore-not-found", "authorizationpolicies"}
	for _, door := range []string{byREST, byCommand} {
		for _, g := range s.guardsOf(door) {
			args = append(args, g.name)
		}
	}
	if _, err := world.lab.Federation.CLI(ctx, args...); err != nil {
		t.Error(err)
	}
}
