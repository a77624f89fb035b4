package global

import (
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
)

func TestANameOutsideTheZonesIsAProblem(t *testing.T) {
	names, now := []policy.GlobalName{{Name: "shop", Spec: policy.GlobalNameSpec{Hostname: "shop.global.example.org"}}}, time.Unix(1000, 0)
	for asked, want := range map[string]int{"": 0, "Global.example.org.": 0, "shop.global.example.org": 0, "al.example.org": 1, "example.net,example.org": 0, "example.net,": 0} {
		zones := Zones{}.With("example.org", now.Add(-time.Hour))
		for name := range strings.SplitSeq(asked, ",") {
			zones = zones.With(name, now)
		}
		if got := zones.Outside(names, now.Add(-time.Minute)); len(got) != want {
			t.Errorf("%q: %v", asked, got)
		}
	}
}
