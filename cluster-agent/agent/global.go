package agent

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/process"
)

// healthHandler also feeds name servers. They face the internet, so they get no access to the admin socket, and nothing but what DNS may make public.
func (a *agentParts) healthHandler() http.Handler {
	mux := process.HealthHandler(a.notReady, a.registry, a.notes)
	mux.HandleFunc("GET /global-names", func(w http.ResponseWriter, r *http.Request) {
		if a.assembled.Load() && !a.standby.Load() {
			if answers, settled := a.core.NameServerAnswers(r.URL.Query().Get("zone")); settled {
				process.WriteJSON(w, answers)
				return
			}
		}
		http.Error(w, "the agent is starting or on standby", http.StatusServiceUnavailable)
	})
	return mux
}

// drain serves 'hanse cluster drain --local' and its undrain.
func (a Admin) drain(w http.ResponseWriter, r *http.Request) {
	var req site.LocalDrain
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&req); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	if req.Cluster != a.Member.Cluster {
		http.Error(w, fmt.Sprintf("this is the agent of cluster %s, not of %s", a.Member.Cluster, req.Cluster), http.StatusUnprocessableEntity)
		return
	}
	warnings := a.Core.SetLocalDrain(req.Drain)
	// A local drain is meant for outages, so it succeeds without a commit.
	if err := a.commit(); err != nil {
		warnings = append(warnings, err.Error())
	}
	process.WriteJSON(w, warnings)
}
