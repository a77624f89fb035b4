// Package webhook owns the admission webhook that injects sidecars and warns of policies without effect: its HTTPS server, its certificate, and what it reads from the API server.
//
// Active and standby agents serve it alike, so injection uses nothing of the site's state.
package webhook

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	discoveryclient "k8s.io/client-go/kubernetes/typed/discovery/v1"
	networkingclient "k8s.io/client-go/kubernetes/typed/networking/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// Name is that of the chart's MutatingWebhookConfiguration and Service, and of the Secret with the certificate.
	Name = "hanse-webhook"
	// maxReview bounds a request, in bytes. The API server accepts objects of 3 MiB.
	maxReview = 4 << 20
	// linger is the time for which a terminating agent still responds, until the API servers use the other one.
	linger = 3 * time.Second
	// labelPodSecurity has the Pod Security level that a namespace enforces.
	labelPodSecurity = "pod-security.kubernetes.io/enforce"
)

var errNoPodWatch = errors.New("sidecar injection requires the chart value agent.watchPods: true")

// Client is the part of client-go's Clientset that a Server needs.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	DiscoveryV1() discoveryclient.DiscoveryV1Interface
	NetworkingV1() networkingclient.NetworkingV1Interface
}

// Config holds the settings and dependencies of a Server. All fields are required.
type Config struct {
	Cluster  model.ClusterName
	Settings inject.Settings
	// WatchesPods is false if the agent may not see pods, so that it would not know their sidecars.
	WatchesPods bool
	Client      Client
	Objects     dynamic.Interface
	// Namespace is that of the agents.
	Namespace string
	Clock     clock.Clock
}

// Server is the webhook. Its methods are safe for concurrent use.
type Server struct {
	cfg Config
	// cluster is nil until it has been read once.
	cluster atomic.Pointer[cluster]
	scope   atomic.Pointer[Scope]
	preview atomic.Pointer[Preview]
}

// New returns a Server that does nothing until Run.
func New(cfg Config) *Server { return &Server{cfg: cfg} }

// Ready reports whether the server can respond to the API server.
func (s *Server) Ready() bool { return s.cluster.Load() != nil }

// Run serves until shortly after ctx ends.
func (s *Server) Run(ctx context.Context, to *problems.Source, l net.Listener) error {
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	config := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if c := s.cluster.Load(); c != nil {
			return &c.certificate, nil
		}
		return nil, errors.New("the webhook has no certificate yet")
	}}
	return run.Group(ctx,
		func(context.Context) error {
			return process.ServeHTTP(serving, tls.NewListener(l, config), http.HandlerFunc(s.serve), func(server *http.Server) { server.ReadTimeout = requestTimeout })
		},
		func(ctx context.Context) error {
			defer stop()
			_ = reconcile.Run(ctx, to, s.refresh, reconcile.Options{Resync: refreshInterval, MinRetry: 250 * time.Millisecond, Timeout: requestTimeout})
			if s.Ready() {
				return clock.Sleep(serving, s.cfg.Clock, linger)
			}
			return ctx.Err()
		},
	)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	path, authenticated := s.belowSecretPath(r)
	if authenticated && path == scopePath {
		s.serveScope(w, r)
		return
	}
	if authenticated && path == previewPath {
		s.servePreview(w, r)
		return
	}
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxReview)).Decode(&review); err != nil || review.Request == nil {
		http.Error(w, "the request is not an AdmissionReview", http.StatusBadRequest)
		return
	}
	admit := s.admit
	switch kind := review.Request.Kind; {
	case kind.Group == policy.ObjectGroup && authenticated:
		admit = s.warn
	case kind.Group == policy.ObjectGroup:
		admit = withholdPreview
	case kind.Kind == "Namespace":
		admit = s.admitNamespace
	}
	response, err := admit(r.Context(), review.Request)
	if err != nil {
		response = &admissionv1.AdmissionResponse{Result: &metav1.Status{Code: http.StatusForbidden, Reason: metav1.StatusReasonForbidden, Message: err.Error()}}
	}
	response.UID = review.Request.UID
	process.WriteJSON(w, admissionv1.AdmissionReview{TypeMeta: review.TypeMeta, Response: response})
}

// admit returns the response for a new pod, or the reason to deny it. The webhook's selectors have decided that its labels ask for a sidecar.
func (s *Server) admit(ctx context.Context, request *admissionv1.AdmissionRequest) (*admissionv1.AdmissionResponse, error) {
	var pod corev1.Pod
	if err := json.Unmarshal(request.Object.Raw, &pod); err != nil {
		return nil, fmt.Errorf("read the pod: %w", err)
	}
	config, err := s.configFor(ctx, request.Namespace)
	if err != nil {
		return nil, err
	}
	response := &admissionv1.AdmissionResponse{Allowed: true}
	// Like the namespace, its LimitRanges may come from the same manifest as the pod, so they are not cached. The API
	// server enforces them itself, so a failure to read them need not deny the pod.
	if ranges, err := s.cfg.Client.CoreV1().LimitRanges(request.Namespace).List(ctx, metav1.ListOptions{}); err != nil {
		response.Warnings = []string{"the Hanse sidecar may not fit the namespace's LimitRanges: " + err.Error()}
	} else {
		config.LimitRanges = ranges.Items
	}
	result, err := inject.Pod(&pod, config)
	switch {
	case err != nil:
		return nil, err
	case result.Skipped != "":
		response.Warnings = []string{"the pod gets no Hanse sidecar: " + result.Skipped}
		result.Patch = inject.MarkSkipped(&pod, result.Skipped)
	case !s.cfg.WatchesPods:
		return nil, errNoPodWatch
	}
	if len(result.Patch) > 0 {
		response.PatchType = new(admissionv1.PatchTypeJSONPatch)
		response.Patch, err = json.Marshal(result.Patch)
	}
	return response, err
}

// configFor reads the namespace for each pod: a cache would miss the labels of one that the same manifest has just created.
func (s *Server) configFor(ctx context.Context, name string) (inject.Config, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	namespace, err := s.cfg.Client.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return inject.Config{}, fmt.Errorf("read the labels of namespace %s: %w", name, err)
	}
	return s.configOf(namespace), nil
}

// configOf returns the settings for the pods of a namespace, except its LimitRanges.
func (s *Server) configOf(namespace *corev1.Namespace) inject.Config {
	c := s.cluster.Load()
	return inject.Config{
		Settings:      s.cfg.Settings,
		Version:       process.Version,
		Namespace:     namespace.Name,
		PodSecurity:   namespace.Labels[labelPodSecurity],
		IstioSettings: namespace.Labels[inject.LabelIstioSettings] == "true",
		ServiceCIDRs:  c.serviceCIDRs,
		Agent:         c.agent,
	}
}
