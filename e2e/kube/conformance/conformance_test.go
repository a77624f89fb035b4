package conformance

import (
	"testing"
	"time"

	"sigs.k8s.io/gateway-api/conformance"
	"sigs.k8s.io/gateway-api/conformance/tests"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
	"sigs.k8s.io/gateway-api/pkg/features"
	"slices"
)

// Every mesh test of the suite passes in the cluster of $KUBECONFIG, also those that belong to no profile.
func TestConformance(t *testing.T) {
	o := conformance.DefaultOptions(t)
	o.ConformanceProfiles = []suite.ConformanceProfileName{suite.MeshHTTPConformanceProfileName, suite.MeshGRPCConformanceProfileName}
	for _, test := range tests.ConformanceTests {
		if slices.Contains(test.Features, features.SupportMesh) {
			o.SupportedFeatures = append(o.SupportedFeatures, test.Features...)
		}
	}
	o.NamespaceLabels = map[string]string{"hanse.dev/mesh": "enabled"}
	o.TimeoutConfig.MaxTimeToConsistency = time.Minute
	conformance.RunConformanceWithOptions(t, o)
}

// Every test passes whose features the GatewayClass lists in its status.
func TestIngress(t *testing.T) {
	o := conformance.DefaultOptions(t)
	o.ConformanceProfiles = []suite.ConformanceProfileName{
		suite.GatewayHTTPConformanceProfileName, suite.GatewayGRPCConformanceProfileName, suite.GatewayTLSConformanceProfileName, suite.GatewayTCPConformanceProfileName,
	}
	// At the default interval, listing all pods takes much of a small machine.
	o.TimeoutConfig.MaxTimeToConsistency, o.TimeoutConfig.DefaultPollInterval = time.Minute, 500*time.Millisecond
	conformance.RunConformanceWithOptions(t, o)
}
