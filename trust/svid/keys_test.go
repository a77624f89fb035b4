package svid

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestKeyIsPublishedBeforeAndAfterItSigns(t *testing.T) {
	var keys Keys
	start := time.Unix(1_800_000_000, 0)
	names := map[string]string{}
	for _, step := range []struct {
		after            time.Duration
		rotate, changed  bool
		signs, published string
	}{
		{0, false, true, "a", "a"},
		{time.Hour, true, false, "a", "ab"},
		{25*time.Hour - time.Second, true, false, "a", "ab"},
		{25 * time.Hour, false, true, "b", "ab"},
		{25*time.Hour + 3*TokenTTL, true, false, "b", "abc"},
		{26 * time.Hour, false, true, "b", "bc"},
	} {
		next, changed, err := keys.Step(start.Add(step.after))
		if err == nil && step.rotate {
			next, err = next.Rotate(start.Add(step.after))
		}
		stored, _ := json.Marshal(next)
		if keys = (Keys{}); err != nil || json.Unmarshal(stored, &keys) != nil {
			t.Fatalf("after %s: %v", step.after, err)
		}
		published := ""
		for _, k := range keys.Public() {
			if names[k.ID] == "" {
				names[k.ID] = string(rune('a' + len(names)))
			}
			published += names[k.ID]
		}
		if signs := names[keys.Current.id()]; changed != step.changed || signs != step.signs || published != step.published {
			t.Fatalf("changed %v, %s signs, %s published; want %+v", changed, signs, published, step)
		}
	}
}

func TestInvalidIssuersAndAudiences(t *testing.T) {
	for _, issuer := range []string{"", "example.org", "http://example.org", "https://", "https://:443", "https://example.org/", "https://a@example.org", "https://example.org?a"} {
		if CheckIssuer(issuer) == nil {
			t.Errorf("issuer %q is accepted", issuer)
		}
	}
	for _, audiences := range [][]string{nil, {"a", ""}, {strings.Repeat("a", maxAudienceBytes+1)}, slices.Repeat([]string{"a"}, maxAudiences+1)} {
		if CheckAudiences(audiences) == nil {
			t.Errorf("audiences %.20q are accepted", audiences)
		}
	}
}
