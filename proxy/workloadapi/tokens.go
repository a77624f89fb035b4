package workloadapi

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/svid"
)

const (
	maxCachedTokens = 256
	// refreshAge is the age from which a token is replaced, and usableAge that up to which it is served if the agent is unreachable.
	refreshAge, usableAge = svid.TokenTTL / 2, svid.TokenTTL - 10*time.Second
	// refreshTimeout bounds the wait for the agent while a cached token is usable.
	refreshTimeout = time.Second
	tokenRetry     = 100 * time.Millisecond
)

// tokenCache holds JWT-SVIDs by their audiences.
type tokenCache struct {
	mu     sync.Mutex
	tokens map[string]cachedToken
}

type cachedToken struct {
	text string
	// requested is by the local wall clock: the agent's may differ, and the monotonic one stops while a VM is suspended.
	requested time.Time
}

func (t cachedToken) youngerThan(age time.Duration, now time.Time) bool {
	return !now.Before(t.requested) && now.Sub(t.requested) < age
}

func (c *tokenCache) get(key string) cachedToken {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tokens[key]
}

func (c *tokenCache) put(key string, t cachedToken) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == nil || len(c.tokens) >= maxCachedTokens {
		c.tokens = map[string]cachedToken{}
	}
	c.tokens[key] = t
}

// token returns a JWT-SVID. Errors are statuses of the Workload API.
func (s *Source) token(ctx context.Context, cache *tokenCache, audiences []string) (string, error) {
	key := fmt.Sprintf("%q", slices.Sorted(slices.Values(audiences)))
	held, now := cache.get(key), s.cfg.Clock.Now().Round(0)
	if held.youngerThan(refreshAge, now) {
		return held.text, nil
	}
	usable, timeout := held.youngerThan(usableAge, now), requestTimeout
	if usable {
		timeout = refreshTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for {
		text, err := s.requestToken(ctx, audiences)
		code := status.Code(err)
		// Each renewal replaces the connection, which must not fail the application's request.
		retriable := code == codes.Unavailable || code == codes.Canceled
		switch {
		case err == nil:
			cache.put(key, cachedToken{text, now})
			return text, nil
		case code == codes.PermissionDenied:
			return "", err
		case usable:
			return held.text, nil
		case !retriable || clock.Sleep(ctx, s.cfg.Clock, tokenRetry) != nil:
			return "", status.Errorf(codes.Unavailable,
				"the cluster's agent did not issue a JWT-SVID: %s", status.Convert(err).Message())
		}
	}
}

func (s *Source) requestToken(ctx context.Context, audiences []string) (string, error) {
	conn := s.agent.Load()
	if conn == nil {
		return "", status.Error(codes.Unavailable, "it is unreachable")
	}
	r, err := hansev1.NewSVIDServiceClient(conn).SignJWT(ctx, &hansev1.SignJWTRequest{Audiences: audiences})
	return r.GetToken(), err
}
