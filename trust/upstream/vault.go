package upstream

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/internal/userfile"
)

// Vault is a Signer for Vault's PKI secrets engine. It signs rarely, so it keeps no state: files are read, and a login is made, each time.
type Vault struct {
	// Address is the server's URL, and Path that of the endpoint below /v1/, such as pki/root/sign-intermediate.
	Address, Path string
	Namespace     string
	// CAFile verifies the server; empty means the system roots.
	CAFile string
	// TokenFile holds a Vault token or, if Role is set, a JWT for the Kubernetes auth method at AuthMount.
	TokenFile       string
	Role, AuthMount string
	TTL             time.Duration
}

// vaultResponse has the fields of all responses that are read.
type vaultResponse struct {
	status int
	Errors []string `json:"errors"`
	Auth   struct {
		Token string `json:"client_token"`
	} `json:"auth"`
	Data struct {
		Certificate string   `json:"certificate"`
		Issuer      string   `json:"issuing_ca"`
		Chain       []string `json:"ca_chain"`
	} `json:"data"`
}

// Check implements Checker. It sends the signing endpoint no CSR, so it needs no further permission: Vault authorizes a request before it validates it.
func (v Vault) Check(ctx context.Context) error {
	client, token, err := v.login(ctx)
	if err != nil {
		return err
	}
	if r, err := v.post(ctx, client, v.Path, token, map[string]any{}); r.status != http.StatusBadRequest {
		return err
	}
	return nil
}

func (v Vault) login(ctx context.Context) (client *http.Client, token string, err error) {
	if client, err = v.client(); err != nil {
		return nil, "", fmt.Errorf("read Vault's CA file: %w", err)
	}
	if token, err = v.token(ctx, client); err != nil {
		return nil, "", fmt.Errorf("log in to Vault: %w", err)
	}
	return client, token, nil
}

// Sign implements Signer.
func (v Vault) Sign(ctx context.Context, csrDER []byte) ([]byte, error) {
	client, token, err := v.login(ctx)
	if err != nil {
		return nil, err
	}
	// Peers' clocks may be behind. The time counts towards the half-life, at which the certificate is renewed.
	backdate := min(model.CertificateSkew, v.TTL/10)
	request := map[string]any{
		"csr": string(EncodeCSR(csrDER)), "use_csr_values": true, "format": "pem", "ttl": v.TTL.String(), "not_before_duration": backdate.String(),
	}
	r, err := v.post(ctx, client, v.Path, token, request)
	if strings.Contains(strings.Join(r.Errors, " "), "notBefore") {
		// Vault does not backdate beyond the start of a new issuer.
		delete(request, "not_before_duration")
		r, err = v.post(ctx, client, v.Path, token, request)
	}
	if err != nil {
		return nil, fmt.Errorf("request a certificate from Vault: %w", err)
	}
	return []byte(strings.Join(append([]string{r.Data.Certificate, r.Data.Issuer}, r.Data.Chain...), "\n")), nil
}

// EncodeCSR returns a certificate request as PEM.
func EncodeCSR(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})
}

func (v Vault) client() (*http.Client, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if v.CAFile != "" {
		text, err := userfile.Text(v.CAFile)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = pemtext.Pool(text); config.RootCAs.Equal(x509.NewCertPool()) {
			return nil, fmt.Errorf("%s has no PEM certificate", v.CAFile)
		}
	}
	return &http.Client{
		Timeout: 20 * time.Second,
		Transport: &http.Transport{
			TLSClientConfig: config, Proxy: connect.ForRequest, DisableKeepAlives: true,
			DialContext: new(connect.Dialer).DialContext,
		},
		// A standby server may redirect to the active one, once. The token must not travel in plain text.
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if len(via) > 1 || next.URL.Scheme != "https" {
				return http.ErrUseLastResponse
			}
			return nil
		},
	}, nil
}

func (v Vault) token(ctx context.Context, client *http.Client) (string, error) {
	text, err := userfile.Text(v.TokenFile)
	if err != nil {
		return "", err
	}
	words := strings.Fields(text)
	switch {
	case len(words) != 1:
		return "", fmt.Errorf("%s must contain one token and nothing else", v.TokenFile)
	case v.Role == "":
		return words[0], nil
	}
	r, err := v.post(ctx, client, "auth/"+strings.Trim(v.AuthMount, "/")+"/login", "", map[string]any{"role": v.Role, "jwt": words[0]})
	return r.Auth.Token, err
}

func (v Vault) post(ctx context.Context, client *http.Client, path, token string, fields map[string]any) (out vaultResponse, err error) {
	body, err := json.Marshal(fields)
	if err != nil {
		return out, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(v.Address, "/")+"/v1/"+strings.Trim(path, "/"), bytes.NewReader(body))
	if err != nil {
		return out, err
	}
	for name, value := range map[string]string{"Content-Type": "application/json", "X-Vault-Request": "true", "X-Vault-Token": token, "X-Vault-Namespace": v.Namespace} {
		if value != "" {
			req.Header.Set(name, value)
		}
	}
	resp, err := client.Do(req)
	if err != nil {
		return out, err
	}
	defer func() { _ = resp.Body.Close() }()
	out.status = resp.StatusCode
	err = json.NewDecoder(io.LimitReader(resp.Body, MaxText)).Decode(&out)
	switch {
	case resp.StatusCode != http.StatusOK:
		return out, fmt.Errorf("%s responded with %.400s", req.URL, strings.Join(strings.Fields(strings.Join(append([]string{resp.Status}, out.Errors...), ": ")), " "))
	case err != nil:
		return out, fmt.Errorf("the response of %s is not JSON of at most %d bytes: %w", req.URL, MaxText, err)
	}
	return out, nil
}
