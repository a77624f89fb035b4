package proxy

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/cluster-agent/vmcapture"
	"github.com/hanse-mesh/hanse/gateway/workloadapi"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// maxSocketPath is the kernel's limit for the path of a Unix socket, in bytes.
const maxSocketPath = 107

// svidOptions holds the flags that give the application its identity.
type svidOptions struct {
	socket, dir   string
	users, tokens []string
}

func (o *svidOptions) bind(f *pflag.FlagSet) {
	f.StringVar(&o.socket, "workload-api", "", "absolute path of a Unix socket on which to serve the SPIFFE Workload API to the application")
	f.StringVar(&o.dir, "svid-dir", "", "directory in which to keep the application's certificate, key and trust bundles")
	f.StringSliceVar(&o.users, "svid-user", nil, "users (names or IDs) who may use --workload-api and read --svid-dir; * means all")
	f.StringArrayVar(&o.tokens, "svid-jwt", nil, "a JWT-SVID to keep in --svid-dir as the file jwt_svid.NAME: NAME=AUDIENCE (repeatable)")
}

func (o *svidOptions) enabled() bool { return o.socket != "" || o.dir != "" }

// socketPath also accepts the form of SPIFFE_ENDPOINT_SOCKET.
func (o *svidOptions) socketPath() string { return strings.TrimPrefix(o.socket, "unix://") }

func (o *proxyOptions) validateSVIDs() error {
	s := &o.svids
	switch {
	case len(s.tokens) > 0 && s.dir == "":
		return process.UsageError("--svid-jwt requires --svid-dir")
	case !s.enabled() && len(s.users) > 0:
		return process.UsageError("--svid-user requires --workload-api or --svid-dir")
	case s.enabled() && len(s.users) == 0:
		return process.UsageError("--workload-api and --svid-dir require --svid-user: specify the application's user, or * for all")
	case s.enabled() && (o.gateway || o.egress || o.isIngress()):
		return process.UsageError("--workload-api and --svid-dir cannot be combined with --gateway, --egress or --ingress, which have no application")
	case s.socket != "" && (!filepath.IsAbs(s.socketPath()) || len(s.socketPath()) > maxSocketPath):
		return process.UsageError("--workload-api %q is not an absolute path of at most %d bytes", s.socket, maxSocketPath)
	}
	_, _, err := s.parse()
	return err
}

func (o *svidOptions) parse() (users workloadapi.Users, audiences map[string]string, err error) {
	for _, name := range o.users {
		if name == "*" {
			users.All = true
			continue
		}
		uid, err := vmcapture.UserID(name)
		if err != nil {
			return users, nil, process.UsageError("--svid-user: %w", err)
		}
		users.IDs = append(users.IDs, uid)
	}
	if audiences, err = svid.ParseTokenFiles(o.tokens); err != nil {
		return users, nil, process.UsageError("--svid-jwt: %w", err)
	}
	return users, audiences, nil
}

// svidParts give the application its identity. Each is nil unless the flags ask for it.
type svidParts struct {
	source *workloadapi.Source
	socket net.Listener
	files  *workloadapi.Files
}

// openSVIDs opens the socket and the directory. It comes before the enrolment, so that a wrong path does not use up a token.
func (p *proxyParts) openSVIDs() error {
	o := p.opts.svids
	users, audiences, err := o.parse()
	if err != nil || !o.enabled() {
		return err
	}
	if o.dir != "" && sameFile(o.dir, p.opts.dataDir) || o.socket != "" && sameFile(filepath.Dir(o.socketPath()), p.opts.dataDir) {
		return process.UsageError("--workload-api and --svid-dir cannot use --data-dir, which holds the proxy's own key: choose another directory")
	}
	if o.dir != "" {
		if p.svids.files, err = workloadapi.OpenFiles(o.dir, users, audiences); err != nil {
			return fmt.Errorf("--svid-dir %s: %w", o.dir, err)
		}
		if p.opts.inPod() {
			// The application starts when its sidecar is ready, and must find the files.
			p.core.SetUnready("svid", "the application's SVID is not in --svid-dir yet")
		}
	}
	if o.socket != "" {
		if p.svids.socket, err = workloadapi.Listen(o.socketPath(), users); err != nil {
			return fmt.Errorf("--workload-api: %w", err)
		}
	}
	source := workloadapi.NewSource(workloadapi.Config{Dir: p.opts.dataDir, Proxy: p.core.Identity, Connect: p.core.Connect, Problem: p.core.SetProblem, Clock: p.clock})
	p.core.OnCredentials(func(identity.Credentials) error { source.Renewed(); return nil })
	p.svids.source = source
	return nil
}

func sameFile(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second)
}

func (p *proxyParts) serveSVIDs(ctx context.Context) error {
	s := p.svids
	if s.source == nil {
		return nil
	}
	s.source.Load()
	tasks := []func(context.Context) error{s.source.Run}
	if s.socket != nil {
		tasks = append(tasks, func(ctx context.Context) error { return s.source.Serve(ctx, s.socket) })
	}
	if s.files != nil {
		tasks = append(tasks, func(ctx context.Context) error {
			return s.source.Write(ctx, s.files, func() { p.core.SetUnready("svid", "") })
		})
	}
	return run.Group(ctx, tasks...)
}
