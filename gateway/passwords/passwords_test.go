package passwords

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Hashes of "secret", made with OpenSSL and libcrypt.
const (
	apr1     = "$apr1$abcdefgh$h9FWgUz3n9YxylKLlR5SQ/"
	shaCrypt = "$5$abcdefgh$gruCpC7VkOTspMQTTSAR8mtlO9Upms.fwqE5y16JVM."
	bcrypt   = "$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
)

func status(t *testing.T, c *Checker, credentials string) int {
	r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/?file=users", nil)
	if user, password, given := strings.Cut(credentials, ":"); given {
		r.SetBasicAuth(user, password)
	}
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w.Code
}

func TestOnlyCurrentPasswordsAreAccepted(t *testing.T) {
	text := "\ufeffa:" + apr1 + "\r\n\nb:" + bcrypt + ":comment\n#c:" + apr1 + "\nd:plain\ne:\nf:" + shaCrypt +
		"\ng:" + strings.Replace(bcrypt, "$04$", "$31$", 1)
	file, err := FromSecret(map[string]string{"auth": text}, false)
	if err == nil || strings.Count(string(file), "\n") != 3 {
		t.Fatalf("%q, %v", file, err)
	}
	var missing error
	c := NewChecker(func(string) ([]byte, error) { return file, missing })
	for credentials, want := range map[string]int{
		"a:secret": 200, "b:secret": 200, "f:secret": 200,
		"": 401, "a:": 401, "b:wrong": 401, "a:" + apr1: 401, "#c:secret": 401, "d:plain": 401, "e:": 401,
	} {
		if got := status(t, c, credentials); got != want {
			t.Errorf("%s: %d", credentials, got)
		}
	}
	file, err = FromSecret(map[string]string{"b": bcrypt + "\n"}, true)
	if err != nil || status(t, c, "a:secret") != 401 || status(t, c, "b:secret") != 200 {
		t.Errorf("after a change: %q, %v", file, err)
	}
	missing = fs.ErrNotExist
	if got := status(t, c, "b:secret"); got != 503 {
		t.Errorf("without the file: %d", got)
	}
}

func FuzzFromSecret(f *testing.F) {
	for _, hash := range []string{apr1, bcrypt, shaCrypt, "{SHA}", "{SSHA}"} {
		f.Add("a:" + hash)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, _ := FromSecret(map[string]string{"auth": text}, false)
		if status(t, NewChecker(func(string) ([]byte, error) { return file, nil }), "a:wrong") != 401 {
			t.Errorf("%q accepts a wrong password", file)
		}
	})
}
