package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	restapi "github.com/hanse-mesh/hanse/api/client"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newWorkloadCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{Use: "workload", Short: "Manage workloads"}
	remove := deleteOne(opts, &deleteOptions{}, model.KindWorkload)
	remove.Use, remove.Example = "deregister CLUSTER/NAME", "  hanse workload deregister eu/ledger-1\n  hanse workload deregister eu/ledger-1 --dry-run"
	remove.Short = "Deregister a workload that has no proxy"
	remove.Long = `Reverts 'hanse workload register'; traffic goes elsewhere immediately. A workload registered by a proxy is deregistered
when that proxy stops (see 'hanse proxy drain').

Also use this command to remove a workload that 'hanse check' reports as workload-lost, if its machine is permanently
gone.`
	cmd.AddCommand(
		listCommand(opts, "workloads", "List the workloads of all clusters",
			"  hanse workload list\n  hanse workload list --where cluster=eu"),
		newWorkloadRegisterCommand(opts), remove, newWorkloadRevokeCommand(opts),
	)
	return cmd
}

// registerOptions holds the flags of "workload register".
type registerOptions struct {
	registration model.Registration
	locality     string
	ports        []string
	dryRun       bool
	out          output.Output
}

func newWorkloadRegisterCommand(opts *client.Options) *cobra.Command {
	var o registerOptions
	cmd := &cobra.Command{
		Use:   "register CLUSTER/NAME",
		Short: "Register or update a workload that has no proxy",
		Long: `Registers a workload that does not run 'hanse proxy', such as an appliance or an externally managed machine. It needs an
Envoy, or another server that accepts mTLS at --address and --inbound-port, with a certificate from the cluster's CA for
its namespace and service account. It is not health-checked: it is considered ready until it is drained (--drain) or
deregistered.

The cluster's agent must allow such registrations for the namespace (hanse agent --api-workloads). If a proxy later
connects under the same name, it takes over the workload. Specify the full registration each time, because omitted
settings revert to their defaults.`,
		Example: `  hanse workload register eu/ledger-1 --namespace shop --service ledger --address 10.0.0.9 --inbound-port 15006 --port name=http,number=80,protocol=http
  hanse workload register eu/ledger-1 --namespace shop --service ledger --address 10.0.0.9 --inbound-port 15006 --port number=80 --export --dry-run`,
		Args:              command.OneArg("CLUSTER/NAME, for example eu/ledger-1"),
		ValidArgsFunction: completeNames(opts, model.KindWorkload),
		RunE:              func(cmd *cobra.Command, args []string) error { return o.run(cmd, opts, args[0]) },
	}
	f, r := cmd.Flags(), &o.registration
	f.StringVarP(&r.Namespace, "namespace", "n", "", "namespace of the service and of the workload's certificate")
	f.StringVar(&r.ServiceAccount, "service-account", "", "service account in the workload's certificate (default: default)")
	f.StringVar(&r.Service, "service", "", "service that the workload belongs to")
	f.StringArrayVar(&o.ports, "port", nil, "a port of the service: name=NAME,number=N,protocol=http|http2|grpc|tcp,target=HOST:PORT (repeatable)")
	f.StringVar(&r.Address, "address", "", "IP address at which the cluster's Envoys and gateways reach the workload")
	f.Uint16Var(&r.InboundPort, "inbound-port", 7721, "port on which the workload accepts mTLS")
	f.StringVar(&o.locality, "locality", "",
		"locality of the workload: REGION or REGION/ZONE (default: the cluster's region)")
	f.BoolVar(&r.Export, "export", false, "export the service to other clusters, subject to the export rules")
	f.BoolVar(&r.Draining, "drain", false, "send no new requests to the workload")
	f.BoolVar(&o.dryRun, "dry-run", false, "validate only; do not change anything")
	o.out.Bind(cmd)
	return cmd
}

// registered is the output of "workload register".
type registered struct {
	Cluster  string `json:"cluster"`
	Workload string `json:"workload"`
	rest.Written
}

func (o *registerOptions) run(cmd *cobra.Command, opts *client.Options, name string) error {
	cluster, workload, err := cutWorkload(name)
	if err != nil {
		return err
	}
	if err := o.complete(); err != nil {
		return err
	}
	c, err := opts.Client()
	if err != nil {
		return err
	}
	done := registered{Cluster: cluster, Workload: workload}
	body := client.Body(o.registration)
	params := &restapi.PutWorkloadParams{DryRun: o.dryRun}
	resp, err := c.API().PutWorkloadWithBody(cmd.Context(), cluster, workload, params, client.JSON, body)
	if err := client.Into(&done.Written)(resp, err); err != nil {
		return err
	}
	return o.out.PrintNamed(cmd, done, []string{"workload/" + name}, func(w io.Writer) {
		fmt.Fprintln(w, "workload/"+name, done.text())
	})
}

func (r registered) text() string {
	switch {
	case !r.Changed:
		return "unchanged"
	case r.DryRun:
		return "registered (dry run: nothing is written)"
	}
	return "registered"
}

// complete checks that the required flags are set, and parses --locality and --port into the registration.
func (o *registerOptions) complete() error {
	r := &o.registration
	if r.Namespace == "" || r.Service == "" || r.Address == "" || len(o.ports) == 0 {
		return process.UsageError("a registration requires --namespace, --service, --address and --port")
	}
	if o.locality != "" {
		l, err := model.ParseLocality(o.locality)
		if err != nil {
			return process.UsageError("--locality: %w", err)
		}
		r.Region, r.Zone = l.Region, l.Zone
	}
	for _, text := range o.ports {
		pairs, err := command.ParsePairs("port", text, "name", "number", "protocol", "target")
		if err != nil {
			return err
		}
		number, err := strconv.ParseUint(pairs["number"], 10, 16)
		if err != nil || number == 0 {
			return process.UsageError("--port %q: number must be from 1 to 65535", text)
		}
		r.Ports = append(r.Ports, model.RegistrationPort{
			Name: pairs["name"], Number: uint16(number), Protocol: model.Protocol(pairs["protocol"]), Target: pairs["target"],
		})
	}
	return nil
}

// cutWorkload parses CLUSTER/NAME.
func cutWorkload(name string) (cluster, workload string, err error) {
	cluster, workload, ok := strings.Cut(name, "/")
	if !ok || cluster == "" || workload == "" || strings.Contains(workload, "/") {
		return "", "", process.UsageError("%q is not CLUSTER/NAME, for example eu/ledger-1", name)
	}
	return cluster, workload, nil
}

// getWorkload requests the workload CLUSTER/NAME from its site, and removeWorkload the end of its registration.
func getWorkload(ctx context.Context, api *restapi.Client, name string, edit restapi.RequestEditorFn) (*http.Response, error) {
	cluster, workload, err := cutWorkload(name)
	if err != nil {
		return nil, err
	}
	return api.GetWorkload(ctx, cluster, workload, nil, edit)
}

func removeWorkload(ctx context.Context, api *restapi.Client, name string, edit restapi.RequestEditorFn) (*http.Response, error) {
	cluster, workload, err := cutWorkload(name)
	if err != nil {
		return nil, err
	}
	return api.DeleteWorkload(ctx, cluster, workload, nil, edit)
}
