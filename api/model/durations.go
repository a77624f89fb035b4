package model

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Durations is a histogram of response times, fine enough for quantiles within 10 %. It lists the buckets that are not empty in ascending order, each as its
// lower bound in milliseconds and its count: "280:12 330:4". As a text it is small, and keeps Calls comparable.
type Durations string

// durationBounds are the lower bounds of the buckets: every millisecond up to 9, then 13 in each decade up to 100 s. Each has two significant digits, like
// the bounds of Envoy's own buckets.
var durationBounds = func() (out [len(DurationCounts{})]int) {
	for i := range 10 {
		out[i] = i
	}
	decade := []int{10, 12, 14, 17, 20, 24, 28, 33, 40, 48, 58, 70, 84}
	for i, scale := 10, 1; i < len(out); i, scale = i+len(decade), scale*10 {
		for j, bound := range decade[:min(len(decade), len(out)-i)] {
			out[i+j] = bound * scale
		}
	}
	return out
}()

// DurationCounts are the counts of all buckets of Durations.
type DurationCounts [63]uint64

// DurationBound returns the lower bound of a bucket of DurationCounts, in milliseconds.
func DurationBound(bucket int) int { return durationBounds[bucket] }

// Add counts n responses that took so many milliseconds.
func (c *DurationCounts) Add(millis int, n uint64) {
	next, _ := slices.BinarySearch(durationBounds[:], max(0, millis)+1)
	c[next-1] += n
}

// Durations returns the counts as a text.
func (c *DurationCounts) Durations() Durations {
	var out []byte
	for i, n := range c {
		if n > 0 {
			out = strconv.AppendInt(append(out, ' '), int64(durationBounds[i]), 10)
			out = strconv.AppendUint(append(out, ':'), n, 10)
		}
	}
	return Durations(strings.TrimPrefix(string(out), " "))
}

// Counts parses the text, and skips what is malformed.
func (d Durations) Counts() (out DurationCounts) {
	for bucket := range strings.FieldsSeq(string(d)) {
		bound, count, _ := strings.Cut(bucket, ":")
		millis, wrong := strconv.ParseUint(bound, 10, 30)
		if n, err := strconv.ParseUint(count, 10, 64); err == nil && wrong == nil {
			out.Add(int(millis), n)
		}
	}
	return out
}

// Validate returns an error unless the text is one that DurationCounts.Durations writes.
func (d Durations) Validate() error {
	if counts := d.Counts(); counts.Durations() != d {
		return fmt.Errorf("%.40q is not a histogram of response times", d)
	}
	return nil
}

// combined returns the histogram whose counts are f of both histograms' counts.
func (d Durations) combined(o Durations, f func(a, b uint64) uint64) Durations {
	if d == "" && o == "" {
		return ""
	}
	a, b := d.Counts(), o.Counts()
	for i := range a {
		a[i] = f(a[i], b[i])
	}
	return a.Durations()
}

// Quantile returns the milliseconds within which so many percent of the responses came: at least 1, or 0 if there were none. It is exact within 10 % up to
// 100 s, unless Coarse reports otherwise; then it is Latency.Within.
func (c Calls) Quantile(percent uint64) int {
	if c.Coarse() {
		return c.Latency.Within(percent)
	}
	counts := c.Durations.Counts()
	all, sum := total(counts[:]), uint64(0)
	for i, n := range counts {
		if sum += n; n == 0 || sum*100 < all*percent {
			continue
		}
		low := durationBounds[i]
		if i < 10 || i == len(counts)-1 {
			return max(1, low)
		}
		// The harmonic mean has the same relative distance from both ends of the bucket.
		high := durationBounds[i+1] - 1
		return (4*low*high/(low+high) + 1) / 2
	}
	return 0
}

// Coarse reports whether Durations lacks more than a tenth of the responses, as it may in a stored history.
func (c Calls) Coarse() bool {
	counts := c.Durations.Counts()
	return total(counts[:])*10 < total(c.Latency[:])*9
}

func total(counts []uint64) (sum uint64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
