package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// matrixRow is the result of one fault for one protocol.
type matrixRow struct {
	fault, protocol  string
	requests, failed int
	// kept counts failures on TCP connections that were open before the fault.
	kept int
	// recovery is in seconds.
	recovery float64
}

// matrixLine matches a row of the table that e2e/matrix writes. Only a fault's first row has its name.
var matrixLine = regexp.MustCompile(`^\| ([^|]*) \| (\w+) \| (\d+) \| (\d+)(?: \(\d+ POST\))?(?: \(kept: (\d+)\))? \| \d+ \| \d+ \| (?:–|([\d.]+) s) \|`)

// matrixRows reads the fault matrix from its page, so that summaries cannot contradict it.
func matrixRows(t *testing.T) []matrixRow {
	_, table, _ := strings.Cut(readSource(t, "docs/development/fault-matrix.md"), "<!-- matrix:begin -->\n")
	table, _, _ = strings.Cut(table, "\n<!-- matrix:end -->")
	lines := strings.Split(table, "\n")
	if len(lines) < 3 {
		t.Fatal("the page has no fault matrix")
	}
	var rows []matrixRow
	fault := ""
	for _, line := range lines[2:] {
		m := matrixLine.FindStringSubmatch(line)
		if m == nil {
			t.Fatalf("cannot read this row of the fault matrix: %s", line)
		}
		fault = cmp.Or(m[1], fault)
		row := matrixRow{fault: fault, protocol: m[2]}
		// The pattern admits only numbers, and a missing one is zero.
		row.requests, _ = strconv.Atoi(m[3])
		row.failed, _ = strconv.Atoi(m[4])
		row.kept, _ = strconv.Atoi(m[5])
		row.recovery, _ = strconv.ParseFloat(m[6], 64)
		rows = append(rows, row)
	}
	return rows
}

// matrixSummary is a table of the worst results for each protocol.
func matrixSummary(all []matrixRow) string {
	var b strings.Builder
	b.WriteString("| Protocol | Faults with failures | Most failures | Longest recovery |\n|---|---|---|---|\n")
	for _, protocol := range []string{"HTTP", "gRPC", "TCP"} {
		rows := slices.DeleteFunc(slices.Clone(all), func(r matrixRow) bool { return r.protocol != protocol })
		failing := slices.DeleteFunc(slices.Clone(rows), func(r matrixRow) bool { return r.failed == 0 })
		worst := slices.MaxFunc(rows, func(x, y matrixRow) int { return cmp.Compare(x.failed, y.failed) })
		slowest := slices.MaxFunc(rows, func(x, y matrixRow) int { return cmp.Compare(x.recovery, y.recovery) })
		fmt.Fprintf(&b, "| %s | %d of %d | %d of %d (%s) | %.1f s (%s) |\n",
			protocol, len(failing), len(rows), worst.failed, worst.requests, worst.fault, slowest.recovery, slowest.fault)
	}
	return b.String()
}
