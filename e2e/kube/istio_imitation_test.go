//go:build e2ekube

package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/template"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/e2e/kube/images"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// This file is an IMITATION of Istio, which shares no code with 'hanse convert'. It injects real Envoys, and configures
// them through files. It follows PeerAuthentications without a selector, ISTIO_MUTUAL, and rules about principals.

const (
	istioRoot = "istio-system"
	// istioSidecar is the label of the pods to which Istio's automatic mTLS applies.
	istioSidecar = "security.istio.io/tlsMode"
)

// istioCalls has the namespace that the proxies of each namespace send requests to.
var istioCalls = map[string]string{istioRoot: "web", "web": "shop", "shop": "bank", "bank": ""}

type imitatedIstio struct {
	*stage
	// dir has a directory for the proxies of each namespace, and mu guards them.
	dir   string
	mu    sync.Mutex
	files *template.Template
}

func (s *stage) imitateIstio(t *testing.T) *imitatedIstio {
	files, err := template.ParseFiles("testdata/istio/envoy.yaml.tmpl")
	must(t, err)
	i := &imitatedIstio{stage: s, dir: filepath.Join(world.lab.Dir, "istio"), files: files}
	root := fixture.SelfSigned(fixture.Root("cluster.local"))
	roots, _ := root.PEM()
	for name := range istioCalls {
		cert, key := root.Issue(fixture.Leaf("spiffe://cluster.local/ns/" + name + "/sa/" + name)).PEM()
		must(t, os.MkdirAll(filepath.Join(i.dir, name), 0o755),
			i.write(name, "root.pem", roots), i.write(name, "cert.pem", cert), i.write(name, "key.pem", key))
	}
	i.defineKinds(t)
	i.serveInjection(t)
	s.await(t, func() error { return i.push(s.ctx) })
	var pushing sync.WaitGroup
	t.Cleanup(pushing.Wait)
	pushing.Go(func() {
		for ctx := t.Context(); ctx.Err() == nil; suite.Sleep(ctx, 500*time.Millisecond) {
			if err := i.push(ctx); err != nil && ctx.Err() == nil {
				t.Log("the imitated istiod:", err)
			}
		}
	})
	return i
}

func (i *imitatedIstio) defineKinds(t *testing.T) {
	for kind, name := range map[string]string{
		"Gateway":             "gateways.networking.istio.io",
		"VirtualService":      "virtualservices.networking.istio.io",
		"DestinationRule":     "destinationrules.networking.istio.io",
		"PeerAuthentication":  "peerauthentications.security.istio.io",
		"AuthorizationPolicy": "authorizationpolicies.security.istio.io",
	} {
		plural, group, _ := strings.Cut(name, ".")
		i.run(t, fmt.Sprintf(`---
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: %s},
 spec: {group: %s, scope: Namespaced, names: {kind: %s, plural: %s, categories: [istio-io]},
  versions: [{name: v1, served: true, storage: true,
   schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`,
			name, group, kind, plural))
	}
}

// istioProxy has the fields of the container of a sidecar or gateway.
const istioProxy = `name: istio-proxy, image: "` + lab.HanseImage + `", securityContext: {runAsUser: 1337},
  command: [envoy, -c, /istio/bootstrap.yaml, --concurrency, "1", --disable-hot-restart, --drain-strategy, immediate],
  volumeMounts: [{name: istio, mountPath: /istio}], resources: {requests: {cpu: 50m}},
  startupProbe: {tcpSocket: {port: 15006}, periodSeconds: 1, failureThreshold: 120}`

// istioPatch adds a sidecar to a pod. As in Istio, that drains its inbound connections when the pod terminates.
const istioPatch = `
- {op: add, path: /metadata/labels/security.istio.io~1tlsMode, value: istio}
- {op: add, path: /spec/volumes/-, value: {name: usr, hostPath: {path: /usr}}}
- {op: add, path: /spec/volumes/-, value: {name: istio, hostPath: {path: %q}}}
- {op: add, path: /spec/containers/0/lifecycle, value: {preStop: {exec: {
  command: [curl, -XPOST, "http://127.0.0.1:15000/drain_listeners?inboundonly&graceful&skip_exit"]}}}}
- {op: add, path: /spec/initContainers, value: [{name: istio-init, image: "` + images.Client + `",
  securityContext: {capabilities: {add: [NET_ADMIN]}}, volumeMounts: [{name: usr, mountPath: /usr, readOnly: true}],
  command: [/usr/sbin/nft, "add table ip istio;
    add chain ip istio inbound { type nat hook prerouting priority -100; };
    add chain ip istio outbound { type nat hook output priority -100; };
    add rule ip istio inbound tcp dport 8080 redirect to :15006;
    add rule ip istio outbound tcp dport 80 redirect to :15001"]},
  {restartPolicy: Always, ` + istioProxy + `}]}`

