package suite

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

// NewFederation prepares a federation of the binary under test in a directory. Its application is the test binary, whose TestMain must check IsApp.
func NewFederation(name, dir string) (*local.Federation, error) {
	hanse, err := Binary()
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	envoy := os.Getenv("HANSE_ENVOY")
	if envoy == "" {
		return nil, errors.New("HANSE_ENVOY names no Envoy: run this suite with make")
	}
	return local.New(local.Config{Name: name, Hanse: hanse, Envoy: envoy, App: []string{self, "app"}, Dir: dir})
}

// IsApp reports whether the test binary was started as a federation's application. Its flags are then os.Args[2:].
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
