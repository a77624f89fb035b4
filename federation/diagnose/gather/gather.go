// Package gather owns how the CLI reads the state of a whole federation from the REST API.
package gather

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// API is the REST API as a check asks it.
type API interface {
	// Get reads from whichever node answers.
	Get(ctx context.Context, path string, out any) (Seen, error)
	// At reads from the node at a REST address, and from no other.
	At(ctx context.Context, address, path string, out any) (Seen, error)
}

// Seen has the times of a request and of its response.
type Seen struct {
	Sent, Received time.Time
}

const (
	// askAtOnce bounds the requests under way.
	askAtOnce = 8
	// checkPage is how many items are asked for at once, maxCheckPages how many pages of a list.
	checkPage, maxCheckPages = 1000, 1000
)

// Gatherer asks a whole federation how it fares.
type Gatherer struct {
	Api   API
	Clock clock.Clock
	// Say tells of progress.
	Say func(format string, args ...any)
	// only, when set, is the one cluster whose agent is asked.
	Only model.ClusterName
}

// Gather has a node check the federation. An error means that nobody answers, or that the operator may not ask.
func (g *Gatherer) Gather(ctx context.Context) (diagnose.Check, error) {
	path := "/v1/check"
	if g.Only != "" {
		path += "?cluster=" + url.QueryEscape(string(g.Only))
	}
	var c diagnose.Check
	seen, err := g.Api.Get(ctx, path, &c)
	if err != nil {
		return c, err
	}
	return c.WithOwnClock(seen.Sent, seen.Received), nil
}

// askPolicies adds the services and policies to a report.
func (g *Gatherer) askPolicies(ctx context.Context, r *diagnose.Report) {
	r.Services = known(ListAll[view.Service](ctx, g.Api.Get, "/v1/services"))
	var all policy.Set
	r.Unread = map[policy.Kind]string{}
	for _, kind := range policy.Descriptors() {
		documents, err := g.Documents(ctx, kind)
		if all = all.With(documents...); err != nil {
			r.Unread[kind.Kind] = err.Error()
		}
	}
	r.Policies = diagnose.Have(all)
}

// Documents lists the policies of a kind.
func (g *Gatherer) Documents(ctx context.Context, kind policy.Descriptor) ([]policy.Document, error) {
	texts, err := ListAll[json.RawMessage](ctx, g.Api.Get, "/v1/"+kind.Path())
	out := make([]policy.Document, len(texts))
	for i, text := range texts {
		if out[i], err = policy.Decode(kind.Kind, text); err != nil {
			return nil, err
		}
	}
	return out, err
}

// known is a value, or why there is none.
func known[T any](v T, err error) diagnose.Known[T] {
	if err != nil {
		return diagnose.Lack[T](err.Error())
	}
	return diagnose.Have(v)
}

// ListAll reads a list page by page.
func ListAll[T any](ctx context.Context, get func(context.Context, string, any) (Seen, error), path string) ([]T, error) {
	var all []T
	path, filter, _ := strings.Cut(path, "?")
	query, err := url.ParseQuery(filter)
	if err != nil {
		return nil, err
	}
	query.Set("limit", strconv.Itoa(checkPage))
	for range maxCheckPages {
		var page rest.List[T]
		if _, err := get(ctx, path+"?"+query.Encode(), &page); err != nil {
			return nil, err
		}
		all = append(all, page.Items...)
		if page.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Continue)
	}
	return nil, fmt.Errorf("%s has more than %d items", path, checkPage*maxCheckPages)
}

// InParallel calls do for 0 to n-1, some at a time, and returns when all have returned.
func InParallel(n int, do func(i int)) {
	var group sync.WaitGroup
	turn := make(chan struct{}, askAtOnce)
	for i := range n {
		turn <- struct{}{}
		group.Go(func() {
			defer func() { <-turn }()
			do(i)
		})
	}
	group.Wait()
}

// ErrBySocket is why a node cannot be asked itself.
var ErrBySocket = errors.New("a node's socket cannot reach the other nodes; use a token instead of --socket")
