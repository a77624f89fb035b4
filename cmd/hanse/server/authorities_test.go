package server

import (
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/trust/ca"
)

func TestTheEndOfTheRootIsATroubleAYearAhead(t *testing.T) {
	root, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	issuing, err := root.Subordinate(ca.RootTTL, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for left, want := range map[int]string{366: "", 364: "less than 365", 89: "less than 90", 29: "less than 30", 6: "less than 7"} {
		text := strings.Join(rootTroubles(root.Root(), issuing, root.NotAfter().AddDate(0, 0, -left)), "")
		if got, _, _ := strings.Cut(text, " days"); got != want || text != "" && !strings.Contains(text, "--new-root-key-file") {
			t.Errorf("%d days ahead: %q", left, text)
		}
	}
}
