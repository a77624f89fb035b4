// Command outages plays whole incidents with real Envoys: with Hanse's defaults, with shift: false, and with a bare
// Envoy. It prints a table, draws a chart, and fails if the defaults make an incident worse or longer.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// The names of the sides.
const (
	hanseSide = "hanse"
	offSide   = "off"
	bareSide  = "bare"
)

// maxStall is the stall from which requests can time out without a fault.
const maxStall = 500 * time.Millisecond

var allSides = []string{hanseSide, offSide, bareSide}

var (
	only       = flag.String("run", "", "a regular expression for the incidents")
	sideNames  = flag.String("sides", strings.Join(allSides, ","), "the sides to play; off is shift: false")
	verbose    = flag.Bool("v", false, "also print the failures by second, and their causes")
	jsonFile   = flag.String("json", "", "the file for the scores by incident, side and clients' site")
	chartFile  = flag.String("chart", "", "the SVG file to write")
	seed       = flag.Uint64("seed", 1, "the seed of the requests' times, methods and errors")
	roundLoad  = flag.Float64("load", 750, "the size of a round, in requests per second of all sides")
	threads    = flag.Int("threads", 1, "the worker threads of each of Hanse's Envoys")
	millicores = flag.Int("millicores", 0, "the CPU limit of each of Hanse's proxies with its Envoy; needs root")
	scale      = flag.Int("scale", 1, "the factor for all rates and capacities")
)

// trial is an incident with its sides.
type trial struct {
	incident.Incident
	// withoutControl kills the node before the incident, and restarts the first site's agent in the middle of it.
	withoutControl bool
	sides          map[string]*side
}

func main() {
	// The heap is small, and each collection delays all clients and applications.
	debug.SetGCPercent(1000)
	suite.Main("outages", measure)
}

func measure(ctx context.Context, f *local.Federation) error {
	if *roundLoad < 1 || *threads < 1 || *scale < 1 || *millicores < 0 {
		return errors.New("-load, -threads and -scale must be at least 1, and -millicores must not be negative")
	}
	trials, err := selectTrials(*only, strings.Split(*sideNames, ","))
	if err != nil {
		return err
	}
	w, err := newWorld(ctx, f)
	if err != nil {
		return err
	}
	var stall time.Duration
	rounds := divide(trials, *roundLoad)
	for i, round := range rounds {
		s, err := w.run(ctx, round)
		if err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "Round %d of %d, with %d incidents: %v\n", i+1, len(rounds), len(round), s)
		stall = max(stall, s.stall)
	}
	printTable(trials)
	fmt.Printf("\nThe player's longest stall: %d ms.\n", stall.Milliseconds())
	errs := []error{
		writeFiles(trials),
		suite.Expect(stall < maxStall, "the results are void, because the machine was overloaded: lower -load"),
	}
	for _, t := range trials {
		if *verbose {
			t.printFailures()
		}
		if stall < maxStall {
			errs = append(errs, t.judge())
		}
	}
	return errors.Join(errs...)
}

func allTrials() []*trial {
	var trials, further []*trial
	for _, in := range incident.Named() {
		in = in.Scaled(*scale)
		trials = append(trials, &trial{Incident: in})
		if in.Name == "Region responds 500" {
			in.Name += ", no node, agent killed"
			further = append(further, &trial{Incident: in, withoutControl: true})
		}
	}
	return append(trials, further...)
}

func selectTrials(pattern string, sides []string) ([]*trial, error) {
	wanted, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("-run: %w", err)
	}
	trials := slices.DeleteFunc(allTrials(), func(t *trial) bool { return !wanted.MatchString(t.Name) })
	if len(trials) == 0 {
		return nil, fmt.Errorf("-run %q matches no incident: see e2e/incident/named.go", pattern)
	}
	for i, t := range trials {
		t.sides = map[string]*side{}
		for _, name := range sides {
			if !slices.Contains(allSides, name) {
				return nil, fmt.Errorf("-sides: %q is not one of %v", name, allSides)
			}
			t.sides[name] = newSide(t.Incident, name, i)
		}
	}
	return trials, nil
}
