// Command steering measures what policies for calls do under load: whether limits keep a slow service from slowing its callers' other calls down, and how
// rollouts judge new versions: how soon bad ones lose their calls, and whether good ones ever do, also while a region dies.
package main

import (
	"context"
	"flag"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

func main() {
	rate := flag.Int("rate", 100, "calls a second to each service")
	good := flag.Int("good", 20, "how many good versions are rolled out")
	deaths := flag.Int("deaths", 8, "how many more are rolled out while a region dies")
	faulty := flag.Int("faulty", 0, "instead, roll out this many versions, most of them with a random fault")
	seed := flag.Uint64("seed", 1, "the seed of those faults")
	suite.Main("steering", func(ctx context.Context, f *local.Federation) error {
		if *faulty > 0 {
			return tryFaults(ctx, f, *faulty, *seed)
		}
		w, err := raise(ctx, f)
		if err != nil {
			return err
		}
		return w.run(ctx, plan{rate: *rate, good: *good, deaths: *deaths})
	})
}
