package policy

// Features returns the value of model.SiteStatus.Enforces: the kinds and the groups of fields that agents enforce.
// Only 0.5.0 reads it, and reports a policy as not enforced if its entry is missing. It gets no further entries: a new
// field has a since tag instead.
func Features() []string {
	kinds := mapped(append(EnforcedKinds(), KindFailoverPolicy), func(k Kind) string { return string(k) })
	return append(kinds,
		"AuthorizationPolicy/extended",
		"JWTProvider/cookie-claims",
		"JWTProvider/discovery-mesh",
		"RateLimit/match-key",
		"ExternalService/match-certificate",
		"HTTPRoute/cors-sessions-faults",
		"TrafficPolicy/per-request",
		"ExternalAuthorizer/grpc",
		"FailoverPolicy/active",
		"Gateway/requests-names",
		"HTTPRoute/direct-variables",
		"Gateway/versions-ciphers",
		"RateLimit/path-suffixes",
		"AuthorizationPolicy/anonymous-suffixes",
	)
}
