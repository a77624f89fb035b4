package rest_test

import (
	"net/http"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// A node whose chain of CAs is at its limit keeps its keys until the root has certified it anew.
func TestKeysAreNotReplacedTooOften(t *testing.T) {
	g := newGroup(t)
	g.builds = []model.NodeBuild{{Node: "lead", CommandVersion: model.CurrentVersion}}
	g.do("follow", http.MethodPost, "/v1/keys/nodes/lead", "").problem(http.StatusConflict, "run 'hanse ca renew'")
}
