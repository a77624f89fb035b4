package adapt

import "github.com/hanse-mesh/hanse/gateway/xds/resource"

// job is one resource that is being adapted.
type job struct {
	round
	*entry
}

// pass is one change to a decoded resource.
type pass struct {
	run func(job)
	// since is the first bootstrap version that gets the change.
	since uint32
	// when, if set, is a further condition. It cannot read the message: a resource without passes is not decoded.
	when func(job) bool
	// tcpOnly leaves UDP listeners out.
	tcpOnly bool
	// alsoOwn includes the proxy's own resources.
	alsoOwn bool
	// extends is set if the pass only sets entry.extension.
	extends bool
}

// passes lists the changes to each type, in order.
//
// Envoy rejects a listener whose socket options change, and drains a filter chain that changes. So a released row
// keeps its result, and a new change to listeners needs a new bootstrap version.
var passes = map[string][]pass{
	resource.SecretType: {
		{run: moveRootsToFile, when: isRootsOfGateway},
		{run: renameCertificate, when: isCertificate, since: bootstrapWithPacing, alsoOwn: true},
	},
	resource.ClusterType: {
		{run: sizeWindow, when: hasWindow},
		{run: awaitClientCertificates, since: bootstrapWithPacing},
	},
	resource.EndpointType: {
		{run: forwardEndpoints, when: hasForwardedEndpoints},
		{run: nameLocalZones, when: isOfHTTPService, since: bootstrapWithLogs},
	},
	resource.RouteType: {
		{run: ignoreAddressesInRoutes, when: usesClusterIdentity},
		{run: addGateRoutes, when: hasGates, since: bootstrapWithGates},
		{run: streamBodiesInRoutes, when: hasBodyLimits, since: bootstrapWithStreaming},
		{run: shareInterpretersInRoutes, when: hasSharableScripts},
		{run: markRoutesMovable, when: isOfClient, since: bootstrapWithGates, extends: true},
		{run: downgradeRoutes, when: isOlderEnvoy},
	},
	resource.ListenerType: {
		{run: ignoreAddressesInListener, when: usesClusterIdentity},
		{run: bindExclusively, since: bootstrapWithLogs, tcpOnly: true},
		{run: eachFilter(addAccessLog), since: bootstrapWithLogs},
		{run: eachFilter(countOutcomes), since: BootstrapWithOutcomes},
		{run: eachManager(trace), when: isTraced, since: bootstrapWithLogs},
		{run: eachManager(leaveOnErrorOnly), since: bootstrapWithLimits},
		{run: eachManager(limitRepeats), since: bootstrapWithLimits},
		{run: eachManager(markBrokenRetries), since: bootstrapWithLimits},
		{run: eachManager(reportToGates), since: bootstrapWithGates},
		{run: eachManager(followRefusals), since: bootstrapWithGates},
		{run: eachManager(narrowForLocalClients), since: bootstrapWithLimits},
		{run: limitUnsentBytes, since: bootstrapWithLimits, tcpOnly: true},
		{run: copyChains, since: bootstrapWithLimits},
		{run: logRejections, since: bootstrapWithLimits, tcpOnly: true},
		{run: pace, since: bootstrapWithPacing, tcpOnly: true, alsoOwn: true},
		{run: awaitServerCertificates, when: isOfIngress, since: bootstrapWithPacing},
		{run: eachManager(streamBodiesInManager), when: hasBodyLimits, since: bootstrapWithStreaming},
		{run: shareInterpretersInListener, when: isOfIngress, since: bootstrapWithSharedLua},
		{run: eachManager(downgradeManager), when: isOlderEnvoy},
	},
}

func (p pass) applies(j job) bool {
	return j.facts.Bootstrap >= p.since && (p.alsoOwn || !j.own) && (p.when == nil || p.when(j))
}

// eachFilter returns a pass over the HTTP connection managers and TCP proxies of a listener.
func eachFilter(change func(job, filter)) func(job) {
	return func(j job) {
		for _, f := range j.filters {
			change(j, f)
		}
	}
}

// eachManager returns a pass over the HTTP connection managers of a listener.
func eachManager(change func(job, filter)) func(job) {
	return eachFilter(func(j job, f filter) {
		if f.http != nil {
			change(j, f)
		}
	})
}
