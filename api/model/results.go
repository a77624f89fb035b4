package model

// PortResults counts the HTTP and gRPC requests to a service port that ended in one cluster and zone, as their client saw them after all retries.
type PortResults struct {
	Service ServiceKey `json:"service"`
	Port    uint16     `json:"port"`
	// Ordinary is set for requests to a Kubernetes Service's ordinary name.
	Ordinary bool        `json:"ordinary,omitempty"`
	Cluster  ClusterName `json:"cluster"`
	// Zone is empty for other clusters than the client's, whose gateways choose the zone.
	Zone     string `json:"zone,omitempty"`
	Requests uint64 `json:"requests"`
	// Failed requests got a server error, or were cancelled before a response. Rejected ones got a client error, such as a denial.
	Failed    uint64    `json:"failed,omitempty"`
	Rejected  uint64    `json:"rejected,omitempty"`
	Durations Durations `json:"durations,omitempty"`
	// Errors are the failed requests that show no lack of capacity: all but 503, 504 and the cancelled ones.
	Errors uint64 `json:"errors,omitempty"`
}

// SlowMargin is the least number of milliseconds by which a slow response exceeds the usual median. It covers a failover to another continent.
const SlowMargin = 200

// SlowFrom returns the milliseconds from which a response is slow, given the usual median.
func SlowFrom(usual float64) float64 { return max(4*usual, usual+SlowMargin) }
