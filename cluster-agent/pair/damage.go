package pair

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// expendable are the files without which an agent starts, and loses nothing that it has acknowledged.
var expendable = []string{
	site.CacheFile, site.BackupFile, site.AuthoritiesFile, site.SiteFolder + "/registrations.json", site.SiteFolder + "/lost.json",
}

// permanent reports whether a file is one that the agent replaces, but does not remove.
func permanent(name string) bool {
	return path.Dir(name) == "." && name != site.NextKeyFile && name != site.NextChainFile || path.Dir(name) == site.SiteFolder && path.Ext(name) == ".json"
}

// essential returns the names of the files that an agent must not start without, sorted.
func (m manifest) essential() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(name string) bool { return !permanent(name) || slices.Contains(expendable, name) })
}

// wellFormed reports whether a file has the format that its name implies.
func wellFormed(name string, data []byte) bool {
	var err error
	switch ext := path.Ext(name); {
	case ext == ".json":
		return json.Valid(data)
	case name == site.EpochFile:
		_, err = strconv.ParseUint(strings.TrimSpace(string(data)), 10, 64)
	case name == site.SiteCAName+".pem":
		_, err = ca.ParseKeyring(data)
	case path.Dir(name) != ".":
	case ext == ".crt":
		chain, err := pemtext.Certificates(data)
		return err == nil && len(chain) > 0
	case ext == ".key":
		keys := pemtext.OfType(data, "PRIVATE KEY")
		if len(keys) == 0 {
			return false
		}
		_, err = x509.ParsePKCS8PrivateKey(keys[0])
	default:
		return len(data) > 0
	}
	return err == nil
}

// intactFile is the last version of a file that the agent itself may have written.
type intactFile struct {
	hashedFile
	// open is nil unless the file is permanent. It keeps the inode from being reused.
	open *os.File
}

// guard tells the active agent's own changes from damage, which must not reach the standby.
type guard struct {
	intact map[string]intactFile
	// damaged says what is wrong with each file.
	damaged map[string]string
}

// admit judges a file that has been read, and takes over open.
func (g *guard) admit(name string, f hashedFile, data []byte, open *os.File) bool {
	last, known := g.intact[name]
	switch changed := !known || f.hash != last.hash; {
	case changed && !wellFormed(name, data):
		g.damaged[name] = "is corrupt"
	case changed && last.open != nil && os.SameFile(last.info, f.info):
		// The agent only ever replaces a file by another.
		g.damaged[name] = "was changed by another program"
	case permanent(name):
		g.intact[name], open = intactFile{f, open}, last.open
	default:
		g.intact[name] = intactFile{hashedFile: f}
	}
	if open != nil {
		_ = open.Close()
	}
	return g.damaged[name] == ""
}

// complete adds the last intact versions of damaged and missing files to the manifest of the others. A standby that has those stays current.
func (g *guard) complete(all, other manifest) error {
	for name, f := range g.intact {
		switch {
		case all[name] != "":
		case g.damaged[name] != "" || permanent(name) || name == site.NextKeyFile && all[site.NextChainFile] != "":
			all[name], g.damaged[name] = f.hash, cmp.Or(g.damaged[name], "is missing")
		default:
			delete(g.intact, name)
		}
	}
	// These are written before BundlesFile. An agent without a standby does not scan, and may have lost them meanwhile.
	for _, name := range []string{site.MemberFile, site.AgentKeyFile, site.AgentChainFile, site.SiteCAName + ".pem"} {
		if all[name] == "" && all[site.BundlesFile] != "" {
			g.damaged[name] = cmp.Or(g.damaged[name], "is missing")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(g.damaged)) {
		if all[name] == "" && !slices.Contains(expendable, name) || other != nil && all[name] != "" && other[name] != all[name] {
			return fmt.Errorf("%s %s, and the standby lacks its last version", name, g.damaged[name])
		}
	}
	return nil
}

// setGuarded begins or ends the active agent's guard.
func (d *directory) setGuarded(on bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.guard != nil {
		for _, f := range d.guard.intact {
			if f.open != nil {
				_ = f.open.Close()
			}
		}
	}
	d.damage.Store(nil)
	if d.guard, d.hashed = nil, nil; on {
		d.guard = &guard{intact: map[string]intactFile{}}
	}
}

// Damage describes the files that were lost or damaged while this agent was the active one of two. It is empty if there are none.
func (p *Pair) Damage() string {
	if p.keeper.record().Peer == "" {
		return ""
	}
	if text := p.dir.damage.Load(); text != nil {
		return *text
	}
	return ""
}

func describe(damaged map[string]string) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(damaged)) {
		all = append(all, name+" "+damaged[name])
	}
	return strings.Join(all, ", ")
}

// expect stores the names of the essential files, so that the next process notices their loss.
func (p *Pair) expect(files manifest) {
	if names := files.essential(); !slices.Equal(names, p.keeper.record().Essential) {
		_ = p.keeper.update(func(r *record) { r.Essential = names }) // The next push tries again.
	}
}

// requireEssential keeps an agent from beginning its work without an essential file: it would write a new one, and push that over the standby's. It waits
// for a current standby to take over.
func (p *Pair) requireEssential(ctx context.Context) error {
	r, damaged := p.keeper.record(), map[string]string{}
	for _, name := range r.Essential {
		if data, err := os.ReadFile(p.dir.at(name)); errors.Is(err, fs.ErrNotExist) {
			damaged[name] = "is missing"
		} else if err != nil || !wellFormed(name, data) {
			damaged[name] = "is corrupt or unreadable"
		}
	}
	if r.Peer == "" {
		return nil
	} else if len(damaged) == 0 {
		// The first push may be much later, and reports any error.
		_, _, _ = p.dir.scan(nil)
		return nil
	}
	p.cfg.Logger.Error("the data directory is damaged: waiting for the standby to take over", "damage", describe(damaged))
	for range 3 * silence / heartbeat {
		if p.greet(ctx); p.Deposed() != nil {
			return ErrRoleChanged
		}
		if !p.keeper.record().Lease.Current {
			break
		}
		if err := clock.Sleep(ctx, p.cfg.Clock, heartbeat); err != nil {
			return err
		}
	}
	return fmt.Errorf("in --data-dir, %s, and the standby at %s has not taken over: start it, run 'hanse agent promote --force' there if it is stale, "+
		"and start this agent again; or restore a backup", describe(damaged), r.PeerAddress)
}
