package cli

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	restapi "github.com/hanse-mesh/hanse/api/client"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

// agentSocket is the flag by which a command goes to a site's agent instead of the federation.
type agentSocket struct {
	dir   string
	given bool
}

// bindSocket adds the flag. It counts on the command line only: HANSE_DATA_DIR may be set for another process of the machine.
func (s *agentSocket) bindSocket(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.dir, "data-dir", "", "use the agent's admin socket in this data directory instead of the federation")
	markAgentDir(cmd)
	// Arguments are checked before the environment is applied.
	check := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		s.given = cmd.Flags().Changed("data-dir")
		return check(cmd, args)
	}
}

func (s *agentSocket) atSocket() bool { return s.given }

// revoker revokes workloads and workload tokens.
type revoker struct {
	agentSocket
	yes, dryRun bool
	out         output.Output
}

func newWorkloadRevokeCommand(opts *client.Options) *cobra.Command {
	var r revoker
	var token string
	var force bool
	cmd := &cobra.Command{
		Use:   "revoke [CLUSTER/NAME]",
		Short: "Revoke a workload's enrollment and certificates in all clusters",
		Long: `Revokes the workload's enrollment, removes its endpoint, and makes all clusters reject its certificates, both in TLS
handshakes and for HTTP requests on open connections. Other workloads with the same service account keep working. The
workload can return with a new token, or as a new pod.

Envoy cannot close the connections of a single peer. So all connections to the ports that the workload's cluster can
access, and to the services of its service account, are drained and closed within a minute. TCP clients and HTTP streams
(WebSocket, gRPC) must reconnect. The command shows how many TCP connections that affects at most, and asks for
confirmation unless you pass --yes.

The command waits for all agents and proxies. If one of them may still accept the certificates, it names that one and
exits with code 7. The revocation stays recorded.

Revoking through the federation requires the admin role and a quorum, and is recorded in the audit log. With --data-dir,
the command uses the agent's admin socket, and the revocation reaches other clusters even without a quorum. The agent
cannot confirm that, so the command names them and exits with 7.`,
		Example: `  hanse workload revoke eu/web-2 --dry-run
  hanse workload revoke --token 3f9c1e7a52b04d68 --yes
  hanse workload revoke eu/web-2 --yes --data-dir /var/lib/hanse/agent`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 || (len(args) == 1) == (token != "") {
				return process.UsageError("specify either one CLUSTER/NAME, for example eu/web-2, or --token")
			}
			return nil
		},
		ValidArgsFunction: completeNames(opts, model.KindWorkload),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			req := rest.NewRevocation{Force: force}
			if len(args) == 1 {
				req.Cluster, req.Workload, err = cutWorkload(args[0])
			} else if req.Token, req.Enrolled = token, true; !model.IsWorkloadTokenID(token) {
				err = process.UsageError("--token takes the ID of a workload token, not the token itself: see 'hanse token list'")
			}
			if err != nil {
				return err
			}
			return r.run(cmd, opts, req)
		},
	}
	f := cmd.Flags()
	f.StringVar(&token, "token", "", "revoke the workload token with this ID, and every workload that it has enrolled")
	f.BoolVar(&force, "force", false, "revoke the name even if the agent has no record of it, as after a restore")
	f.BoolVarP(&r.yes, "yes", "y", false, "skip the confirmation prompt")
	f.BoolVar(&r.dryRun, "dry-run", false, "show what would be revoked; do not change anything")
	r.bindSocket(cmd)
	r.out.Bind(cmd)
	return cmd
}

func (r *revoker) run(cmd *cobra.Command, opts *client.Options, req rest.NewRevocation) error {
	if !r.yes && !r.dryRun {
		tried, err := r.send(cmd, opts, req, true)
		if err == nil && len(tried.Workloads) > 0 {
			err = output.Confirm(cmd, fmt.Sprintf("This revokes %s in cluster %s. %s", model.Few(tried.Workloads, 10), tried.Cluster, sessionsText(tried)), req.Workload+req.Token)
		}
		if err != nil {
			return err
		}
	}
	done, err := r.send(cmd, opts, req, r.dryRun)
	if err != nil {
		return err
	}
	names := revokedNames(done, req)
	defer warn(cmd, done.Warnings)
	err = r.out.PrintNamed(cmd, done, names, func(w io.Writer) { printRevoked(w, done, names) })
	if err != nil || r.dryRun || len(done.Pending) == 0 {
		return err
	}
	return process.WithCode(process.ExitDifferences, fmt.Errorf(
		"the revocation is recorded, but may not be in force at %s: run the command again to check",
		strings.Map(output.Printable, model.Few(done.Pending, 10))))
}

func (r *revoker) send(cmd *cobra.Command, opts *client.Options, req rest.NewRevocation, dryRun bool) (done model.Revoked, err error) {
	if r.atSocket() {
		q := model.RevokeRequest{Cluster: model.ClusterName(req.Cluster), Workload: req.Workload, Token: req.Token, Enrolled: req.Enrolled, Force: req.Force, DryRun: dryRun}
		err = client.CallAdmin(cmd.Context(), "agent", r.dir, http.MethodPost, "/v1/revocations", q, &done)
		return done, err
	}
	c, err := opts.Client()
	if err != nil {
		return done, err
	}
	params := &restapi.RevokeWorkloadsParams{DryRun: dryRun}
	err = client.Into(&done)(c.API().RevokeWorkloadsWithBody(cmd.Context(), params, client.JSON, client.Body(req)))
	if process.CodeOf(err) == process.ExitUnavailable {
		err = fmt.Errorf("%w; without the federation, run this command with --data-dir where the agent runs", err)
	}
	return done, err
}

func revokedNames(done model.Revoked, req rest.NewRevocation) (names []string) {
	for _, w := range done.Workloads {
		names = append(names, "workload/"+string(done.Cluster)+"/"+w)
	}
	if req.Token != "" {
		return append(names, "token/"+req.Token)
	}
	if names == nil {
		return []string{"workload/" + string(done.Cluster) + "/" + req.Workload}
	}
	return names
}

// leftOpen names the connections that no Envoy can attribute to a revoked workload.
const leftOpen = "Stop its machine or pod to also end its plain text and Workload API connections, and those to it that were opened without an agent or by a route that is gone."

func printRevoked(w io.Writer, done model.Revoked, names []string) {
	result := "revoked"
	switch {
	case !done.Changed:
		result = "was already revoked"
	case done.DryRun:
		result = "would be revoked (dry run: nothing is written)"
	}
	for _, name := range names {
		output.Row(w, name+" "+result)
	}
	if len(done.Workloads) > 0 {
		output.Row(w, sessionsText(done))
		output.Row(w, leftOpen)
	}
}

func sessionsText(r model.Revoked) string {
	const streams = " HTTP streams from and to the workload are closed within a minute, with other clients' streams at the same ports."
	if r.Sessions == 0 {
		return "No affected TCP connections are known to be open." + streams
	}
	return fmt.Sprintf("Up to %s, including those of other clients, will be closed within a minute.", count(int(r.Sessions), "open TCP connection")) + streams
}

// warn prints warnings, which may hold the text of an agent.
func warn(cmd *cobra.Command, warnings []string) {
	for _, text := range warnings {
		_, _ = fmt.Fprintln(cmd.ErrOrStderr(), "warning: "+strings.Map(output.Printable, text))
	}
}
