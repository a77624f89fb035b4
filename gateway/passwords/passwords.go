// Package passwords owns basic authentication at an ingress: the htpasswd files that the ingress controller makes of
// Secrets, and the handler by which a proxy checks requests against them for its Envoy.
package passwords

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/tg123/go-htpasswd"
)

// schemes are the supported hashes. The library's default would accept an unknown hash as its own password.
var schemes = []htpasswd.PasswdParser{
	htpasswd.AcceptMd5, htpasswd.AcceptBcrypt, htpasswd.AcceptSha, htpasswd.AcceptSsha, htpasswd.AcceptCryptSha,
}

// tooSlow matches the hashes that take seconds or more, during which the users of other Ingresses could not log in.
var tooSlow = regexp.MustCompile(`^\$2.?\$(1[5-9]|[2-9][0-9])\$|\$rounds=[^$]{7}`)

// parse returns nil for an unsupported hash.
func parse(hash string) htpasswd.EncodedPasswd {
	if tooSlow.MatchString(hash) {
		return nil
	}
	for _, scheme := range schemes {
		if parsed, err := scheme(hash); err == nil && parsed != nil {
			return parsed
		}
	}
	return nil
}

// entries yields the users and hashes of an htpasswd file.
func entries(file string) iter.Seq2[string, string] {
	return func(yield func(user, hash string) bool) {
		for line := range strings.Lines(strings.TrimPrefix(file, "\ufeff")) {
			fields := strings.Split(strings.TrimSpace(line), ":")
			if len(fields) > 1 && !strings.HasPrefix(fields[0], "#") && !yield(fields[0], fields[1]) {
				return
			}
		}
	}
}

// FromSecret returns the htpasswd file for the data of a Secret: its key auth, or with byUser a line for each key.
// It has only supported hashes, so that no other content of a Secret reaches a proxy. The error is about the rest.
func FromSecret(data map[string]string, byUser bool) (file []byte, err error) {
	lines := []string{data["auth"]}
	if byUser {
		lines = nil
		for _, user := range slices.Sorted(maps.Keys(data)) {
			lines = append(lines, user+":"+data[user])
		}
	}
	seen := map[string]bool{}
	for user, hash := range entries(strings.Join(lines, "\n")) {
		if parse(hash) == nil {
			err = errors.New("has users who cannot log in, because their hash is unsupported: use 'htpasswd -B'")
		} else if !seen[user] {
			file = fmt.Appendf(file, "%s:%s\n", user, hash)
		}
		seen[user] = true
	}
	if len(seen) == 0 {
		return nil, errors.New("has no users: see its key auth, and auth-secret-type")
	}
	return file, err
}

const (
	// maxPassword is htpasswd's limit. The time for some hashes grows with the square of the length.
	maxPassword = 255
	maxAccepted = 10000
)

// Checker responds 200 or 401 to a request's Authorization. The query parameters are file and realm.
type Checker struct {
	read func(file string) ([]byte, error)
	// hashing lets one request at a time compute a hash, so that wrong passwords cannot take all processors.
	hashing chan struct{}

	mu sync.Mutex
	// accepted has digests of hashes with their passwords, because bcrypt is too slow for every request.
	accepted map[[sha256.Size]byte]bool
}

// NewChecker returns a Checker that reads a file for each request, so that changes apply at once.
func NewChecker(read func(file string) ([]byte, error)) *Checker {
	return &Checker{read: read, hashing: make(chan struct{}, 1), accepted: map[[sha256.Size]byte]bool{}}
}

// ServeHTTP responds 503 if the file is missing.
func (c *Checker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	file, err := c.read(query.Get("file"))
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
	} else if !c.allows(r, string(file)) {
		w.Header().Set("WWW-Authenticate", fmt.Sprintf("Basic realm=%q", query.Get("realm")))
		w.WriteHeader(http.StatusUnauthorized)
	}
}

func (c *Checker) allows(r *http.Request, file string) bool {
	name, password, given := r.BasicAuth()
	if !given || len(password) > maxPassword {
		return false
	}
	for user, hash := range entries(file) {
		if user == name {
			return c.matches(r.Context(), hash, password)
		}
	}
	return false
}

func (c *Checker) matches(ctx context.Context, hash, password string) bool {
	digest := sha256.Sum256([]byte(hash + ":" + password))
	if c.hasAccepted(digest) {
		return true
	}
	select {
	case c.hashing <- struct{}{}:
		defer func() { <-c.hashing }()
	case <-ctx.Done():
		return false
	}
	// A browser sends many requests at once, and one of them may have been accepted meanwhile.
	if parsed := parse(hash); parsed == nil || !c.hasAccepted(digest) && !parsed.MatchesPassword(password) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.accepted) >= maxAccepted {
		clear(c.accepted)
	}
	c.accepted[digest] = true
	return true
}

func (c *Checker) hasAccepted(digest [sha256.Size]byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.accepted[digest]
}
