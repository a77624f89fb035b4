package proxy

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/process"
)

const (
	// defaultPodAgent is the agent's address for pods: the chart's Service.
	defaultPodAgent = "hanse-agent." + model.SystemNamespace + ".svc:7710"
	// maxTokenFile is the maximum size of a service-account token, in bytes.
	maxTokenFile = 16 << 10
)

// inPod reports whether the proxy enrols with its pod's service-account token.
func (o *proxyOptions) inPod() bool { return o.accountToken != "" }

// validateProof checks the flags for the token with which the proxy enrols.
func (o *proxyOptions) validateProof() error {
	switch {
	case o.token != "" && o.tokenFile != "":
		return process.UsageError("--token (HANSE_TOKEN) and --token-file (HANSE_TOKEN_FILE) are mutually exclusive")
	case len(o.probes) > 0 && !o.isSidecar():
		return process.UsageError("--probes requires --capture and --service-account-token")
	case !o.inPod() && o.siteRoots != "":
		return process.UsageError("--site-roots is for pods and requires --service-account-token")
	case !o.inPod():
		return nil
	case o.token != "" || o.tokenFile != "":
		return process.UsageError("--service-account-token cannot be combined with --token or --token-file: a pod needs no workload token")
	case o.siteRoots == "":
		return process.UsageError("--site-roots is not set: specify the file with the cluster's root certificates, " +
			"which the agent publishes in the ConfigMap hanse-roots")
	}
	return nil
}

// nameByPod names the workload after the pod in the token, as the agent does.
func (o *proxyOptions) nameByPod() error {
	text, err := readTokenFile(o.accountToken)
	if err != nil {
		return err
	}
	namespace, pod, err := podOfToken(text)
	if err != nil {
		return process.UsageError("--service-account-token %s: %w", o.accountToken, err)
	}
	o.name = model.PodWorkloadID(namespace, pod)
	return nil
}

// egressRegistration returns the registration of an egress. One in hanse-system serves all namespaces, any other its own.
func (o *proxyOptions) egressRegistration(namespace string) (*model.WorkloadEgress, error) {
	if o.gateway || o.service != "" || len(o.ports) > 0 || len(o.upstreams) > 0 || o.vips || o.openHTTP != "" {
		return nil, process.UsageError("--egress cannot be combined with --gateway, --service, --port, --upstream, --vips or --open-http: an egress gateway only forwards traffic")
	}
	if _, err := netip.ParseAddr(o.egressBind); err != nil {
		return nil, process.UsageError("--egress-listen %q is not an IP address: specify one without a port, for example ::", o.egressBind)
	}
	e := &model.WorkloadEgress{Bind: o.egressBind}
	if namespace != model.SystemNamespace {
		e.Namespace = namespace
	}
	return e, nil
}

func readTokenFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("--service-account-token: %w", err)
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxTokenFile+1))
	if err != nil {
		return "", fmt.Errorf("--service-account-token: %w", err)
	}
	if len(data) > maxTokenFile {
		return "", fmt.Errorf("--service-account-token %s exceeds %d bytes: it is not a service account token", path, maxTokenFile)
	}
	return strings.TrimSpace(string(data)), nil
}

// podOfToken returns the pod that a service-account token names. It does not verify the token: the agent does, at the API server.
func podOfToken(text string) (namespace, pod string, err error) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return "", "", errors.New("not a service account token: project one with audience " + model.TokenAudience)
	}
	claims, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil {
		return "", "", fmt.Errorf("not a service account token: %w", err)
	}
	var said struct {
		Kubernetes struct {
			Namespace string `json:"namespace"`
			Pod       struct {
				Name string `json:"name"`
			} `json:"pod"`
		} `json:"kubernetes.io"`
	}
	if err := json.Unmarshal(claims, &said); err != nil {
		return "", "", fmt.Errorf("not a service account token: %w", err)
	}
	if said.Kubernetes.Namespace == "" || said.Kubernetes.Pod.Name == "" {
		return "", "", errors.New("the token is not bound to a pod: use a projected service account token")
	}
	return said.Kubernetes.Namespace, said.Kubernetes.Pod.Name, nil
}

// isSidecar reports whether the proxy captures a pod's traffic.
func (o *proxyOptions) isSidecar() bool { return o.capture != "" && o.inPod() }
