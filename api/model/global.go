package model

import (
	"net/netip"
	"strings"
	"time"
)

// GlobalKey is the key of a cluster's GlobalRecord.
const GlobalKey = "global"

// QueryGlobal asks for an agent's view of GlobalNames and drains: no request, SiteGlobal.
const QueryGlobal QueryKind = "global"

// GlobalRecord is a cluster's part in GlobalNames and drains. Every member receives it, regardless of export rules. It exists only while it has content.
type GlobalRecord struct {
	Ingresses []NamedIngress
	// Verdicts are the results of the cluster's probes of other clusters' ingresses.
	Verdicts []VerdictSet
	// Drain is a drain that was started at the cluster's agent.
	Drain *Drain
}

// NamedIngress is a cluster's ingress for one GlobalName.
type NamedIngress struct {
	// Name is that of the GlobalName document.
	Name      string
	Addresses []IngressAddress
	// Port and Protocol are those of the listener to probe.
	Port       uint16
	Protocol   string
	Challenges []Challenge
	// NoBackends is set if the name's routes have backends, and none of them is healthy.
	NoBackends bool
}

// IngressAddress is an IP address or host name at which clients reach an ingress.
type IngressAddress struct {
	Address string
	// Ready is set if a proxy behind the address is ready and not draining.
	Ready bool
}

// Challenge is an ACME HTTP-01 challenge that an ingress has a route for, on a plain HTTP port.
type Challenge struct {
	Host, Path string
	Port       uint16
}

// IsChallengePath reports whether a path is that of an HTTP-01 challenge, whose token is in base64url.
func IsChallengePath(path string) bool {
	token, ok := strings.CutPrefix(path, "/.well-known/acme-challenge/")
	return ok && token != "" && len(token) <= 128 && strings.Trim(token, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") == ""
}

// The default and the longest time in which a drain moves traffic.
const (
	DefaultDrainOver = 30 * time.Second
	MaxDrainOver     = time.Hour
)

// Drain is an order to move traffic away from a cluster.
type Drain struct {
	Since       time.Time `json:"since,omitzero" doc:"When the drain was started. Absent if unknown"`
	Until       time.Time `json:"until,omitzero" doc:"When the drain ends by itself. Absent if it does not"`
	OverSeconds uint32    `json:"overSeconds" doc:"The time in which traffic moves away, and later back"`
	Local       bool      `json:"local,omitempty" doc:"The drain was started at the cluster's agent, and can only be ended there"`
}

// Active reports whether the drain, which may be nil, is in effect.
func (d *Drain) Active(now time.Time) bool {
	return d != nil && (d.Until.IsZero() || now.Before(d.Until))
}

// SiteGlobal is an agent's view of GlobalNames and drains.
type SiteGlobal struct {
	// Names are those whose ingresses the agent probes.
	Names []GlobalAnswer `json:"names"`
	// Shares has the percentage of its usual traffic that each draining or returning cluster gets from this site.
	Shares map[ClusterName]uint32 `json:"shares,omitempty"`
}

// GlobalAnswer is the DNS answer for a GlobalName at one site, with the reasons.
type GlobalAnswer struct {
	Name       string          `json:"name" doc:"The GlobalName"`
	Hostname   string          `json:"hostname"`
	TTLSeconds uint32          `json:"ttlSeconds"`
	Addresses  []GlobalAddress `json:"addresses" doc:"All candidates, by step, cluster and address"`
}

// GlobalAddress is a candidate for a GlobalAnswer.
type GlobalAddress struct {
	Cluster  ClusterName `json:"cluster"`
	Address  string      `json:"address,omitempty" doc:"An IP address. Absent if the cluster has none"`
	Answered bool        `json:"answered" doc:"The address is in the answer"`
	Weight   uint32      `json:"weight,omitempty" doc:"The cluster's weight, if each response has the addresses of only one cluster"`
	Reason   string      `json:"reason" doc:"Why the address is in the answer or not"`
}

// Answered returns the IP addresses in the answer.
func (a GlobalAnswer) Answered() (out []netip.Addr) {
	for _, c := range a.Addresses {
		if ip, err := netip.ParseAddr(c.Address); err == nil && c.Answered {
			out = append(out, ip)
		}
	}
	return out
}
