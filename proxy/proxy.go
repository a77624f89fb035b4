// Package proxy owns the core of a proxy: the workload's identity, Envoy's configuration and the proxy's readiness, and the subscribers that follow them.
package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/gateway/tap"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/proxy/enroll"
	"github.com/hanse-mesh/hanse/proxy/peerprobe"
	"github.com/hanse-mesh/hanse/trust/authz"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/proof"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// Config describes a workload, and how it authenticates to its site's agent.
type Config struct {
	// Dir holds the workload's keys, certificate and token.
	Dir string
	// TLSDir holds the certificates that the configuration names; it may be empty.
	TLSDir keypair.Dir
	// Agent is the agent's address. If it is empty, the workload token's is used.
	Agent string
	// OtherAgents are further addresses of the site's agents, which are tried after Agent.
	OtherAgents []string

	Workload, Service string
	Gateway           bool
	MetricsAddress    string
	// Ingress is NAMESPACE/NAME of the Gateway that the proxy serves, or empty.
	Ingress string

	// Token is a workload token, and TokenFile a file that holds one, or will. With neither, the stored one is used.
	Token, TokenFile string
	// ReadToken reads a token file, and returns an empty text for a missing one.
	ReadToken func(path string) (string, error)
	// ServiceAccountToken, if set, replaces the workload token. The agent is then verified with the certificates in the file SiteRoots.
	ServiceAccountToken func() (string, error)
	SiteRoots           string
	// Proof, if it names a rule, also replaces the workload token. The agent is then verified with SitePin, the SHA-256 of one of its roots.
	Proof   proof.Source
	SitePin []byte
	// Mark is that of connections to the agent. It is required only for the first certificate.
	Mark rpc.Mark

	// Taps takes the agent's tap orders.
	Taps *tap.Taps
	// OnCallers is called when the agent has confirmed the addresses of pods.
	OnCallers func()
	Clock     clock.Clock
	Logger    *slog.Logger
}

// EnvoyDirectory is the directory in Config.Dir that holds Envoy's files.
const EnvoyDirectory = "envoy"

// Core is a proxy's identity and state.
type Core struct {
	*State
	// Identity holds the workload's current credentials, and Client is the agent's client. Both are usable after Enroll.
	Identity *identity.Source
	Client   *enroll.Client
	// Shared is the connection for the registration and the configuration.
	Shared *rpc.Shared
	// Registry holds the problems that do not affect readiness.
	Registry *problems.Registry

	cfg                   Config
	certificates          *certificates
	credentialSubscribers []func(identity.Credentials) error
	// reporting serializes the reports of problems to the agent, so that the newest is sent last.
	reporting sync.Mutex
	// agents are further addresses, at a site with a standby agent.
	agents atomic.Pointer[[]string]
}

// New returns a Core without a certificate. Envoy's secret is its first subscriber.
func New(cfg Config) *Core {
	c := &Core{State: newState(), Identity: identity.NewSource(cfg.Clock), Registry: problems.New(cfg.Clock, cfg.Logger), cfg: cfg}
	c.certificates = &certificates{dir: cfg.TLSDir, state: c.State, ingress: cfg.Ingress != ""}
	c.current.facts.Ingress, _ = model.ParseGateway(cfg.Ingress) // Zero for other roles.
	c.adapter.StoreRoots = c.storeRoots(filepath.Join(cfg.Dir, EnvoyDirectory, "roots"))
	c.Shared = &rpc.Shared{Identity: c.Identity, Connect: c.Connect}
	c.loadAgents()
	c.Registry.Changed = c.reportProblems
	c.OnCredentials(c.setCredentials)
	undecodable := c.Registry.Source("resources", model.SiteProblem{Code: model.ProblemConfigUndecodable})
	costs := c.Topic("older Envoy")
	c.OnConfiguration(func(next Configuration) {
		undecodable.SetText(next.problems...)
		costs.SetText(next.warnings...)
	})
	return c
}

// OnCredentials subscribes to the workload's first certificate and to each renewed one. It must be called before Enroll.
func (c *Core) OnCredentials(subscriber func(identity.Credentials) error) {
	c.credentialSubscribers = append(c.credentialSubscribers, subscriber)
}

