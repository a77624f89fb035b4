package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/diagnose/gather"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newTopCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var cluster, window string
	cmd := &cobra.Command{
		Use:   "top [NAMESPACE/NAME]",
		Short: "Show traffic between services, with request rates, errors and latency",
		Long: `Shows the traffic to one or all services, busiest first, as counted by the clients' Envoys. Rows are grouped by client,
client cluster and serving cluster. Rates are averaged over the last ten seconds or the last minute; --window total
shows totals since the agents started.

  CALLER     The client's service or Deployment, NAMESPACE/ingress/GATEWAY, or else NAMESPACE/sa/SERVICE-ACCOUNT.
  SERVED BY  The serving cluster. "-" means none or unknown.
  ERRORS     5xx responses, gRPC server errors and refused TCP connections.
  CANCELLED  Requests that the client cancelled before the response started (client timeout or disconnect).
             A high value means that the service responds too slowly or not at all.
  P50, P99   Median and 99th percentile latency.
  OPEN       Requests and TCP connections in flight; empty if a proxy does not report them.
  REJECTED   401, 403 and 429 responses, whether a policy or the application decided so.

-o wide adds the bytes transferred over TCP connections. Below the table are the reasons of failed and rejected requests, by
workload where a server's Envoy has counted them, and the requests that policies would deny in dry-run mode.`,
		Example: "  hanse top\n  hanse top shop/cart --window 10s\n  hanse top --cluster eu -o json",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return process.UsageError("%s takes one service, as NAMESPACE/NAME", cmd.CommandPath())
			}
			if len(args) == 1 && !strings.Contains(args[0], "/") {
				return process.UsageError("%s has no namespace: use NAMESPACE/%s", args[0], args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			query := url.Values{"window": {window}}
			if len(args) > 0 {
				query.Set("service", args[0])
			}
			if cluster != "" {
				query.Set("cluster", cluster)
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			var calls rest.Calls
			if err := c.Call(cmd.Context(), http.MethodGet, "/v1/calls?"+query.Encode(), nil, &calls); err != nil {
				return err
			}
			if len(calls.Calls)+len(calls.Outcomes) == 0 {
				noteUnknownService(cmd, c, args)
			}
			slices.SortStableFunc(calls.Calls, func(a, b model.PairCalls) int { return cmp.Compare(b.Uses(), a.Uses()) })
			return out.Print(cmd, calls, func(w io.Writer) {
				printCalls(w, calls, out.Wide())
				// The figures are of use without this, so a caller who may not read policies gets no error.
				tried, _ := gather.ListAll[policy.AuthorizationPolicy](cmd.Context(), checkAPI{c, clock.Real{}}.Get, "/v1/authorization-policies")
				printQuietTrials(w, calls, tried)
			})
		},
	}
	cmd.Flags().StringVar(&cluster, "cluster", "", "only traffic from this cluster")
	cmd.Flags().StringVar(&window, "window", string(model.LastMinute), "time window: 10s, 1m or total")
	out.Bind(cmd)
	return cmd
}

func printCalls(w io.Writer, calls rest.Calls, wide bool) {
	if len(calls.Calls) == 0 {
		fmt.Fprintln(w, "no traffic was recorded")
	} else {
		per := "/S"
		if calls.Seconds == 0 {
			per = ""
		}
		titles := []any{"SERVICE", "CALLER", "FROM", "SERVED BY", "CALLS" + per, "OPEN", "ERRORS", "CANCELLED", "P50", "P99", "REJECTED"}
		if wide {
			titles = append(titles, "SENT"+per, "RECEIVED"+per)
		}
		output.Row(w, titles...)
	}
	rejected := rejectedOf(calls.Outcomes)
	for _, c := range byName(calls.Calls) {
		if c.Uses() == 0 && (c.Open == nil || *c.Open == 0) {
			// These are attempts to connect, after which the calls went elsewhere.
			continue
		}
		cells := []any{
			c.Service, c.Caller, c.CallerCluster, c.ServingCluster, rate(c.Uses(), calls.Seconds), known(c.Open), share(c.Failed(), c.Uses()), share(c.Cancelled, c.Requests+c.Cancelled),
			within(c.Calls, 50), within(c.Calls, 99), share(min(rejected[c.CallPair], c.Requests), c.Requests),
		}
		if wide {
			cells = append(cells, size(c.Sent, calls.Seconds), size(c.Received, calls.Seconds))
		}
		output.Row(w, cells...)
	}
	printOpaque(w, calls)
	printOutcomes(w, calls)
	for _, r := range calls.Refusals {
		by := "because no policy allows them"
		if r.Policy != "" {
			by = "by policy " + r.Policy
		}
		if reason := model.ReasonText(r.Reason); reason != "" && r.Policy != "" {
			by += ", because " + reason
		} else if reason != "" {
			by = "because " + reason
		}
		var parts []string
		if r.Refused > 0 {
			parts = append(parts, fmt.Sprintf("denied %s: %d", by, r.Refused))
		}
		if r.WouldRefuse > 0 {
			parts = append(parts, fmt.Sprintf("would be denied %s: %d", by, r.WouldRefuse))
		}
		if r.Unanswered > 0 {
			parts = append(parts, fmt.Sprintf("with no response from the external authorizer: %d", r.Unanswered))
		}
		fmt.Fprintf(w, "requests to %s in %s %s\n", r.Service, r.Cluster, strings.Join(parts, "; "))
	}
	for _, c := range calls.Clusters {
		if c.Problem != "" {
			fmt.Fprintf(w, "no traffic data from cluster %s: %s\n", c.Cluster, c.Problem)
			continue
		}
		if c.CountedSeconds > 0 {
			fmt.Fprintf(w, "figures for cluster %s are incomplete: its agent started only %d s ago\n", c.Cluster, c.CountedSeconds)
		}
		if c.Uncounted > 0 {
			fmt.Fprintf(w, "traffic from %d proxies in cluster %s is not counted yet\n", c.Uncounted, c.Cluster)
		}
	}
}

