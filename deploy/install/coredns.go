package install

import (
	"regexp"
	"slices"
	"strings"
)

// The lines around the server block that is ours. Owners edit the file, too: what else stands between the marks is theirs, and so are more lines in the block.
const (
	blockBegin = "# BEGIN hanse: answers for clusterset.local\n"
	blockEnd   = "# END hanse\n"
)

// withForward has a Corefile send clusterset.local to a name server.
func withForward(corefile, server string) string {
	before, block, after := cutBlock(corefile)
	if block == "" {
		before, after = before+after, ""
	}
	if before != "" && !strings.HasSuffix(before, "\n") {
		before += "\n"
	}
	return before + blockBegin + serverBlock(block, server) + blockEnd + after
}

// defaultBlock forwards over TCP. When a DNS pod terminates, kube-proxy deletes its UDP flows, and with them the
// replies to queries in flight. CoreDNS waits 2 s for those, but repeats a query on a closed connection at once.
const defaultBlock = `clusterset.local:53 {
    errors
    forward . ADDRESS {
        force_tcp
    }
}
`

// udpBlock is the default server block of releases up to 0.4.0. It is replaced unless its owner has edited it.
const udpBlock = "clusterset.local:53 {\n    errors\n    forward . ADDRESS\n}\n"

// serverBlock returns the part of a Corefile that sends clusterset.local to a name server: the block that is there with
// another address, or a new one.
func serverBlock(there, server string) string {
	if !forwards.MatchString(there) || forwards.ReplaceAllString(there, "${1}ADDRESS") == udpBlock {
		there = defaultBlock
	}
	return forwards.ReplaceAllString(there, "${1}"+server)
}

// forwards finds the name server to which a server block sends all its names.
var forwards = regexp.MustCompile(`(?m)^([ \t]*forward[ \t]+\.[ \t]+)[^\s{]+`)

// withoutForward takes the block out with its marks, and leaves everything else as it was.
func withoutForward(corefile string) string {
	before, _, after := cutBlock(corefile)
	return before + after
}

// cutBlock returns our server block, and what stands before and behind it without the marks. There is no block without the first mark, nor one that does not end.
func cutBlock(corefile string) (before, block, after string) {
	lines := slices.Collect(strings.Lines(corefile))
	isMark := func(mark string) func(string) bool {
		return func(line string) bool { return strings.TrimSpace(line) == strings.TrimSpace(mark) }
	}
	begin := slices.IndexFunc(lines, isMark(blockBegin))
	if begin < 0 {
		return corefile, "", ""
	}
	above, below := strings.Join(lines[:begin], ""), lines[begin+1:]
	if end := slices.IndexFunc(below, isMark(blockEnd)); end >= 0 {
		below = slices.Delete(below, end, end+1)
	}
	first := slices.IndexFunc(below, func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), clusterSet) })
	if first < 0 {
		return above, "", strings.Join(below, "")
	}
	open := 0
	for n, line := range below[first:] {
		code, _, _ := strings.Cut(line, "#")
		open += strings.Count(code, "{") - strings.Count(code, "}")
		if open <= 0 && strings.Contains(code, "}") {
			last := first + n + 1
			return above + strings.Join(below[:first], ""), strings.Join(below[first:last], ""), strings.Join(below[last:], "")
		}
	}
	return corefile, "", ""
}

// othersAnswer reports whether a Corefile without our block has an answer of its own for clusterset.local.
func othersAnswer(corefile string) bool {
	for line := range strings.Lines(withoutForward(corefile)) {
		if code, _, _ := strings.Cut(line, "#"); strings.Contains(code, "clusterset.local") {
			return true
		}
	}
	return false
}
