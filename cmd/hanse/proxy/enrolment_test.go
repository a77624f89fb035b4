package proxy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestEnrolmentRuleFlags(t *testing.T) {
	image := "--locality=eu --address=127.0.0.1 --agent=a:7710 --enrolment-rule=carts --identity-token-file=jwt --site-pin=" + strings.Repeat("AB:", 32)
	for flag, want := range map[string]string{
		"": "<nil>", "--enrolment-rule=": "require --enrolment-rule", "--token=t": "cannot be combined", "--gateway": "with a token", "--identity-key=k": "each other",
		"--identity-token-command=c": "exactly one", "--identity-token-file=": "exactly one", "--site-pin=ab": "fingerprint", "--agent=": "--agent", "--name=A": "--name",
		"--agent=a:7710,b:7710": "<nil>", "--agent=a:7710,b": `"b" is not host:port`, "--agent=a:7710,": "host:port",
	} {
		var o proxyOptions
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		o.bind(flags)
		if err := flags.Parse(strings.Fields(image + " " + flag)); err != nil {
			t.Fatal(err)
		}
		if err := o.validate(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", flag, err, want)
		}
	}
}
