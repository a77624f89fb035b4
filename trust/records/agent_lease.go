package records

import (
	"crypto"
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
)

var agentLease = statement{"hanse.v1 agent lease\x00", "agent lease"}

// SignAgentLease signs the lease that an agent proposes for its cluster.
func SignAgentLease(key crypto.Signer, cluster model.ClusterName, l model.AgentLease) ([]byte, error) {
	return agentLease.sign(key, leaseText(cluster, l))
}

// VerifyAgentLease returns nil if the member's agent key (PKIX DER) has signed the lease; otherwise the error wraps ErrSignature.
func VerifyAgentLease(agentKey []byte, cluster model.ClusterName, l model.AgentLease, signature []byte) error {
	return agentLease.verify(agentKey, leaseText(cluster, l), signature)
}

func leaseText(cluster model.ClusterName, l model.AgentLease) []byte {
	return fmt.Appendf(nil, "%q %d %q %q %t %t", cluster, l.Revision, l.Active, l.Standby, l.Current, l.Forced)
}
