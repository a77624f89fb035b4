package model

import "time"

// QueryCreateToken creates a workload token: WorkloadTokenOrder, CreatedWorkloadToken.
const QueryCreateToken QueryKind = "create-token"

// WorkloadTokenOrder is a node's request for a workload token. Zero values select the agent's defaults.
type WorkloadTokenOrder struct {
	// Secret is the token's secret, which determines its ID. A repeated order therefore creates no second token.
	Secret         string        `json:"secret"`
	Namespace      string        `json:"namespace"`
	ServiceAccount string        `json:"serviceAccount,omitempty"`
	Services       []string      `json:"services,omitempty"`
	Uses           int           `json:"uses,omitempty"`
	TTL            time.Duration `json:"ttl,omitempty"`
	DryRun         bool          `json:"dryRun,omitempty"`
	Actor          Actor         `json:"actor"`
}

// CreatedWorkloadToken is a new workload token with its text.
type CreatedWorkloadToken struct {
	WorkloadToken
	Text   string `json:"text,omitempty" doc:"The secret token for hanse proxy. It is shown only once. Absent in a dry run"`
	DryRun bool   `json:"dryRun,omitempty" doc:"Whether this was a dry run that changed nothing"`
}
