package resource

// StateHeader is the gRPC header in which a proxy presents the control plane identifier of the last response that it received from an agent.
const StateHeader = "hanse-state"

// Partial is the system version of an agent's response after which further ones of the same change follow. A relay passes on only whole changes: a listener
// without its routes, or a cluster without its endpoints, would fail requests.
const Partial = "partial"
