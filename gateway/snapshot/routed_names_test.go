package snapshot

import (
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

func TestRoutedNamesHaveTheirBackendsPorts(t *testing.T) {
	web, admin := model.Port{Name: "web", Number: 80, Protocol: model.ProtocolHTTP}, model.Port{Name: "admin", Number: 81, Protocol: model.ProtocolGRPC}
	offered := map[string][]model.Port{"next": {web, admin, {Name: "db", Number: 82, Protocol: model.ProtocolTCP}}}
	for name, c := range map[string]struct {
		parent  policy.ParentReference
		backend policy.HTTPBackendRef
		want    []model.Port
	}{
		"all ports":      {policy.ParentReference{Name: "cart"}, policy.HTTPBackendRef{Name: "next"}, []model.Port{web, admin}},
		"by name":        {policy.ParentReference{Name: "cart", SectionName: "admin"}, policy.HTTPBackendRef{Name: "next"}, []model.Port{admin}},
		"another number": {policy.ParentReference{Name: "cart", Port: 9}, policy.HTTPBackendRef{Name: "next", Port: 80}, []model.Port{{Name: "web", Number: 9, Protocol: model.ProtocolHTTP}}},
		"no share":       {policy.ParentReference{Name: "cart"}, policy.HTTPBackendRef{Name: "next", Weight: new(int32)}, []model.Port{web, admin}},
		"no backend":     {policy.ParentReference{Name: "cart"}, policy.HTTPBackendRef{Name: "gone"}, nil},
		"a real service": {policy.ParentReference{Name: "next"}, policy.HTTPBackendRef{Name: "next"}, nil},
	} {
		policies := policy.Enforced{HTTPRoutes: []policy.HTTPRoute{{Name: "r", Spec: policy.HTTPRouteSpec{
			ParentRefs: []policy.ParentReference{c.parent}, Rules: []policy.HTTPRouteRule{{BackendRefs: []policy.HTTPBackendRef{c.backend}}},
		}}}}
		if got := RoutedNames(policies.Set(), func(k model.ServiceKey) []model.Port { return offered[k.Name] })[c.parent.Service()]; !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
