//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/proxy/envoy"
)

// demoPrefix begins the names of the folders of "hanse demo".
const demoPrefix = "hanse-demo-"

func newDemoCommand() *cobra.Command {
	var envoyPath string
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start a small, temporary federation on this machine",
		Long: `Starts a shop on this machine: a federation node, three clusters with one gateway each, an ingress, and
six services with traffic. It suggests commands to try, and incidents. It takes about ten seconds, and requires Envoy
but not root. Everything listens on free ports on 127.0.0.1 and is stored in a temporary directory; your contexts and
credentials are not touched.

Ctrl-C, SIGTERM or closing the terminal stops all processes and removes the directory. If a run is killed, the next run
cleans up after it.`,
		Example: `  hanse demo
  hanse demo --envoy ~/bin/envoy`,
		SuggestFor: []string{"playground", "quickstart", "sandbox", "try"},
		Args:       command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			binary, err := envoy.Find(envoyPath)
			if err == nil {
				_, err = envoy.CheckRelease(cmd.Context(), binary)
			}
			if err != nil {
				return err
			}
			ctx, stop := untilLeft(cmd.Context())
			defer stop()
			return runDemo(ctx, cmd.OutOrStdout(), binary)
		},
	}
	cmd.Flags().StringVar(&envoyPath, "envoy", "", "Envoy binary, 1.38 or newer (default: envoy on PATH, else the one in the deb or rpm package)")
	cmd.AddCommand(newIncidentCommand(), &cobra.Command{
		Use:   "app",
		Short: "Run the sample application, as a server or as its client",
		Long:  "Runs the application of the start pages and of 'hanse demo'. 'hanse demo app --help' lists its flags.",
		Example: `  hanse demo app --service cart --http 127.0.0.1:8080
  hanse demo app --poll http://127.0.0.1:8080/`,
		DisableFlagParsing: true,
		RunE:               func(cmd *cobra.Command, args []string) error { return sample.Run(cmd.Context(), args) },
	})
	return cmd
}

// untilLeft returns a context that ends with every signal by which a user leaves: also by the end of the terminal, unless nohup has that ignored, and
// of whoever reads the output. A second signal changes nothing: what is started is ended in any case.
func untilLeft(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, append(process.StopSignals(), syscall.SIGPIPE, syscall.SIGQUIT)...)
}

// runDemo raises the federation and keeps it until ctx ends.
func runDemo(ctx context.Context, out io.Writer, envoyBinary string) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	left, err := local.RemoveLeft(demoPrefix)
	for _, path := range left {
		fmt.Fprintf(out, "Removed %s, left over from a demo that was killed.\n", path)
	}
	if err != nil {
		return err
	}
	folder, err := local.NewFolder(demoPrefix)
	if err != nil {
		return fmt.Errorf("create a temporary directory (set TMPDIR to use another location): %w", err)
	}
	defer func() {
		if failed := folder.Remove(); failed != nil && err == nil {
			err = fmt.Errorf("remove %s: %w", folder.Path, failed)
		}
	}()
	f, err := local.New(local.Config{
		Name: "hanse.demo", Hanse: self, Envoy: envoyBinary, App: []string{self, "demo", "app"}, Dir: folder.Path,
	})
	if err != nil {
		return err
	}
	defer f.Processes.KillLeft()
	fmt.Fprintln(out, "Starting a federation on this machine; this takes about ten seconds. Press Ctrl-C at any time to stop and clean up.")
	shop, err := local.RaiseShop(ctx, f, func(step string) { fmt.Fprintf(out, "  ✓ %s\n", step) })
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		return err
	}
	return runShop(ctx, out, shop, ownCommand(self))
}

// runShop sends requests and takes incidents until ctx ends. hanse is how the user calls this program.
func runShop(ctx context.Context, out io.Writer, shop *local.Shop, hanse string) error {
	page, err := shop.Run(ctx, "ui", "--ttl", "24h")
	if err != nil {
		return err
	}
	incidents, err := serveIncidents(ctx, shop)
	if err != nil {
		return err
	}
	defer func() { _ = incidents.Close() }()
	explainDemo(out, shop, hanse, page)
	shop.SendRequests(ctx)
	fmt.Fprintln(out, "\nStopping all processes.")
	return nil
}

// ownCommand is how a user calls this program: by its name, if that leads here.
func ownCommand(self string) string {
	name := filepath.Base(self)
	if found, err := exec.LookPath(name); err == nil {
		if real, err := filepath.EvalSymlinks(found); err == nil && real == self {
			return name
		}
	}
	return self
}

func explainDemo(out io.Writer, s *local.Shop, hanse, page string) {
	socket := cli.Quoted(filepath.Join(s.Data(s.Node.Name), process.AdminSocketName))
	fmt.Fprintf(out, `
Visitors reach web and cart through an ingress in eu. web sends requests to cart, which runs in eu and us, and through
checkout and payments to ledger in ap. Try these from another terminal:

  # Send a request as a visitor: the cart in the ingress's own cluster responds.
  curl http://%s/cart

  # Drain that cart and repeat the request: us responds, through the gateways. 'undrain' reverts this.
  %s proxy drain --data-dir %s

  # See how requests are routed, and why.
  %s explain eu/web-eu shop/cart:http --socket %s

  # Let ledger fail, and see the origin named within 30 s. 'incident none' ends it, and --help lists the others.
  %s demo incident errors --dir %s
  %s status --socket %s

Open the web UI (your browser will warn about the certificate, because it does not trust this federation):
  %s

For other commands, such as 'hanse graph', 'hanse top' or 'hanse apply':
  export HANSE_SOCKET=%s

Logs are in %s. Ctrl-C stops everything.
`, s.Ingress.Address, hanse, cli.Quoted(s.Data(s.CartEU.Name)), hanse, socket, hanse, cli.Quoted(s.Dir), hanse, socket, page, socket, s.Logs())
}
