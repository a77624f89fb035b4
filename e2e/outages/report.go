package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/incident/sim"
)

// grace is the time after the repair from which failures outlast their cause.
const grace = 15 * time.Second

// judge returns the ways in which Hanse's defaults are worse than shift: false, if both have played.
func (t *trial) judge() error {
	hanse, off := t.sides[hanseSide], t.sides[offSide]
	if hanse == nil || off == nil {
		return nil
	}
	var errs []error
	for _, site := range slices.Sorted(maps.Keys(hanse.scores)) {
		with, without := hanse.scores[site], off.scores[site]
		if 100*(with.Failed-without.Failed) > with.Requests {
			errs = append(errs, fmt.Errorf("%s: %d of %d requests from %s fail, but %d with shift: false",
				t.Name, with.Failed, with.Requests, site, without.Failed))
		}
	}
	if late := hanse.scores.FailedSince(t.Lasts + grace); late > 0 && off.scores.FailedSince(t.Lasts+grace) == 0 {
		errs = append(errs, fmt.Errorf("%s: %d requests fail over %v after the repair, but none with shift: false",
			t.Name, late, grace))
	}
	return errors.Join(errs...)
}

func printTable(trials []*trial) {
	fmt.Printf("| Incident | Clients | Requests | Failed: Hanse | `shift: false` | Bare Envoy | Hanse: served away "+
		"| Failed over %.0f s after the repair, by side | Simulated |\n", grace.Seconds())
	fmt.Println("|---|---|---|---|---|---|---|---|---|")
	for _, t := range trials {
		for _, site := range incident.Sites {
			t.printRow(site)
		}
	}
}

// printRow prints the results of a site's clients, if it has any.
func (t *trial) printRow(site string) {
	const absent = "–"
	failed := slices.Repeat([]string{absent}, len(allSides))
	late := slices.Clone(failed)
	away := absent
	requests := 0
	for i, name := range allSides {
		if t.sides[name] == nil {
			continue
		}
		score := t.sides[name].scores[site]
		if score == nil {
			return
		}
		requests = score.Requests
		failed[i] = strconv.Itoa(score.Failed)
		late[i] = strconv.Itoa(incident.Scores{site: score}.FailedSince(t.Lasts + grace))
		if name == hanseSide {
			away = fmt.Sprintf("%.0f %%", 100*float64(score.Away)/float64(requests))
		}
	}
	simulated := sim.Run(t.Incident, true, *seed, 0)[site].Failed
	fmt.Printf("| %s | %s | %d | %s | %s | %s | %d |\n",
		t.Name, site, requests, strings.Join(failed, " | "), away, strings.Join(late, " / "), simulated)
}

// printFailures prints each side's failed requests as SECOND:COUNT, and their causes.
func (t *trial) printFailures() {
	fmt.Printf("\n%s\n", t.Name)
	for _, name := range allSides {
		s := t.sides[name]
		if s == nil {
			continue
		}
		for _, site := range slices.Sorted(maps.Keys(s.scores)) {
			fmt.Printf("  %s, %s:", name, site)
			failures := s.scores[site].Failures
			for _, second := range slices.Sorted(maps.Keys(failures)) {
				fmt.Printf(" %d:%d", second, failures[second])
			}
			fmt.Println()
		}
		for _, cause := range slices.Sorted(maps.Keys(s.causes)) {
			fmt.Printf("    %d × %s\n", s.causes[cause], cause)
		}
	}
}

// writeFiles writes the files that the flags name.
func writeFiles(trials []*trial) error {
	var errs []error
	if *jsonFile != "" {
		errs = append(errs, writeScores(*jsonFile, trials))
	}
	if *chartFile != "" {
		errs = append(errs, os.WriteFile(*chartFile, draw(trials), 0o600))
	}
	return errors.Join(errs...)
}

func writeScores(path string, trials []*trial) error {
	all := map[string]map[string]incident.Scores{}
	for _, t := range trials {
		all[t.Name] = map[string]incident.Scores{}
		for name, s := range t.sides {
			all[t.Name][name] = s.scores
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o600)
}
