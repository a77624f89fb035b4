// Package upgrade owns the rules for when an upgrade can begin, and when it can be committed. The CLI applies them to
// the responses of the previous release's nodes too, which know neither.
package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/view"
)

// listed is the number of names that a message has of each sort.
const listed = 5

// Unsupported returns a sentence with a remedy for the nodes, agents, proxies and Envoys that are older than the
// previous release. An agent of that release accepts an older proxy, which then shows only by its Envoy.
func Unsupported(nodes []view.Node, clusters []view.Cluster) []string {
	var out []string
	for _, n := range nodes {
		if n.ProtocolMax < model.PreviousVersion {
			out = append(out, "node "+n.Name+" "+model.Unsupported)
		}
	}
	for _, c := range clusters {
		if c.Status == nil {
			continue
		}
		if c.Status.AgentProtocol() < model.PreviousVersion {
			out = append(out, "the agent of cluster "+string(c.Name)+" "+model.Unsupported)
		}
		for _, p := range c.Status.Problems {
			if p.Code == model.ProblemProxyUnsupported {
				out = append(out, fmt.Sprintf("cluster %s: %s", c.Name, p.Text))
			}
		}
		if workloads := outdatedEnvoys(c.Status); len(workloads) > 0 {
			out = append(out, fmt.Sprintf("cluster %s has Envoys that an older release has started (%s): "+
				"restart their pods or proxies with %s", c.Name, model.Few(workloads, listed), model.PreviousRelease))
		}
	}
	return out
}

func outdatedEnvoys(s *model.SiteStatus) (workloads []string) {
	for _, p := range s.Proxies {
		if p.RestartPending {
			workloads = append(workloads, p.Workload)
		}
	}
	return workloads
}

// CheckStart returns an error if an upgrade must not begin. One that has begun may continue, because then only its
// completion or its rollback helps.
func CheckStart(nodes []view.Node, clusters []view.Cluster) error {
	begun := slices.ContainsFunc(nodes, func(n view.Node) bool { return n.ProtocolMax >= model.CurrentVersion })
	if unsupported := Unsupported(nodes, clusters); len(unsupported) > 0 && !begun {
		return fmt.Errorf("nothing was changed, because this release works only with %s and itself:\n  %s",
			model.PreviousRelease, strings.Join(unsupported, "\n  "))
	}
	return nil
}

// Agent is the release of a cluster's agent, as it has last reported it.
type Agent struct {
	Cluster model.ClusterName `json:"cluster"`
	Version string            `json:"version,omitempty"`
	// Protocol is model.SiteStatus.AgentProtocol; 0 without a report.
	Protocol   uint32 `json:"protocol,omitempty"`
	Responding bool   `json:"responding"`
}

// Agents returns the agent of each cluster.
func Agents(clusters []view.Cluster) []Agent {
	out := make([]Agent, len(clusters))
	for i, c := range clusters {
		out[i] = Agent{Cluster: c.Name, Responding: c.Feed != nil && c.Feed.AgeSeconds <= view.SilentAfter.Seconds()}
		if c.Status != nil {
			out[i].Version = c.Status.AgentVersion
			out[i].Protocol = c.Status.AgentProtocol()
		}
	}
	return out
}

// CheckAgents returns an error if the commit of a version has to wait for agents. Only a cluster whose agent is not
// responding can be excluded, because nodes would cut off one that is.
func CheckAgents(agents []Agent, version uint32, excluded []model.ClusterName) error {
	var responding, silent []model.ClusterName
	for _, a := range agents {
		switch {
		case a.Protocol >= version:
		case a.Responding:
			responding = append(responding, a.Cluster)
		case !slices.Contains(excluded, a.Cluster):
			silent = append(silent, a.Cluster)
		}
	}
	var reasons []string
	if len(responding) > 0 {
		reasons = append(reasons, "in "+model.Few(responding, listed)+", the agent or its standby has not reported "+
			"the new release: upgrade and start both")
	}
	if len(silent) > 0 {
		reasons = append(reasons, "in "+model.Few(silent, listed)+", the agent is not responding, and has not "+
			"reported the new release: start and upgrade it, or name the cluster in --exclude-clusters")
	}
	if len(reasons) > 0 {
		return errors.New(strings.Join(reasons, "; "))
	}
	return nil
}
