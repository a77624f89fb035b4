package agent

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// siteFlags are the flags that describe a VM site instead of one machine. A takeover must not change their values.
var siteFlags = []string{
	"api-workloads", "ca-rotation-interval", "enrolment-namespaces", "jwt-issuer", "region", "svid-ttl",
	"trust-confirmations", "upstream-ttl", "vault-address", "vault-namespace", "vault-path", "withdraw-ttl",
}

// siteSettings returns the values of siteFlags in a form in which equivalent values are equal.
func siteSettings(flags *pflag.FlagSet) map[string]string {
	out := map[string]string{}
	for _, name := range siteFlags {
		value := flags.Lookup(name).Value
		out["--"+name] = value.String()
		if list, ok := value.(pflag.SliceValue); ok {
			out["--"+name] = strings.Join(slices.Compact(slices.Sorted(slices.Values(list.GetSlice()))), ",")
		}
	}
	// Each machine may reach the same Vault at another address.
	if out["--vault-address"] != "" {
		out["--vault-address"] = "set"
	}
	return out
}
