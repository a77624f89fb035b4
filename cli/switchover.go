package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	restapi "github.com/hanse-mesh/hanse/api/client"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/change/switchover"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/internal/process"
)

// switching is one run of "hanse switchover".
type switching struct {
	to           string
	pause, force bool
	limit        time.Duration

	client *client.Client
	switchover.Facts
	// etag is the version of Policy. Every write requires it, so that concurrent switchovers cannot both proceed.
	etag string
}

// switched is the result of "hanse switchover".
type switched struct {
	Policy      string             `json:"policy"`
	Active      string             `json:"active"`
	Paused      bool               `json:"paused"`
	InForce     bool               `json:"inForce"`
	Unconfirmed []switchover.Doubt `json:"unconfirmed,omitempty"`
	Notes       []string           `json:"notes,omitempty"`
}

func newSwitchoverCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var s switching
	cmd := &cobra.Command{
		Use:   "switchover POLICY (--to CLUSTER | --pause)",
		Short: "Change the active cluster of a single writer, such as a database",
		Long: `Changes 'active' in a FailoverPolicy, so that two clusters never serve at once: it pauses the policy, waits until the
proxies in front of the service have stopped serving, and then names the new cluster. It does not promote a database.

It exits with 0 once the change is in force in every cluster. Otherwise it lists those that have not confirmed it, and
exits with 7; run it again to continue. If a cluster that offers the service cannot confirm, no other one becomes
active. Stop the service there by other means, and then use --force.`,
		Example:           "  hanse switchover db --to us\n  hanse switchover db --pause\n  hanse switchover db --to us --force",
		Args:              command.OneArg("the failover policy's name"),
		ValidArgsFunction: completeNames(opts, string(policy.KindFailoverPolicy)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := s.validate(); err != nil {
				return err
			}
			name, err := failoverPolicyName(args[0])
			if err != nil {
				return err
			}
			if s.client, err = opts.Client(); err != nil {
				return err
			}
			doubts, err := s.run(cmd.Context(), name)
			if err != nil {
				return err
			}
			o := s.Order()
			result := switched{s.Policy.Name, o.Active, o.Paused, len(doubts) == 0, doubts, s.Notes()}
			return cmp.Or(out.Print(cmd, result, result.print), s.outcome(result))
		},
	}
	cmd.Flags().StringVar(&s.to, "to", "", "the cluster that becomes active")
	cmd.Flags().BoolVar(&s.pause, "pause", false, "stop all clusters from serving, until the next switchover")
	cmd.Flags().BoolVar(&s.force, "force", false, "go on without the clusters that cannot confirm; their clients may still write there")
	cmd.Flags().DurationVar(&s.limit, "timeout", 90*time.Second, "how long to wait for each step")
	out.Bind(cmd)
	return cmd
}

// failoverPolicyName parses NAME or KIND/NAME.
func failoverPolicyName(arg string) (string, error) {
	word, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		return arg, nil
	}
	found, err := findKinds(word)
	if err != nil || name == "" || len(found) != 1 || !slices.Contains(found[0].words(), "failoverpolicy") {
		return "", process.UsageError("%q is not the name of a FailoverPolicy: 'hanse get failoverpolicies' lists them", arg)
	}
	return name, found[0].checkName(name)
}

func (s *switching) validate() error {
	if s.pause == (s.to != "") {
		return process.UsageError("specify either --to CLUSTER or --pause")
	}
	if s.limit <= 0 {
		return process.UsageError("--timeout %s must be positive, for example 60s", s.limit)
	}
	return nil
}

// run returns the doubts of the last step that it has taken.
func (s *switching) run(ctx context.Context, name string) ([]switchover.Doubt, error) {
	if err := s.read(ctx, name); err != nil {
		return nil, err
	}
	former := s.Order().Active
	s.to = cmp.Or(s.to, former)
	all := func(model.ClusterName) bool { return true }
	if s.to == former && (s.pause || s.Order().Paused) {
		return s.step(ctx, s.to, s.pause, all)
	}
	if s.to == former {
		// This writes nothing. After a recovery, another cluster may be serving, and agents can say so only once they
		// have the recovered state.
		if doubts, err := s.step(ctx, s.to, false, all); err != nil || !switchover.Undone(name, s.Clusters) {
			return doubts, err
		}
	}
	// The first round changes nothing, so that a switchover that cannot finish causes no outage.
	for _, paused := range slices.Compact([]bool{s.Order().Paused || s.force, true}) {
		if doubts, err := s.step(ctx, former, paused, s.Serves); err != nil || len(doubts) > 0 && !s.force {
			return doubts, err
		}
	}
	return s.step(ctx, s.to, false, all)
}

