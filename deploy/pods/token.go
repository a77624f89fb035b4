package pods

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

const (
	// TokenTTL is the lifetime of a token from AdminToken, and so the time by which access to the federation can
	// outlast access to the clusters.
	TokenTTL = 15 * time.Minute
	// tokenTimeout limits the search for the leader.
	tokenTimeout = 30 * time.Second
)

// AdminToken creates a short-lived admin token, labelled with the Kubernetes user. Only the leader's socket accepts
// the request, so all clusters are tried at once.
func AdminToken(ctx context.Context, clusters []kubeclient.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	type result struct {
		token string
		err   error
	}
	results := make(chan result, len(clusters))
	for _, cluster := range clusters {
		go func() {
			token, err := adminTokenIn(ctx, cluster)
			if err != nil {
				err = fmt.Errorf("context %s: %w", cluster.Name, err)
			}
			results <- result{token: token, err: err}
		}()
	}
	var failures []error
	for range clusters {
		r := <-results
		if r.err == nil {
			return r.token, nil
		}
		failures = append(failures, r.err)
	}
	return "", noToken(failures)
}

func adminTokenIn(ctx context.Context, cluster kubeclient.Context) (string, error) {
	c, err := Open(cluster)
	if err != nil {
		return "", err
	}
	user, err := c.User(ctx)
	if err != nil {
		return "", err
	}
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return "", err
	}
	label := fmt.Sprintf("--label=%.128s", model.KubernetesUserLabel+user)
	var failures error
	for _, pod := range nodes {
		text, err := c.InNode(ctx, Ordinal(pod.Name), nil,
			"token", "create", "operator", "--role=admin", "--ttl="+TokenTTL.String(), label, "--timeout=5s")
		if err == nil {
			return strings.TrimSpace(string(text)), nil
		}
		failures = errors.Join(failures, err)
	}
	return "", cmp.Or(failures, errors.New("the cluster runs no federation node"))
}

// notLeader is a part of the response of a node that follows a leader, in all releases.
const notLeader = "only the leader can do this"

// noToken explains the failures. Only a federation without a leader is unavailable, which commands such as
// 'hanse uninstall' take as a reason to go on without it.
func noToken(failures []error) error {
	all := errors.Join(failures...)
	denied := func(err error) bool {
		return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || process.CodeOf(err) == process.ExitDenied
	}
	switch {
	case slices.ContainsFunc(failures, denied):
		return process.WithCode(process.ExitDenied, fmt.Errorf("without an operator token, you need permission "+
			"to list and exec into the pods in %s:\n%w", model.SystemNamespace, all))
	case strings.Contains(all.Error(), notLeader):
		return process.WithCode(process.ExitFailure, fmt.Errorf("only the leader can create a token for you, and its "+
			"cluster is not among these: name all in 'hanse context set NAME --kube-contexts':\n%w", all))
	default:
		return process.WithCode(process.ExitUnavailable, fmt.Errorf("the nodes have no leader that could create a "+
			"token for you. If 'hanse install' created them, run it again to repair them:\n%w", all))
	}
}
