package local

import (
	"context"
	"fmt"
	"net"
)

// Entrance is the ingress of the demos: the Gateway shop/public, with one HTTP listener and one proxy.
type Entrance struct{ Name, Address, Health string }

const entranceDocuments = `kind: Gateway
name: public
spec: {namespace: shop, listeners: [{name: http, protocol: HTTP, port: %s}]}
---
kind: HTTPRoute
name: public
spec: {parentRefs: [{kind: Gateway, namespace: shop, name: public}], rules: %s}
`

// RaiseEntrance starts an Entrance with an HTTPRoute's rules in YAML, and waits until it is ready.
func (f *Federation) RaiseEntrance(ctx context.Context, s *Site, rules string) (Entrance, error) {
	e := Entrance{"ingress-" + s.Name, f.Ports.Address(), f.Ports.Address()}
	_, port, _ := net.SplitHostPort(e.Address)
	if err := f.Apply(ctx, fmt.Sprintf(entranceDocuments, port, rules)); err != nil {
		return e, err
	}
	if err := f.StartIngress(ctx, s, e.Name, e.Health, "shop/public"); err != nil {
		return e, err
	}
	return e, f.Await(ctx, e.Name, e.Health)
}
