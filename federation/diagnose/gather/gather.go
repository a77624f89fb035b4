// Package gather owns how a report about a whole federation comes together: a node makes it, unless some nodes are too old for that.
package gather

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/monitor"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// API is the REST API as a check asks it.
type API interface {
	// Get reads from whichever node answers.
	Get(ctx context.Context, path string, out any) (Seen, error)
	// At reads from the node at a REST address, and from no other.
	At(ctx context.Context, address, path string, out any) (Seen, error)
}

// Seen is what shows of a node beside its answer.
type Seen struct {
	Sent, Received time.Time
	Header         http.Header
	// Certificate is nil on a way without TLS.
	Certificate *x509.Certificate
}

const (
	// askAtOnce bounds the requests under way.
	askAtOnce = 8
	// nodeTimeout is how long a node may take to answer at all: one that hangs is given up, for the others' sake.
	nodeTimeout = 5 * time.Second
	// checkPage is how many items are asked for at once, maxCheckPages how many pages of a list.
	checkPage, maxCheckPages = 1000, 1000
	// notAsked is why nothing is known of an agent that --cluster leaves out.
	notAsked = "excluded by --cluster"
)

// Gatherer asks a whole federation how it fares.
type Gatherer struct {
	Api   API
	Clock clock.Clock
	// Say tells of progress.
	Say func(format string, args ...any)
	// only, when set, is the one cluster whose agent is asked.
	Only model.ClusterName
}

// Gather has a node check the federation. An error means that nobody answers, or that the operator may not ask.
func (g *Gatherer) Gather(ctx context.Context) (diagnose.Check, error) {
	path := "/v1/check"
	if g.Only != "" {
		path += "?cluster=" + url.QueryEscape(string(g.Only))
	}
	var c diagnose.Check
	switch seen, err := g.Api.Get(ctx, path, &c); {
	case errors.Is(err, ErrNoSuchPath):
		return g.fromOlderNodes(ctx)
	case err != nil:
		return c, err
	default:
		return c.WithOwnClock(seen.Sent, seen.Received), nil
	}
}

// fromOlderNodes queries every node and agent from here.
func (g *Gatherer) fromOlderNodes(ctx context.Context) (diagnose.Check, error) {
	var st rest.Status
	if _, err := g.Api.Get(ctx, "/v1/status", &st); err != nil {
		return diagnose.Check{}, err
	}
	r := diagnose.Report{At: g.Clock.Now()}
	nodes, err := ListAll[rest.NodeView](ctx, g.Api.Get, "/v1/nodes")
	g.Say("querying %d nodes", len(nodes))
	views := g.askNodes(ctx, nodes, st.Node)
	r.Nodes = Known(ReportNodes(nodes, views), err)
	clusters, err := ReportClusters(append(views, NodeView{Clusters: st.Clusters}))
	r.Clusters = Known(clusters, err)
	g.Say("querying services and policies")
	g.AskPolicies(ctx, &r)
	if r.Roots.Had() {
		r.Roots = diagnose.Have(append(r.Roots.Value(), rest.ReportOwnRoot(st.Federation, st.Certificates)...))
	}
	r.Tokens = Known(ListAll[model.Token](ctx, g.Api.Get, "/v1/tokens"))
	g.Say("querying the agents of %d clusters", len(clusters))
	g.askAgents(ctx, clusters)
	return diagnose.CheckOf(st.Federation, r, diagnose.Diagnose(r)), ctx.Err()
}

// NodeView is what one node answers; err is why it does not.
type NodeView struct {
	Status   rest.Status
	Clusters []rest.ClusterView
	// providers are absent where a node does not tell: older ones do not.
	providers []rest.ProviderKeys
	// refusals are the credentials that it has refused lately; only admins hear of them.
	refusals []monitor.Event
	met      Seen
	Err      error
}

// askNodes asks each node itself, at its own address; home, if that fails, at the address that was given.
func (g *Gatherer) askNodes(ctx context.Context, nodes []rest.NodeView, home string) []NodeView {
	views := make([]NodeView, len(nodes))
	InParallel(len(nodes), func(i int) {
		v, n := &views[i], nodes[i]
		get := func(ctx context.Context, path string, out any) (Seen, error) {
			m, err := g.Api.At(ctx, n.RESTAddress, path, out)
			if err != nil && n.Name == home {
				return g.Api.Get(ctx, path, out)
			}
			return m, err
		}
		// The second of two requests goes over a connection that stands: only it shows the clock well.
		first, cancel := context.WithTimeout(ctx, nodeTimeout)
		defer cancel()
		if _, v.Err = get(first, "/v1/nodes?limit=1", &rest.List[rest.NodeView]{}); v.Err != nil {
			return
		}
		switch v.met, v.Err = get(ctx, "/v1/status", &v.Status); {
		case v.Err != nil:
		case v.Status.Node != n.Name:
			v.Err = fmt.Errorf("a different node, %s, responds at its REST address %s", v.Status.Node, n.RESTAddress)
		default:
			v.Clusters, v.Err = ListAll[rest.ClusterView](ctx, get, "/v1/clusters")
			v.providers, _ = ListAll[rest.ProviderKeys](ctx, get, "/v1/provider-keys")
			v.refusals, _ = ListAll[monitor.Event](ctx, get, "/v1/events?type="+string(monitor.EventCredentialRefused))
		}
	})
	return views
}

