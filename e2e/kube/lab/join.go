package lab

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

// openRule lets every cluster export everything to every other one.
const openRule = `kind: ExportRule
name: everything
spec:
  from: ["*"]
  namespaces: ["*"]
  to: ["*"]
`

// Join lets every cluster join the federation, all at once, as an operator would: by one command from outside of the clusters. Each may
// then export everything to every other one. It needs a lab with a Hanse binary.
func (l *Lab) Join(ctx context.Context, log io.Writer) error {
	begin := time.Now()
	if err := l.openExports(ctx); err != nil {
		return err
	}
	var all errgroup.Group
	for _, c := range l.Clusters {
		all.Go(func() error { return l.Federation.Join(ctx, c, HanseImage) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(log, "Hanse is installed in %d clusters after %.1f s\n", len(l.Clusters), time.Since(begin).Seconds())
	return err
}

func (l *Lab) openExports(ctx context.Context) error {
	rule := filepath.Join(l.Dir, "everything.yaml")
	if err := os.WriteFile(rule, []byte(openRule), 0o644); err != nil {
		return err
	}
	_, err := l.Federation.CLI(ctx, "apply", "-f", rule)
	return err
}

// Join runs `hanse cluster join` with an image that the cluster has, and with more flags; what it says is kept beside the cluster's logs.
func (f *Federation) Join(ctx context.Context, c *Cluster, image string, flags ...string) error {
	return f.JoinBy(ctx, f.hanse, c, image, flags...)
}

// JoinBy is Join by another hanse binary, which applies its own chart.
func (f *Federation) JoinBy(ctx context.Context, hanse string, c *Cluster, image string, flags ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Minute)
	defer cancel()
	c.ingress = c.ingress || slices.Contains(flags, "--ingress")
	flags = append([]string{"cluster", "join", "--kubeconfig", c.KubeconfigFile(), "--name", c.Name, "--region", c.Region,
		"--image", image, "--proxy-image", image, "--wait", "3m"}, flags...)
	if c.ingress {
		flags = append(flags, "--ingress")
	}
	cmd := exec.CommandContext(ctx, hanse, flags...)
	cmd.Env = f.Environment()
	out, err := cmd.CombinedOutput()
	if write := os.WriteFile(c.file("log/join.log"), out, 0o644); err == nil {
		err = write
	}
	if err != nil {
		return fmt.Errorf("hanse cluster join in %s: %w\n%s", c.Name, err, out[max(0, len(out)-2000):])
	}
	return nil
}
