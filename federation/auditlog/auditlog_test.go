package auditlog

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

var start = time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)

func entry(index uint64, name string, after time.Duration) model.AuditEntry {
	return model.AuditEntry{Index: index, At: start.Add(after), Ref: model.Ref{Kind: "ExportRule", Name: name}, Actor: model.Actor{Name: "ann"}}
}

// genLog draws a log as the state has it: by index, then by object, at most one entry for each. Clocks of leaders differ.
func genLog(t *rapid.T) []model.AuditEntry {
	var out []model.AuditEntry
	for index := range uint64(rapid.IntRange(0, 12).Draw(t, "writes")) {
		for _, name := range []string{"a", "b", "c"}[:rapid.IntRange(0, 3).Draw(t, "objects")] {
			out = append(out, entry(index+1, name, time.Duration(index)*time.Minute+time.Duration(rapid.IntRange(-90, 90).Draw(t, "skew"))*time.Second))
		}
	}
	return out
}

func TestEachEntryComesOnceInItsOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := genLog(t)
		var p Position
		var got []model.AuditEntry
		for seen := 0; seen < len(log); {
			seen = rapid.IntRange(seen+1, len(log)).Draw(t, "seen")
			pending := p.Pending(log[:seen])
			written := rapid.IntRange(0, len(pending)).Draw(t, "written")
			for _, e := range pending[:written] {
				p = p.Next(e)
			}
			got = append(got, pending[:written]...)
		}
		got = append(got, p.Pending(log)...)
		if !slices.EqualFunc(got, log, func(a, b model.AuditEntry) bool { return a.Index == b.Index && a.Ref == b.Ref }) {
			t.Fatalf("exported %v of %v", got, log)
		}
	})
}

// After a restart the state grows from its last snapshot on, up to what was exported.
func TestNothingIsRepeatedWhileTheLogIsReadAgain(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := genLog(t)
		var p Position
		for _, e := range log {
			p = p.Next(e)
		}
		if again := p.Pending(log[:rapid.IntRange(0, len(log)).Draw(t, "read")]); len(again) > 0 {
			t.Fatalf("%v come again after %+v", again, p)
		}
	})
}

func TestNewEntriesAfterABackupAreExported(t *testing.T) {
	p := Position{}.Next(entry(900, "a", time.Hour))
	log := []model.AuditEntry{entry(500, "a", time.Minute), entry(600, "a", 2*time.Hour), entry(601, "a", 3*time.Hour)}
	pending := p.Pending(log)
	if len(pending) != 2 || pending[0].Index != 600 {
		t.Fatalf("pending: %v", pending)
	}
	if p = p.Next(pending[0]); len(p.Pending(log)) != 1 {
		t.Errorf("after the first of them: %v", p.Pending(log))
	}
}

func TestLostEntriesAreCounted(t *testing.T) {
	all := []model.AuditEntry{entry(3, "a", 0), entry(5, "a", 0), entry(5, "b", 0), entry(9, "a", 0)}
	exported := Position{}.Next(all[0])
	for name, c := range map[string]struct {
		p            Position
		pending, log []model.AuditEntry
		want         int
	}{
		"all are there":                      {exported, all[1:], all, 0},
		"the exported one is gone":           {exported, all[1:], all[1:], 0},
		"two that were pending are gone":     {exported, all[1:], all[3:], 2},
		"nothing was ever exported":          {Position{}, all, all[1:], 1},
		"a new node has nothing to miss":     {Position{}, nil, all[3:], 0},
		"after a restart, it is not known":   {exported, nil, all[3:], 1},
		"the state has not been read yet":    {exported, nil, nil, 0},
		"an older state, put back, has more": {Position{}.Next(all[3]), nil, all[:2], 0},
	} {
		got, p := c.p.Lost(c.pending, c.log)
		if again, _ := p.Lost(nil, c.log); got != c.want || got > 0 && again != 0 {
			t.Errorf("%s: %d are lost, and then %d; want %d", name, got, again, c.want)
		}
		if left := p.Pending(c.log); len(c.pending) > 0 && len(left) != len(c.pending)-got {
			t.Errorf("%s: %d are left of %d", name, len(left), len(c.pending))
		}
	}
}

func TestALineIsJSONThatNamesItsEntry(t *testing.T) {
	e := entry(7, "shop/<cart>", 0)
	e.After = json.RawMessage("{\"a\":\n \"x\\n<&\"}")
	text, err := Line("example.org", e)
	if err != nil || strings.Contains(string(text), "\n") {
		t.Fatalf("%q, %v", text, err)
	}
	var got map[string]any
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	if got["id"] != fmt.Sprint("7/ExportRule/shop/<cart>@", e.At.UnixMilli()) || got["federation"] != "example.org" || got["name"] != "shop/<cart>" || fmt.Sprint(got["after"]) != "map[a:x\n<&]" {
		t.Errorf("%v", got)
	}
}

func TestSyslogHasAHeader(t *testing.T) {
	at := start.Add(3 * time.Millisecond).In(time.FixedZone("", 3600))
	for host, want := range map[string]string{"fed-1.example.org": "fed-1.example.org", "": "-", "zwei Wörter": "zwei_W__rter"} {
		if got := string(Syslog(host, at, []byte("{}"))); got != "<86>1 2026-05-01T12:00:00.003000Z "+want+" hanse - audit - {}" {
			t.Errorf("%q", got)
		}
	}
}
