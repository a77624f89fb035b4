package agent

import (
	"cmp"
	"log/slog"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// testParts returns an agent that has opened its store and nothing else.
func testParts(cfg Config) *agentParts {
	cfg.Clock = cmp.Or[clock.Clock](cfg.Clock, clock.Real{})
	cfg.Logger = slog.New(slog.DiscardHandler)
	return newParts(cfg, fixture.Must(store.Open(cfg.DataDir)), problems.New(cfg.Clock, cfg.Logger), nil)
}
