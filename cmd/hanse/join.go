//go:build linux

package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cmd/hanse/server"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/token"
)

// newInitCommand returns "hanse init", the same as "hanse server init": newcomers look for it there.
func newInitCommand() *cobra.Command {
	cmd := server.NewInitCommand()
	cmd.Short = "Create a federation with this machine as its first node (same as 'hanse server init')"
	cmd.Example = strings.ReplaceAll(cmd.Example, "hanse server init", "hanse init")
	return cmd
}

// joinCommand is the command line that joins with a token.
type joinCommand struct {
	Kind    string   `json:"kind"`
	Of      string   `json:"of"`
	Command []string `json:"command"`
	// Missing lists required flags whose values only the operator knows.
	Missing []string `json:"missing,omitempty"`
}

// newJoinCommand returns "hanse join". It is hidden, because 'hanse token create' prints the command that joins, and
// because it is easily taken for "hanse cluster join".
func newJoinCommand() *cobra.Command {
	var out output.Output
	var run bool
	var name, region, dataDir string
	cmd := &cobra.Command{
		Use:    "join TOKEN [-- FLAG...]",
		Hidden: true,
		Short:  "Join this machine to a federation with a token",
		Long: `Reads a token and prints the command that joins with it: 'hanse server --join' for a node, 'hanse agent --token' for a
cluster, or 'hanse proxy --token' for a workload. --run runs that command. Flags after "--" are passed on to it.
Use "-" as the token to read it from standard input, which hides it from other local users.

Create tokens with 'hanse token create'. A Kubernetes cluster joins with 'hanse cluster join'.`,
		Example: `  hanse join hanse-node-1.… --name n2 --region us
  hanse join - --name eu --region eu --run < eu.token`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch dash := cmd.ArgsLenAtDash(); {
			case len(args) == 0 || dash == 0:
				return process.UsageError("%s needs a token from 'hanse token create'", cmd.CommandPath())
			case len(args) > 1 && dash != 1:
				return process.UsageError("%s takes one token, but got %d arguments: put additional flags after --", cmd.CommandPath(), len(args))
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			j, err := planJoin(cmd.InOrStdin(), args[0], name, region, dataDir)
			if err != nil {
				return err
			}
			j.Command = append(j.Command, args[1:]...)
			j.Missing = slices.DeleteFunc(j.Missing, func(flag string) bool { return slices.Contains(args, flag) })
			if !run {
				return out.Print(cmd, j, j.explain)
			}
			fmt.Fprintf(cmd.ErrOrStderr(), "joining %s as hanse %s\n", j.Of, j.Command[0])
			return becomeCommand(cmd, j.Command)
		},
	}
	f := cmd.Flags()
	f.BoolVar(&run, "run", false, "run the command instead of printing it")
	f.StringVar(&name, "name", "", "name of the node, cluster or workload")
	f.StringVar(&region, "region", "", "region of the node or cluster, or locality of the workload (REGION or REGION/ZONE)")
	f.StringVar(&dataDir, "data-dir", "", "directory for identity and state (default: that of the command that is run)")
	out.Bind(cmd)
	return cmd
}

// planJoin reads the token and returns the command that joins with it.
func planJoin(stdin io.Reader, text, name, region, dataDir string) (joinCommand, error) {
	if text == "-" {
		given, err := command.TokenFrom(stdin)
		if err != nil {
			return joinCommand{}, process.UsageError("read token: %w", err)
		}
		text = given
	}
	t, err := token.Parse(text)
	if err != nil {
		return joinCommand{}, process.UsageError("token: %w", err)
	}
	j := joinCommand{Kind: string(t.Kind), Of: t.Issuer}
	switch t.Kind {
	case model.TokenNode:
		j.Command = []string{"server", "--join", text}
		j.add("--name", cmp.Or(name, hostLabel()))
		j.add("--region", region)
	case model.TokenCluster:
		j.Command = []string{"agent", "--token", text}
		j.add("--cluster", name)
		j.add("--region", region)
	case token.Workload:
		j.Command = []string{"proxy", "--token", text}
		j.add("--name", cmp.Or(name, hostLabel()))
		j.add("--locality", region)
	default:
		return joinCommand{}, process.UsageError("this is an operator token, which cannot join a machine: use it with 'hanse context set NAME --operator-token-file FILE'")
	}
	if dataDir != "" {
		j.add("--data-dir", dataDir)
	}
	return j, nil
}

// add appends a flag with its value; one without a value is listed as missing.
func (j *joinCommand) add(flag, value string) {
	if value == "" {
		j.Missing = append(j.Missing, flag)
		return
	}
	j.Command = append(j.Command, flag, value)
}

// explain prints the command as an operator can type it.
func (j joinCommand) explain(w io.Writer) {
	words := []string{"hanse"}
	for _, c := range j.Command {
		words = append(words, cli.Quoted(c))
	}
	for _, flag := range j.Missing {
		words = append(words, flag, strings.ToUpper(strings.TrimPrefix(flag, "--")))
	}
	fmt.Fprintf(w, "This is a %s token for %s. To join, run:\n\n  %s\n", j.Kind, j.Of, strings.Join(words, " "))
	if len(j.Missing) > 0 {
		fmt.Fprintf(w, "\nReplace these placeholders: %s.\n", strings.Join(j.Missing, ", "))
	}
	fmt.Fprintf(w, "\nSee 'hanse %s --help' for more flags.\n", j.Command[0])
}

func hostLabel() string {
	host, _ := os.Hostname()
	return command.FirstLabel(host)
}

// becomeCommand runs another command line in this process, with the same streams.
func becomeCommand(cmd *cobra.Command, args []string) error {
	root := newRootCommand()
	root.SetArgs(args)
	root.SetIn(cmd.InOrStdin())
	root.SetOut(cmd.OutOrStdout())
	root.SetErr(cmd.ErrOrStderr())
	return root.ExecuteContext(cmd.Context())
}
