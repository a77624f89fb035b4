//go:build e2e

package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// TestARecoveryOnAFullDiskCanBeRepeated recovers a node whose disk has no room: first for nothing at all, then for the new log only.
func TestARecoveryOnAFullDiskCanBeRepeated(t *testing.T) {
	t.Parallel()
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 2, func(i int, n *node) {
		if i == 0 {
			mountDisk(t, n.dir)
		}
	})
	left, gone := f.nodes[0], f.nodes[1]
	suite.Eventually(t, "a write is acknowledged", func() error { return left.write(ctx, "kept") })
	gone.proc.kill()
	left.proc.kill()
	f.nodes = f.nodes[:1]

	ballast := filepath.Join(left.dir, "ballast")
	fill(t, ballast)
	flags := []string{"--yes", "--others-are-gone", "--keep-tokens=*"}
	f.recover(left.dir, exitFailure, "no space left on device", flags...)
	if err := os.Truncate(ballast, sizeOf(t, ballast)-4<<20); err != nil {
		t.Fatal(err)
	}
	f.recover(left.dir, exitFailure, "free space", flags...)
	if err := errors.Join(os.Remove(ballast), syscall.Mount("", left.dir, "", syscall.MS_REMOUNT, largeDisk)); err != nil {
		t.Fatal(err)
	}
	f.recover(left.dir, exitOK, "", flags...)
	f.start(left)
	f.waitReady(ctx, left)
	var kept rest.ExportRule
	if _, err := left.api.get(ctx, "/v1/export-rules/kept?consistent=true", &kept); err != nil {
		t.Errorf("what was acknowledged is gone: %v", err)
	}
	if err := left.write(ctx, "after"); err != nil {
		t.Error(err)
	}
}

// fill writes into a file until the disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	for size := 1 << 20; size > 0; {
		if _, err := file.Write(make([]byte, size)); errors.Is(err, syscall.ENOSPC) {
			size /= 2
		} else if err != nil {
			t.Fatal(err)
		}
	}
}

func sizeOf(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}
