// Package scenario owns the tests that are written once and run at every entry: a VM's sidecar, an injected sidecar, a plain pod and an ingress.
package scenario

import (
	"testing"

	"github.com/hanse-mesh/hanse/e2e/kube/caller"
)

// Site is a federation of processes or of Kubernetes clusters.
type Site interface {
	// Deploy starts the sample application behind each entry, and as the service judge, all in one namespace. An ingress is the Gateway public.
	Deploy(t *testing.T) (namespace string, entries []Entry)
	// KeySources returns the hosts and ports of services from which agents can fetch keys, one for each kind of path.
	KeySources(namespace string) []string
	// Send makes requests from a client, all at once.
	Send(client string, requests []caller.Call) ([]caller.Outcome, error)
	// Enforce writes a policy as a team there would, and returns the output that the team sees. target and spec are fields in YAML's flow style.
	Enforce(t *testing.T, kind, name, target, spec string) (told string, remove func())
	// Hanse runs a command as an operator, and returns its standard output.
	Hanse(args ...string) (string, error)
	// ReplaceAgents stops the agents of all clusters, and waits for their successors.
	ReplaceAgents(t *testing.T)
}

// Entry is a path from a client to a workload.
type Entry struct {
	Name, Client, Address string
	// Host replaces the address in requests, if it is set.
	Host string
	// Service is the target that a policy names to guard the path. It is empty for an ingress.
	Service string
	// Proxies is the number of Envoys that guard the path, each with its own rate limit.
	Proxies int
	// Gap is the code of the finding that must say so if no policy applies on the path.
	Gap string
}

func (e Entry) request(method, path string) caller.Call {
	return caller.Call{Protocol: caller.HTTP, Address: e.Address, Method: method, Path: path, Headers: map[string]string{"Host": e.Host}}
}
