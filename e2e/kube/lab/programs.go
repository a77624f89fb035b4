package lab

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
)

// Program is a process of the control plane that runs outside of pods.
type Program struct {
	Name string
	// Ports are those at which it serves its peers.
	Ports []int

	sandbox *sandbox
	start   func() error
}

// APIServer returns the cluster's API server.
func (l *Lab) APIServer(c *Cluster) Program {
	start := func() error { return c.start(l.Binaries, c.Nodes[0], APIServer) }
	return Program{Name: APIServer, Ports: []int{6443}, sandbox: c.sandbox, start: start}
}

// Nodes returns the federation's nodes; none after Lab.Install, whose nodes run in pods.
func (f *Federation) Nodes() (nodes []Program) {
	if f.sandbox == nil {
		return nil
	}
	for i := range federationNodes {
		argv := append([]string{f.hanse, "server"}, f.args(i)...)
		nodes = append(nodes, Program{
			Name: nodeName(i), Ports: []int{port(grpcPort, i), port(raftPort, i), port(gossipPort, i)},
			sandbox: f.sandbox, start: func() error { return f.sandbox.start(nodeName(i), argv...) },
		})
	}
	return nodes
}

// Address returns the address of the federation's nodes on the wide-area network.
func (f *Federation) Address() string { return f.address.WAN4.String() }

// Pid returns the machine's ID of the process, or an error if it does not run.
func (p Program) Pid() (int, error) {
	inner, err := os.ReadFile(filepath.Join(p.sandbox.dir, "pid", p.Name))
	if err != nil {
		return 0, err
	}
	child := regexp.MustCompile(fmt.Sprintf(`(?s)State:\t[^Z].*\nPPid:\t%s\n.*\nNSpid:[\t\d]*\t%s\n`,
		p.sandbox.pid(), strings.TrimSpace(string(inner))))
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		// A process that has ended meanwhile has no file.
		if status, _ := os.ReadFile(file); child.Match(status) {
			return strconv.Atoi(filepath.Base(filepath.Dir(file)))
		}
	}
	return 0, fmt.Errorf("%s does not run in %s", p.Name, p.sandbox.name)
}

// Revive starts the program again if it has exited, as a service manager does.
func (p Program) Revive(ctx context.Context) error {
	if _, err := p.Pid(); err == nil {
		return nil
	}
	if err := p.start(); err != nil {
		return err
	}
	return p.sandbox.heed(ctx)
}
