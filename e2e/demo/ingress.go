package main

import (
	"context"
	"time"

	"github.com/hanse-mesh/hanse/internal/fleet"
)

func (s *story) openIngress(ctx context.Context) error {
	return s.timed("a Gateway and an HTTPRoute bring visitors to cart.shop: served by eu", func() (err error) {
		if s.ingress, err = s.RaiseEntrance(ctx, s.regions["eu"].site, "[{backendRefs: [{name: cart, port: 8080}]}]"); err != nil {
			return err
		}
		return fleet.Eventually(ctx, 20*time.Second, func() error { return s.visitorsServedFrom(ctx, "eu") })
	})
}

func (s *story) visitorsServedFrom(ctx context.Context, region string) error {
	return s.answeredFrom(ctx, s.ingress.Address, "", region, 5)
}
