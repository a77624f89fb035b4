// Package local owns a federation of real processes on one machine: nodes, agents, gateways and workloads with their Envoys. It starts them as
// operators do, by the command line and with tokens, so that whoever raises one for a demonstration or a test uses the product and nothing else.
package local

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/internal/fleet"
	"github.com/hanse-mesh/hanse/internal/freeport"
)

// Config is what a federation consists of, and where it lives.
type Config struct {
	// Name is the federation's trust domain; that of a site is SITE.NAME.
	Name string
	// Hanse and Envoy are the paths of the programs.
	Hanse, Envoy string
	// App is the command line of the sample application, without its flags.
	App []string
	// Dir holds data and logs. Unix sockets live below it, and their paths are limited to 107 bytes.
	Dir string
	// Traces is the address of the collector that gets the nodes' traces; empty for none.
	Traces string
}

// Federation is the processes of a federation, with their ports and folders.
type Federation struct {
	Config
	Processes *fleet.Fleet
	Ports     *freeport.Ports
	// host is where processes and commands run: see On.
	host Host
}

// New prepares a federation without any process.
func New(c Config) (*Federation, error) {
	processes, err := fleet.New()
	if err != nil {
		return nil, err
	}
	f := &Federation{Config: c, Processes: processes, Ports: &freeport.Ports{}}
	return f, os.MkdirAll(f.Logs(), 0o700)
}

// environment is that of all processes: without variables of Hanse, which would be taken for flags, and with a home folder of their own, so that
// nothing here reads or changes what the user has.
func environment(inherited []string, home string) []string {
	own := slices.DeleteFunc(slices.Clone(inherited), func(v string) bool { return strings.HasPrefix(v, "HANSE_") })
	return append(own, "HOME="+home, "XDG_CONFIG_HOME="+home)
}

func (f *Federation) environ() []string {
	return append(environment(os.Environ(), f.Dir), f.host.Env...)
}

// Logs is the folder with one log for each process.
func (f *Federation) Logs() string { return filepath.Join(f.Dir, "logs") }

// Log is the file with the output of a process.
func (f *Federation) Log(name string) string { return filepath.Join(f.Logs(), name+".log") }

// Data is the data folder of a process.
func (f *Federation) Data(name string) string { return filepath.Join(f.Dir, name) }

// OperatorTokenFile holds the token of the first operator.
func (f *Federation) OperatorTokenFile() string { return filepath.Join(f.Dir, "operator.token") }

// Start runs a program in the background under a name. It ends when this process does, or with its network namespace.
func (f *Federation) Start(name string, argv ...string) error {
	return f.Processes.Start(fleet.Program{Name: name, Argv: argv, Environ: f.environ(), Log: f.Log(name), Within: f.host.Within, Tied: f.host.Within == nil})
}

// Run runs a command of the command line, as the first operator, and returns its standard output without the space around it, even if it fails.
func (f *Federation) Run(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, f.Hanse, args...)
	cmd.Env = append(f.environ(), "HANSE_OPERATOR_TOKEN_FILE="+f.OperatorTokenFile())
	var out, errOut bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errOut
	var err error
	if f.host.Within == nil {
		err = cmd.Run()
	} else if err = f.host.Within(cmd.Start); err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		err = fmt.Errorf("hanse %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(errOut.String()))
	}
	return strings.TrimSpace(out.String()), err
}

// Read runs a command with -o json and decodes what it prints.
func (f *Federation) Read(ctx context.Context, into any, args ...string) error {
	text, err := f.Run(ctx, append(args, "-o", "json")...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(text), into); err != nil {
		return fmt.Errorf("output of hanse %s: %w", strings.Join(args, " "), err)
	}
	return nil
}

// Apply writes policy documents whatever their preview says, with further flags of the command.
func (f *Federation) Apply(ctx context.Context, documents string, flags ...string) error {
	file, err := os.CreateTemp(f.Dir, "policies-*.yaml")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	_, err = file.WriteString(documents)
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	_, err = f.Run(ctx, append([]string{"apply", "--yes", "-f", file.Name()}, flags...)...)
	return err
}

// Ready asks a role at its health address whether it can do its work, and returns what it lacks.
func Ready(ctx context.Context, address string) error { return Host{}.Ready(ctx, address) }

// WaitReady waits for the roles at these health addresses, for each as long as patience says.
func WaitReady(ctx context.Context, patience time.Duration, addresses ...string) error {
	for _, a := range addresses {
		if err := fleet.Eventually(ctx, patience, func() error { return Ready(ctx, a) }); err != nil {
			return err
		}
	}
	return nil
}
