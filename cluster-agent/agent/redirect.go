package agent

import (
	"encoding/json"
	"net/http"
	"slices"
)

// serveRedirect serves 'hanse agent redirect'.
func (m *membership) serveRedirect(w http.ResponseWriter, r *http.Request) {
	if len(m.opts.Servers) > 0 {
		http.Error(w, "the agent uses only the nodes in its --server (chart value agent.servers): change that instead",
			http.StatusConflict)
		return
	}
	var addresses []string
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, 1<<16)).Decode(&addresses); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	m.redirects.Store(&addresses)
	w.WriteHeader(http.StatusNoContent)
}

// sessionServers returns the addresses to try for a session: the operator's redirects, and then the known nodes.
func (m *membership) sessionServers() []string {
	known := m.servers()
	redirects := m.redirects.Load()
	if redirects == nil {
		return known
	}
	unknown := slices.DeleteFunc(slices.Clone(*redirects), func(a string) bool { return slices.Contains(known, a) })
	return append(unknown, known...)
}
