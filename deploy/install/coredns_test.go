package install

import (
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Owners edit the Corefile, and what is theirs stays: their lines in our block, their blocks between our marks, and a file that has lost a mark.
func TestAnEditedCorefileKeepsWhatItsOwnerWrote(t *testing.T) {
	const ours = "clusterset.local:53 {\n    errors\n    forward . 10.0.0.1 {\n        force_tcp\n    }\n}\n"
	for name, c := range map[string]struct{ corefile, joined, left string }{
		"as it was": {
			"a {\n}\n" + blockBegin + ours + blockEnd + "b {\n}\n", "a {\n}\n" + blockBegin + strings.ReplaceAll(ours, "0.1", "0.2") + blockEnd + "b {\n}\n", "a {\n}\nb {\n}\n",
		},
		"the block of 0.4.0": {
			blockBegin + "clusterset.local:53 {\n    errors\n    forward . 10.0.0.1\n}\n" + blockEnd,
			blockBegin + strings.ReplaceAll(ours, "0.1", "0.2") + blockEnd, "",
		},
		"an edited block of 0.4.0": {
			blockBegin + "clusterset.local:53 {\n    errors\n    log\n    forward . 10.0.0.1\n}\n" + blockEnd,
			blockBegin + "clusterset.local:53 {\n    errors\n    log\n    forward . 10.0.0.2\n}\n" + blockEnd, "",
		},
		"a cache in the block": {
			blockBegin + "clusterset.local:53 {\n    cache 5\n    forward . 10.0.0.1 {\n        prefer_udp\n    }\n}\n" + blockEnd,
			blockBegin + "clusterset.local:53 {\n    cache 5\n    forward . 10.0.0.2 {\n        prefer_udp\n    }\n}\n" + blockEnd, "",
		},
		"another block behind ours": {blockBegin + ours + "corp {\n}\n" + blockEnd, blockBegin + strings.ReplaceAll(ours, "0.1", "0.2") + blockEnd + "corp {\n}\n", "corp {\n}\n"},
		"the last mark is gone":     {blockBegin + ours + "b {\n}\n", blockBegin + strings.ReplaceAll(ours, "0.1", "0.2") + blockEnd + "b {\n}\n", "b {\n}\n"},
		"only marks":                {"a {\n}\n" + blockBegin + blockEnd, "a {\n}\n" + blockBegin + strings.ReplaceAll(ours, "0.1", "0.2") + blockEnd, "a {\n}\n"},
		"an editor's line ends": {
			strings.ReplaceAll("a {\n}\n"+blockBegin+ours+blockEnd, "\n", "\r\n"),
			"a {\r\n}\r\n" + blockBegin + strings.ReplaceAll(strings.ReplaceAll(ours, "0.1", "0.2"), "\n", "\r\n") + blockEnd, "a {\r\n}\r\n",
		},
	} {
		if got := withForward(c.corefile, "10.0.0.2"); got != c.joined {
			t.Errorf("%s: joined again it is\n%s", name, got)
		}
		if got := withoutForward(c.corefile); got != c.left {
			t.Errorf("%s: left, it is\n%s", name, got)
		}
	}
	for _, text := range []string{"", oldCorefile, "a\n" + blockEnd, blockBegin + "clusterset.local:53 {\n forward . 10.0.0.1\n"} {
		if got := withoutForward(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

// Whatever a Corefile says, joining twice is joining once, and leaving gives back what was there.
func TestTheBlockComesAndGoes(t *testing.T) {
	line := rapid.SampledFrom([]string{".:53 {", "}", "    reload", "    forward . /etc/resolv.conf {", "# clusterset.local", "corp:53 {", "", "import custom/*.server"})
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(rapid.SliceOf(line).Draw(t, "lines"), "\n")
		if text != "" {
			text += "\n"
		}
		joined := withForward(text, "10.0.0.1")
		if again := withForward(joined, "10.0.0.1"); again != joined {
			t.Fatalf("joined twice:\n%s", again)
		}
		if left := withoutForward(joined); left != text {
			t.Fatalf("left:\n%s", left)
		}
	})
}
