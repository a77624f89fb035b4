package xds

import (
	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	filterstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/set_filter_state/v3"
	setfilterstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/set_filter_state/v3"
	networkinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// exactMap returns a matcher that looks the value of an input up in a table.
func exactMap(input proto.Message, table map[string]*conf.OnMatch, otherwise *conf.OnMatch) *xdsmatcherv3.Matcher {
	m := &xdsmatcherv3.Matcher{OnNoMatch: otherwise}
	if len(table) > 0 {
		m.MatcherType = &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: &xdsmatcherv3.Matcher_MatcherTree{
			Input:    &xdscorev3.TypedExtensionConfig{Name: "input", TypedConfig: conf.Pack(input)},
			TreeType: &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: table}},
		}}
	}
	return m
}

// prefixMap is like exactMap, for the longest key with which the value begins.
func prefixMap(input proto.Message, table map[string]*conf.OnMatch, otherwise *conf.OnMatch) *xdsmatcherv3.Matcher {
	m := exactMap(input, table, otherwise)
	if tree := m.GetMatcherTree(); tree != nil {
		tree.TreeType = &xdsmatcherv3.Matcher_MatcherTree_PrefixMatchMap{PrefixMatchMap: tree.GetExactMatchMap()}
	}
	return m
}

// always matches every connection. Envoy has no constant predicate.
func always() *conf.Predicate {
	return conf.Matches("envoy.matching.inputs.source_ip", &networkinputsv3.SourceIPInput{}, ".*")
}

// setState returns a network filter that sets a well-known filter state object to the last of some format strings whose result is valid for it.
func setState(key string, formats ...string) *listenerv3.Filter {
	return stateFilter(key, "", formats...)
}

// setText is like setState, for a key of Hanse's own.
func setText(key, format string) *listenerv3.Filter { return stateFilter(key, "envoy.string", format) }

func stateFilter(key, factory string, formats ...string) *listenerv3.Filter {
	c := &setfilterstatev3.Config{}
	for _, format := range formats {
		c.OnNewConnection = append(c.OnNewConnection, &filterstatev3.FilterStateValue{
			Key: &filterstatev3.FilterStateValue_ObjectKey{ObjectKey: key}, FactoryKey: factory,
			Value: &filterstatev3.FilterStateValue_FormatString{FormatString: &corev3.SubstitutionFormatString{
				Format: &corev3.SubstitutionFormatString_TextFormatSource{TextFormatSource: conf.InlineString(format)},
			}},
		})
	}
	return conf.NetworkFilter("envoy.filters.network.set_filter_state", c)
}

func listenerFilter(name string, config proto.Message) *listenerv3.ListenerFilter {
	return &listenerv3.ListenerFilter{
		Name: name, ConfigType: &listenerv3.ListenerFilter_TypedConfig{TypedConfig: conf.Pack(config)},
	}
}