// AskPolicies asks for what is the same at each node.
func (g *Gatherer) AskPolicies(ctx context.Context, r *diagnose.Report) {
	r.Services = Known(ListAll[view.Service](ctx, g.Api.Get, "/v1/services"))
	var all policy.Set
	r.Unread = map[policy.Kind]string{}
	for _, kind := range policy.Descriptors() {
		documents, err := g.Documents(ctx, kind)
		if all = all.With(documents...); err != nil {
			r.Unread[kind.Kind] = err.Error()
		}
	}
	r.Policies, r.Rollouts = diagnose.Have(all), Known(g.rollouts(ctx, all.Names(policy.KindRollout)))
	domains, err := ListAll[rest.TrustDomain](ctx, g.Api.Get, "/v1/trust-domains")
	r.Roots = Known(rest.ReportRoots(domains), err)
	verdicts, err := ListAll[rest.VerdictView](ctx, g.Api.Get, "/v1/verdicts")
	r.Verdicts = Known(diagnose.PathsOf(verdicts), err)
	r.Calls, r.Traffic = g.callsFor(ctx, *r), g.traffic(ctx)
}

// traffic returns a node's findings about traffic.
func (g *Gatherer) traffic(ctx context.Context) diagnose.Known[[]diagnose.Finding] {
	var o rest.Overview
	_, err := g.Api.Get(ctx, "/v1/overview", &o)
	var out []diagnose.Finding
	for _, p := range o.Problems {
		if p.Group == diagnose.Traffic || p.Code == diagnose.TrafficShifted {
			out = append(out, p.Finding)
		}
	}
	if err == nil && !o.Counting.Judged {
		return diagnose.Lack[[]diagnose.Finding]("the node has no traffic data yet, or runs an older release")
	}
	return Known(out, err)
}

// callsFor returns the calls of the last minute if faults depend on them.
func (g *Gatherer) callsFor(ctx context.Context, r diagnose.Report) diagnose.Known[diagnose.Calls] {
	if !r.DependsOnCalls() {
		return diagnose.Lack[diagnose.Calls]("not needed")
	}
	path := "/v1/calls"
	if g.Only != "" {
		path += "?cluster=" + url.QueryEscape(string(g.Only))
	}
	var calls rest.Calls
	_, err := g.Api.Get(ctx, path, &calls)
	return Known(diagnose.Calls{Pairs: calls.Calls, Refusals: calls.Refusals}, err)
}

// rollouts returns which rollouts do not go on, and why.
func (g *Gatherer) rollouts(ctx context.Context, names []string) ([]diagnose.Rollout, error) {
	out, errs := make([]diagnose.Rollout, len(names)), make([]error, len(names))
	InParallel(len(names), func(i int) {
		var p rest.RolloutProgress
		_, errs[i] = g.Api.Get(ctx, "/v1/rollouts/"+names[i]+"/status", &p)
		out[i] = diagnose.Rollout{Name: names[i], Stopped: p.Stopped()}
	})
	return out, errors.Join(errs...)
}

// Documents lists the policies of a kind. A node of a release that does not know the kind has none.
func (g *Gatherer) Documents(ctx context.Context, kind policy.Descriptor) ([]policy.Document, error) {
	texts, err := ListAll[json.RawMessage](ctx, g.Api.Get, "/v1/"+kind.Path())
	if errors.Is(err, ErrNoSuchPath) && !kind.Original() {
		return nil, nil
	}
	out := make([]policy.Document, len(texts))
	for i, text := range texts {
		if out[i], err = policy.Decode(kind.Kind, text); err != nil {
			return nil, err
		}
	}
	return out, err
}

// askAgents asks each cluster's agent for its clock, and for what it finds of the others' gateways.
func (g *Gatherer) askAgents(ctx context.Context, clusters []diagnose.Cluster) {
	InParallel(len(clusters), func(i int) {
		c := &clusters[i]
		if g.Only != "" && c.Name != g.Only {
			c.Agent, c.Paths = diagnose.Lack[diagnose.AgentSelf](notAsked), diagnose.Lack[[]diagnose.Path](notAsked)
			return
		}
		path := "/v1/agents/" + string(c.Name)
		var self model.AgentClock
		seen, err := g.Api.Get(ctx, path+"/clock", &self)
		c.Agent = diagnose.AgentOf(self, seen.Sent, seen.Received, err)
		var found rest.List[model.GatewayFinding]
		_, err = g.Api.Get(ctx, path+"/gateways", &found)
		c.Paths = diagnose.ProbedPaths(c.Name, found.Items, err)
	})
}

// Known is a value, or why there is none.
func Known[T any](v T, err error) diagnose.Known[T] {
	if err != nil {
		return diagnose.Lack[T](err.Error())
	}
	return diagnose.Have(v)
}

// ListAll reads a list page by page.
func ListAll[T any](ctx context.Context, get func(context.Context, string, any) (Seen, error), path string) ([]T, error) {
	var all []T
	path, filter, _ := strings.Cut(path, "?")
	query, err := url.ParseQuery(filter)
	if err != nil {
		return nil, err
	}
	query.Set("limit", strconv.Itoa(checkPage))
	for range maxCheckPages {
		var page rest.List[T]
		if _, err := get(ctx, path+"?"+query.Encode(), &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if page.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Continue)
	}
	return nil, fmt.Errorf("%s has more than %d items", path, checkPage*maxCheckPages)
}

// InParallel calls do for 0 to n-1, some at a time, and returns when all have returned.
func InParallel(n int, do func(i int)) {
	var group sync.WaitGroup
	turn := make(chan struct{}, askAtOnce)
	for i := range n {
		turn <- struct{}{}
		group.Go(func() {
			defer func() { <-turn }()
			do(i)
		})
	}
	group.Wait()
}

// ErrNoSuchPath is returned for paths that the node does not know.
var ErrNoSuchPath = errors.New("path not found")

// ErrBySocket is why a node cannot be asked itself.
var ErrBySocket = errors.New("a node's socket cannot reach the other nodes; use a token instead of --socket")
