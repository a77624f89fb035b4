package site

import (
	"encoding/json"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// AgentStatus is the answer to 'hanse agent status'.
type AgentStatus struct {
	Cluster    model.ClusterName `json:"cluster"`
	Federation string            `json:"federation"`
	Instance   string            `json:"instance"`
	Connected  bool              `json:"connected"`
	// Node is the federation node of the current session, or of the last one.
	Node  string    `json:"node,omitempty"`
	Since time.Time `json:"since"`
	// Epoch and Seq are the version that this process published last.
	Epoch uint64 `json:"epoch"`
	Seq   uint64 `json:"seq"`
	// SupersededBy is the process that publishes as this cluster instead of this one.
	SupersededBy string         `json:"supersededBy,omitempty"`
	LastError    string         `json:"lastError,omitempty"`
	Imports      []ImportStatus `json:"imports"`
	// Problems are what the agent reports of its site to the federation.
	Problems []model.SiteProblem `json:"problems,omitempty"`
	// Pair is set at a VM site with a standby agent.
	Pair *PairStatus `json:"pair,omitempty"`
}

// SupersededText says that another process publishes as the cluster.
func SupersededText(cluster model.ClusterName, own, other string) string {
	return "another agent publishes as cluster " + string(cluster) + " (instance " + other + ", this one is " + own + "): this agent only imports; stop one of them"
}

// WorkloadTokenRequest asks an agent for a token by which workloads join its site.
type WorkloadTokenRequest struct {
	Namespace      string   `json:"namespace"`
	ServiceAccount string   `json:"serviceAccount"`
	Services       []string `json:"services"`
	Gateway        bool     `json:"gateway"`
	Uses           int      `json:"uses"`
	TTL            string   `json:"ttl"`
}

// WorkloadTokenAnswer is that token, and the ID by which it can be told apart.
type WorkloadTokenAnswer struct {
	ID   string `json:"id"`
	Text string `json:"text"`
}

// Backup is the response to 'hanse agent backup'. The command returns Record to the agent once Archive is saved.
type Backup struct {
	Archive []byte          `json:"archive"`
	Record  json.RawMessage `json:"record"`
}