// Enroll loads the workload's certificate from disk, or requests one from the agent. It returns the namespace and service account in it.
func (c *Core) Enroll(ctx context.Context) (namespace, account string, err error) {
	if c.Client, err = c.newClient(ctx); err != nil {
		return "", "", err
	}
	c.Client.SetTroubles(c.Registry.List())
	c.SetUnready("certificate", "no certificate yet")
	if err := c.Client.Ensure(ctx); err != nil {
		return "", "", err
	}
	c.reporting.Lock()
	c.cfg.Workload = c.Client.Workload()
	c.reporting.Unlock()
	c.SetUnready("certificate", "")
	_, namespace, account, ok := authz.SplitWorkloadID(c.Identity.ID().String())
	if !ok {
		return "", "", fmt.Errorf("the certificate's identity %s is not a workload identity", c.Identity.ID())
	}
	return namespace, account, nil
}

func (c *Core) newClient(ctx context.Context) (*enroll.Client, error) {
	// The proxy may have stopped between storing a certificate and its key.
	keys := keyFiles{c.cfg.Dir}
	if err := keys.Promote(); err != nil {
		return nil, err
	}
	key, err := identity.LoadOrCreateKey(filepath.Join(c.cfg.Dir, keyFile))
	if err != nil {
		return nil, err
	}
	cfg := enroll.Config{
		Connect: c.Connect, Share: c.Shared.Acquire, Workload: c.cfg.Workload, Service: c.cfg.Service, Gateway: c.cfg.Gateway, Ingress: c.cfg.Ingress, Key: key, Keys: keys, Version: process.Version,
		MetricsAddress: c.cfg.MetricsAddress, Taps: c.cfg.Taps, OnCallers: c.cfg.OnCallers, Problems: c.Topic("certificate"), Clock: c.cfg.Clock, Logger: c.cfg.Logger,
		Probe: peerprobe.Probe,
		OnCertificate: func(chain, roots [][]byte) {
			err := c.publish(identity.Credentials{Chain: chain, Key: c.Client.Key(), Roots: roots})
			c.Topic("certificate").ReportAs("use", "the certificate from the agent cannot be used", err)
		},
		OnWelcome: func(model.ClusterName, string) {
			c.SetUnready("registration", "")
			c.SetProblem("agent", "")
		},
		OnAway: func(err error) {
			const effect = " is unreachable, so it learns of no change in the workload's health: "
			c.SetProblem("agent", "the cluster's agent at "+c.cfg.Agent+effect+err.Error())
		},
		OnAgents:   c.storeAgents,
		OnRejected: func(err error) { c.SetUnready("registration", "the agent rejected this proxy: "+err.Error()) },
		OnProblems: func(problems []string) {
			for _, text := range problems {
				c.cfg.Logger.Warn("a part of the registration cannot be offered", "problem", text)
			}
		},
	}
	if c.cfg.ServiceAccountToken != nil {
		c.useServiceAccount(&cfg)
	} else if c.cfg.Proof.Rule != "" {
		c.useProof(&cfg)
	} else if err := c.useWorkloadToken(ctx, &cfg); err != nil {
		return nil, err
	}
	return enroll.New(cfg)
}

// publish validates new credentials, and passes them to every subscriber.
func (c *Core) publish(credentials identity.Credentials) (err error) {
	if err := c.Identity.Set(credentials); err != nil {
		return err
	}
	for _, subscriber := range c.credentialSubscribers {
		err = errors.Join(err, subscriber(credentials))
	}
	return err
}

// Agent returns the agent's address, which is known after Enroll.
func (c *Core) Agent() string { return c.cfg.Agent }

// Connect dials the agent with the workload's certificate.
func (c *Core) Connect(context.Context) (*grpc.ClientConn, error) {
	return c.dial(c.cfg.Mark.DialAgent, c.Identity.ClientTLS(nil))
}

// SetProblem reports a problem that does not affect readiness: in the log, at /readyz and in 'hanse check'. An empty text clears the topic.
func (c *Core) SetProblem(topic, text string) { c.Topic(topic).SetText(text) }

func (c *Core) reportProblems() {
	c.reporting.Lock()
	defer c.reporting.Unlock()
	if c.Client != nil {
		c.Client.SetTroubles(c.Registry.List())
	}
}

// Topic returns the source of one part's problems.
func (c *Core) Topic(name string) *problems.Source {
	return c.Registry.Source(name, model.SiteProblem{Code: model.ProblemProxyTrouble})
}

// HasProblem reports whether SetProblem has recorded a problem under the topic.
func (c *Core) HasProblem(topic string) bool { return len(c.Topic(topic).List()) > 0 }

// Problems returns what SetProblem has recorded.
func (c *Core) Problems() []string { return c.Registry.Texts() }

// Warnings returns what /readyz adds while the proxy is ready: its problems, and what Envoy rejects, such as a port that it may not open.
func (c *Core) Warnings() []string {
	out := c.Problems()
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.rejections {
		out = append(out, "its Envoy rejected part of its configuration: "+n.Reason)
	}
	return out
}
