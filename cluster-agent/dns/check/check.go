// Package check owns the question whether the pods of a Kubernetes cluster get answers for clusterset.local: it asks as an application does, by the
// resolver of the pod that it runs in.
package check

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/reconcile"
)

// name exists wherever clusterset.local is answered (KEP-1645, DNS specification, section 2.2). The dot at its end keeps the resolver from trying it below
// other names first.
const name = "dns-version." + model.ClusterSetDomain + "."

const (
	// patience is the time within which an answer must come.
	patience = 5 * time.Second
	// every is the time between two questions of a Watch.
	every = 10 * time.Second
	// silent is the number of failures in a row that a Watch does not tell of. silentAtFirst is that until the first answer: when a cluster joins, its DNS
	// learns of the name server last.
	silent, silentAtFirst = 2, 12
)

// Resolver looks names up; a *net.Resolver is one.
type Resolver interface {
	LookupTXT(ctx context.Context, name string) ([]string, error)
}

// Names returns an error if the resolver has no answer for clusterset.local.
func Names(ctx context.Context, r Resolver) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := r.LookupTXT(ctx, name)
	var failure *net.DNSError
	switch {
	case errors.As(err, &failure) && failure.IsNotFound:
		return fmt.Errorf("the cluster's DNS does not resolve names in %s: it does not forward these queries to Hanse", model.ClusterSetDomain)
	case err != nil:
		return fmt.Errorf("the cluster's DNS does not respond for %s: %w", model.ClusterSetDomain, err)
	}
	return nil
}

// Watch queries the resolver until ctx ends, and reports lasting failures.
func Watch(ctx context.Context, to *problems.Source, r Resolver) error {
	left := silentAtFirst
	return reconcile.Run(ctx, to, func(ctx context.Context) error {
		if err := Names(ctx, r); err == nil {
			left = silent
		} else if left--; left < 0 {
			return fmt.Errorf("%w. Run %s again, or configure the cluster's DNS to forward to the Service hanse-dns",
				err, process.Installer())
		}
		return nil
	}, reconcile.Options{Resync: every, MinRetry: every})
}
