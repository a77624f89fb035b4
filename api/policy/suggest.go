package policy

import (
	"fmt"
	"slices"
	"strings"
)

// didYouMean suggests the nearest of the names, or lists them when none is near.
func didYouMean(given string, names []string) string {
	if text := nearText(given, names); text != "" {
		return text
	}
	return ": specify " + oneOf(names)
}

// nearText suggests the nearest of the names; it is empty when none is near.
func nearText(given string, names []string) string {
	if best, ok := Nearest(given, names); ok {
		return fmt.Sprintf(": did you mean %q?", best)
	}
	return ""
}

// suggest is nearText for sorted names, of which there may be thousands: it compares only the neighbors of the given one. A name never suggests itself.
func suggest(given string, sorted []string) string {
	const neighbors = 32
	at, found := slices.BinarySearch(sorted, given)
	if found {
		return ""
	}
	from := max(0, min(at-neighbors, len(sorted)-2*neighbors))
	return nearText(given, sorted[from:min(len(sorted), from+2*neighbors)])
}

// Nearest returns the name that was probably meant by given, if one is near enough.
func Nearest(given string, names []string) (name string, ok bool) {
	distance := 3
	for _, n := range names {
		// A short name of which half differs is no typing error. At the same distance, a name with the same letters takes precedence.
		d := editDistance(strings.ToLower(given), strings.ToLower(n))
		if 2*d <= len(n) && (d < distance || d == distance && name != "" && sameLetters(given, n)) {
			name, distance = n, d
		}
	}
	return name, name != ""
}

func sameLetters(a, b string) bool {
	return slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b))))
}

func oneOf(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return "one of " + strings.Join(names, ", ")
}

// editDistance counts the insertions, deletions, replacements and swaps of neighbors that lead from a to b. Names longer than any of ours are far.
func editDistance(a, b string) int {
	const tooLong = 64
	if len(a) > tooLong || len(b) > tooLong {
		return tooLong
	}
	var older, old, row [tooLong + 1]int
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, old = old, row
		row[0] = i + 1
		for j := range len(b) {
			cost := 1
			if a[i] == b[j] {
				cost = 0
			}
			row[j+1] = min(old[j]+cost, old[j+1]+1, row[j]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
