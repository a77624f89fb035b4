package lab

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hanse-mesh/hanse/api/client"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

const (
	// FederationSite is the federation's name in the wide-area network.
	FederationSite = "federation"
	// federationName is its trust domain.
	federationName = "lab.test"
	// federationIndex is its place among the addresses.
	federationIndex = 10
	federationNodes = 3
)

// Federation is the nodes of a lab, with an operator's access to them.
type Federation struct {
	hanse string
	// home is the operator's home directory, server the address of a node's REST API, and tokenFile the operator's credential.
	home, server, tokenFile string
	// sandbox and address are the site of three nodes on the wide-area network. They are unset after Lab.Install, whose nodes run in the clusters.
	sandbox *sandbox
	address Addresses
}

// newFederation starts the nodes and waits until they are ready.
func newFederation(ctx context.Context, o Options, network *wan.Switch) (*Federation, error) {
	dir, hanse := filepath.Join(o.Dir, FederationSite), o.Hanse
	f := &Federation{hanse: hanse, home: dir, tokenFile: filepath.Join(dir, "operator.token"), address: addressesOf(federationIndex)}
	f.server = fmt.Sprintf("%s:%d", f.address.Node, restPort)
	var err error
	if f.sandbox, err = newSandbox(ctx, FederationSite, dir); err != nil {
		return f, err
	}
	if err := wire(ctx, f.sandbox, network, f.address); err != nil {
		return f, err
	}
	founder := cmp.Or(o.Founder, hanse)
	tokens, err := f.init(ctx, founder)
	if err != nil {
		return f, err
	}
	for i := range federationNodes {
		argv := []string{founder, "server"}
		if i > 0 {
			argv = []string{hanse, "server", "--join", tokens[i-1]}
		}
		if err := f.sandbox.start(nodeName(i), append(argv, f.args(i)...)...); err != nil {
			return f, err
		}
		if err := f.awaitNode(ctx, i); err != nil {
			return f, err
		}
	}
	return f, nil
}

func nodeName(i int) string { return fmt.Sprintf("n%d", i+1) }

// port is where the i-th node serves; all nodes have the same address.
func port(base, i int) int { return base + 100*i }

// Bases of the nodes' ports: the i-th node's are 100*i above.
const (
	grpcPort   = 7700
	restPort   = 7701
	raftPort   = 7702
	gossipPort = 7703
	healthPort = 7704
)

// args are the flags that make the binary the i-th node.
func (f *Federation) args(i int) []string {
	at := func(base int) string { return fmt.Sprintf("%s:%d", f.address.WAN4, port(base, i)) }
	return []string{
		"--data-dir", filepath.Join(f.sandbox.dir, nodeName(i)), "--name", nodeName(i), "--region", fmt.Sprintf("r%d", i+1),
		"--listen", at(grpcPort), "--rest-listen", fmt.Sprintf("%s:%d", f.address.Node, port(restPort, i)), "--raft-listen", at(raftPort),
		"--gossip-listen", at(gossipPort), "--health-listen", fmt.Sprintf("%s:%d", f.address.Node, port(healthPort, i)),
	}
}

func (f *Federation) init(ctx context.Context, hanse string) ([]string, error) {
	out, err := f.run(ctx, hanse, append([]string{
		"server", "init", "-o", "json", "--federation", federationName, "--operator-token-file", f.tokenFile,
		"--root-key-file", filepath.Join(f.sandbox.dir, "root.key"),
	}, f.args(0)...)...)
	if err != nil {
		return nil, err
	}
	var made struct {
		NodeTokens []string `json:"nodeTokens"`
	}
	if err := json.Unmarshal(out, &made); err != nil || len(made.NodeTokens) < federationNodes-1 {
		return nil, fmt.Errorf("server init printed %q: %w", out, err)
	}
	return made.NodeTokens, nil
}

// run runs a binary among the federation's nodes.
func (f *Federation) run(ctx context.Context, hanse string, args ...string) ([]byte, error) {
	return output(f.sandbox.command(ctx, append([]string{"env", "HOME=" + f.sandbox.dir, hanse}, args...)...))
}

// output runs a command and returns what it prints; the error holds what it complains of.
func output(cmd *exec.Cmd) ([]byte, error) {
	out, err := cmd.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		err = fmt.Errorf("%w: %s", err, exit.Stderr)
	}
	if err != nil {
		return out, fmt.Errorf("%v: %w", cmd.Args, err)
	}
	return out, nil
}

func (f *Federation) awaitNode(ctx context.Context, i int) error {
	if err := local.WaitReady(ctx, 30*time.Second, fmt.Sprintf("%s:%d", f.address.Node, port(healthPort, i))); err != nil {
		return fmt.Errorf("node %s: %w; see %s/log/%[1]s.log", nodeName(i), err, f.sandbox.dir)
	}
	return nil
}

// Operator is the environment that lets a hanse command on this machine speak to the federation as its operator. The clusters reach no registry, and have
// one image of Hanse.
func (f *Federation) Operator() []string {
	return []string{
		"HANSE_SERVER=" + f.server, "HANSE_OPERATOR_TOKEN_FILE=" + f.tokenFile,
		"HANSE_IMAGE=" + HanseImage, "HANSE_PROXY_IMAGE=" + HanseImage,
	}
}

// Environment is that of a hanse command that the lab itself runs: what such commands remember stays in the lab's folder.
func (f *Federation) Environment() []string {
	return append(append(os.Environ(), f.Operator()...), "HOME="+f.home)
}

// CLI runs a hanse command on this machine with the operator's token and returns what it prints.
func (f *Federation) CLI(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, f.hanse, args...)
	cmd.Env = f.Environment()
	return output(cmd)
}

// Follow runs a command like CLI, and passes on each line of its output as it comes.
func (f *Federation) Follow(ctx context.Context, see func(line []byte) error, args ...string) error {
	cmd := exec.CommandContext(ctx, f.hanse, args...)
	cmd.Env, cmd.Stderr = f.Environment(), os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		err = errors.Join(err, see(lines.Bytes()))
	}
	return errors.Join(err, cmd.Wait())
}

// API returns a client for a node's REST API with the operator's token.
func (f *Federation) API() (*client.ClientWithResponses, error) {
	operator, err := suite.Operator(f.tokenFile)
	if err != nil {
		return nil, err
	}
	return client.NewClientWithResponses("https://"+f.server, client.WithHTTPClient(operator))
}

func (f *Federation) close() {
	if f.sandbox != nil {
		f.sandbox.close()
	}
}