// step writes the policy, and waits for some clusters. It does not wait for agents that cannot be reached.
func (s *switching) step(ctx context.Context, active string, paused bool, among func(model.ClusterName) bool) ([]switchover.Doubt, error) {
	if err := s.write(ctx, active, paused); err != nil {
		return nil, err
	}
	a, err := waitOptions{limit: s.limit, enough: func(a rest.Acknowledgement) bool {
		return !slices.ContainsFunc(a.Clusters, func(c rest.ClusterAcknowledgement) bool {
			return among(c.Cluster) && !c.Acknowledged && c.Problem == ""
		})
	}}.wait(ctx, s.client)
	if err != nil {
		return nil, err
	}
	if err := s.read(ctx, s.Policy.Name); err != nil {
		return nil, err
	}
	doubts := s.Doubts()
	for _, c := range a.Clusters {
		if why := "its agent has not applied the change"; !c.Acknowledged {
			if len(c.Waiting) > 0 {
				why = "proxy " + c.Waiting[0].Proxy + ": " + c.Waiting[0].Reason
			}
			doubts = append(doubts, switchover.Doubt{Cluster: c.Cluster, Reason: cmp.Or(c.Problem, why)})
		}
	}
	return slices.DeleteFunc(doubts, func(d switchover.Doubt) bool { return !among(d.Cluster) }), nil
}

// read updates the facts.
func (s *switching) read(ctx context.Context, name string) error {
	resp, err := s.client.API().GetFailoverPolicy(ctx, name, &restapi.GetFailoverPolicyParams{Consistent: true}) //nolint:bodyclose // DecodeAnswer closes it.
	if err != nil {
		return err
	}
	s.Policy = policy.FailoverPolicy{}
	if err := client.DecodeAnswer(resp, &s.Policy); err != nil {
		return err
	}
	first := s.etag == ""
	if s.etag = cmp.Or(s.etag, resp.Header.Get("ETag")); s.etag != resp.Header.Get("ETag") {
		return fmt.Errorf("somebody else has changed FailoverPolicy %s meanwhile: see 'hanse get failoverpolicy %[1]s'", name)
	}
	api := s.client.API()
	var errs [3]error
	s.Policies, errs[0] = listAll[policy.FailoverPolicy](ctx, api, policyCalls[policy.KindFailoverPolicy].list, nil)
	s.Clusters, errs[1] = listAll[view.Cluster](ctx, api, clusterList, nil)
	s.Services, errs[2] = listAll[view.Service](ctx, api, exportedServiceList, nil)
	if err := cmp.Or(errs[:]...); err != nil || !first {
		return err
	}
	return s.Check(model.ClusterName(s.to), s.force)
}

func (s *switching) write(ctx context.Context, active string, paused bool) error {
	o := &s.Policy.Spec.Failover[0]
	if o.Active == active && o.Paused == paused {
		return nil
	}
	if cluster, object, owned := s.Policy.Labels.Owner(); owned {
		return fmt.Errorf("cluster %s manages the policy as the Kubernetes object %s, and would revert the change: set active: %s and paused: %t there, and run this command again",
			cluster, object, active, paused)
	}
	o.Active, o.Paused = active, paused
	body, err := json.Marshal(s.Policy)
	if err != nil {
		return err
	}
	resp, err := s.client.API().PutFailoverPolicyWithBody(ctx, s.Policy.Name, &restapi.PutFailoverPolicyParams{IfMatch: s.etag}, "application/json", bytes.NewReader(body)) //nolint:bodyclose // DecodeAnswer closes it.
	if err != nil {
		return err
	}
	s.etag = resp.Header.Get("ETag")
	return client.DecodeAnswer(resp, nil)
}

// outcome returns the command's error.
func (s *switching) outcome(r switched) error {
	switch {
	case r.InForce:
		return nil
	case r.Active != s.to:
		return process.WithCode(process.ExitDifferences, fmt.Errorf("%s was not made active: try again or, once the listed clusters cannot accept writes, add --force", s.to))
	}
	return process.WithCode(process.ExitDifferences, errors.New("the change is stored, but the listed clusters may still follow the previous policy"))
}

func (r switched) print(w io.Writer) {
	state := r.Active + " is active"
	if r.Paused {
		state = "paused, no cluster is active"
	}
	if r.InForce {
		fmt.Fprintf(w, "failoverpolicy/%s: %s; in force in every cluster\n", r.Policy, state)
	} else {
		fmt.Fprintf(w, "failoverpolicy/%s: %s; not confirmed by:\n", r.Policy, state)
	}
	for _, d := range r.Unconfirmed {
		fmt.Fprintf(w, "  %s: %s\n", d.Cluster, d.Reason)
	}
	for _, note := range r.Notes {
		fmt.Fprintln(w, "note:", note)
	}
}
