package suite

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
)

// BuildRelease builds the hanse binary of a release from the repository's history into a file, and returns the release's source tree. The release
// is the commit in HANSE_RELEASE, or else the newest.
func BuildRelease(ctx context.Context, to string) (tree string, err error) {
	var complaint strings.Builder
	script := exec.CommandContext(ctx, "../../deploy/scripts/released.sh")
	script.Stderr = &complaint
	out, err := script.Output()
	if err != nil {
		return "", fmt.Errorf("deploy/scripts/released.sh: %w: %s", err, strings.TrimSpace(complaint.String()))
	}
	tree = strings.TrimSpace(string(out))
	return tree, Build(ctx, tree, to, "./cmd/hanse")
}

// Build runs "go build" in a source tree.
func Build(ctx context.Context, tree, to string, args ...string) error {
	build := []string{"build", "-buildvcs=false", "-trimpath", "-o", to}
	cmd := exec.CommandContext(ctx, "go", append(build, args...)...)
	cmd.Dir = tree
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build %s in %s: %w: %s", strings.Join(args, " "), tree, err, strings.TrimSpace(string(out)))
	}
	return nil
}
