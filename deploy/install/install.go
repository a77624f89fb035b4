// Package install owns what an operator's machine does to a Kubernetes cluster to have it join a federation, and to have it leave: it
// looks, checks rights, plans, applies on the server's side, waits, and takes away. It touches nothing that is not labelled as its own,
// except for the definitions of the Multi-Cluster Services API and one block of CoreDNS's configuration.
package install

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/version"
	"k8s.io/client-go/dynamic"
	authorizationclient "k8s.io/client-go/kubernetes/typed/authorization/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// Manager is the field manager of what is applied here, and the value of the label app.kubernetes.io/managed-by on it.
const Manager = "hanse-join"

const (
	labelManagedBy = "app.kubernetes.io/managed-by"
	labelName      = "app.kubernetes.io/name"
	labelComponent = "app.kubernetes.io/component"
	agentName      = "hanse-agent"
	identitySecret = "hanse-agent-identity"
	tokenSecret    = "hanse-join"
	// membership is the key of identitySecret that is there once the agent has joined.
	membership = "member.json"
)

// Clock makes the pauses between two looks.
type Clock interface {
	After(d time.Duration) <-chan time.Time
}

// Client is what an Installer needs of client-go's Clientset.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	AuthorizationV1() authorizationclient.AuthorizationV1Interface
}

// Config is what an Installer needs. Say is told what happens, a line at a time.
type Config struct {
	Objects dynamic.Interface
	Cluster Client
	Clock   Clock
	Say     func(format string, args ...any)
	// Brief omits the line for each object that is written or removed, and causes of delay that pass by themselves.
	Brief bool
}

// Installer changes one cluster. It reads every object again for each step, so that what was interrupted is repeated.
type Installer struct {
	Config
	// proven is the last image that has passed ProveProxy.
	proven string
}

// New makes an Installer.
func New(c Config) *Installer { return &Installer{Config: c} }

// Found is what a cluster has before anything is done.
type Found struct {
	// Version of Kubernetes, for example "v1.36.3".
	Version string
	// APIs beyond what every supported cluster has, as helm.Options takes them.
	APIs []string
	// Manager is who installed the agent that is there: Manager, "Helm", somebody else, or empty if there is none.
	Manager string
	// Cluster and Region are what that agent was told.
	Cluster, Region string
	// WebhookListen is its --webhook-listen; empty for the default.
	WebhookListen string
	// Keys is whether the agent has an identity's keys, Admitted whether it has joined with them at some time, Token whether it has a join token,
	// which may be good no more.
	Keys, Admitted, Token bool
	// Record is the text from SaveRecord; empty in a cluster that 'hanse install' does not manage.
	Record string
}

// Look reads what the cluster is and has.
func (i *Installer) Look(ctx context.Context) (Found, error) {
	var f Found
	var err error
	if f.Version, err = i.version(ctx); err != nil {
		return f, err
	}
	if f.APIs, err = i.served(ctx); err != nil {
		return f, err
	}
	// Who lacks one right lacks several: they are named together.
	if err := i.check(ctx, toLook(f)); err != nil {
		return f, err
	}
	record, err := i.secretValue(ctx, recordSecret, recordKey)
	if err != nil {
		return f, err
	}
	f.Record = string(record)
	agent, err := i.get(ctx, "Deployment", helm.Namespace, agentName)
	// With a record, the keys count also if somebody has deleted the Deployment: the cluster must not be replaced.
	if err != nil || agent == nil && f.Record == "" {
		return f, err
	}
	if agent != nil {
		f.Manager = cmp.Or(agent.GetLabels()[labelManagedBy], "somebody")
		f.Cluster, f.Region = argument(agent, "--cluster="), argument(agent, "--region=")
		f.WebhookListen = cmp.Or(argument(agent, "--webhook-listen="), variable(agent, "HANSE_WEBHOOK_LISTEN"))
	}
	joinToken, err := i.get(ctx, "Secret", helm.Namespace, tokenSecret)
	if err != nil {
		return f, err
	}
	identity, err := i.get(ctx, "Secret", helm.Namespace, identitySecret)
	if err != nil {
		return f, err
	}
	f.Token = joinToken != nil && !terminating(joinToken)
	f.Keys = identity != nil
	if f.Keys {
		_, f.Admitted, _ = unstructured.NestedString(identity.Object, "data", membership)
	}
	return f, nil
}

