package proxy

import (
	"cmp"
	"encoding/hex"
	"strings"

	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/proof"
)

// ruleOptions holds the flags of a machine that enrols by an EnrolmentRule. None of them is secret.
type ruleOptions struct {
	proof.Source
	sitePin string
}

func (o *ruleOptions) bind(f *pflag.FlagSet) {
	f.StringVar(&o.Rule, "enrolment-rule", "", "instead of --token: the EnrolmentRule that admits and names this machine; requires --agent, --site-pin, and an identity token or certificate")
	f.StringVar(&o.sitePin, "site-pin", "",
		"with --enrolment-rule: SHA-256 of a root certificate of the cluster, from 'hanse trust list'")
	f.StringVar(&o.TokenFile, "identity-token-file", "", "with --enrolment-rule: file containing the machine's JWT")
	f.StringVar(&o.TokenCommand, "identity-token-command", "", "with --enrolment-rule: shell command that prints the machine's JWT within 30s")
	f.StringVar(&o.CertificateFile, "identity-cert", "", "with --enrolment-rule: PEM file with the machine's certificate and intermediates")
	f.StringVar(&o.KeyFile, "identity-key", "", "PEM file with the key of --identity-cert")
}

// pin returns --site-pin, which may have colons as OpenSSL prints them; nil if it is invalid.
func (o *ruleOptions) pin() []byte {
	text, err := bundle.ParseFingerprint(o.sitePin)
	if err != nil {
		return nil
	}
	pin, _ := hex.DecodeString(text)
	return pin
}

func (o *proxyOptions) validateRule() error {
	r := o.rule
	switch {
	case r == ruleOptions{}:
		return nil
	case r.Rule == "":
		return process.UsageError("--site-pin and the --identity flags require --enrolment-rule")
	case cmp.Or(o.token, o.tokenFile, o.accountToken) != "":
		return process.UsageError("--enrolment-rule cannot be combined with --token, --token-file or --service-account-token")
	case o.gateway || o.egress:
		return process.UsageError("--enrolment-rule cannot be combined with --gateway or --egress: enroll gateways with a token")
	case (r.CertificateFile == "") != (r.KeyFile == ""):
		return process.UsageError("--identity-cert and --identity-key require each other")
	case min(len(r.TokenFile), 1)+min(len(r.TokenCommand), 1)+min(len(r.CertificateFile), 1) != 1:
		return process.UsageError("--enrolment-rule requires exactly one of --identity-token-file, --identity-token-command and --identity-cert")
	case r.pin() == nil:
		return process.UsageError("--site-pin %.100q is not a SHA-256 fingerprint: "+
			"copy one of the cluster's own from 'hanse trust list' on the agent's host", r.sitePin)
	}
	if err := model.ValidateLabel("--enrolment-rule", r.Rule); err != nil {
		return process.UsageError("%w", err)
	}
	_, _, err := command.SplitPort("--agent", o.agents()[0])
	return err
}

// agents returns the addresses of --agent. Without the flag, it returns one empty address.
func (o *proxyOptions) agents() []string {
	addresses := strings.Split(o.agent, ",")
	for i, address := range addresses {
		addresses[i] = strings.TrimSpace(address)
	}
	return addresses
}

// validateAgents checks a list in --agent.
func (o *proxyOptions) validateAgents() error {
	addresses := o.agents()
	if len(addresses) == 1 {
		return nil
	}
	if o.inPod() {
		return process.UsageError("--agent takes one address with --service-account-token: name the agents' Service")
	}
	for _, address := range addresses {
		if _, _, err := command.SplitPort("--agent", address); err != nil {
			return err
		}
	}
	return nil
}