func (i *imitatedIstio) serveInjection(t *testing.T) {
	webhook, err := i.first.ServeWebhook(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if json.NewDecoder(r.Body).Decode(&review) == nil {
			patch, err := yaml.YAMLToJSON(fmt.Appendf(nil, istioPatch, filepath.Join(i.dir, review.Request.Namespace)))
			review.Response = &admissionv1.AdmissionResponse{
				UID:       review.Request.UID,
				Allowed:   err == nil,
				Patch:     patch,
				PatchType: new(admissionv1.PatchTypeJSONPatch),
			}
		}
		_ = json.NewEncoder(w).Encode(review)
	}))
	must(t, err)
	t.Cleanup(func() { _ = webhook.Close() })
	i.run(t, fmt.Sprintf(`---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration,
 metadata: {name: istio-sidecar-injector}, webhooks: [{name: sidecar.istio.test, clientConfig: {url: %q, caBundle: %s},
  namespaceSelector: {matchLabels: {istio-injection: enabled}}, sideEffects: None, admissionReviewVersions: [v1],
  objectSelector: {matchExpressions: [{key: sidecar.istio.io/inject, operator: NotIn, values: ["false"]}]},
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}]}`,
		webhook.URL, brief(webhook.CABundle)))
}

// gateway returns the Deployment of the ingress gateway.
func (i *imitatedIstio) gateway() string {
	return manifest("apps/v1", "Deployment", "istio-ingressgateway", fmt.Sprintf(`spec: {
  selector: {matchLabels: {istio: ingressgateway}}, template: {metadata: {labels: {istio: ingressgateway}},
  spec: {containers: [{%s}], volumes: [{name: istio, hostPath: {path: %q}}]}}}`,
		istioProxy, filepath.Join(i.dir, istioRoot)))
}

// istioObject has the fields that are imitated, of all kinds.
type istioObject struct {
	Metadata struct{ Namespace string }
	Spec     struct {
		MTLS          struct{ Mode string }
		TrafficPolicy struct{ TLS struct{ Mode string } }
		Action        string
		Rules         []istioRule
	}
}

type istioRule struct {
	From []struct {
		Source struct{ Principals, NotPrincipals []string }
	}
	// When has only conditions on source.principal.
	When []struct{ Values []string }
}

// principals returns the rule as entries of a list of Envoy's RBAC principals.
func (r istioRule) principals() (out string) {
	oneOf := func(names []string) string {
		pattern := "spiffe://(" + strings.ReplaceAll(strings.Join(names, "|"), "*", ".+") + ")"
		return fmt.Sprintf("{authenticated: {principal_name: {safe_regex: {regex: %q}}}}", pattern)
	}
	for _, from := range r.From {
		all := []string{"{not_id: " + oneOf(from.Source.NotPrincipals) + "}"}
		if len(from.Source.Principals) > 0 {
			all = append(all, oneOf(from.Source.Principals))
		}
		for _, when := range r.When {
			all = append(all, oneOf(when.Values))
		}
		out += "{and_ids: {ids: [" + strings.Join(all, ", ") + "]}}, "
	}
	return out
}

// istioSettings is the data of the templates.
type istioSettings struct {
	Strict bool
	// Rules has the principals of each action.
	Rules map[string]string
	// Next tells for the address of each ready pod of the called service whether it gets mTLS.
	Next map[string]bool
}

func istioSettingsOf(namespace string, objects []istioObject, pods []corev1.Pod) istioSettings {
	s := istioSettings{Rules: map[string]string{}, Next: map[string]bool{}}
	modes := map[string]string{}
	always := false
	for _, o := range objects {
		at := o.Metadata.Namespace
		modes[at] = cmp.Or(modes[at], o.Spec.MTLS.Mode)
		always = always || at == istioCalls[namespace] && o.Spec.TrafficPolicy.TLS.Mode == "ISTIO_MUTUAL"
		for _, r := range o.Spec.Rules {
			if at == namespace {
				s.Rules[cmp.Or(o.Spec.Action, "ALLOW")] += r.principals()
			}
		}
	}
	s.Strict = cmp.Or(modes[namespace], modes[istioRoot]) == "STRICT"
	ready := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	for _, p := range pods {
		serving := p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, ready)
		if serving && p.Labels["app"] == istioCalls[namespace] {
			s.Next[p.Status.PodIP] = always || p.Labels[istioSidecar] == "istio"
		}
	}
	return s
}

// push brings the files of all proxies up to date.
func (i *imitatedIstio) push(ctx context.Context) error {
	i.mu.Lock()
	defer i.mu.Unlock()
	var objects []istioObject
	for _, path := range []string{
		"security.istio.io/v1/peerauthentications", "security.istio.io/v1/authorizationpolicies",
		"networking.istio.io/v1/destinationrules",
	} {
		var list struct{ Items []istioObject }
		text, err := i.first.Kube.Discovery().RESTClient().Get().AbsPath("/apis", path).DoRaw(ctx)
		if err = cmp.Or(err, json.Unmarshal(text, &list)); err != nil {
			return err
		}
		objects = append(objects, list.Items...)
	}
	pods, err := i.first.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{LabelSelector: "app"})
	if err != nil {
		return err
	}
	for namespace := range istioCalls {
		settings := istioSettingsOf(namespace, objects, pods.Items)
		for _, name := range []string{"clusters.yaml", "listeners.yaml", "bootstrap.yaml"} {
			var text bytes.Buffer
			err = errors.Join(err, i.files.ExecuteTemplate(&text, name, settings))
			err = errors.Join(err, i.write(namespace, name, text.Bytes()))
		}
	}
	return err
}

// write replaces a file that has changed by a rename, which is what Envoy watches for.
func (i *imitatedIstio) write(namespace, name string, content []byte) error {
	file := filepath.Join(i.dir, namespace, name)
	if old, _ := os.ReadFile(file); bytes.Equal(old, content) {
		return nil
	}
	return cmp.Or(os.WriteFile(file+".new", content, 0o644), os.Rename(file+".new", file))
}
