package main

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// grayFailure lets cart fail in eu while its health checks pass.
func (s *story) grayFailure(ctx context.Context) error {
	set := func(setting string) error {
		return errors.Join(s.workloads["cart-eu-1"].Set(ctx, setting), s.workloads["cart-eu-2"].Set(ctx, setting))
	}
	l := startLoad(ctx, s.workloads["web-eu"].Upstreams[cartHTTP])
	defer l.Stop()
	if err := cmp.Or(s.steady(ctx, l), set("failing/100")); err != nil {
		return err
	}
	s.say("both workloads of cart in eu respond with 500, and pass their health checks")
	_ = s.timed("requests shift to us, and 95 % succeed", func() error {
		return suite.Wait(ctx, func(context.Context) error {
			w := l.Between(time.Now().Add(-time.Second), 0, nil)
			return suite.Expect(w.Calls >= loadRate/2 && w.Regions["us"]*100 >= w.Calls*95, "%s", w)
		})
	})
	_ = s.check("hanse status names the failing workloads", suite.Wait(ctx, func(ctx context.Context) error {
		out, err := s.Run(ctx, "status")
		if line := shiftLine.FindString(out); line != "" {
			s.say("%s", line)
			return nil
		}
		return errors.Join(err, errors.New(out))
	}))
	s.say("the fault ends, and the requests return by themselves")
	return set("failing/0")
}

// shiftLine matches the gates' refusals, and the agent's shift. That comes first if the workloads have had another
// client within the last minute, because their gates wait for its requests to fail too.
var shiftLine = regexp.MustCompile(`cart-eu-[^;\n]* in eu: [^\n]* (are served in|go to) us\b`)
