// Command hanse is all of Hanse in one binary: federation node, site agent, proxy companion and command line.
//
// It puts the commands together, and nothing else: the directories below it have the flags of one role each, and cli
// has the commands of operators. Nothing is decided here that a package could decide.
package main

import (
	"errors"
	"fmt"
	"os"

	// The authorities that sign public servers' certificates, for machines and images that have none.
	_ "golang.org/x/crypto/x509roots/fallback"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/internal/process"
)

// version is set when a release is linked.
var version = process.DevVersion

func main() {
	process.SetVersion(version)
	os.Exit(command.Execute(newRootCommand(), failure))
}

// failure returns what a person is told of an error. Whoever reaches no node can still ask the agents.
func failure(err error) string {
	text := fmt.Sprintf("hanse: %v", err)
	if errors.Is(err, client.ErrNoNode) {
		text += "\ntraffic continues without the nodes: on an agent's host, " +
			"'hanse agent status' shows the cluster's state, and 'hanse agent explain' shows its routing"
	}
	return text
}
