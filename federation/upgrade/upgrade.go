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
		for _, text := range rejectedProxies(c.Status) {
			out = append(out, fmt.Sprintf("cluster %s: %s", c.Name, text))
		}
		if workloads := outdatedEnvoys(c.Status); len(workloads) > 0 {
			out = append(out, fmt.Sprintf("cluster %s has Envoys that an older release has started (%s): "+
				"with %s, replace their pods, or stop their proxies with SIGTERM and start them again",
				c.Name, model.Few(workloads, listed), model.PreviousRelease))
		}
	}
	return out
}

func rejectedProxies(s *model.SiteStatus) (texts []string) {
	for _, p := range s.Problems {
		if p.Code == model.ProblemProxyUnsupported {
			texts = append(texts, p.Text)
		}
	}
	return texts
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
	// RejectsProxies is set if it has proxies that are older than the previous release.
	RejectsProxies bool `json:"rejectsProxies,omitempty"`
}

// Agents returns the agent of each cluster.
func Agents(clusters []view.Cluster) []Agent {
	out := make([]Agent, len(clusters))
	for i, c := range clusters {
		out[i] = Agent{Cluster: c.Name, Responding: c.Feed != nil && c.Feed.AgeSeconds <= view.SilentAfter.Seconds()}
		if c.Status != nil {
			out[i].Version = c.Status.AgentVersion
			out[i].Protocol = c.Status.AgentProtocol()
			out[i].RejectsProxies = len(rejectedProxies(c.Status)) > 0
		}
	}
	return out
}

// CheckAgents returns an error if the commit of a version has to wait for agents. The last report of a silent agent
// does not count, because it may be down for its rollback. Only such a cluster can be excluded, because nodes would
// cut off an agent that is connected.
func CheckAgents(agents []Agent, version uint32, excluded []model.ClusterName) error {
	var silent, behind, rejecting []model.ClusterName
	for _, a := range agents {
		switch {
		case !a.Responding && slices.Contains(excluded, a.Cluster):
		case !a.Responding:
			silent = append(silent, a.Cluster)
		case a.Protocol < version:
			behind = append(behind, a.Cluster)
		case a.RejectsProxies:
			rejecting = append(rejecting, a.Cluster)
		}
	}
	var reasons []string
	add := func(clusters []model.ClusterName, reason string) {
		if len(clusters) > 0 {
			reasons = append(reasons, "in "+model.Few(clusters, listed)+", "+reason)
		}
	}
	add(behind, "the agent or its standby has not reported the new release, and a connected cluster cannot be "+
		"excluded: upgrade and start both, or remove a lost standby with 'hanse agent remove-standby'")
	add(rejecting, "the agent rejects proxies of an unsupported release: upgrade them")
	add(silent, "the agent is not responding, or is refused: 'hanse check' shows why; name an unreachable cluster "+
		"in --exclude-clusters")
	if len(reasons) > 0 {
		return errors.New(strings.Join(reasons, "; "))
	}
	return nil
}
