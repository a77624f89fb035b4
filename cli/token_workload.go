package cli

import (
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newTokenWorkloadCommand() *cobra.Command {
	var req site.WorkloadTokenRequest
	var out output.Output
	var agentDir, ingress string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "workload",
		Short: "Create a token for a VM cluster's workloads or gateways (run on the agent's host)",
		Long: `The cluster's agent creates workload tokens through its admin socket, even if the federation is
unreachable. The token determines the holder's namespace and service account, and the services that it may register.`,
		Example: `  hanse token create workload --namespace shop --service-account cart --service cart
  hanse token create workload --gateway
  hanse token create workload --ingress shop/public`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := out.CheckShownOnce(); err != nil {
				return err
			}
			if cmd.Flags().Changed("ingress") {
				if err := forIngress(&req, ingress); err != nil {
					return err
				}
			}
			req.TTL = ttl.String()
			var made site.WorkloadTokenAnswer
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPost, "/v1/workload-tokens", req, &made); err != nil {
				return err
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "workload token %s, valid for %s and %d use(s); it is shown only once\nuse it with: hanse proxy --token TOKEN\n", made.ID, ttl, req.Uses)
			return out.Print(cmd, made, func(w io.Writer) { fmt.Fprintln(w, made.Text) })
		},
	}
	f := cmd.Flags()
	bindAgentDir(cmd, &agentDir)
	f.StringVar(&req.Namespace, "namespace", "", "namespace of the workload")
	f.StringVar(&req.ServiceAccount, "service-account", "", "service account: the workload's identity in its namespace")
	f.StringSliceVar(&req.Services, "service", nil, "services that the holder may register ('*' means any in the namespace; omit for a client-only workload)")
	f.BoolVar(&req.Gateway, "gateway", false, "create a token for an east-west gateway")
	f.StringVar(&ingress, "ingress", "", "create a token for the proxies of this Gateway, as NAMESPACE/NAME")
	f.IntVar(&req.Uses, "uses", 1, "number of workloads that may enroll with the token")
	f.DurationVar(&ttl, "ttl", time.Hour, "lifetime of the token")
	out.Bind(cmd)
	return cmd
}

// forIngress requests the identity of a Gateway's proxies, which is all that they need to serve it.
func forIngress(req *site.WorkloadTokenRequest, text string) error {
	if req.Gateway || req.Namespace != "" || req.ServiceAccount != "" || len(req.Services) > 0 {
		return process.UsageError("--ingress cannot be combined with --gateway, --namespace, --service-account or --service: the Gateway determines the identity")
	}
	gateway, err := model.ParseGateway(text)
	if err != nil {
		return process.UsageError("--ingress: %w", err)
	}
	req.Namespace, req.ServiceAccount = gateway.Namespace, model.IngressAccount(gateway.Name)
	return nil
}
