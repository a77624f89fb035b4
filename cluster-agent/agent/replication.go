package agent

import (
	"context"
	"fmt"

	"github.com/hanse-mesh/hanse/cluster-agent/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/pair"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
)

// replication is the copy of the store from which a successor starts. At most one of kube and pair is set.
type replication struct {
	kube *kube.Cluster
	pair *pair.Pair
	// waitFor is told why keys cannot be stored.
	waitFor func(string)
}

// standby returns nil in Kubernetes.
func (r replication) standby() store.Replica {
	if r.pair == nil {
		return nil
	}
	return r.pair
}

// secrets returns nil at a VM site.
func (r replication) secrets() store.Replica {
	if r.kube == nil {
		return nil
	}
	return r.kube.Secrets()
}

// storeKeys returns once a successor would have the store's keys. It precedes the first use of a key.
func (r replication) storeKeys(ctx context.Context) error {
	switch {
	case r.kube != nil:
		return r.kube.StoreKeys(ctx, r.waitFor)
	case r.pair != nil:
		return r.pair.Commit()
	}
	return nil
}

// commit precedes the response to an operator's change, which is not undone if it fails.
func (a Admin) commit() error {
	if a.Replica == nil {
		return nil
	}
	if err := a.Replica.Commit(); err != nil {
		return fmt.Errorf("the change is in effect at this agent, but would be lost with it: %w", err)
	}
	return nil
}
