package model

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestEachGatewayHasAValidAccountOfItsOwn(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.StringMatching(gatewayName.String()).Draw(t, "name") + strings.Repeat("a", rapid.IntRange(0, 70).Draw(t, "padding"))
		account := IngressAccount(name)
		if err := ValidateLabel("account", account); err != nil || account[0] < 'a' {
			t.Fatalf("%q cannot name a Service: %v", account, err)
		}
		for _, other := range []string{name + "a", strings.ReplaceAll(name, ".", "-"), strings.TrimSuffix(account, "-hanse")} {
			if other != name && IngressAccount(other) == account {
				t.Fatalf("%q has the account %q too", other, account)
			}
		}
	})
}
