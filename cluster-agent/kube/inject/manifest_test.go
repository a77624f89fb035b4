package inject

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
)

// A workload without a spec is an error only if Manifest has found it.
func TestWorkloadsAreFoundInEveryList(t *testing.T) {
	for _, text := range []string{
		`[{"apiVersion": "apps/v1", "kind": "Deployment"}]`,
		`{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "apps/v1", "kind": "Deployment"}]}`,
		`{"apiVersion": "apps/v1", "kind": "DeploymentList", "items": [{}]}`,
	} {
		var content any
		if err := json.Unmarshal([]byte(text), &content); err != nil {
			t.Fatal(err)
		}
		_, err := Manifest(content, Config{})
		item, ok := errors.AsType[*ManifestError](err)
		if !ok || !slices.Contains(item.Path, "[0]") || !strings.HasPrefix(err.Error(), "Deployment ") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
