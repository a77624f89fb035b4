package rest

import (
	"context"

	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// Look has the node look for problems once, as it does by itself, and returns them.
func (a *API) Look() []diagnose.Finding {
	return a.service.monitor.Looks.Refresh(context.Background()).Findings
}

// AskForCalls has the node ask for the calls of the last minute, as it does after a look that needs them.
func (a *API) AskForCalls() { a.service.monitor.Minute.Refresh(context.Background()) }

// LimitedRoutes are open to callers with limited reads.
var LimitedRoutes = limitedRoutes
