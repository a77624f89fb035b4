package proxy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestIngressFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--ingress shop/public --ingress-advertise lb.example": "<nil>",
		"--ingress public":                                        "NAMESPACE/NAME",
		"--ingress shop/public --gateway":                         "cannot be combined",
		"--ingress shop/public --ingress-bind 0.0.0.0:80":         "not an IP address",
		"--ingress shop/public --ingress-advertise lb.example:80": "without a port",
		"--ingress shop/public --ingress-shutdown-delay -1s":      "not between",
		"--ingress shop/public --ingress-controller keys:7730":    "requires --service-account-token",
		"--ingress-bind ::":                                       "require --ingress",
	} {
		o := proxyFlags(t, slices.Concat(caller, strings.Fields(flags))...)
		if err := o.validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", flags, err, want)
		}
	}
}
