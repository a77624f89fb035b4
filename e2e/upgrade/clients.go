//go:build e2e

package upgrade

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
	"github.com/hanse-mesh/hanse/internal/recorded"
	"github.com/hanse-mesh/hanse/trust/token"
)

// reads are commands that read.
func (w *world) reads() [][]string {
	out := [][]string{
		{"whoami"},
		{"describe", "exportrule/shop-everywhere"},
		{"explain", "eu/web-eu", "shop/cart"},
		{"agent", "status", "--data-dir", w.Data("agent-eu")},
		{"gateway", "list", "--data-dir", w.Data("agent-eu")},
		{"trust", "list", "--data-dir", w.Data("agent-eu")},
		{"service", "vips", "--data-dir", w.Data("agent-eu")},
	}
	for _, kind := range []string{
		"policies", "failoverpolicies", "exportrules", "importrules", "rolebindings", "identityproviders", "clusters", "nodes", "tokens",
		"trustdomains", "services", "gateways", "verdicts", "workloads", "audit",
	} {
		out = append(out, []string{"get", kind})
	}
	return out
}

// compareClients has both command lines read: the released one must still understand the nodes, and programs that read what it prints must
// find all of it in what the present one prints.
func (w *world) compareClients(ctx context.Context) (compared int, err error) {
	for _, args := range w.reads() {
		args = append(args, "-o", "json")
		err := fleet.Eventually(ctx, 5*time.Second, func() error {
			before, err := w.decoded(ctx, w.released, args)
			if err != nil {
				return fmt.Errorf("the released command line: %w", err)
			}
			after, err := w.decoded(ctx, w.Hanse, args)
			if err != nil {
				return err
			}
			if lost := recorded.Missing(before, after, passing); len(lost) > 0 {
				return fmt.Errorf("hanse %s prints less than the release did:\n%s", strings.Join(args, " "), strings.Join(lost, "\n"))
			}
			return nil
		})
		if err != nil {
			return compared, err
		}
		compared++
	}
	return compared, nil
}

// age matches the age of a catalog in the text of "hanse explain", which differs between two commands that take a second.
var age = regexp.MustCompile(`confirmed \w+ ago`)

func (w *world) decoded(ctx context.Context, binary string, args []string) (any, error) {
	text, err := w.Using(binary).Run(ctx, args...)
	if err != nil {
		return nil, err
	}
	var out any
	return out, json.Unmarshal(age.ReplaceAll([]byte(text), nil), &out)
}

// checkCodes has both command lines fail in every way that has an exit code of its own.
func (w *world) checkCodes(ctx context.Context) error {
	changed := w.Data("changed.yaml")
	if err := os.WriteFile(changed, []byte(shopVia("us")), 0o600); err != nil {
		return err
	}
	var out []error
	for _, c := range []struct {
		code int
		args []string
	}{
		{2, []string{"get", "nothing"}},
		{3, []string{"status", "--server", address("eu", 9) + ":7701", "--timeout", "1s"}},
		{4, []string{"get", "exportrule/nothing"}},
		{6, []string{"apply", "-f", changed, "--operator-token-file", w.tokenFile("viewer")}},
		{7, []string{"diff", "-f", changed, "--set", "shop"}},
	} {
		for _, binary := range []string{w.released, w.Hanse} {
			if _, err := w.Using(binary).Run(ctx, c.args...); suite.ExitCode(err) != c.code {
				out = append(out, fmt.Errorf("%s %s: exit code %d, want %d: %w", filepath.Base(binary), strings.Join(c.args, " "), suite.ExitCode(err), c.code, err))
			}
		}
	}
	return errors.Join(out...)
}

// checkCredentials has everybody who had one before say who they are.
func (w *world) checkCredentials(ctx context.Context) error {
	text, err := os.ReadFile(w.OperatorTokenFile())
	if err != nil {
		return err
	}
	t, err := token.Parse(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	// Without a token there is nothing else that says where the nodes are, and who they are.
	there := []string{"--operator-token-file", "", "--server", w.members[0].at(7701), "--pin", hex.EncodeToString(t.Pin)}
	for want, args := range map[string][]string{
		"wall":    {"--operator-token-file", w.tokenFile("viewer")},
		"shop-ci": {"--operator-token-file", w.tokenFile("shop-ci")},
		"deputy":  {"--operator-token-file", w.tokenFile("deputy")},
		"ann":     append(slices.Clone(there), "--certificate", w.Data("ann.pem"), "--key", w.Data("ann.key")),
		ben:       append(slices.Clone(there), "--token-file", w.tokenFile("ben")),
	} {
		said, err := w.Using(w.released).Run(ctx, append([]string{"whoami", "-o", "json"}, args...)...)
		if err != nil {
			return err
		}
		if !strings.Contains(said, want) {
			return fmt.Errorf("who was %s is now %s", want, said)
		}
	}
	return nil
}

// spendTokens lets in whom the release has promised it.
func (w *world) spendTokens(ctx context.Context) error {
	node := newNode("node-late", "eu", 3, "", "--replica", "--join-file", w.tokenFile("node"))
	agent := newAgent("edge-1", "ap", 3, "--token-file", w.tokenFile("edge"))
	spare, err := os.ReadFile(w.tokenFile("spare"))
	if err != nil {
		return err
	}
	target := local.Host{Address: address("ap", firstProxy-1)}.At(appHTTP)
	proxy := newProxy("spare-ap", "ap", firstProxy-1, string(spare), "--service", "spare",
		"--port", "name=http,number=8080,protocol=http,target="+target)
	for _, m := range []*member{node, agent, proxy} {
		if err := w.run(ctx, w.Hanse, m); err != nil {
			return err
		}
	}
	// As a member, the proxy is in later inventories, which wait for its status.
	w.members = append(w.members, proxy)
	return nil
}