// DefaultWebhookPort sets the webhook's port in chart values that have none. A new installation gets the kubelet's, the only unprivileged one that the
// firewalls of private GKE clusters admit. An older one keeps the chart's, which its own firewall rules may name.
func (f Found) DefaultWebhookPort(values map[string]any) {
	const kubeletPort = 10250
	_, set, _ := unstructured.NestedFieldNoCopy(values, "injection", "port")
	if !set && !usesHostNetwork(values) && (f.Manager == "" || f.WebhookListen == fmt.Sprint(":", kubeletPort)) {
		_ = unstructured.SetNestedField(values, float64(kubeletPort), "injection", "port") // The chart's schema reports values of the wrong type.
	}
}

// usesHostNetwork reports whether chart values put the agents into the host's network.
func usesHostNetwork(values map[string]any) bool {
	set, _, _ := unstructured.NestedBool(values, "agent", "hostNetwork")
	return set
}

func (i *Installer) version(ctx context.Context) (string, error) {
	data, err := i.Cluster.CoreV1().RESTClient().Get().AbsPath("/version").Do(ctx).Raw()
	if apierrors.IsUnauthorized(err) {
		return "", fmt.Errorf("the API server rejects your credentials: log in again, or check the user in the kubeconfig: %w", err)
	}
	if err != nil {
		return "", fmt.Errorf("get the API server's version: %w", err)
	}
	var v version.Info
	if err := json.Unmarshal(data, &v); err != nil || v.GitVersion == "" {
		return "", errors.New("the server is not a Kubernetes API server: check its address in the kubeconfig")
	}
	// Some providers add words of their own behind the version.
	number, _, _ := strings.Cut(v.GitVersion, "-")
	number, _, _ = strings.Cut(number, "+")
	return number, nil
}

// served returns those of optionalAPIs that the API server has.
func (i *Installer) served(ctx context.Context) (out []string, _ error) {
	for _, api := range optionalAPIs {
		group := path.Dir(api)
		data, err := i.Cluster.CoreV1().RESTClient().Get().AbsPath("/apis/" + group).Do(ctx).Raw()
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("query the API server for %s: %w", group, err)
		}
		var list metav1.APIResourceList
		if err := json.Unmarshal(data, &list); err != nil {
			return nil, fmt.Errorf("read the API server's resources of %s: %w", group, err)
		}
		if slices.ContainsFunc(list.APIResources, func(r metav1.APIResource) bool { return r.Kind == path.Base(api) }) {
			out = append(out, api)
		}
	}
	return out, nil
}

// get reads an object; one that is not there is nil.
func (i *Installer) get(ctx context.Context, kind, namespace, name string) (*unstructured.Unstructured, error) {
	out, err := i.of(kind, namespace).Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read %s %s: %w", kind, name, err)
	}
	return out, nil
}

// argument is what stands behind a flag of the object's first container.
func argument(o *unstructured.Unstructured, flag string) string {
	containers, _, _ := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	for _, c := range containers {
		fields, _ := c.(map[string]any)
		args, _, _ := unstructured.NestedStringSlice(fields, "args")
		for _, a := range args {
			if value, ok := strings.CutPrefix(a, flag); ok {
				return value
			}
		}
	}
	return ""
}

// variable returns an environment variable of the object's first container.
func variable(o *unstructured.Unstructured, name string) string {
	env, _ := containerOf(o)["env"].([]any)
	for _, e := range env {
		if fields, _ := e.(map[string]any); fields["name"] == name {
			value, _ := fields["value"].(string)
			return value
		}
	}
	return ""
}
