package xds

import (
	"slices"

	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// withoutImitations removes the request headers whose names an application behind CGI or WSGI cannot tell from
// conf.IdentityHeader: those interfaces make no difference between underscore and hyphen. Other names with underscores
// pass.
func withoutImitations() []*corev3.TypedExtensionConfig {
	m := &headermutationv3.HeaderMutation{}
	for _, name := range identityImitations() {
		m.Mutations = append(m.Mutations, &mutationrulesv3.HeaderMutation{Action: &mutationrulesv3.HeaderMutation_Remove{Remove: name}})
	}
	return []*corev3.TypedExtensionConfig{conf.EarlyMutation(m)}
}

// identityImitations returns the other spellings of conf.IdentityHeader. Their order must stay, because a changed
// listener closes connections.
func identityImitations() []string {
	return slices.Sorted(slices.Values(policy.HeaderSpellings(conf.IdentityHeader)[1:]))
}