// printOpaque names the services of which only connections are counted, because their error rate says nothing about their requests.
func printOpaque(w io.Writer, calls rest.Calls) {
	sums := map[string]model.Calls{}
	for _, c := range calls.Calls {
		sums[c.Service] = sums[c.Service].Plus(c.Calls)
	}
	maps.DeleteFunc(sums, func(_ string, c model.Calls) bool { return c.Connections == 0 || c.Requests > 0 })
	if len(sums) > 0 {
		fmt.Fprintf(w, "opaque TCP, so failed requests are not seen: %s. If a port serves HTTP, declare it: "+
			"protocol=http in a VM's --port, or 'appProtocol: http' in a Service that clients call by cluster IP\n",
			model.Few(slices.Sorted(maps.Keys(sums)), 5))
	}
}

// printQuietTrials names the policies in dry-run mode that would reject none of the counted requests to their targets. No line at all could also mean that
// the dry run has not begun.
func printQuietTrials(w io.Writer, calls rest.Calls, policies []policy.AuthorizationPolicy) {
	for _, p := range policies {
		covers := func(service string) bool {
			namespace, name, _ := strings.Cut(service, "/")
			return p.Spec.Target.Covers(model.ServiceKey{Namespace: namespace, Name: name})
		}
		called := slices.ContainsFunc(calls.Calls, func(c model.PairCalls) bool { return c.Requests > 0 && covers(c.Service) })
		rejects := slices.ContainsFunc(calls.Refusals, func(r model.RuleRefusals) bool { return r.WouldRefuse > 0 && covers(r.Service) })
		if !p.Spec.Enforced() && called && !rejects {
			fmt.Fprintf(w, "dry run of policy %s: it would deny none of the counted requests, by a rule or for an ambiguous path\n", p.Name)
		}
	}
}

// rowOf returns a pair as the table shows it, where the identity has no column.
func rowOf(p model.CallPair) model.CallPair {
	p.Caller, p.CallerIdentity = p.Client(), ""
	return p
}

// byName sums the calls of pairs that share a row. The busiest come first.
func byName(calls []model.PairCalls) []model.PairCalls {
	var out []model.PairCalls
	at := map[model.CallPair]int{}
	for _, c := range calls {
		c.CallPair = rowOf(c.CallPair)
		i, seen := at[c.CallPair]
		if !seen {
			i, out = len(out), append(out, model.PairCalls{CallPair: c.CallPair, Open: new(uint64)})
			at[c.CallPair] = i
		}
		out[i].Calls = out[i].Plus(c.Calls)
		if c.Open == nil || out[i].Open == nil {
			out[i].Open = nil
		} else {
			*out[i].Open += *c.Open
		}
	}
	slices.SortStableFunc(out, func(a, b model.PairCalls) int { return cmp.Compare(b.Uses(), a.Uses()) })
	return out
}

// rate returns calls per second, or their number if there are no seconds.
func rate(n uint64, seconds int) string {
	if seconds == 0 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%.1f", float64(n)/float64(seconds))
}

// known returns a number that may not be known.
func known(n *uint64) string {
	if n == nil {
		return ""
	}
	return fmt.Sprint(*n)
}

// size returns bytes per second, or their number if there are no seconds; nothing for none.
func size(n uint64, seconds int) string {
	if n == 0 {
		return ""
	}
	amount, unit := float64(n)/float64(max(1, seconds)), "B"
	for _, larger := range []string{"KiB", "MiB", "GiB"} {
		if amount >= 1024 {
			amount, unit = amount/1024, larger
		}
	}
	return fmt.Sprintf("%.1f %s", amount, unit)
}

func share(part, whole uint64) string {
	if whole == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f%%", 100*float64(part)/float64(whole))
}

// within returns the time within which so many percent of the answers came, as exactly as it was counted.
func within(c model.Calls, percent uint64) string {
	last := model.LatencyBounds[len(model.LatencyBounds)-1]
	switch ms := c.Quantile(percent); {
	case ms == 0:
		return ""
	case ms > last && c.Coarse():
		return fmt.Sprintf("> %d ms", last)
	default:
		return fmt.Sprintf("%d ms", ms)
	}
}
