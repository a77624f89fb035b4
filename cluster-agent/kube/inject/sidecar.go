package inject

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// ProxyContainer is the name of the sidecar.
const ProxyContainer = "hanse-proxy"

const (
	identityVolume, identityDir = "hanse-identity", "/var/run/hanse/identity"
	dataVolume, dataDir         = "hanse-data", "/var/lib/hanse"
	// rootsConfigMap has the site's root certificates as rootsFile. The agent keeps one in every namespace.
	rootsConfigMap, rootsFile = "hanse-roots", "roots.pem"
	// noEnv keeps both containers from reading the variables that Kubernetes derives from Services named hanse-*. To turn enableServiceLinks off would
	// change the application's environment too.
	noEnv = "--no-env"
)

// containers returns the init containers that a pod gets, in their order.
func (c Config) containers(pod *corev1.Pod, annotations map[string]string, probes string) ([]corev1.Container, error) {
	scope, err := capture.ScopeOf(annotations)
	if err != nil {
		return nil, err
	}
	resources, forRules, err := c.resources(pod)
	if err != nil {
		return nil, err
	}
	args, err := c.proxyArgs(pod, probes)
	if err != nil {
		return nil, err
	}
	proxy := c.proxy(args, resources)
	limited := c.PodSecurity == "baseline" || c.PodSecurity == "restricted"
	switch {
	case c.Capture == CaptureNode, c.Capture == CaptureAuto && limited:
		// A postStart hook would be faster, but blocks the kubelet before it reports the pod's address, which the agent verifies. The threshold is high
		// because a restart does not help a proxy that waits for the agent or the DaemonSet, and its back-off would delay the pod.
		proxy.StartupProbe = ownProbe(capture.StartupPath, 1, 3600)
		return []corev1.Container{proxy}, nil
	case limited:
		return nil, fmt.Errorf("namespace %s enforces the Pod Security level %s, which forbids the init container that captures traffic: "+
			"set the chart value injection.capture to %s, which installs a DaemonSet for such namespaces", c.Namespace, c.PodSecurity, CaptureAuto)
	}
	return []corev1.Container{proxy, c.rules(scope, forRules)}, nil
}

func (c Config) proxyArgs(pod *corev1.Pod, probes string) ([]string, error) {
	args := []string{
		"proxy", noEnv, "--capture", "--service-account-token=" + identityDir + "/token", "--site-roots=" + identityDir + "/" + rootsFile,
		"--address=$(POD_IP)", "--pod-ips=$(POD_IPS)", fmt.Sprint("--health-listen=:", capture.HealthPort), "--concurrency=1",
	}
	if policy := pod.Spec.DNSPolicy; policy == corev1.DNSDefault || policy == corev1.DNSNone {
		if c.Agent == "" {
			return nil, fmt.Errorf("with dnsPolicy %s the sidecar cannot resolve the agent's name, and the address of the Service hanse-agent is not known", policy)
		}
		args = append(args, "--agent="+c.Agent)
	}
	if pod.Annotations[AnnotationClientCertificates] != "" {
		args = append(args, "--tls-dir="+identityDir+"/"+certificatesDir)
	}
	if probes != "" {
		args = append(args, probesFlag+probes)
	}
	return append(args, c.Args...), nil
}

// container returns what both containers have in common, which is valid under the Pod Security level restricted.
func (c Config) container(name string, args []string, resources corev1.ResourceRequirements) corev1.Container {
	return corev1.Container{
		Name: name, Image: c.Image, ImagePullPolicy: c.PullPolicy, Args: args, Resources: resources,
		Env:                      []corev1.EnvVar{fieldVariable("POD_IPS", "status.podIPs")},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext: &corev1.SecurityContext{
			RunAsUser: c.User, RunAsGroup: new(int64(capture.Group)), RunAsNonRoot: new(true),
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities:   &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
	}
}

// rules returns the init container that writes the nftables rules. It also waits for the sidecar, because a startup probe would cost the pod another
// second. Only root keeps an added capability.
func (c Config) rules(scope capture.Scope, resources corev1.ResourceRequirements) corev1.Container {
	out := c.container(capture.InitContainer, slices.Concat([]string{"capture", "pod", noEnv, "--wait", "--pod-ips=$(POD_IPS)"}, scope.Args()), resources)
	s := out.SecurityContext
	s.RunAsUser, s.RunAsGroup, s.RunAsNonRoot = new(int64(0)), new(int64(0)), new(false)
	s.Capabilities.Add = []corev1.Capability{"NET_ADMIN"}
	return out
}

// RulesTrial returns that container for a pod without a sidecar, where it exits once the rules are written.
func (s Settings) RulesTrial() corev1.Container {
	out := Config{Settings: s}.rules(capture.Scope{}, corev1.ResourceRequirements{})
	out.Args = slices.DeleteFunc(out.Args, func(arg string) bool { return arg == "--wait" })
	return out
}

// proxy returns the native sidecar, which Kubernetes starts before the application and stops after it.
func (c Config) proxy(args []string, resources corev1.ResourceRequirements) corev1.Container {
	out := c.container(ProxyContainer, args, resources)
	out.RestartPolicy = new(corev1.ContainerRestartPolicyAlways)
	// The proxy's heap is mostly constant, and every pod pays for its headroom.
	out.Env = append(out.Env, fieldVariable("POD_IP", "status.podIP"), corev1.EnvVar{Name: "GOGC", Value: "25"})
	out.Ports = []corev1.ContainerPort{{Name: "hanse-health", ContainerPort: capture.HealthPort, Protocol: corev1.ProtocolTCP}}
	out.VolumeMounts = []corev1.VolumeMount{{Name: dataVolume, MountPath: dataDir}, {Name: identityVolume, MountPath: identityDir, ReadOnly: true}}
	out.ReadinessProbe = ownProbe("/readyz", 5, 2)
	out.LivenessProbe = ownProbe("/healthz", 20, 6)
	return out
}

func ownProbe(path string, period, failures int32) *corev1.Probe {
	return &corev1.Probe{ProbeHandler: corev1.ProbeHandler{HTTPGet: healthRequest(path)}, PeriodSeconds: period, TimeoutSeconds: 5, FailureThreshold: failures}
}

func healthRequest(path string) *corev1.HTTPGetAction {
	return &corev1.HTTPGetAction{Path: path, Port: intstr.FromInt32(capture.HealthPort), Scheme: corev1.URISchemeHTTP}
}

func fieldVariable(name, field string) corev1.EnvVar {
	return corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: field}}}
}

// volumes returns the sidecar's volumes. They keep the default modes, so that the proxy needs no fsGroup, which would change the application's files.
func volumes(certificates []corev1.VolumeProjection) []corev1.Volume {
	return []corev1.Volume{
		// In memory, the private key never reaches the node's disk, and cluster autoscalers still evict the pod.
		{Name: dataVolume, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{Medium: corev1.StorageMediumMemory}}},
		{Name: identityVolume, VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: append([]corev1.VolumeProjection{
			{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Audience: model.TokenAudience, ExpirationSeconds: new(int64(3600)), Path: "token"}},
			{ConfigMap: &corev1.ConfigMapProjection{
				LocalObjectReference: corev1.LocalObjectReference{Name: rootsConfigMap}, Items: []corev1.KeyToPath{{Key: rootsFile, Path: rootsFile}},
			}},
		}, certificates...)}}},
	}
}
