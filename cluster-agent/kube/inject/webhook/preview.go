package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	admissionv1 "k8s.io/api/admission/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/process"
)

// previewPath is the active agent's endpoint for previews. The standby requests it.
const previewPath = "/preview"

// Preview returns the federation's warnings about what an object would do to observed traffic, or its deletion if it
// has no spec.
type Preview func(context.Context, model.PolicyObject) ([]string, error)

// SetPreview is called like SetScope.
func (s *Server) SetPreview(preview *Preview) { s.preview.Store(preview) }

// changesSpec reports whether a request does more than change an object's metadata.
func changesSpec(request *admissionv1.AdmissionRequest, o model.PolicyObject) bool {
	var old model.PolicyObject
	return json.Unmarshal(request.OldObject.Raw, &old) != nil || !bytes.Equal(old.Spec, o.Spec)
}

// impactOf returns the warnings of an object's preview.
func (s *Server) impactOf(ctx context.Context, o model.PolicyObject) (out []string) {
	ask := s.previewFromActive
	if own := s.preview.Load(); own != nil {
		ask = *own
	}
	found, err := ask(ctx, o)
	if err != nil {
		found = []string{"not judged: the federation gave no preview of its effect on traffic"}
	}
	for _, text := range found {
		out = append(out, fmt.Sprintf("%s %s: %s", o.Kind, o.Name, text))
	}
	return out
}

func (s *Server) previewFromActive(ctx context.Context, o model.PolicyObject) (found []string, err error) {
	body, err := json.Marshal(o)
	if err == nil {
		err = s.askActive(ctx, http.MethodPost, previewPath, body, &found)
	}
	return found, err
}

func (s *Server) servePreview(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), scopeTimeout)
	defer cancel()
	var o model.PolicyObject
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxReview)).Decode(&o); err != nil {
		http.Error(w, "the request is not a policy object", http.StatusBadRequest)
		return
	}
	if own := s.preview.Load(); own != nil {
		if found, err := (*own)(ctx, o); err == nil {
			process.WriteJSON(w, found)
			return
		}
	}
	w.WriteHeader(http.StatusServiceUnavailable)
}
