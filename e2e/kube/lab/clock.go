package lab

import (
	"context"
	"os"
	"time"

	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
	"github.com/hanse-mesh/hanse/e2e/kube/images"
)

// SetClock restarts the cluster's own programs that tell the time, with a clock that is off. Pods have the machine's clock all the same.
func (c *Cluster) SetClock(ctx context.Context, b *binaries.Set, off time.Duration) error {
	c.clock = off
	for _, program := range []string{APIServer, ControllerManager, Scheduler, Kubelet} {
		if err := c.Restart(b, program); err != nil {
			return err
		}
	}
	// Else the old API server would be asked whether it is ready.
	if err := c.sandbox.heed(ctx); err != nil {
		return err
	}
	return c.AwaitAPI(ctx)
}

// ImportWrongClock gives the cluster an image of Hanse whose programs, Envoy included, have a clock that is off, and returns its name.
func (c *Cluster) ImportWrongClock(ctx context.Context, b *binaries.Set, hanse, envoy string, off time.Duration) (string, error) {
	setting := c.file("wrongclock")
	if err := os.WriteFile(setting, []byte(off.String()), 0o644); err != nil {
		return "", err
	}
	i, err := image.Hanse(HanseImage, hanse, envoy)
	if err != nil {
		return "", err
	}
	i = images.WithClock(i, b.WrongClock, setting)
	return i.Name, c.Import(ctx, i)
}
