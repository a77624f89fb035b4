package model

// AgentLease names the active one of a VM site's two agents. It does not expire: an agent loses it only to a higher revision, so no clock decides who may
// acknowledge a change.
type AgentLease struct {
	Revision uint64 `json:"revision"`
	// Active and Standby are hashes of the keys with which the two agents authenticate to each other. Standby is empty after its removal.
	Active  string `json:"active"`
	Standby string `json:"standby,omitempty"`
	// Current is true while the standby has every acknowledged change. Otherwise it is stale, and does not take over by itself.
	Current bool `json:"current,omitempty"`
	// Forced is true from an operator's promotion of a stale standby until that agent has expired its workload tokens.
	Forced bool `json:"forced,omitempty"`
}
