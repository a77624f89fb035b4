//go:build e2e

package applications

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// An outcome is what became of a request.
type outcome struct {
	request
	// delay is how late the request was sent, which shows how busy the machine was.
	delay time.Duration
	// site is that of the application that responded; empty if none did.
	site string
	err  error
	// executions is how often the applications of both sites began to work on it.
	executions int
}

type outcomes []outcome

func (all outcomes) where(matches func(outcome) bool) outcomes {
	var some outcomes
	for _, o := range all {
		if matches(o) {
			some = append(some, o)
		}
	}
	return some
}

func (all outcomes) of(c client) outcomes {
	return all.where(func(o outcome) bool { return o.client.name == c.name })
}

func (all outcomes) sentBetween(from, until time.Duration) outcomes {
	return all.where(func(o outcome) bool { return from <= o.at && o.at < until })
}

func (all outcomes) failed() int {
	return len(all.where(func(o outcome) bool { return o.err != nil }))
}

// moved counts the responses from another site than the client's.
func (all outcomes) moved() int {
	return len(all.where(func(o outcome) bool { return o.site != "" && o.site != o.client.sidecar().site }))
}

// twice counts the requests that were executed more than once.
func (all outcomes) twice() int {
	return len(all.where(func(o outcome) bool { return o.executions > 1 }))
}

// causes says how often each error occurred.
func (all outcomes) causes() string {
	counts := map[string]int{}
	for _, o := range all {
		if o.err != nil {
			counts[o.err.Error()]++
		}
	}
	var causes []string
	for _, cause := range slices.Sorted(maps.Keys(counts)) {
		causes = append(causes, fmt.Sprintf("%s (%d)", cause, counts[cause]))
	}
	return strings.Join(causes, ", ")
}
