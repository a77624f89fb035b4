package foreign

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/spiffetls/tlsconfig"

	"github.com/hanse-mesh/hanse/api/policy"
)

const (
	fetchTimeout = 10 * time.Second
	maxRedirects = 3
)

// fetch requests the bundle. go-spiffe's client is not used: it ignores the status, reads without a limit, and follows redirects to plain HTTP.
func (h Held) fetch(ctx context.Context) (Bundle, error) {
	config, err := h.tlsConfig()
	if err != nil {
		return Bundle{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, h.Source.Endpoint.URL, nil)
	if err != nil {
		return Bundle{}, err
	}
	transport := &http.Transport{TLSClientConfig: config, Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, TLSHandshakeTimeout: fetchTimeout}
	response, err := (&http.Client{Transport: transport, Timeout: fetchTimeout, CheckRedirect: checkRedirect}).Do(request)
	if err != nil {
		return Bundle{}, stable(err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return Bundle{}, fmt.Errorf("it responds with status %d", response.StatusCode)
	}
	data, err := io.ReadAll(io.LimitReader(response.Body, maxBytes+1))
	switch {
	case err != nil:
		return Bundle{}, stable(err)
	case len(data) > maxBytes:
		return Bundle{}, fmt.Errorf("its response has more than %d bytes", maxBytes)
	}
	return parseJSON(h.Source.TrustDomain, data)
}

func checkRedirect(r *http.Request, via []*http.Request) error {
	switch {
	case r.URL.Scheme != "https" || r.URL.User != nil:
		return errors.New("it redirects to a URL that is not https, or has credentials")
	case len(via) > maxRedirects:
		return fmt.Errorf("it redirects more than %d times", maxRedirects)
	}
	return nil
}

func (h Held) tlsConfig() (*tls.Config, error) {
	e := h.Source.Endpoint
	if e.Profile == policy.ProfileWeb {
		config := &tls.Config{}
		if e.Roots != "" {
			config.RootCAs = x509.NewCertPool()
			config.RootCAs.AppendCertsFromPEM([]byte(strings.ReplaceAll(e.Roots, byteOrderMark, "")))
		}
		return config, nil
	}
	id, badID := spiffeid.FromString(e.SPIFFEID)
	roots, badRoots := h.endpointRoots()
	return tlsconfig.TLSClientConfig(x509bundle.FromX509Authorities(id.TrustDomain(), certificates(roots)), tlsconfig.AuthorizeID(id)), cmp.Or(badID, badRoots)
}

// stable removes times and local ports from an error, because the agent publishes every change of its text.
func stable(err error) error {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return fmt.Errorf("the DNS lookup of %s failed", e.Name)
	}
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return fmt.Errorf("it does not respond within %s", fetchTimeout)
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](err); ok && e.Reason == x509.Expired {
		return errors.New("its certificate or root has expired, or is not valid yet")
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return errors.New("its certificate is from an unknown CA: update spec.bundle (https_spiffe) or spec.endpoint.roots (https_web)")
	}
	if e, ok := errors.AsType[*net.OpError](err); ok {
		return e.Err
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}
