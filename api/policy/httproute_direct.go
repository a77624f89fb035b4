package policy

// HTTPDirectResponse is a response that the proxy sends without contacting a backend.
type HTTPDirectResponse struct {
	Status int32  `json:"status" minimum:"200" maximum:"599" example:"200" invalid:": {value} is not a status: specify {min} to {max}" doc:"The status code"`
	Body   string `json:"body,omitempty" maxLength:"4096" doc:"The body. Its type is text/plain, unless a ResponseHeaderModifier sets Content-Type"`
}

// maxDirectBody is the size in bytes above which Envoy rejects the whole route configuration.
const maxDirectBody = 4096

func (d HTTPDirectResponse) check(c *checker) {
	c.failIf(len(d.Body) > maxDirectBody, ".body has %d bytes: at most %d are allowed", len(d.Body), maxDirectBody)
}

// Responds reports whether the proxy responds to the rule's requests itself, with a redirect or a direct response.
func (r HTTPRouteRule) Responds() bool {
	return r.DirectResponse != nil || r.Filter(FilterRedirect) != nil
}

// checkDirectResponse rejects the fields that a direct response would leave without effect.
func (r HTTPRouteRule) checkDirectResponse(c *checker) {
	if r.DirectResponse == nil {
		return
	}
	c.failIf(len(r.BackendRefs) > 0, " has both backendRefs and a directResponse: remove one of them")
	c.failIf(r.Retry != nil || r.Fault != nil, ": retry and fault have no effect on a directResponse: remove them")
	for _, f := range r.Filters {
		c.failIf(f.Type != FilterResponseHeaders && f.Type != FilterCORS,
			": %s has no effect on a directResponse: remove it", f.Type)
	}
}
