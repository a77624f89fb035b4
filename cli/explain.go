package cli

import (
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/gateway/explain"
	"github.com/hanse-mesh/hanse/internal/process"
)

// explainLong is the help on how to read an explanation, shared by both commands that print one.
const explainLong = `
The output starts with where requests go now and, if something blocks them, how to fix it. Its sections are:

  PERMISSION  The ExportRule that exports the service, the clients that its servers accept, the identities that
              the servers may present and, if you specify a port, its rate limits.
  ENDPOINTS   The endpoints configured in the proxy's Envoy. Requests go to the first priority, split by group
              weight; a later priority is used only when the earlier ones are down. The reasons are listed
              under each: readiness, this cluster's probes, other clusters' probes, drains, the failover order, and
              capacity that is ramping up.
  WHAT IF     What would change if a single condition were different.
  IN FORCE    Whether the proxy's Envoy has acknowledged this configuration.`

func newExplainCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var from string
	cmd := &cobra.Command{
		Use:   "explain CLUSTER[/PROXY] NAMESPACE/NAME[:PORT]|URL",
		Short: "Explain how a client's requests to a service are routed, and why",
		Long: `Explains how requests to a service are routed, as seen by the client's agent. CLUSTER/PROXY selects the client
workload's proxy; CLUSTER alone means any client in that cluster. PROXY may be the name of a pod or Deployment. NAME
is that of a service, or POD.CLUSTER.SERVICE for one pod of a headless Service. PORT is a name or a number. With a URL,
it follows a GET request through the cluster's ingress to each backend.
` + explainLong + `

FOUND BY HANSE CHECK lists the findings that affect these requests; run 'hanse check' for their remedies.

If the federation is unreachable, query the cluster's agent directly with 'hanse agent explain'.`,
		Example: "  hanse explain eu/web-1 shop/payments\n  hanse explain eu shop/payments:http -o json\n  hanse explain eu https://shop.example.org/cart",
		Args:    twoArgs("the client as CLUSTER or CLUSTER/PROXY, and the service as NAMESPACE/NAME[:PORT] or a URL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, proxy, _ := strings.Cut(args[0], "/")
			if strings.Contains(args[1], "://") {
				return explainURL(cmd, opts, &out, cluster, args[1], from)
			}
			if from != "" {
				return process.UsageError("--client applies only to a URL")
			}
			e, err := explainService(cmd, opts, cluster, proxy, args[1])
			if err != nil {
				return err
			}
			return out.Print(cmd, e, func(w io.Writer) { printExplanation(w, e) })
		},
	}
	cmd.Flags().StringVar(&from, "client", "", "with a URL, the client's IP address (default: one that no policy names)")
	out.Bind(cmd)
	return cmd
}

func explainService(cmd *cobra.Command, opts *client.Options, cluster, proxy, service string) (e rest.Explanation, err error) {
	query, err := explainQuery(proxy, service)
	if err != nil {
		return e, err
	}
	query.Set("cluster", cluster)
	c, err := opts.Client()
	if err == nil {
		err = client.Into(&e)(c.API().Explain(cmd.Context(), nil, withQuery(query)))
	}
	return e, err
}

func newAgentExplainCommand() *cobra.Command {
	var out output.Output
	var agentDir string
	cmd := &cobra.Command{
		Use:   "explain [PROXY] NAMESPACE/NAME[:PORT]",
		Short: "Explain how this cluster's requests to a service are routed (run on the agent's host)",
		Long: `Explains how requests to a service are routed, as seen by this cluster's agent. It works even if the
federation is unreachable. PROXY selects the client workload's proxy; omit it for any client in the cluster.
` + explainLong,
		Example: "  hanse agent explain web-1 shop/payments\n  hanse agent explain shop/payments:http -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return process.UsageError("%s needs the service as NAMESPACE/NAME[:PORT], optionally preceded by the client's proxy", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			proxy := ""
			if len(args) == 2 {
				proxy = args[0]
			}
			query, err := explainQuery(proxy, args[len(args)-1])
			if err != nil {
				return err
			}
			var e explain.Explanation
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodGet, "/v1/explain?"+query.Encode(), nil, &e); err != nil {
				return err
			}
			return out.Print(cmd, e, func(w io.Writer) { printExplanation(w, rest.Explanation{Explanation: e}) })
		},
	}
	bindAgentDir(cmd, &agentDir)
	out.Bind(cmd)
	return cmd
}

func twoArgs(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 2 {
			return process.UsageError("%s needs two arguments: %s", cmd.CommandPath(), what)
		}
		return nil
	}
}

// explainQuery returns the query parameters for a proxy and a service NAMESPACE/NAME[:PORT]. A pod's DNS name can
// stand for NAMESPACE/NAME.
func explainQuery(proxy, service string) (url.Values, error) {
	name, port, _ := strings.Cut(service, ":")
	host, inClusterSet := strings.CutSuffix(name, ".svc."+model.ClusterSetDomain)
	if pod, namespace, _ := strings.CutLast(host, "."); inClusterSet && strings.Count(pod, ".") == 2 {
		name = namespace + "/" + pod
	}
	if namespace, rest, ok := strings.Cut(name, "/"); !ok || namespace == "" || rest == "" {
		return nil, process.UsageError("service %q is not NAMESPACE/NAME[:PORT], for example shop/payments:http", service)
	}
	q := url.Values{"service": {name}}
	if proxy != "" {
		q.Set("proxy", proxy)
	}
	if port != "" {
		q.Set("port", port)
	}
	return q, nil
}
