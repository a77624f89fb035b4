package main

import (
	"cmp"
	"errors"
	"fmt"
	"log"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// hanse is the system that the others are compared with.
const hanse = "Hanse"

// table holds the samples of all runs. Rows and systems keep the order of their first sample.
type table struct{ rows []*row }

type row struct {
	measure, unit string
	peers         []string
	samples       map[string][]float64
}

var units = map[string]time.Duration{"s": time.Second, "ms": time.Millisecond, "µs": time.Microsecond}

func (t *table) addTime(measure, system string, d time.Duration, unit string) {
	t.add(measure, system, float64(d)/float64(units[unit]), unit)
}

func (t *table) add(measure, system string, value float64, unit string) {
	log.Printf("%s: %s: %s", system, measure, figure(value, unit))
	at := slices.IndexFunc(t.rows, func(r *row) bool { return r.measure == measure })
	if at < 0 {
		at, t.rows = len(t.rows), append(t.rows, &row{measure: measure, unit: unit, samples: map[string][]float64{}})
	}
	r := t.rows[at]
	if system != hanse && r.samples[system] == nil {
		r.peers = append(r.peers, system)
	}
	r.samples[system] = append(r.samples[system], value)
}

func (t *table) markdown() string {
	text := "| Measure | Peer | Hanse | Hanse / peer |\n|---|---|---|---|\n"
	for _, r := range t.rows {
		own := quantile(r.samples[hanse], 0.5)
		var peers, ratios []string
		for _, name := range r.peers {
			peer := quantile(r.samples[name], 0.5)
			peers, ratios = append(peers, name+" "+figure(peer, r.unit)), append(ratios, figure(own/peer, ""))
		}
		text += fmt.Sprintf("| %s | %s | %s | %s |\n", r.measure, cmp.Or(strings.Join(peers, "; "), "–"), figure(own, r.unit), cmp.Or(strings.Join(ratios, "; "), "–"))
	}
	return text
}

// figure prints at least two significant digits, and three from 1 on.
func figure(value float64, unit string) string {
	decimals := 0
	if value > 0 {
		decimals = max(0, 2-int(math.Floor(math.Log10(value))))
	}
	if value < 1 {
		decimals = max(0, decimals-1)
	}
	return strings.TrimSpace(fmt.Sprintf("%.*f %s", decimals, value, unit))
}

// quantile returns the nearest-rank quantile of at least one sample.
func quantile[T cmp.Ordered](samples []T, q float64) T {
	return slices.Sorted(slices.Values(samples))[max(0, int(math.Ceil(q*float64(len(samples))))-1)]
}

// replaceTable replaces the text between the markers of a page.
func replaceTable(page, text string) error {
	const begin, end = "<!-- peers:begin -->\n", "<!-- peers:end -->"
	held, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	head, rest, _ := strings.Cut(string(held), begin)
	_, tail, found := strings.Cut(rest, end)
	if !found {
		return fmt.Errorf("%s has no block that ends with %s", page, end)
	}
	return os.WriteFile(page, []byte(head+begin+text+end+tail), 0o644)
}

// load is the machine's load at one time.
type load struct {
	at      time.Time
	average float64
	// others is the CPU time of everything but this process and its finished descendants, including the time stolen by a hypervisor.
	others time.Duration
}

func readLoad() (load, error) {
	l := load{at: time.Now()}
	stat, statErr := os.ReadFile("/proc/stat")
	average, averageErr := os.ReadFile("/proc/loadavg")
	var user, nice, system, ignored, steal time.Duration
	_, statScan := fmt.Sscanf(string(stat), "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &ignored, &ignored, &ignored, &ignored, &steal)
	_, averageScan := fmt.Sscan(string(average), &l.average)
	l.others = (user + nice + system + steal) * 10 * time.Millisecond
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var used syscall.Rusage
		if err := syscall.Getrusage(who, &used); err != nil {
			return l, err
		}
		l.others -= time.Duration(used.Utime.Nano() + used.Stime.Nano())
	}
	return l, errors.Join(statErr, averageErr, statScan, averageScan)
}

func (l load) since(before load) string {
	return fmt.Sprintf("%d cores; load average %.2f at the start; other processes used %.2f cores.",
		runtime.NumCPU(), before.average, max(0, float64(l.others-before.others)/float64(l.at.Sub(before.at))))
}
