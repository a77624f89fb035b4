package proxy

import (
	"context"

	"github.com/hanse-mesh/hanse/gateway/health"
)

// runCheck runs the workload's health check. Without --check the workload is ready at once.
func (p *proxyParts) runCheck(ctx context.Context) error {
	spec, err := p.opts.checkSpec()
	if err != nil {
		return err
	}
	checker, err := health.New(spec, p.clock)
	if err != nil {
		return err
	}
	return checker.Run(ctx, func(ready bool, reason string) {
		p.core.SetCheckResult(ready, reason)
		p.logChecked(spec, ready, reason)
		p.applyHealth(ctx)
	})
}

// logChecked logs the check's results, which change no more often than its thresholds allow.
func (p *proxyParts) logChecked(spec health.Spec, ready bool, reason string) {
	switch {
	case ready && spec.Kind != health.None:
		p.logger.Info("the workload is ready", "workload", p.opts.name)
	case !ready:
		p.logger.Warn("the workload is not ready: its check fails", "workload", p.opts.name, "reason", reason)
	}
}
