package rest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"net/http"
	"strings"

	"github.com/hanse-mesh/hanse/federation/state"
)

// KeyHeader carries the idempotency key of a write. A write that is sent again with its key is carried out once, and the repetition gets the
// first one's answer, from any node, for a day. It is the field of draft-ietf-httpapi-idempotency-key-header, with or without its quotes.
const KeyHeader = "Idempotency-Key"

// KeysHeader is "kept" in all responses. It tells clients that a write with a key can be repeated safely.
const (
	KeysHeader = "Hanse-Idempotency-Keys"
	KeysKept   = "kept"
)

// minKey and maxKey bound a key's length. The answer that is stored for repetitions is encrypted with the key, so it must not be guessed.
const minKey, maxKey = 16, 255

// keyed is a request with its idempotency key; empty when there is none.
type keyed struct {
	key     string
	request state.Request
}

type keyedContext struct{}

func keyedOf(ctx context.Context) keyed {
	k, _ := ctx.Value(keyedContext{}).(keyed)
	return k
}

// once recognises repeated requests by their keys. It runs at the leader, where writes are carried out.
func (s *service) once(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		given := r.Header.Values(KeyHeader)
		if strings.Join(given, "") == "" || reads(r) {
			next.ServeHTTP(w, r)
			return
		}
		key, ok := parseKey(given)
		if !ok {
			writeProblem(w, http.StatusBadRequest, KeyHeader+": specify one unguessable key of 16 to 255 letters, digits and symbols, preferably a random UUID")
			return
		}
		if r.URL.Query().Get("dryRun") == "true" {
			next.ServeHTTP(w, r)
			return
		}
		body, err := io.ReadAll(r.Body)
		if err != nil {
			writeProblem(w, http.StatusBadRequest, "the request's body cannot be read: "+err.Error())
			return
		}
		r = r.WithContext(context.WithValue(r.Context(), keyedContext{}, keyedRequest(r, key, body)))
		r.Body = io.NopCloser(bytes.NewReader(body))
		next.ServeHTTP(w, r)
	})
}

func parseKey(given []string) (string, bool) {
	key := strings.TrimSpace(given[0])
	if inner, quoted := strings.CutPrefix(key, `"`); quoted {
		key = strings.TrimSuffix(inner, `"`)
	}
	odd := strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' || r == '"' || r == '\\' })
	return key, len(given) == 1 && len(key) >= minKey && len(key) <= maxKey && !odd
}

// keyedRequest makes the digests by which the replicated state recognises a request. They include the caller: equal keys of two callers do not meet.
func keyedRequest(r *http.Request, key string, body []byte) keyed {
	actor := callerOf(r.Context()).Actor
	return keyed{key: key, request: state.Request{
		Key: digest(actor.Credential, actor.Name, key),
		Content: digest(r.Method, r.URL.Path, r.URL.Query().Encode(), r.Header.Get("If-Match"), r.Header.Get("If-None-Match"),
			string(body)),
	}}
}

func digest(parts ...string) []byte {
	h := sha256.New()
	for _, part := range parts {
		one := sha256.Sum256([]byte(part))
		h.Write(one[:])
	}
	return h.Sum(nil)
}

// repeated returns the result of the first request when this one repeats it, as far as v knows.
func repeated(ctx context.Context, v *state.View) (state.Result, bool) {
	return v.Answered(keyedOf(ctx).request)
}
