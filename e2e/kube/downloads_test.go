//go:build e2ekube

package kube

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
)

// downloads fetch what tests build or run while the lab is up, when there is no way to the internet.
var downloads = []string{
	"go mod download",
	`release=$(deploy/scripts/released.sh) && go -C "$release" mod download`,
	"deploy/scripts/kube-router.sh",
	// "make push" takes this Envoy, whichever the tests have.
	`[ -z "$HANSE_REGISTRY" ] || deploy/scripts/envoy.sh tested`,
}

// download prepares for a lab. Few tests need each of the downloads, so a failure is left to them.
func download(ctx context.Context, root string) error {
	if err := binaries.CheckMachine(); err != nil {
		return err
	}
	for _, script := range downloads {
		cmd := exec.CommandContext(ctx, "bash", "-c", script)
		cmd.Dir = root
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			fmt.Fprintf(os.Stderr, "e2e/kube: %s: %v; the tests that need it will fail\n", script, err)
		}
	}
	_, err := binaries.Compile(ctx, root, os.Stderr)
	return err
}
