package authz

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// The parts of a path as some server reads them. They are used without regard to case.
const (
	// percent begins an escape, also one that was escaped again: a proxy before the application may have decoded it once.
	percent = `%(?:25)*`
	slash   = `(?:[/\\]|` + percent + `(?:2f|5c))`
	dot     = `(?:\.|` + percent + `2e)`
	// ignored is what servers drop at the end of a segment: white space, and in servlet containers all from a semicolon on.
	ignored = `(?:` + percent + `(?:0[9ad]|20))*(?:(?:;|` + percent + `3b)[^/?]*)?`
	// gap is all that can come between a segment and the last slash before the next: empty segments and dots.
	gap = ignored + `(?:` + slash + dot + `?` + ignored + `)*`
	// pathEnd is the query, or a character at which a server that decodes first sees the end of the path.
	pathEnd = `(?:(?:[?#]|` + percent + `(?:3f|23|00))` + anyText + `)?`
	query   = `(?:\?` + anyText + `)?`
)

// unpredictable holds for paths that can be read as any other: with a ".." segment; with two slashes at the start, behind which URL parsers see a host;
// or with bytes that a URL cannot hold, which servers drop or decode as they like.
var unpredictable = anyOf(
	Condition{Header: pathHeader, Pattern: `(?i)/[/\\]` + anyText + `|[^?]*` + slash + dot + dot + ignored + `(?:` + slash + anyText + `|` + pathEnd + `)`},
	not(Condition{Header: pathHeader, Pattern: `[!->@-~]*` + query}),
)

func certainPath(paths []string) Condition {
	if slices.Contains(paths, "/*") {
		return Has(pathHeader)
	}
	return allOf(pathIn(each(paths, certainPattern)), not(unpredictable))
}

func possiblePath(paths []string) Condition {
	return anyOf(pathIn(each(paths, possiblePattern)), unpredictable)
}

// longestPattern is the length up to which the patterns of paths are joined into one expression. RE2 limits the memory of each.
const longestPattern = 32 << 10

// pathIn holds if one of the patterns matches the path.
func pathIn(patterns []string) Condition {
	if half := len(patterns) / 2; half > 0 && len(strings.Join(patterns, "")) > longestPattern {
		return anyOf(pathIn(patterns[:half]), pathIn(patterns[half:]))
	}
	return Condition{Header: pathHeader, Pattern: either(patterns...)}
}

// certainPattern matches a path as it is written in the rule.
func certainPattern(path string) string {
	pattern, open := policy.PathPattern(path)
	if open {
		return pattern + anyText
	}
	return pattern + query
}

// possiblePattern matches all spellings of a path that are not unpredictable: in any case, with escapes, with gaps between the segments and after the last.
func possiblePattern(path string) string {
	path, open := strings.CutSuffix(path, policy.Any)
	segments := strings.Split(path, "/")
	if !open {
		segments = append(segments[:1], slices.DeleteFunc(segments[1:], func(s string) bool { return s == "" })...)
	}
	pattern := strings.Join(each(segments, possibleSegment), gap+slash)
	if open {
		return `(?i:` + pattern + anyText + `)`
	}
	return `(?i:` + pattern + gap + pathEnd + `)`
}

func possibleSegment(s string) string {
	if s == policy.AnySegment {
		return `[^/?]+`
	}
	if suffix, several := strings.CutPrefix(s, policy.AnySegments); several {
		return `[^?]*` + possibleSegment(suffix)
	}
	if plain, err := url.PathUnescape(s); err == nil {
		s = plain
	}
	var out strings.Builder
	for _, b := range []byte(s) {
		spellings := []string{fmt.Sprintf("%s%02x", percent, b)}
		if lower := b | 0x20; 'a' <= lower && lower <= 'z' {
			spellings[0] = fmt.Sprintf("%s[%x%x]%x", percent, (lower-0x20)>>4, lower>>4, b&0xf)
		}
		if ' ' < b && b <= '~' && b != '?' {
			spellings = append(spellings, regexp.QuoteMeta(string(rune(b))))
		}
		out.WriteString(either(spellings...))
	}
	return out.String()
}
