package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	restapi "github.com/hanse-mesh/hanse/api/client"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// renewal is what 'hanse ca renew' is asked for.
type renewal struct {
	rootFile, newRootFile string
	dryRun                bool
}

// renewed is the output of 'hanse ca renew'.
type renewed struct {
	Nodes []string `json:"nodes"`
	// Left are nodes that have not announced their CA.
	Left           []string  `json:"left,omitempty"`
	Until          time.Time `json:"until"`
	NewRootKeyFile string    `json:"newRootKeyFile,omitempty"`
	DryRun         bool      `json:"dryRun,omitempty"`
}

func (r renewal) run(ctx context.Context, c *client.Client, now time.Time) (renewed, error) {
	root, err := loadRoot(r.rootFile)
	if err != nil {
		return renewed{}, err
	}
	var held rest.Authorities
	if err := client.Into(&held)(c.API().ListAuthorities(ctx, nil)); err != nil {
		return renewed{}, err
	}
	roots, issuing, err := readAuthorities(held)
	if err != nil {
		return renewed{}, err
	}
	if !slices.Equal(root.Root(), roots[0]) {
		return renewed{}, fmt.Errorf("%s has the key of another root than this federation's: was the root replaced since, or is it another federation's?", r.rootFile)
	}
	if len(issuing) == 0 {
		return renewed{}, errors.New("no node has announced its CA yet: try again in some seconds; if that does not help, upgrade all nodes, and run 'hanse upgrade commit'")
	}
	var next *ca.Authority
	if r.newRootFile != "" {
		if next, err = ca.NewRoot(ca.RootOptions{TrustDomain: root.TrustDomain(), CommonName: "Hanse federation root", Now: now}); err != nil {
			return renewed{}, err
		}
	}
	command, err := node.CertifyAll(root, next, roots, issuing, now)
	if err != nil {
		return renewed{}, err
	}
	if err := r.saveRoot(next, command.Roots); err != nil {
		return renewed{}, err
	}
	made := renewed{DryRun: r.dryRun}
	if !r.dryRun {
		made.NewRootKeyFile = r.newRootFile
	}
	if made.Left, err = withoutAuthority(ctx, c, issuing); err != nil {
		return renewed{}, err
	}
	contentType, body, err := client.AsJSON(request(command))
	if err != nil {
		return renewed{}, err
	}
	var written rest.Written
	if err := client.Into(&written)(c.API().CertifyAuthoritiesWithBody(ctx, &restapi.CertifyAuthoritiesParams{DryRun: r.dryRun}, contentType, body)); err != nil {
		switch code := process.CodeOf(err); {
		case made.NewRootKeyFile == "":
		case code == process.ExitDenied || code == process.ExitConflict || code == process.ExitUsage:
			// Nothing was changed, so that the key is of no use.
			err = errors.Join(err, os.Remove(made.NewRootKeyFile))
		default:
			err = fmt.Errorf("%w\nThe key in %s is of no use unless 'hanse ca list' shows a root that ends on %s: remove it before you try again", err, r.newRootFile, dayOf(next.NotAfter()))
		}
		return renewed{}, err
	}
	for _, x := range command.Certified {
		made.Nodes = append(made.Nodes, x.Node)
	}
	made.Until = root.NotAfter()
	if next != nil {
		made.Until = next.NotAfter()
	}
	return made, nil
}

// loadRoot reads the file that 'hanse server init' wrote.
func loadRoot(path string) (*ca.Authority, error) {
	root, err := node.ReadRootKey(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, process.UsageError("--root-key-file: %w: it is the file that 'hanse server init' told you to keep offline", err)
	}
	if err != nil {
		return nil, fmt.Errorf("--root-key-file: %w", err)
	}
	return root.Authority, nil
}

// saveRoot writes the key of the next root, if there is one, before the federation hears of it: a root whose key is lost would be worth nothing. roots begin with
// the next one.
func (r renewal) saveRoot(next *ca.Authority, roots [][]byte) error {
	if next == nil || r.dryRun {
		return nil
	}
	text, err := node.RootKey{Authority: next, Replaced: roots[1:]}.Text()
	if err != nil {
		return err
	}
	if err := writeOnce(r.newRootFile, text); errors.Is(err, os.ErrExist) {
		return process.UsageError("--new-root-key-file %s exists: choose another path", r.newRootFile)
	} else if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return nil
}

func readAuthorities(held rest.Authorities) (roots [][]byte, issuing map[string][]byte, err error) {
	if roots, err = rest.DecodeChain(held.Roots); err != nil {
		return nil, nil, fmt.Errorf("the federation's roots: %w", err)
	}
	issuing = map[string][]byte{}
	for _, n := range held.Nodes {
		own, err := rest.DecodeChain(n.Certificate)
		if err != nil {
			return nil, nil, fmt.Errorf("the issuing CA of node %s: %w", n.Node, err)
		}
		issuing[n.Node] = own[0]
	}
	return roots, issuing, nil
}

// withoutAuthority returns the nodes that have not announced an issuing CA.
func withoutAuthority(ctx context.Context, c *client.Client, issuing map[string][]byte) ([]string, error) {
	var nodes rest.List[rest.NodeView]
	if err := client.Into(&nodes)(c.API().ListNodes(ctx, nil)); err != nil {
		return nil, err
	}
	var out []string
	for _, n := range nodes.Items {
		if issuing[n.Name] == nil {
			out = append(out, n.Name)
		}
	}
	return out, nil
}

func request(c state.CertifyAuthorities) rest.CertifiedAuthorities {
	out := rest.CertifiedAuthorities{Roots: rest.EncodeChain(c.Roots), Nodes: []rest.CertifiedAuthority{}}
	for _, x := range c.Certified {
		out.Nodes = append(out.Nodes, rest.CertifiedAuthority{Node: x.Node, Certificate: rest.EncodeChain([][]byte{x.Own}), ByRoot: rest.EncodeChain([][]byte{x.ByRoot})})
	}
	return out
}
