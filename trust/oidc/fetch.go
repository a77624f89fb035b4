package oidc

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/fetch"
	"github.com/hanse-mesh/hanse/trust/jwt"
)

// fetchTimeout is short, because an operator's request may wait for the keys.
const fetchTimeout = 5 * time.Second

// fetchKeys returns a source's keys. mesh is nil at nodes, whose providers have no URLs in the mesh.
func fetchKeys(ctx context.Context, from jwt.Source, mesh fetch.Dial) (jwt.Keys, error) {
	from, err := discover(ctx, from, mesh)
	if err != nil {
		return jwt.Keys{}, err
	}
	text, err := get(ctx, from, mesh)
	if err != nil {
		return jwt.Keys{}, err
	}
	keys, err := jwt.ParseKeys(text)
	if err != nil {
		return jwt.Keys{}, fmt.Errorf("the response of %s is invalid: %w", from.URL, err)
	}
	return keys, nil
}

// discover returns the source that an OpenID discovery document names, and any other source as it is. An issuer outside the mesh cannot direct
// the agent to a service in it.
func discover(ctx context.Context, from jwt.Source, mesh fetch.Dial) (jwt.Source, error) {
	if !strings.HasSuffix(from.URL, policy.DiscoveryPath) {
		return from, nil
	}
	text, err := get(ctx, from, mesh)
	if err != nil {
		return from, err
	}
	var configuration struct {
		Keys string `json:"jwks_uri"`
	}
	err = json.Unmarshal(text, &configuration)
	if secure := strings.HasPrefix(configuration.Keys, "https://") || policy.InMesh(from.URL) && policy.InMesh(configuration.Keys); err != nil || !secure {
		return from, fmt.Errorf("the response of %s has no jwks_uri with an https URL", from.URL)
	}
	from.URL = configuration.Keys
	return from, nil
}

func get(ctx context.Context, from jwt.Source, mesh fetch.Dial) ([]byte, error) {
	if mesh != nil && policy.InMesh(from.URL) {
		text, err := mesh.Get(ctx, from.URL, fetchTimeout)
		if err != nil {
			return nil, fmt.Errorf("%.300s, called as hanse-system/agent: %w", from.URL, err)
		}
		return text, nil
	}
	text, err := fetch.Get(ctx, from.URL, fetch.Trusting(from.Roots), fetchTimeout)
	if errors.Is(err, fetch.ErrUnknownCA) {
		return nil, fmt.Errorf("%.300s: %w: add that CA to jwksRoots", from.URL, err)
	} else if err != nil {
		return nil, fmt.Errorf("%.300s: %w", from.URL, err)
	}
	return text, nil
}
