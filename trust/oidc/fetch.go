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

func fetchKeys(ctx context.Context, from jwt.Source) (jwt.Keys, error) {
	from, err := discover(ctx, from)
	if err != nil {
		return jwt.Keys{}, err
	}
	text, err := get(ctx, from)
	if err != nil {
		return jwt.Keys{}, err
	}
	keys, err := jwt.ParseKeys(text)
	if err != nil {
		return jwt.Keys{}, fmt.Errorf("the response of %s is invalid: %w", from.URL, err)
	}
	return keys, nil
}

// discover returns the source that an OpenID discovery document names, and any other source as it is.
func discover(ctx context.Context, from jwt.Source) (jwt.Source, error) {
	if !strings.HasSuffix(from.URL, policy.DiscoveryPath) {
		return from, nil
	}
	text, err := get(ctx, from)
	if err != nil {
		return from, err
	}
	var configuration struct {
		Keys string `json:"jwks_uri"`
	}
	if json.Unmarshal(text, &configuration) != nil || !strings.HasPrefix(configuration.Keys, "https://") {
		return from, fmt.Errorf("the response of %s has no jwks_uri with an https URL", from.URL)
	}
	from.URL = configuration.Keys
	return from, nil
}

func get(ctx context.Context, from jwt.Source) ([]byte, error) {
	text, err := fetch.Get(ctx, from.URL, fetch.Trusting(from.Roots), fetchTimeout)
	if errors.Is(err, fetch.ErrUnknownCA) {
		return nil, fmt.Errorf("%.300s: %w: add that CA to jwksRoots", from.URL, err)
	} else if err != nil {
		return nil, fmt.Errorf("%.300s: %w", from.URL, err)
	}
	return text, nil
}
