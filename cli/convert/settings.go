package convert

import (
	"regexp"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Setting is a row of Settings.
type Setting struct {
	// Names has the keys, separated by white space. A final * stands for any text.
	Names string
	// Effect and Text are those of the note. Without an effect there is none: other code converts the setting, and
	// TestEverySettingWithoutANoteHasACase needs a case for it.
	Effect Effect
	Text   string
}

// Settings is a table of the keys that are known in one place.
type Settings []Setting

// Of returns the row of a key. One that is not listed could be a guard, so it is Looser.
func (table Settings) Of(key string) Setting {
	for _, row := range table {
		for name := range strings.FieldsSeq(row.Names) {
			start, open := strings.CutSuffix(name, policy.Any)
			if name == key || open && strings.HasPrefix(key, start) {
				return row
			}
		}
	}
	return Setting{Effect: Looser, Text: "is not converted, and may be an access restriction"}
}

// note lists a field as the table says.
func (table Settings) note(field *node) {
	if row := table.Of(field.name()); row.Effect != "" {
		field.note(row.Effect, "%s", row.Text)
	}
}

const (
	dataplaneLabel  = "istio.io/dataplane-mode"
	waypointLabel   = "istio.io/use-waypoint"
	proxyAnnotation = "proxy.istio.io/config"
	onlyTunes       = "only tunes Istio, or its telemetry"
)

// metadataSettings has Istio's labels and annotations.
var metadataSettings = Settings{
	{Names: `sidecar.istio.io/inject istio.io/dry-run proxy.istio.io/config traffic.sidecar.istio.io/excludeInboundPorts
		traffic.sidecar.istio.io/excludeOutboundPorts
		traffic.sidecar.istio.io/excludeOutboundIPRanges experimental.istio.io/disable-gateway-port-translation`},
	// Istio and its installers write these, which describe an object and configure nothing.
	{Names: `istio.io/rev istio.io/tag operator.istio.io/* install.operator.istio.io/* service.istio.io/*
		sidecar.istio.io/status gateway.istio.io/managed gateway.istio.io/controller-version
		galley.istio.io/analyze-suppress ambient.istio.io/redirection`},
	{
		Names:  "topology.istio.io/* security.istio.io/tlsMode istio.io/gateway-name gateway.istio.io/*",
		Effect: Omitted, Text: "has no effect: Hanse determines localities, mTLS and a Gateway's pods itself",
	},
	{
		Names:  dataplaneLabel + " " + waypointLabel + "* istio.io/waypoint-for istio.io/ingress-use-waypoint",
		Effect: Differs, Text: "there is no ambient mode: pods need a sidecar for mTLS, routes and policies",
	},
	{
		Names: `networking.istio.io/exportTo networking.istio.io/traffic-distribution
			traffic.sidecar.istio.io/includeInboundPorts
			traffic.sidecar.istio.io/includeOutbound* traffic.sidecar.istio.io/excludeInterfaces
			traffic.sidecar.istio.io/kubevirtInterfaces istio.io/reroute-virtual-interfaces`,
		Effect: Differs, Text: "has no effect: sidecars capture and route this traffic like any other",
	},
	{
		Names: `sidecar.istio.io/proxy* sidecar.istio.io/stats* sidecar.istio.io/extraStatTags sidecar.istio.io/logLevel
			sidecar.istio.io/componentLogLevel sidecar.istio.io/agentLogLevel sidecar.istio.io/nativeSidecar
			sidecar.istio.io/rewriteAppHTTPProbers sidecar.istio.io/discoveryAddress sidecar.istio.io/userVolume*
			sidecar.istio.io/interceptionMode status.sidecar.istio.io/port readiness.status.sidecar.istio.io/*
			prometheus.istio.io/merge-metrics inject.istio.io/templates proxy.istio.io/overrides
			ambient.istio.io/dns-capture networking.istio.io/enable-autoallocate-ip networking.istio.io/gatewayPort`,
		Effect: Omitted, Text: onlyTunes,
	},
}

// meshSettings has the fields of Istio's MeshConfig.
var meshSettings = Settings{
	{Names: `defaultConfig outboundTrafficPolicy trustDomain trustDomainAliases rootNamespace
		defaultVirtualServiceExportTo extensionProviders`},
	{Names: "enableAutoMtls", Effect: Differs, Text: "sidecars always use mTLS with each other"},
	{Names: "defaultServiceExportTo", Effect: Differs, Text: "applies to ServiceEntries, but Services stay visible"},
	{Names: "defaultDestinationRuleExportTo", Effect: Differs, Text: "is read as the exportTo of each DestinationRule"},
	{Names: "tlsDefaults", Effect: Differs, Text: "applies to the listeners of ingresses, but not to TLS origination"},
	{
		Names:  "pathNormalization",
		Effect: Differs, Text: "ingresses merge slashes if it says so, but always resolve dot segments and keep %2F",
	},
	{Names: "caCertificates", Effect: Stricter, Text: "these roots are not trusted: write a ForeignTrustDomain"},
	{
		Names: `discoverySelectors serviceSettings serviceScopeConfigs localityLbSetting zoneAwareLbSetting
			defaultHttpRetryPolicy defaultInboundHttpRetryPolicy h2UpgradePolicy inboundTrafficPolicy`,
		Effect: Differs, Text: "Hanse's defaults apply instead",
	},
	{
		Names: `accessLog* enableEnvoyAccessLogService disableEnvoyListenerLog enableTracing enablePrometheusMerge
			defaultProviders inboundClusterStatName outboundClusterStatName proxyListenPort proxyInboundListenPort
			proxyHttpPort connectTimeout hboneIdleTimeout protocolDetectionTimeout tcpKeepalive dnsRefreshRate
			ingressClass ingressService ingressSelector ingressControllerMode`,
		Effect: Omitted, Text: onlyTunes,
	},
}

// proxySettings has the fields of Istio's ProxyConfig, in the mesh's defaultConfig and in proxyAnnotation.
var proxySettings = Settings{
	{Names: "gatewayTopology"},
	{Names: "proxyHeaders", Effect: Differs, Text: "proxies set and remove Hanse's own headers instead"},
	{
		Names: `configPath binaryPath serviceCluster tracing* zipkinAddress statsdUdpAddress envoyAccessLogService
			envoyMetricsService* drainDuration terminationDrainDuration proxyAdminPort statusPort statNameLength
			concurrency interceptionMode proxyMetadata extraStatTags proxyStatsMatcher statsCompression meshId image
			readinessProbe holdApplicationUntilProxyStarts controlPlaneAuthPolicy fileFlush* privateKeyProvider
			discoveryAddress`,
		Effect: Omitted, Text: onlyTunes,
	},
}

var istioKey = regexp.MustCompile(`^([^/]+\.)?istio\.io/`)

// recordSettings keeps Istio's labels and annotations of an object or a pod template.
func (v *inventory) recordSettings(n *node) {
	for _, set := range []*node{n.get("metadata", "labels"), n.get("metadata", "annotations")} {
		for _, name := range filter(set.names(), istioKey.MatchString) {
			v.settings = append(v.settings, set.get(name))
		}
	}
}

// noteListenerOptions lists Istio's options in an object of Gateway API. One of them requires client certificates.
func noteListenerOptions(o *object) {
	for _, l := range o.spec.get("listeners").items() {
		options := l.get("tls", "options")
		for _, name := range filter(options.names(), istioKey.MatchString) {
			options.get(name).note(Looser, "has no effect: to require client certificates, copy the Secret's ca.crt "+
				"and ca.crl to a ConfigMap, and name that in the Gateway's tls.frontend")
		}
	}
}

// noteSettings lists the settings outside the specs of Istio's objects.
func (c *converter) noteSettings() {
	for _, n := range c.settings {
		metadataSettings.note(n)
	}
	for _, n := range c.meshSetting().fields() {
		meshSettings.note(n)
	}
	if root := c.meshSetting("rootNamespace"); root.given() && root.text() != c.RootNamespace {
		root.note(Looser, "its policies apply to the whole mesh, but are converted for that namespace alone")
	}
	configs := mapped(c.workloads, func(w workload) *node { return w.proxyConfig })
	for _, config := range append(configs, c.meshSetting("defaultConfig")) {
		for _, n := range config.fields() {
			proxySettings.note(n)
		}
	}
}
