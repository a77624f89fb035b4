package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/monitor"
)

func (s *service) registerCheck(api huma.API) {
	op := described(operation("Status", "get-check", http.MethodGet, "/v1/check", "Check the whole federation for problems"),
		"The node queries all other nodes and all agents, which have five seconds to respond.")
	op.Errors = []int{http.StatusNotFound} // 0.5.0 sends it while an older node is a member.
	huma.Register(api, op, func(ctx context.Context, in *struct {
		ReadOptions
		Cluster string `query:"cluster" maxLength:"63" doc:"Query only this cluster's agent" example:"eu"`
	}) (*struct{ Body diagnose.Check }, error) {
		out := s.monitor.Check(ctx, model.ClusterName(in.Cluster), isAdmin(ctx))
		recent := s.suspects(ctx, out.Findings)
		for i, f := range out.Findings {
			out.Findings[i] = recent.name(f, s.monitor.Began(f))
		}
		return &struct{ Body diagnose.Check }{out}, nil
	})
}

func isAdmin(ctx context.Context) bool { return callerOf(ctx).May(access.Administer, nil) == nil }

// survey queries all nodes and agents at once; of the agents only one, if it is named.
func (s *service) survey(ctx context.Context, only model.ClusterName, gateways model.GatewaysRequest) diagnose.Survey {
	ctx, cancel := context.WithTimeout(ctx, callsPatience)
	defer cancel()
	out := diagnose.Survey{
		Nodes: map[string]diagnose.Known[diagnose.NodeSelf]{}, Agents: map[model.ClusterName]diagnose.Known[diagnose.AgentSelf]{},
		Paths: map[model.ClusterName]diagnose.Known[[]diagnose.Path]{},
	}
	var mu sync.Mutex
	var all sync.WaitGroup
	v := s.Consensus.View()
	for _, n := range v.NodeList() {
		all.Go(func() {
			self, err := s.surveyNode(ctx, n)
			mu.Lock()
			defer mu.Unlock()
			if out.Nodes[n.Name] = diagnose.Have(self); err != nil {
				out.Nodes[n.Name] = diagnose.Lack[diagnose.NodeSelf](err.Error())
			}
		})
	}
	clusters := keep(v.ClusterList(), func(c model.Cluster) bool { return only == "" || c.Name == only })
	staggered(len(clusters), func(i int) {
		name := clusters[i].Name
		self, paths := s.surveyAgent(ctx, name, gateways)
		mu.Lock()
		defer mu.Unlock()
		out.Agents[name], out.Paths[name] = self, paths
	})
	all.Wait()
	return out
}

func (s *service) surveyAgent(ctx context.Context, cluster model.ClusterName, gateways model.GatewaysRequest) (diagnose.Known[diagnose.AgentSelf], diagnose.Known[[]diagnose.Path]) {
	one, sent := []model.ClusterName{cluster}, s.Clock.Now()
	clocks, failures := askAll[model.AgentClock](ctx, s, one, callsPatience, model.QueryClock, nil)
	self := diagnose.AgentOf(clocks[0], sent, s.Clock.Now(), failures[0])
	probes, failures := askAll[[]model.GatewayFinding](ctx, s, one, callsPatience, model.QueryGateways, gateways)
	return self, diagnose.ProbedPaths(cluster, probes[0], failures[0])
}

// A node's survey of another one travels as a query to an agent that cannot exist, because nodes may send queries.
const noCluster, queryNode = "-", "node"

// nodeResponse is a node's response to a survey.
type nodeResponse struct {
	diagnose.NodeSelf
	Name         string                    `json:"name"`
	Now          time.Time                 `json:"now"`
	Certificates []model.CertificateExpiry `json:"certificates"`
}

func (s *service) surveyNode(ctx context.Context, n model.Node) (diagnose.NodeSelf, error) {
	var r nodeResponse
	sent := s.Clock.Now()
	if n.Name == s.Node {
		r = s.describeSelf(ctx)
	} else {
		switch answer, err := s.passOn(ctx, n, noCluster, queryNode, []byte("null")); {
		case err != nil:
			return r.NodeSelf, fmt.Errorf("node %s queried it at %s: %w", s.Node, n.RESTAddress, err)
		case answer.Code != model.QueryOK:
			return r.NodeSelf, errors.New("it does not accept the query: " + model.UpgradeFirst)
		case json.Unmarshal(answer.Answer, &r) != nil || r.Name != n.Name:
			return r.NodeSelf, fmt.Errorf("a different node, %s, responds at its REST address %s", r.Name, n.RESTAddress)
		}
	}
	r.Clock = diagnose.Have(diagnose.ClockOf(r.Now, sent, s.Clock.Now()))
	r.Certificate = diagnose.Lack[diagnose.Validity]("it reports none")
	if v, known := ReportCertificate(r.Certificates); known {
		r.Certificate = diagnose.Have(v)
	}
	return r.NodeSelf, nil
}

func (s *service) describeSelf(ctx context.Context) nodeResponse {
	v := s.view()
	self := s.monitor.Own(v.Clusters())
	self.CommandVersion, self.Refused = model.CurrentVersion, monitor.RefusedLately(s.monitor.Events(), s.Clock.Now())
	if s.Providers != nil {
		// A provider that hangs must not make this node look unreachable.
		ctx, cancel := context.WithTimeout(ctx, callsPatience-time.Second)
		defer cancel()
		for _, p := range s.Providers.Supply(ctx, v.State.ProviderList()) {
			self.Providers = append(self.Providers, diagnose.Provider{Name: p.Provider, Held: !p.FetchedAt.IsZero(), Failure: p.Failure})
		}
	}
	return nodeResponse{self, s.Node, s.Clock.Now(), s.certificates(v.State)}
}
