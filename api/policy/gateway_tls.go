package policy

import (
	"maps"
	"slices"
	"strings"
)

// The keys in tls.options of a Gateway object's listener. They stand for the fields of GatewayListenerTLS.
const (
	OptionMinVersion   = "hanse.dev/min-version"
	OptionMaxVersion   = "hanse.dev/max-version"
	OptionCipherSuites = "hanse.dev/cipher-suites"
)

// OptionSkipVerify, if "true" in the options of a BackendTLSPolicy, accepts any certificate of the backend.
const OptionSkipVerify = "hanse.dev/insecure-skip-verify"

// CipherSuites returns the cipher suites that a listener can name. With another, Envoy would reject the whole port.
func CipherSuites() []string {
	return []string{
		"ECDHE-ECDSA-AES128-GCM-SHA256", "ECDHE-ECDSA-AES256-GCM-SHA384", "ECDHE-ECDSA-CHACHA20-POLY1305",
		"ECDHE-RSA-AES128-GCM-SHA256", "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-RSA-CHACHA20-POLY1305",
		"ECDHE-ECDSA-AES128-SHA", "ECDHE-ECDSA-AES256-SHA", "ECDHE-RSA-AES128-SHA", "ECDHE-RSA-AES256-SHA",
		"AES128-GCM-SHA256", "AES256-GCM-SHA384", "AES128-SHA", "AES256-SHA",
	}
}

func (t GatewayListenerTLS) check(c *checker) {
	c.failIf(t.Mode == TLSPassthrough && len(t.Options()) > 0, ": versions and cipher suites require mode Terminate")
	c.failIf(t.MaxVersion != "" && t.MinVersion > t.MaxVersion, ".minVersion is above maxVersion")
	for i, name := range t.CipherSuites {
		c.failIf(!slices.Contains(CipherSuites(), name),
			".cipherSuites[%d]: %q is not supported: specify %s", i, name, oneOf(CipherSuites()))
	}
}

// Options returns the versions and cipher suites that are set, as tls.options. The settings may be nil.
func (t *GatewayListenerTLS) Options() map[string]string {
	if t == nil {
		return nil
	}
	out := map[string]string{
		OptionMinVersion:   t.MinVersion,
		OptionMaxVersion:   t.MaxVersion,
		OptionCipherSuites: strings.Join(t.CipherSuites, ","),
	}
	maps.DeleteFunc(out, func(_, value string) bool { return value == "" })
	return out
}

// SetOptions is the inverse of Options. It ignores the keys of other implementations, but rejects unknown ones of
// Hanse, because a mistyped key would leave the listener with weaker settings than its owner has asked for.
func (t *GatewayListenerTLS) SetOptions(options map[string]string) error {
	t.MinVersion = options[OptionMinVersion]
	t.MaxVersion = options[OptionMaxVersion]
	if list := options[OptionCipherSuites]; list != "" {
		t.CipherSuites = strings.Fields(strings.ReplaceAll(list, ",", " "))
	}
	c := checkPart(t, step{name: "tls.options"})
	known := []string{OptionMinVersion, OptionMaxVersion, OptionCipherSuites}
	for _, key := range slices.Sorted(maps.Keys(options)) {
		c.failIf(strings.HasPrefix(key, "hanse.dev/") && !slices.Contains(known, key),
			": %q is not known: specify %s", key, oneOf(known))
	}
	return all(c.Errors...)
}
