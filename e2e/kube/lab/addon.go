package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// AddOn is another project's program that runs as a process of a cluster's first node.
type AddOn struct {
	name string
	node *Node
}

// StartAddOn starts a command, which may begin with NAME=VALUE. It cannot reach anything outside the lab, because a
// node has no default route, and it inherits no environment variables, such as a proxy or a cloud's credentials.
func (c *Cluster) StartAddOn(name string, command ...string) (AddOn, error) {
	return AddOn{name: name, node: c.Nodes[0]}, c.sandbox.start(name, append([]string{"env", "-i"}, command...)...)
}

// Log returns the program's output so far.
func (a AddOn) Log() (string, error) {
	text, err := os.ReadFile(a.node.file("log/" + a.name + ".log"))
	return string(text), err
}

// Stop kills the program, and waits until it has exited.
func (a AddOn) Stop(ctx context.Context) error {
	return errors.Join(a.node.sandbox.end(a.name), a.node.sandbox.heed(ctx))
}

// ApplyCRDs applies the YAML files in the subdirectory crds of an add-on's directory.
func (c *Cluster) ApplyCRDs(ctx context.Context, dir string) error {
	pattern := filepath.Join(dir, "crds", "*.yaml")
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		return fmt.Errorf("no files match %s: see docs/development/testing.md", pattern)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		if err := c.Apply(ctx, string(text)); err != nil {
			return err
		}
	}
	return nil
}

// ApplyWhenServed is Apply for objects whose CRD or admission webhook is still starting.
func (c *Cluster) ApplyWhenServed(ctx context.Context, text string) error {
	return suite.Wait(ctx, func(ctx context.Context) error { return c.Apply(ctx, text) })
}
