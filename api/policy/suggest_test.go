package policy

import "testing"

func TestNearest(t *testing.T) {
	for given, want := range map[string]string{"ue": "eu", "su": "us", "paymnets": "payments", "payment": "payments", "apyments2": "payments", "xy": ""} {
		if got, _ := Nearest(given, []string{"us", "eu", "payments"}); got != want {
			t.Errorf("%s: got %q, want %q", given, got, want)
		}
	}
}
