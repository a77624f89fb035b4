package suite

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

// Federation returns a federation without processes. When the test ends, all processes below this one are killed, so the test must not be parallel.
func Federation(t testing.TB, name string) *local.Federation {
	t.Helper()
	dir, err := local.NewFolder("hanse-suite-")
	Must(t, err)
	t.Cleanup(func() { Must(t, finish(dir, t.Failed())) })
	f, err := NewFederation(name, dir.Path)
	Must(t, err)
	t.Cleanup(func() {
		if f.Processes.KillLeft(); t.Failed() {
			t.Log(f.LastOutput())
		}
	})
	return f
}

// Small starts a node and two sites, in which web requests cart.
func Small(t testing.TB, f *local.Federation) *local.Small {
	t.Helper()
	s, err := local.RaiseSmall(t.Context(), f, func(string) {})
	Must(t, err)
	return s
}

// NewFederation prepares a federation of the binary under test in a directory.
func NewFederation(name, dir string) (*local.Federation, error) {
	hanse, err := Binary()
	if err != nil {
		return nil, err
	}
	if os.Getenv("HANSE_ENVOY") == "" {
		return nil, errors.New("HANSE_ENVOY names no Envoy: run this suite with make")
	}
	return local.New(local.Config{Name: name, Hanse: hanse, Envoy: os.Getenv("HANSE_ENVOY"), App: []string{hanse, "demo", "app"}, Dir: dir})
}

// Prepare returns a federation without processes, whose application is this program.
func Prepare(name, hanse, envoy, dir string) (*local.Federation, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	if hanse, err = filepath.Abs(hanse); err != nil {
		return nil, err
	}
	return local.New(local.Config{Name: name, Hanse: hanse, Envoy: envoy, App: []string{self, "app"}, Dir: dir})
}

// InFederation calls do with a prepared federation in a temporary directory, and then stops and removes it.
func InFederation(name, hanse, envoy string, do func(*local.Federation) error) (err error) {
	folder, err := local.NewFolder("hanse-" + name + "-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.Remove()) }()
	f, err := Prepare(name+".test", hanse, envoy, folder.Path)
	if err != nil {
		return err
	}
	defer f.Processes.Close()
	return do(f)
}

// Main is the main function of a benchmark, which has declared its own flags. If the process is the federation's application, it runs that instead.
func Main(name string, measure func(context.Context, *local.Federation) error) {
	var err error
	if IsApp() {
		err = sample.Run(context.Background(), os.Args[2:])
	} else {
		hanse, envoy := flag.String("hanse", "bin/hanse", "the hanse binary"), flag.String("envoy", os.Getenv("HANSE_ENVOY"), "the Envoy binary")
		flag.Parse()
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = InFederation(name, *hanse, *envoy, func(f *local.Federation) error { return measure(ctx, f) })
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, name+":", err)
		os.Exit(1)
	}
}

// IsApp reports whether this program was started as a federation's application. Its flags are then os.Args[2:].
func IsApp() bool { return len(os.Args) > 1 && os.Args[1] == "app" }

// Host returns a region of a wide-area network as a host.
func Host(r *wan.Region) local.Host {
	return local.Host{Address: r.Address.String(), Within: r.Do, Dial: r.Dial}
}

// ProxyToken creates a token for a gateway, for a workload of a service in shop, or, without a service, for the client shop/web.
func ProxyToken(ctx context.Context, f *local.Federation, site, service string, gateway bool) (string, error) {
	if gateway {
		return f.WorkloadToken(ctx, site, "--gateway")
	}
	flags := []string{"--namespace", "shop", "--service-account", cmp.Or(service, "web")}
	if service != "" {
		flags = append(flags, "--service", service)
	}
	return f.WorkloadToken(ctx, site, flags...)
}

// VIP returns the virtual address of a service, NAME.NAMESPACE, in a site.
func VIP(ctx context.Context, f *local.Federation, site, service string) (string, error) {
	var vips map[string]string
	err := f.Read(ctx, &vips, "service", "vips", "--data-dir", f.Data("agent-"+site))
	if err == nil && vips[service] == "" {
		err = fmt.Errorf("%s has no virtual address in %s: %v", service, site, vips)
	}
	return vips[service], err
}

// ExitCode returns the exit code behind a command's error; -1 if it did not run.
func ExitCode(err error) int {
	var exit *exec.ExitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &exit):
		return exit.ExitCode()
	}
	return -1
}
