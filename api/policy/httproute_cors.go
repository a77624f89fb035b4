package policy

import "slices"

// HTTPCORSFilter lets pages of other origins read responses. It denies no request: browsers enforce it.
type HTTPCORSFilter struct {
	AllowOrigins     []string `json:"allowOrigins,omitempty" maxItems:"64" maxLength:"253" pattern:"^([*]|https?://([*]|([*][.])?[A-Za-z0-9-]+([.][A-Za-z0-9-]+)*)(:[0-9]{1,5})?)$" example:"https://shop.example" invalid:": {value} is not an origin: use the form https://shop.example or https://*.shop.example, without a path" doc:"Allowed origins. A host may begin with *., and * alone allows all"`
	AllowCredentials bool     `json:"allowCredentials,omitempty" doc:"Allows requests with cookies or other credentials"`
	AllowMethods     []string `json:"allowMethods,omitempty" maxItems:"9" enum:"GET,HEAD,POST,PUT,DELETE,CONNECT,OPTIONS,TRACE,PATCH,*" doc:"Allowed methods, or * for all. Browsers always allow GET, HEAD and POST"`
	AllowHeaders     []string `json:"allowHeaders,omitempty" maxItems:"64" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"authorization" invalid:": {value} is not a valid header name" doc:"Allowed request headers, or * for all"`
	ExposeHeaders    []string `json:"exposeHeaders,omitempty" maxItems:"64" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"x-total" invalid:": {value} is not a valid header name" doc:"Response headers that scripts may read. Browsers ignore * for requests with credentials"`
	MaxAge           int32    `json:"maxAge,omitempty" minimum:"1" doc:"Seconds for which browsers may cache a preflight response. Default 5"`
	// AllowOriginPatterns is an extension of Gateway API.
	AllowOriginPatterns []string `json:"allowOriginPatterns,omitempty" maxItems:"16" minLength:"1" maxLength:"1024" example:"https://pr-[0-9]+[.]shop[.]example" doc:"Further allowed origins, as regular expressions in RE2 syntax that must match the whole origin"`
}

// maxOriginBytes is the limit of a filter's origins together, which become one regular expression.
const maxOriginBytes = 4096

func (f HTTPCORSFilter) check(c *checker) {
	size := 0
	for _, origin := range f.AllowOrigins {
		size += len(origin)
	}
	c.failIf(size > maxOriginBytes, ".allowOrigins has %d characters: at most %d are allowed", size, maxOriginBytes)
	c.add(eachOf(".allowOriginPatterns", f.AllowOriginPatterns, checkExpression))
	c.warnIf(size+len(f.AllowOriginPatterns) == 0, ".allowOrigins is empty: no origin is allowed")
	c.warnIf(f.AllowCredentials && slices.Contains(f.AllowOrigins, Any), ": any website can read responses with its visitors' credentials: list the origins instead of *")
}
