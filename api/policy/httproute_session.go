package policy

import (
	"strings"
	"time"
)

// SessionPersistence keeps a client with one backend of a rule, by a token that the first response has and later requests repeat.
type SessionPersistence struct {
	SessionName     string        `json:"sessionName,omitempty" maxLength:"128" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]*$" example:"cart-version" invalid:": {value} is not a valid cookie or header name" doc:"Name of the cookie or header. Default hanse-SERVICE"`
	Type            string        `json:"type,omitempty" enum:"Cookie,Header" doc:"Where the token is sent. Default Cookie"`
	AbsoluteTimeout Duration      `json:"absoluteTimeout,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"24h" between:"1s,8760h" doc:"Lifetime of a Permanent cookie"`
	CookieConfig    *CookieConfig `json:"cookieConfig,omitempty" doc:"Settings of the cookie"`
}

// SessionHeader is the type of a SessionPersistence whose token is a header.
const SessionHeader = "Header"

// CookieConfig holds the settings of a SessionPersistence's cookie.
type CookieConfig struct {
	LifetimeType string `json:"lifetimeType,omitempty" enum:"Session,Permanent" doc:"Session, the default, lasts until the browser closes. Permanent requires absoluteTimeout"`
}

// Lifetime returns the lifetime of a permanent cookie, and otherwise zero.
func (s SessionPersistence) Lifetime() time.Duration {
	if !s.permanent() {
		return 0
	}
	return s.AbsoluteTimeout.Length()
}

func (s SessionPersistence) permanent() bool {
	return s.CookieConfig != nil && s.CookieConfig.LifetimeType == "Permanent"
}

func (s SessionPersistence) check(c *checker) {
	c.failIf(s.permanent() && s.AbsoluteTimeout == "", ".absoluteTimeout is missing: a Permanent cookie needs a lifetime")
	c.warnIf(!s.permanent() && s.AbsoluteTimeout != "", ".absoluteTimeout has no effect unless cookieConfig.lifetimeType is Permanent")
	if s.Type == SessionHeader {
		c.failIf(s.CookieConfig != nil, ".cookieConfig does not apply to type Header: remove it")
		if s.SessionName != "" {
			c.add(changeable(".sessionName", strings.ToLower(s.SessionName)))
		}
	}
}
