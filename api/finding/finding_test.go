package finding_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/finding"
)

func TestEveryKindIsComplete(t *testing.T) {
	groups := append(finding.Groups(), finding.Analysis)
	for _, k := range finding.All() {
		if k.Severity == "" || k.Meaning == "" || k.Remedy == "" || !slices.Contains(groups, k.Group) {
			t.Errorf("%s lacks a severity, a meaning, a remedy or a group", k.Code)
		}
		// TestDocumentationLinks checks the anchor, in the table of findings.
		page, _, _ := strings.Cut(k.Page, "#")
		if _, err := os.Stat("../../docs/" + page + ".md"); err != nil {
			t.Errorf("the page of %s: %v", k.Code, err)
		}
	}
}
