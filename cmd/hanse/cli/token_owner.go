package cli

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

// bindOwner lets 'token revoke' take --owner in place of an ID.
func bindOwner(cmd *cobra.Command, opts *client.Options, d *deleteOptions) {
	var owner string
	cmd.Flags().StringVar(&owner, "owner", "",
		"instead of one ID, revoke all usable tokens of this owner, as shown by 'hanse token list'")
	oneID, revokeOne := cmd.Args, cmd.RunE
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		switch {
		case !cmd.Flags().Changed("owner"):
			return oneID(cmd, args)
		case len(args) > 0 || cmd.Flags().Changed("data-dir"):
			return process.UsageError("--owner cannot be combined with a token's ID or --data-dir")
		}
		return nil
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return revokeOne(cmd, args)
		}
		if owner == "" {
			return process.UsageError("--owner is empty: specify an owner from 'hanse token list'")
		}
		return revokeOwned(cmd, opts, d, owner)
	}
}

func revokeOwned(cmd *cobra.Command, opts *client.Options, d *deleteOptions, owner string) error {
	c, err := opts.Client()
	if err != nil {
		return err
	}
	targets, err := tokensOf(cmd.Context(), c, owner)
	if err != nil {
		return err
	}
	if len(targets) == 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "%q has no usable token\n", owner)
	}
	var who rest.Whoami
	//nolint:bodyclose // Into closes it.
	if err := client.Into(&who)(c.API().Whoami(cmd.Context())); err != nil {
		return err
	}
	own := slices.IndexFunc(targets, func(t target) bool { return who.Credential == "token "+t.object })
	if own >= 0 {
		// The command's own token goes last, because it revokes the others.
		targets = slices.Concat(targets[:own], targets[own+1:], targets[own:own+1])
	}
	if err := d.run(cmd, opts, targets); err != nil || d.dryRun || own >= 0 {
		return err
	}
	left, err := tokensOf(cmd.Context(), c, owner)
	if len(left) > 0 {
		return process.WithCode(process.ExitConflict,
			fmt.Errorf("%q has created %s meanwhile: run this command again", owner, left[0]))
	}
	return err
}

// tokensOf returns an owner's usable tokens. An unknown owner is an error, so that a typo does not look like success.
func tokensOf(ctx context.Context, c *client.Client, owner string) ([]target, error) {
	kinds, err := findKinds(model.KindToken)
	if err != nil {
		return nil, err
	}
	var status rest.Status
	//nolint:bodyclose // Into closes it.
	if err := client.Into(&status)(c.API().GetStatus(ctx, nil)); err != nil {
		return nil, err
	}
	items, err := listAllOf(ctx, c, kinds[0], url.Values{"consistent": {"true"}})
	if err != nil {
		return nil, err
	}
	var targets []target
	known := false
	for _, raw := range items {
		t, err := decodeObject[model.Token](raw)
		if err != nil {
			return nil, err
		}
		known = known || t.Owner == owner
		if t.Owner == owner && access.Usable(t, status.Now) {
			targets = append(targets, target{kind: kinds[0], object: t.ID})
		}
	}
	if !known {
		return nil, process.WithCode(process.ExitNotFound,
			fmt.Errorf("no token has the owner %q: see 'hanse token list'", owner))
	}
	return targets, nil
}
