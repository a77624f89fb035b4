package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/textfile"
)

// injectOptions holds the flags of "hanse inject".
type injectOptions struct {
	files documentFiles
	// join has the flags that decide the chart's values.
	join           clusterJoin
	capture, agent string
	serviceCIDRs   []string
	istioSettings  bool
}

// NewInjectCommand returns 'hanse inject'.
func NewInjectCommand() *cobra.Command {
	var o injectOptions
	cmd := &cobra.Command{
		Use:   "inject",
		Short: "Print Kubernetes manifests with sidecars added",
		Long: `Makes the change of the injection webhook, for clusters that allow no webhook. It adds a sidecar to every Pod,
Deployment, ReplicaSet, ReplicationController, StatefulSet, DaemonSet, Job and CronJob in the files, also within Lists,
and replaces any sidecar already injected. Other documents are printed unchanged. Changed documents lose their comments.

It contacts neither the cluster nor the federation: pass the --values and --proxy-image of 'hanse cluster join'. If a
workload cannot have a sidecar, nothing is printed.`,
		Example: `  kubectl kustomize shop | hanse inject -f - | kubectl apply -f -
  helm template shop ./shop | hanse inject --capture node -f - > shop-meshed.yaml`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.run(cmd) },
	}
	f := cmd.Flags()
	o.files.bindNames(cmd)
	f.StringVar(&o.join.values, "values", "", "YAML file with the Helm chart values of the cluster; flags take precedence")
	f.StringVar(&o.join.proxyImage, "proxy-image", "", "hanse image with Envoy (default: the image for this version)")
	f.StringVar(&o.capture, "capture", "", "who writes the pods' nftables rules: init (an init container) or node (the DaemonSet) (default: the value injection.capture)")
	f.StringSliceVar(&o.serviceCIDRs, "service-cidr", nil, "range of the cluster's Service addresses, needed only if it is not a private one (repeatable)")
	f.StringVar(&o.agent, "agent", "", "IP:7710 of the Service hanse-agent, needed only for pods with dnsPolicy Default or None")
	f.BoolVar(&o.istioSettings, "istio-settings", false, "honor Istio's opt-outs and excluded ports on the pods")
	return cmd
}

// config takes the settings from the chart, as the agents do.
func (o *injectOptions) config() (inject.Config, error) {
	c := inject.Config{Version: process.Version, ServiceCIDRs: o.serviceCIDRs, Agent: o.agent, Replace: true}
	c.IstioSettings = o.istioSettings
	if err := new(capture.Scope).AddIncluded(strings.Join(o.serviceCIDRs, ",")); err != nil {
		return c, fmt.Errorf("--service-cidr: %w", err)
	}
	if _, err := netip.ParseAddrPort(o.agent); o.agent != "" && err != nil {
		return c, fmt.Errorf("--agent %q is not IP:port", o.agent)
	}
	values, err := o.join.chartValues()
	if err != nil {
		return c, err
	}
	settings, err := helm.Injection(values)
	if err != nil {
		return c, err
	}
	if err := json.Unmarshal(settings, &c.Settings); err != nil {
		return c, fmt.Errorf("--values: injection: %w", err)
	}
	c.Capture = cmp.Or(inject.Capture(o.capture), c.Capture)
	if c.Capture != inject.CaptureInit && c.Capture != inject.CaptureNode {
		return c, fmt.Errorf("specify --capture init, or --capture node for namespaces whose Pod Security level is baseline or restricted; %q is neither", c.Capture)
	}
	return c, nil
}

func (o *injectOptions) run(cmd *cobra.Command) error {
	if len(o.files.names) == 0 {
		return process.UsageError("%s needs -f FILE (or -f - for standard input)", cmd.CommandPath())
	}
	config, err := o.config()
	if err != nil {
		return process.UsageError("%w", err)
	}
	out := manifests{config: config}
	unread, err := o.files.eachText(cmd.InOrStdin(), func(_, text string) error { return out.read(text) })
	if err != nil {
		return process.UsageError("%w", err)
	}
	warn(cmd, unread)
	if out.injected == 0 {
		out.warnings = append(out.warnings, "no workload got a sidecar")
	}
	warn(cmd, out.warnings)
	return out.print(cmd.OutOrStdout())
}

// manifests collects the output of "hanse inject", so that a failure prints none.
type manifests struct {
	config    inject.Config
	documents []string
	// hasYAML is false while all documents are JSON.
	hasYAML  bool
	injected int
	warnings []string
}

func (m *manifests) read(text string) error {
	for document, err := range textfile.Documents(text) {
		if err != nil {
			return err
		}
		if err := m.add(document); err != nil {
			return err
		}
	}
	return nil
}

func (m *manifests) add(document textfile.Document) error {
	outcome, err := inject.Manifest(document.Content, m.config)
	if item, ok := errors.AsType[*inject.ManifestError](err); ok && len(item.Path) > 0 {
		return fmt.Errorf("line %d: %s: %w", document.Line(item.Path...), textfile.PathText(item.Path), err)
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", document.Line(), err)
	}
	m.injected, m.warnings = m.injected+outcome.Injected, append(m.warnings, outcome.Skipped...)
	text := []byte(document.Text)
	isJSON := json.Valid(text)
	m.hasYAML = m.hasYAML || !isJSON
	switch {
	case outcome.Injected > 0 && isJSON:
		text, err = json.MarshalIndent(document.Content, "", "  ")
	// A YAML directive is not valid behind another document.
	case outcome.Injected > 0 || bytes.HasPrefix(text, []byte("%")):
		text, err = output.YAML(document.Content)
	}
	m.documents = append(m.documents, string(text))
	return err
}

func (m *manifests) print(w io.Writer) error {
	var out strings.Builder
	for _, text := range m.documents {
		if m.hasYAML && !strings.HasPrefix(text, "---") {
			out.WriteString("---\n")
		}
		// In YAML, further line breaks may belong to the last value.
		out.WriteString(strings.TrimSuffix(strings.TrimLeft(text, "\n"), "\n") + "\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}
