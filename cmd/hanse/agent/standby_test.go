package agent

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestEveryFlagBelongsToTheSiteOrToAMachine(t *testing.T) {
	// A standby with another --cluster does not start.
	machine := strings.Fields(`advertise cluster data-dir health-listen listen log-format log-level server standby
		token token-file vault-auth-mount vault-ca-file vault-role vault-token-file`)
	kubernetes := strings.Fields(`allow-socket-lb cert-manager-issuer egress-isolation egress-namespace gateway-address
		inbound ingress injection kubeconfig kubernetes watch-pods webhook-listen`)
	NewCommand().Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(slices.Concat(siteFlags, machine, kubernetes), f.Name) {
			t.Errorf("add --%s to siteFlags if a standby needs the same value, or else to this test", f.Name)
		}
	})
}

func TestEquivalentSettingsAreEqual(t *testing.T) {
	settings := func(line string) map[string]string {
		flags := NewCommand().Flags()
		if err := flags.Parse(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		return siteSettings(flags)
	}
	for _, c := range []struct {
		active, standby string
		equal           bool
	}{
		{"", "--svid-ttl=1440m --standby --token=secret", true},
		{"--api-workloads=a,b", "--api-workloads=b,a --api-workloads=a", true},
		{"--vault-address=https://a", "--vault-address=https://b", true},
		{"--vault-address=https://a", "", false},
		{"--enrolment-namespaces=shop", "", false},
	} {
		if got := maps.Equal(settings(c.active), settings(c.standby)); got != c.equal {
			t.Errorf("%q and %q are equal: %t", c.active, c.standby, got)
		}
	}
}
