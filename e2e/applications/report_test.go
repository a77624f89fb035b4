//go:build e2e

package applications

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// report returns a table with the counts of each client.
func report(comparisons []*comparison) string {
	var text strings.Builder
	fmt.Fprintln(&text, "Each pair is the count with Hanse's defaults / with shift: false.")
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "SITUATION\tCLIENT\tREQUESTS\tFAILED\tMOVED\tTWICE\tRESULT\tERRORS WITH THE DEFAULTS")
	var delay time.Duration
	for _, pair := range comparisons {
		for _, c := range pair.clients {
			hanse := pair.hanse.outcomes.of(c)
			control := pair.control.outcomes.of(c)
			result := "ok"
			if c.judge(hanse, control) != nil {
				result = "FAIL"
			}
			fmt.Fprintf(table, "%s\t%s\t%d\t%d / %d\t%d / %d\t%d / %d\t%s\t%s\n", pair.name, c.name, len(hanse),
				hanse.failed(), control.failed(), hanse.moved(), control.moved(), hanse.twice(), control.twice(),
				result, hanse.causes())
			for _, o := range slices.Concat(hanse, control) {
				delay = max(delay, o.delay)
			}
		}
	}
	_ = table.Flush()
	fmt.Fprintf(&text, "Requests were sent up to %v late.", delay.Round(time.Millisecond))
	return text.String()
}
