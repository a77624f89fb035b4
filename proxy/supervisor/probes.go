package supervisor

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"sync"

	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/proxy/health"
)

// Probes is the value of --probes.
type Probes capture.Probes

// Type implements pflag.Value.
func (*Probes) Type() string { return "json" }

func (*Probes) String() string { return "" }

// Set parses and validates the flag.
func (f *Probes) Set(text string) error {
	if err := json.Unmarshal([]byte(text), f); err != nil {
		return err
	}
	for name, p := range *f {
		if p.Port == 0 || probers[p.Kind] == nil {
			return fmt.Errorf("kubelet probe %s needs a port, and a kind of http, https, tcp or grpc", name)
		}
	}
	return nil
}

// probers make the request of each kind of probe to a host and port, for a request of the kubelet.
var probers = map[capture.ProbeKind]func(kubelet *http.Request, target string, p capture.Probe) error{
	capture.ProbeHTTP:  probeHTTP,
	capture.ProbeHTTPS: probeHTTP,
	capture.ProbeTCP: func(kubelet *http.Request, target string, _ capture.Probe) error {
		return health.Check(kubelet.Context(), health.Spec{Kind: health.TCP, Target: target})
	},
	capture.ProbeGRPC: func(kubelet *http.Request, target string, p capture.Probe) error {
		return health.Check(kubelet.Context(), health.Spec{Kind: health.GRPC, Target: target, Service: p.Service})
	},
}

// probeHandler serves the rewritten probes and hooks of a pod. Anybody who reaches the pod can request them, so a response is only a status, and the
// cause of a failure goes to the log. The timeout is the kubelet's, which closes its connection.
type probeHandler struct {
	probes  Probes
	address string
	logger  *slog.Logger
	// failing has the names of the probes whose last request failed.
	failing sync.Map
}

func (h *probeHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	p, defined := h.probes[name]
	if !defined {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	err := probers[p.Kind](r, net.JoinHostPort(h.address, strconv.Itoa(int(p.Port))), p)
	if err == nil {
		h.failing.Delete(name)
		return
	}
	if p.Hook {
		h.logger.Warn("a lifecycle hook of the application failed", "error", err)
		// The kubelet ignores the status of a hook: only a broken connection is a failure.
		panic(http.ErrAbortHandler)
	}
	if _, logged := h.failing.Swap(name, true); !logged {
		h.logger.Info("a kubelet probe of the application fails", "probe", name, "error", err)
	}
	status := failedStatus(http.StatusServiceUnavailable)
	errors.As(err, &status)
	w.WriteHeader(int(status))
}

// failedStatus is an HTTP status with which a probe fails.
type failedStatus int

func (s failedStatus) Error() string { return "status " + strconv.Itoa(int(s)) }

// probeClient behaves as the kubelet's: it verifies no certificate, reuses no connection, and follows ten redirects within the host.
var probeClient = &http.Client{
	Transport: &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, //nolint:gosec // The application's certificate is not for the pod's address.
		DisableKeepAlives: true, DisableCompression: true, ForceAttemptHTTP2: true, MaxResponseHeaderBytes: 1 << 20,
	},
	CheckRedirect: func(next *http.Request, earlier []*http.Request) error {
		switch {
		case next.URL.Hostname() != earlier[0].URL.Hostname():
			return http.ErrUseLastResponse
		case len(earlier) >= 10:
			return errors.New("too many redirects")
		}
		return nil
	},
}

func probeHTTP(kubelet *http.Request, target string, p capture.Probe) error {
	request, err := probeRequest(kubelet.Context(), target, p, kubelet.UserAgent())
	if err != nil {
		return err
	}
	response, err := probeClient.Do(request)
	if p.Hook && errors.Is(err, http.ErrSchemeMismatch) {
		// The kubelet repeats such a hook in plain text, without credentials.
		request.URL.Scheme = string(capture.ProbeHTTP)
		request.Header.Del("Authorization")
		response, err = probeClient.Do(request)
	}
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if !p.Hook && response.StatusCode >= http.StatusBadRequest {
		return failedStatus(response.StatusCode)
	}
	// The kubelet reads this much, so a response that stalls or breaks within it fails.
	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, 10<<10))
	if p.Hook {
		return nil
	}
	return err
}

func probeRequest(ctx context.Context, target string, p capture.Probe, userAgent string) (*http.Request, error) {
	address, err := url.Parse(p.Path)
	if err != nil {
		address = &url.URL{Path: p.Path}
	}
	address.Scheme, address.Host = string(p.Kind), target
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address.String(), nil)
	if err != nil {
		return nil, err
	}
	for name, values := range p.Headers {
		for _, value := range values {
			request.Header.Add(name, value)
		}
	}
	for name, value := range map[string]string{"User-Agent": userAgent, "Accept": "*/*"} {
		if request.Header.Values(name) == nil {
			request.Header.Set(name, value)
		}
	}
	if request.Header.Get("Accept") == "" {
		request.Header.Del("Accept")
	}
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	return request, nil
}
