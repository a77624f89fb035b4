package upstream

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func fakeVault(w http.ResponseWriter, r *http.Request) {
	var body struct{ Role, JWT, CSR string }
	_ = json.NewDecoder(r.Body).Decode(&body)
	switch path := r.Header.Get("X-Vault-Namespace") + r.URL.Path; {
	case path == "team/v1/auth/k8s/login" && body.Role == "agent" && body.JWT == "a.b.c":
		fmt.Fprint(w, `{"auth":{"client_token":"valid"}}`)
	case path == "team/v1/sign" && r.Header.Get("X-Vault-Token") == "valid" && body.CSR == "":
		http.Error(w, `{"errors":["csr is empty"]}`, http.StatusBadRequest)
	case path == "team/v1/sign" && r.Header.Get("X-Vault-Token") == "valid":
		fmt.Fprint(w, `{"data":{"certificate":"own","issuing_ca":"issuer","ca_chain":["root"]}}`)
	case path == "team/v1/html":
		fmt.Fprint(w, "<html>")
	case path == "team/v1/standby":
		http.Redirect(w, r, "/v1/sign", http.StatusTemporaryRedirect)
	case path == "team/v1/loop":
		http.Redirect(w, r, "/v1/loop", http.StatusTemporaryRedirect)
	case path == "team/v1/plain":
		http.Redirect(w, r, "http://"+r.Host+"/v1/sign", http.StatusTemporaryRedirect)
	default:
		http.Error(w, `{"errors":["permission\n\tdenied"]}`, http.StatusForbidden)
	}
}

func TestVault(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(fakeVault))
	defer server.Close()
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	v := Vault{Address: server.URL + "/", Namespace: "team", AuthMount: "k8s", CAFile: write("ca", encode(authority{cert: server.Certificate()}))}
	const signed = "own\nissuer\nroot"
	for _, c := range []struct{ path, role, token, want string }{
		{"sign", "", "expired", "403 Forbidden: permission denied"},
		{"sign", "", "\uFEFFvalid\r\n", signed},
		{"sign", "", "", "must contain one token"},
		{"sign", "agent", "a.b.c", signed},
		{"sign", "other", "a.b.c", "log in to Vault"},
		{"standby", "", "valid", signed},
		{"loop", "", "valid", "307 Temporary"},
		{"plain", "", "valid", "307 Temporary"},
		{"html", "", "valid", "is not JSON"},
	} {
		v.Path, v.Role, v.TokenFile = c.path, c.role, write("token", c.token)
		if got, err := v.Sign(t.Context(), nil); !strings.Contains(fmt.Sprint(string(got), err), c.want) {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
		if err := v.Check(t.Context()); (err == nil) != (c.want == signed) {
			t.Errorf("%+v: the check returns %v", c, err)
		}
	}
	v.CAFile = ""
	_, err := v.Sign(t.Context(), nil)
	wantError(t, err, "x509")
}
