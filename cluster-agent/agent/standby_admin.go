package agent

import (
	"encoding/json"
	"net/http"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/process"
)

// handleStandby adds the requests about a VM site's standby agent.
func (a Admin) handleStandby(mux *http.ServeMux) {
	for pattern, handler := range map[string]http.HandlerFunc{"POST /v1/standby-tokens": a.invite, "POST /v1/promotion": a.promote, "DELETE /v1/standby": a.removeStandby} {
		if a.Pair == nil {
			handler = func(w http.ResponseWriter, _ *http.Request) {
				http.Error(w, "agents in Kubernetes hand over by a Lease: this command is for VM clusters",
					http.StatusUnprocessableEntity)
			}
		}
		mux.HandleFunc(pattern, handler)
	}
}

func (a Admin) invite(w http.ResponseWriter, _ *http.Request) {
	t, err := a.Pair.Invite()
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	process.WriteJSON(w, site.WorkloadTokenAnswer{ID: t.ID, Text: t.String()})
}

func (a Admin) promote(w http.ResponseWriter, r *http.Request) {
	var req site.Promotion
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, model.MaxQuery)).Decode(&req); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	respondToChange(w, a.Pair.Promote(r.Context(), req.Force))
}

func (a Admin) removeStandby(w http.ResponseWriter, r *http.Request) {
	respondToChange(w, a.Pair.RemoveStandby(r.Context()))
}

func respondToChange(w http.ResponseWriter, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

// addresses returns those for a workload token.
func (a Admin) addresses() []string {
	if a.Pair != nil {
		if both := a.Pair.Addresses(); both != nil {
			return both
		}
	}
	return []string{a.Address}
}

func (a Admin) pairStatus() *site.PairStatus {
	if a.Pair == nil {
		return nil
	}
	return a.Pair.Status()
}
