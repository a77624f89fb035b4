package archtest

import (
	"go/ast"
	"testing"
)

// A role that renews its certificate without attaching would miss the rotations of its site's CA.
func TestRolesThatRenewLearnOfRotations(t *testing.T) {
	users := map[string]map[string]bool{"RunRenewal": {}, "RunAttach": {}}
	for _, s := range readTree(t) {
		for node := range ast.Preorder(s.file) {
			if name, ok := node.(*ast.Ident); ok && users[name.Name] != nil {
				users[name.Name][s.dir] = true
			}
		}
	}
	if len(users["RunRenewal"]) == 0 {
		t.Error("RunRenewal was renamed: update this test")
	}
	for dir := range users["RunRenewal"] {
		if !users["RunAttach"][dir] {
			t.Errorf("%s uses RunRenewal without RunAttach: use RunUnattached", dir)
		}
	}
}
