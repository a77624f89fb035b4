package pair

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// furnish gives the agent a file of each format, and returns their contents.
func (a *agent) furnish() map[string]string {
	root := fixture.Must(ca.NewRoot(ca.RootOptions{TrustDomain: "eu.test", CommonName: "CA", Now: time.Now()}))
	must(a.t, root.Save(a.cfg.Dir, "ca"))
	must(a.t, identity.SaveChain(a.dir.at("agent.crt"), [][]byte{root.Root()}))
	fixture.Must(identity.LoadOrCreateKey(a.dir.at("agent.key")))
	a.write("epoch", "12\n")
	a.write("site/revoked.json", `["web-1"]`)
	must(a.t, a.Commit())
	files := map[string]string{}
	for _, name := range []string{"ca.pem", "agent.crt", "agent.key", "epoch", "site/revoked.json"} {
		files[name] = a.read(name)
	}
	return files
}

func TestTheStandbyKeepsItsCopyOfDamagedFiles(t *testing.T) {
	for how, damage := range map[string]func(a *agent, name string){
		"removed":   func(a *agent, name string) { must(a.t, os.Remove(a.dir.at(name))) },
		"truncated": func(a *agent, name string) { must(a.t, os.Truncate(a.dir.at(name), 1)) },
		"replaced":  func(a *agent, name string) { a.write(name, "\x00\x00") },
		// It is still well-formed.
		"edited": func(a *agent, name string) { must(a.t, os.WriteFile(a.dir.at(name), []byte(a.read(name)+"\n"), 0o600)) },
	} {
		t.Run(how, func(t *testing.T) {
			first, second := new(federation).pair(t)
			files := first.furnish()
			for name := range files {
				damage(first, name)
			}
			first.write("site/tokens.json", "[]")
			if must(t, first.Commit()); second.read("site/tokens.json") != "[]" {
				t.Error("intact files are not mirrored any more")
			}
			for name, text := range files {
				if second.read(name) != text || !strings.Contains(first.Damage(), name) {
					t.Errorf("the standby has %q as %s, and the damage is %q", second.read(name), name, first.Damage())
				}
			}
			must(t, second.Promote(t.Context(), false))
			for name, text := range files {
				fixture.Until(t, name+" is repaired", func() bool { return first.read(name) == text && first.Damage() == "" })
			}
		})
	}
}

func TestAStandbyWithoutTheLastVersionIsStale(t *testing.T) {
	f := new(federation)
	first, second := f.pair(t)
	kept := first.furnish()["site/revoked.json"]
	second.stop()
	first.write("site/revoked.json", `["web-1", "web-2"]`)
	must(t, first.Commit())
	must(t, os.Remove(first.dir.at("site/revoked.json")))
	second = f.agent(t, second.cfg.Dir).start()
	second.greet(t.Context())
	must(t, first.Commit())
	if s := first.Status(); s.Current || !strings.Contains(s.Problem, "site/revoked.json is missing") || second.read("site/revoked.json") != kept {
		t.Errorf("the status is %+v, and the standby has %q", s, second.read("site/revoked.json"))
	}
	first.write("site/revoked.json", `["web-1", "web-2", "web-3"]`)
	if first.awaitCurrent(); first.Damage() != "" {
		t.Errorf("the agent has written the file again, but %s", first.Damage())
	}
}

func TestAnAgentDoesNotStartWithoutAnEssentialFile(t *testing.T) {
	f := new(federation)
	first, second := f.pair(t)
	kept := first.furnish()["site/revoked.json"]
	first.stop()
	must(t, os.Remove(first.dir.at("site/revoked.json")))
	first = f.agent(t, first.cfg.Dir).start()
	fixture.Until(t, "the standby has taken over, and repaired the file", func() bool { return second.Deposed() == nil && first.read("site/revoked.json") == kept })

	first.stop()
	must(t, second.Commit())
	second.stop()
	second.write("ca.pem", "")
	second = f.agent(t, second.cfg.Dir)
	fails(t, second.Run(t.Context(), second.listener, second.work, func() {}), "ca.pem is corrupt")
}

func TestAnAgentRestoresTheFilesThatAreNotMirrored(t *testing.T) {
	first, _ := new(federation).pair(t)
	key := first.read(KeyFile)
	must(t, os.Remove(first.dir.at(KeyFile)))
	must(t, os.Truncate(first.dir.at(recordFile), 0))
	fixture.Until(t, "both files are back", func() bool { return first.read(KeyFile) == key && first.read(recordFile) != "" })
}

func TestANewStandbyOfAnAgentWithoutItsCAIsStale(t *testing.T) {
	f := new(federation)
	first, second := f.agent(t, t.TempDir()), f.agent(t, t.TempDir())
	first.furnish()
	first.write("member.json", "{}")
	first.write("bundles.json", "[]")
	must(t, os.Remove(first.dir.at("ca.pem")))
	must(t, second.Enroll(t.Context(), fixture.Must(first.start().Invite())))
	second.start()
	if must(t, first.Commit()); first.Damage() != "ca.pem is missing" || first.Status().Current {
		t.Errorf("the damage is %q, and the status %+v", first.Damage(), first.Status())
	}
}
