package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// Install is the alternative to Join for a lab with Options.NoFederation: `hanse install` with default settings runs the nodes in the clusters, which get
// volumes until ctx ends. It sets Federation, whose methods Join, SetFrozen and Jaeger then do not apply.
func (l *Lab) Install(ctx context.Context, hanse string, log io.Writer) error {
	begin := time.Now()
	for _, c := range l.Clusters {
		if err := errors.Join(c.ProvideVolumes(ctx), c.RouteBalancers(ctx)); err != nil {
			return err
		}
	}
	f := &Federation{hanse: hanse, home: filepath.Join(l.Dir, FederationSite)}
	if err := l.install(ctx, f, log, "--image", HanseImage); err != nil {
		return err
	}
	tokens, _ := filepath.Glob(filepath.Join(f.home, ".config", "hanse", federationName+"-*", "operator.token"))
	if len(tokens) != 1 {
		return fmt.Errorf("hanse install saved %d operator tokens in %s, want one", len(tokens), f.home)
	}
	f.tokenFile, f.server = tokens[0], l.Clusters[0].BalancerOf("hanse-system", "hanse-server-0").String()+":443"
	l.Federation = f
	_, _ = fmt.Fprintf(log, "Hanse is installed in %d clusters after %.1f s\n", len(l.Clusters), time.Since(begin).Seconds())
	return l.openExports(ctx)
}

// install runs `hanse install` for all clusters, and logs the command with its output.
func (l *Lab) install(ctx context.Context, f *Federation, log io.Writer, flags ...string) error {
	var contexts []string
	for _, c := range l.Clusters {
		contexts = append(contexts, c.Name)
	}
	args := append([]string{"install", "--federation", federationName, "--contexts", strings.Join(contexts, ",")}, flags...)
	_, _ = fmt.Fprintln(log, "$ hanse", strings.Join(args, " "))
	cmd := exec.CommandContext(ctx, f.hanse, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"HOME=" + f.home, "KUBECONFIG=" + l.KubeconfigFile()}, log, log
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("hanse install: %w", err)
	}
	return nil
}

// EnableIngress adds the ingress to a cluster, with the command that installed Hanse there.
func (l *Lab) EnableIngress(ctx context.Context, c *Cluster, log io.Writer) error {
	if l.Federation.sandbox != nil {
		return l.Federation.Join(ctx, c, HanseImage, "--ingress")
	}
	return l.Configure(ctx, map[*Cluster]string{c: "ingress: {enabled: true}"}, log)
}

// Configure sets chart values of some clusters, with the command that installed Hanse there.
func (l *Lab) Configure(ctx context.Context, values map[*Cluster]string, log io.Writer) error {
	const file = "values.yaml"
	// Install has tested the federation already.
	flags := []string{"--skip-checks"}
	for c, text := range values {
		if err := os.WriteFile(c.file(file), []byte(text), 0o644); err != nil {
			return err
		}
		flags = append(flags, "--values", c.Name+"="+c.file(file))
	}
	if l.Federation.sandbox == nil {
		return l.install(ctx, l.Federation, log, flags...)
	}
	var all errgroup.Group
	for c := range values {
		all.Go(func() error { return l.Federation.Join(ctx, c, HanseImage, "--values", c.file(file)) })
	}
	return all.Wait()
}
