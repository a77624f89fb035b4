package policy

import (
	"regexp"
	"slices"
	"strings"
)

// headerVariables are the command operators of Envoy that a header's value may have. They describe only the request and
// its connection: others would disclose the environment or the files of a proxy that several namespaces share.
var headerVariables = []string{
	`DOWNSTREAM_(?:REMOTE|DIRECT_REMOTE|LOCAL)_(?:ADDRESS|ADDRESS_WITHOUT_PORT|PORT)`,
	`DOWNSTREAM_PEER_(?:SUBJECT|ISSUER|SERIAL|URI_SAN|DNS_SAN|FINGERPRINT_256|CERT)`,
	`DOWNSTREAM_TLS_(?:VERSION|CIPHER)`,
	`PROTOCOL`,
	`REQUESTED_SERVER_NAME`,
	`REQ\(:?[A-Za-z0-9_-]+\)`,
	`START_TIME(?:\(%s(?:\.?%[1-9]f)?\))?`,
}

var withVariables = regexp.MustCompile(`^(?:[^%]|%%|%(?:` + strings.Join(headerVariables, "|") + `)%)*$`)

func (h *HTTPHeaderFilter) checkVariables(c *checker) {
	for _, one := range slices.Concat(h.Set, h.Add) {
		c.failIf(h.Variables && !withVariables.MatchString(one.Value),
			": the value of header %q has a variable that is not supported, or a %% that is not doubled", one.Name)
	}
}
