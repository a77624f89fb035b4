package xds

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
)

// A consumer route applies to a client only if that is in the route's namespace, at declared upstreams and by Host.
func TestConsumerRoutes(t *testing.T) {
	s := startSplit(t)
	route := func(consumer, backend string) *policy.RouteObject {
		parent := policy.ParentReference{Kind: policy.RefServiceImport, Namespace: "shop", Name: "payments"}
		return &policy.RouteObject{
			Kind: policy.KindHTTPRoute, Namespace: cmp.Or(consumer, "shop"), Name: "r", Parents: []policy.RouteParent{{ParentReference: parent, Consumer: consumer}},
			Rules: []policy.RouteObjectRule{{HTTPRouteRule: sharedBy(policy.HTTPBackendRef{Kind: policy.RefServiceImport, Namespace: "shop", Name: backend})}},
		}
	}
	s.in.Routes = &policy.RouteObjects{List: []*policy.RouteObject{route("", "log"), route("web", "next")}}
	fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	for namespace, backend := range map[string]string{"web": "next", "other": "log"} {
		s.in.Workloads[0].Namespace = namespace
		s.push(t)
		for _, at := range []string{s.url, s.open} {
			eventually(t, namespace+" to reach "+backend, func() error {
				a, err := call(fresh, "GET", at, "payments.shop")
				if err == nil && !strings.Contains(a.body, `"By":"`+backend) {
					err = fmt.Errorf("got %+v", a)
				}
				return err
			})
		}
	}
}
