package plan

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
)

// Cluster is a Kubernetes cluster under test, with the settings of its planned or existing installation.
type Cluster struct {
	Name     string   `json:"name"`
	Platform Platform `json:"platform,omitempty"`
	Pools    []Pool   `json:"pools"`

	// agent is the agents' pod, whose image and security context the test's pods share.
	agent     corev1.PodSpec
	agentMeta metav1.ObjectMeta
	// unplaced names the workloads that fit no node.
	unplaced []string
	// injection is nil without the webhook.
	injection *inject.Settings
	// gateway is the gateways' Service; nil without gateways.
	gateway *corev1.Service
	egress  bool
	// privileged is set if test pods stand in for the capture DaemonSet.
	privileged bool
}

// ErrNoAgent is the error for objects that are no installation of Hanse.
var ErrNoAgent = errors.New("there is no Deployment hanse-agent")

// NewCluster reads the settings from an installation's workloads and Services.
func NewCluster(nodes []corev1.Node, objects []*unstructured.Unstructured) (*Cluster, error) {
	c := &Cluster{Platform: PlatformOf(nodes), Pools: Pools(nodes)}
	for _, o := range objects {
		if err := c.read(o, nodes); err != nil {
			return nil, fmt.Errorf("read %s %s: %w", o.GetKind(), o.GetName(), err)
		}
	}
	if len(c.agent.Containers) == 0 {
		return nil, ErrNoAgent
	}
	c.Name, _ = c.flag("--cluster=")
	for _, v := range c.agent.Containers[0].Env {
		if v.Name != "HANSE_INJECTION" {
			continue
		}
		if err := json.Unmarshal([]byte(v.Value), &c.injection); err != nil {
			return nil, fmt.Errorf("read the agent's %s: %w", v.Name, err)
		}
	}
	return c, nil
}

func (c *Cluster) read(o *unstructured.Unstructured, nodes []corev1.Node) error {
	if o.GetKind() == "Service" && o.GetName() == "hanse-gateway" {
		return runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &c.gateway)
	}
	fields, isWorkload, _ := unstructured.NestedMap(o.Object, "spec", "template")
	var template corev1.PodTemplateSpec
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &template); err != nil || !isWorkload {
		return err
	}
	if len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n corev1.Node) bool { return fits(template.Spec, n) }) {
		c.unplaced = append(c.unplaced, o.GetName())
	}
	if c.egress = c.egress || o.GetName() == "hanse-egress"; o.GetName() == "hanse-agent" {
		c.agent, c.agentMeta = template.Spec, template.ObjectMeta
	}
	return nil
}

// PullSecrets names the Secrets in Hanse's namespace that the test's pods need.
func (c *Cluster) PullSecrets() []corev1.LocalObjectReference { return c.agent.ImagePullSecrets }

// flag returns the rest of the agent's first argument with a prefix.
func (c *Cluster) flag(prefix string) (string, bool) {
	for _, arg := range c.agent.Containers[0].Args {
		if value, ok := strings.CutPrefix(arg, prefix); ok {
			return value, true
		}
	}
	return "", false
}

// webhookPort is 0 unless the webhook is in the pod network.
func (c *Cluster) webhookPort() int32 {
	if c.agent.HostNetwork {
		return 0
	}
	ports := c.agent.Containers[0].Ports
	if at := slices.IndexFunc(ports, func(p corev1.ContainerPort) bool { return p.Name == "webhook" }); at >= 0 {
		return ports[at].ContainerPort
	}
	return 0
}
