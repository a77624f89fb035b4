package rotation

import (
	"context"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/upstream"
)

// requestTimeout is the time limit for the federation's and the upstream CA's responses.
const requestTimeout = time.Minute

// checkInterval is the time between two tests of the credential for the upstream CA, which may be needed only twice a year.
const checkInterval = time.Hour

// Poll makes the requests that the next step waits for. Only one goroutine may call it.
func (r *Rotator) Poll(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r.pollClusters(ctx)
	r.pollUpstream(ctx)
}

func (r *Rotator) pollClusters(ctx context.Context) {
	r.mu.Lock()
	s := r.spread
	r.mu.Unlock()
	if s.missing == "" {
		return
	}
	clusters, err := r.cfg.Site.Followed(ctx, s.index)
	if err != nil {
		return
	}
	var missing []model.ClusterName
	for _, c := range clusters {
		if c.Silent || c.Index < s.index {
			missing = append(missing, c.Cluster)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.spread.index == s.index {
		r.spread.missing = model.FewNames(missing)
	}
	r.Wake()
}

// uncertified returns the key that needs a certificate from the upstream CA now.
func uncertified(keys ca.Keyring, now time.Time) (ca.Key, bool) {
	if keys.NextStep == model.CARequested {
		return keys.Next, true
	}
	if keys.Active.Upstream == nil {
		return ca.Key{}, false
	}
	renewal, _ := keys.Active.UpstreamTimes()
	return keys.Active, now.After(renewal)
}

func (r *Rotator) pollUpstream(ctx context.Context) {
	now := r.cfg.Clock.Now()
	key, due := uncertified(r.cfg.Signer.Keyring(), now)
	if due != r.due {
		r.due, r.retry = due, time.Time{}
		r.pauses.Reset()
	}
	if r.cfg.Upstream == nil || now.Before(r.retry) {
		return
	}
	// Also after a success: an upstream CA near its own expiry returns certificates that are due at once.
	pause := r.pauses.Next()
	var err error
	if checker, checks := r.cfg.Upstream.(upstream.Checker); due {
		err = describe("the upstream CA has not certified the CA", r.certify(ctx, key))
	} else if checks {
		if err = describe("the next renewal at the upstream CA would fail", checker.Check(ctx)); err == nil {
			pause = min(checkInterval, r.cfg.TTL)
			r.pauses.Reset()
		}
	}
	if r.retry = r.cfg.Clock.Now().Add(pause); err != nil {
		r.cfg.Logger.Warn("a request to the upstream CA failed", "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.upstreamFailed = err
}

func describe(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", what, err)
}

func (r *Rotator) certify(ctx context.Context, key ca.Key) error {
	csr, err := key.CSR()
	if err != nil {
		return err
	}
	chain, err := r.cfg.Upstream.Sign(ctx, csr)
	if err == nil {
		_, err = r.Change(ctx, model.CAChange{Action: model.CAInstall, Certificates: string(chain)})
	}
	return err
}
