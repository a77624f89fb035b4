package install

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/pods"
	"github.com/hanse-mesh/hanse/federation/node"
)

const (
	// recordSecret holds what 'hanse install' has decided for this cluster. It is a Secret because chart values can contain credentials.
	recordSecret = "hanse-install"
	recordKey    = "record.json"
	// nodeTokenSecret holds what each federation node needs for its first start, under its pod's name.
	nodeTokenSecret = "hanse-server-join"
)

// Survey holds the facts about a cluster that 'hanse install' needs besides Found.
type Survey struct {
	// ID is the UID of the namespace kube-system, which identifies the cluster.
	ID string
	// Region is the region label of a Kubernetes node; empty if there is none, or nodes may not be listed.
	Region string
	// Volumes is whether there are claims of federation nodes.
	Volumes bool
}

// Survey reads it.
func (i *Installer) Survey(ctx context.Context) (s Survey, _ error) {
	system, err := i.get(ctx, "Namespace", "", metav1.NamespaceSystem)
	if err != nil {
		return s, err
	}
	if system != nil {
		s.ID = string(system.GetUID())
	}
	const regionLabel = "topology.kubernetes.io/region"
	nodes, err := i.of("Node", "").List(ctx, metav1.ListOptions{LabelSelector: regionLabel, Limit: 1})
	if err != nil && !apierrors.IsForbidden(err) {
		return s, fmt.Errorf("list nodes: %w", err)
	}
	if err == nil && len(nodes.Items) > 0 {
		s.Region = nodes.Items[0].GetLabels()[regionLabel]
	}
	claims, err := i.nodeClaims(ctx)
	s.Volumes = len(claims) > 0
	return s, err
}

// SaveRecord stores a text that Look returns as Found.Record.
func (i *Installer) SaveRecord(ctx context.Context, text []byte) error {
	return i.writeSecret(ctx, recordSecret, map[string]string{recordKey: string(text)})
}

// NodeJoin is the input with which a node joins. Either field may be empty.
type NodeJoin struct {
	Token string
	// Reset is an order for node.Reset.
	Reset string
}

// SetNodeTokens replaces the tokens of the federation nodes, by their numbers. Without tokens, it deletes their Secret,
// and waits until that is gone.
func (i *Installer) SetNodeTokens(ctx context.Context, tokens map[int]NodeJoin) error {
	if len(tokens) == 0 {
		return i.vacate(ctx, Step{Kind: "Secret", Namespace: helm.Namespace, Name: nodeTokenSecret})
	}
	return i.writeSecret(ctx, nodeTokenSecret, byPod(tokens))
}

func byPod(tokens map[int]NodeJoin) map[string]string {
	out := map[string]string{}
	for n, join := range tokens {
		out[pods.NodePod(n)] = join.Token
		out[pods.NodePod(n)+node.ResetSuffix] = join.Reset
	}
	maps.DeleteFunc(out, func(_, text string) bool { return text == "" })
	return out
}

// JoinSecrets returns the manifests of the namespace, and of the Secrets with which the nodes and the agent join.
func JoinSecrets(values map[string]any, tokens map[int]string, clusterToken string) (text []byte, _ error) {
	nodeTokens := map[int]NodeJoin{}
	for n, token := range tokens {
		nodeTokens[n] = NodeJoin{Token: token}
	}
	for _, o := range []*unstructured.Unstructured{
		namespace(values),
		secret(nodeTokenSecret, byPod(nodeTokens)),
		secret(tokenSecret, map[string]string{"token": clusterToken}),
	} {
		unstructured.RemoveNestedField(o.Object, "metadata", "labels", labelManagedBy)
		manifest, err := yaml.Marshal(o.Object)
		if err != nil {
			return nil, err
		}
		text = append(append(text, "---\n"...), manifest...)
	}
	return text, nil
}

func (i *Installer) writeSecret(ctx context.Context, name string, values map[string]string) error {
	return i.ensure(ctx, secretStep(name, values))
}

// WithNodeTokens adds the Secret that SetNodeTokens has written to a plan, so that Wait restores it.
func (p Plan) WithNodeTokens(tokens map[int]NodeJoin) Plan {
	if len(tokens) == 0 {
		return p
	}
	return Plan{Steps: append([]Step{secretStep(nodeTokenSecret, byPod(tokens))}, p.Steps...)}
}

func secretStep(name string, values map[string]string) Step {
	return Step{Action: Keep, Kind: "Secret", Namespace: helm.Namespace, Name: name, object: secret(name, values)}
}

// secret returns a Secret that is not part of the chart. It has another manager's label, so that no plan removes it as stale.
func secret(name string, values map[string]string) *unstructured.Unstructured {
	data := map[string]any{}
	for key, value := range values {
		data[key] = base64.StdEncoding.EncodeToString([]byte(value))
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "Secret", "data": data,
		"metadata": map[string]any{"name": name, "namespace": helm.Namespace, "labels": map[string]any{labelName: helm.Release, labelManagedBy: recordSecret}},
	}}
}
