package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Ingress is a Gateway with the routes that are attached to it. It exists with or without proxies.
type Ingress struct {
	// Gateway is the entry of Inputs.Routes, or the translation of a document.
	Gateway *policy.GatewayObject
	// Document is the name of the Gateway document; empty for an object.
	Document string
	// Listeners correspond to Gateway.Listeners.
	Listeners []*IngressListener
}

// IngressListener is a listener with its routes.
type IngressListener struct {
	policy.ListenerObject
	// Conflicted is the result of Conflict with the listener named Rival. Such a listener is not served.
	Conflicted, Rival string
	// Attached is the number of its accepted routes.
	Attached int
	// Hosts are sorted by name.
	Hosts []*IngressHost
}

// IngressHost is a host name of a listener, with the rules for it in the order in which they are tried.
type IngressHost struct {
	// Name is a host name, a wildcard such as *.example.org, or *.
	Name  string
	Rules []CallRule
}

// Ingress returns the ingress of a Gateway; nil if the snapshot, which may be nil itself, has none.
func (s *Snapshot) Ingress(gateway model.ServiceKey) *Ingress {
	if s == nil {
		return nil
	}
	if i, ok := slices.BinarySearchFunc(s.Ingresses, gateway, func(in *Ingress, k model.ServiceKey) int { return in.Gateway.Key.Compare(k) }); ok {
		return s.Ingresses[i]
	}
	return nil
}
