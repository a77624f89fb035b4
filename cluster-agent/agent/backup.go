package agent

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/registry"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/process"
)

// maxBackupRecord bounds a backupRecord, which names up to all machines of a site.
const maxBackupRecord = 8 << 20

// backupRecord describes the parts of an agent's state that a backup must have to restore the site.
type backupRecord struct {
	At time.Time `json:"at"`
	// AgentKey and Roots are SHA-256 hashes: of the agent's public key, and of the first certificate of each CA key that signs or is about to.
	AgentKey string   `json:"agentKey"`
	Roots    []string `json:"roots"`
	// Expiry is that of the agent's certificate.
	Expiry time.Time `json:"expiry"`
	// Machines are the workloads that a token has enrolled, sorted. Others enroll again by themselves.
	Machines []string `json:"machines,omitempty"`
	// Files are its files of acknowledged changes, which an agent never removes.
	Files []string `json:"files,omitempty"`
}

// acknowledgedFiles returns backupRecord.Files for a store.
func acknowledgedFiles(files *store.Store) []string {
	names := slices.Sorted(maps.Keys(files.Manifest(store.Acknowledged)))
	return slices.DeleteFunc(names, func(name string) bool { return !store.RowOf(name).Essential() })
}

// lostFrom returns an error if a store lacks some of the backup's Files. The store itself cannot know of files that
// were deleted before it was opened.
func (b backupRecord) lostFrom(files *store.Store) error {
	lost := slices.DeleteFunc(slices.Clone(b.Files), files.Has)
	if len(lost) == 0 {
		return nil
	}
	const format = "the agent has started without %s: stop it, and restore that from the backup of %s, " +
		"or delete %s to accept the loss"
	return fmt.Errorf(format, strings.Join(lost, ", "), b.At.UTC().Format(time.RFC3339), store.BackupFile)
}

// problems compares a backup with the present state.
func (b backupRecord) problems(present backupRecord, cluster model.ClusterName) []model.SiteProblem {
	problem := func(code model.ProblemCode, text string) []model.SiteProblem {
		return []model.SiteProblem{{Code: code, Subject: model.ClusterSubject(cluster), Text: "its agent's backup of " + b.At.UTC().Format(time.RFC3339) + " " + text}}
	}
	switch {
	case slices.ContainsFunc(present.Roots, func(root string) bool { return !slices.Contains(b.Roots, root) }):
		return problem(model.ProblemBackupUnusable, "lacks the newest key of the CA, so it cannot restore the cluster")
	case b.AgentKey != present.AgentKey:
		return problem(model.ProblemBackupUnusable, "has a former key of the agent, so the cluster would have to join again")
	case present.At.Sub(b.Expiry) > model.AgentGrace:
		return problem(model.ProblemBackupUnusable, "is so old that it would need a join token, and could undo revocations")
	}
	missing := slices.DeleteFunc(present.Machines, func(name string) bool { _, held := slices.BinarySearch(b.Machines, name); return held })
	if slices.Sort(missing); len(missing) > 0 {
		return problem(model.ProblemBackupOutdated, "lacks machines that would need new tokens: "+model.Few(missing, 5))
	}
	return nil
}

// backups makes the archives of 'hanse agent backup', and judges the last one.
type backups struct {
	*environment
	membership *membership
	authority  *authority
	core       *site.Core
	site       *registry.Site

	last atomic.Pointer[backupRecord]
	// lost is the result of lostFrom at the start. While it is set, the last backup must not be replaced.
	lost error
}

// presentState returns the record of a backup that is made now, with its machines in any order.
func (b *backups) presentState() backupRecord {
	hash := func(der []byte) string { return fmt.Sprintf("%x", sha256.Sum256(der)) }
	public, _ := x509.MarshalPKIXPublicKey(b.membership.signer().Public()) // The key has been parsed from that form.
	keys := b.authority.siteCA.Keyring()
	r := backupRecord{
		At: b.clock.Now(), AgentKey: hash(public), Roots: []string{hash(keys.Active.First)},
		Expiry: b.membership.identity.Expiry(), Machines: b.site.EnrolledByToken(),
	}
	if keys.NextStep == model.CAPublishing {
		r.Roots = append(r.Roots, hash(keys.Next.First))
	}
	return r
}

// backupProblems judges the last backup. If 'hanse agent backup' has made none, it can only remind those who copy the
// directory themselves.
func (b *backups) backupProblems() []model.SiteProblem {
	if b.lost != nil {
		return []model.SiteProblem{b.clusterProblem(model.ProblemFilesDamaged, b.lost.Error())}
	}
	if last := b.last.Load(); last != nil {
		return last.problems(b.presentState(), b.membership.member.Cluster)
	}
	return b.authority.rotator.BackupProblems()
}

// loadRecord reads the record of the last backup. A damaged one is reported by watchFiles until the next backup.
func (b *backups) loadRecord() {
	var r backupRecord
	if err := b.files.ReadJSON(store.BackupFile, &r); err == nil {
		b.last.Store(&r)
		b.lost = r.lostFrom(b.files)
	}
}

// serveBackup responds with a site.Backup.
func (b *backups) serveBackup(w http.ResponseWriter, _ *http.Request) {
	if b.opts.Kube != nil {
		http.Error(w, "an agent in Kubernetes keeps its state in Secrets, and needs no backup of its own", http.StatusUnprocessableEntity)
		return
	}
	if err := b.refusal(); err != nil {
		http.Error(w, "no backup is made: "+err.Error(), http.StatusConflict)
		return
	}
	made, err := b.backup()
	if err != nil {
		http.Error(w, "no backup is made: "+err.Error(), http.StatusInternalServerError)
		return
	}
	process.WriteJSON(w, made)
}

// refusal returns an error while a new backup would be worse than the last one.
func (b *backups) refusal() error {
	if b.lost != nil {
		return b.lost
	}
	return b.authority.outdated()
}

// backup takes the record before the files, so that the archive has at least what the record says.
func (b *backups) backup() (site.Backup, error) {
	// The agent's key and certificate are two files.
	b.membership.certifying.Lock()
	defer b.membership.certifying.Unlock()
	r := b.presentState()
	slices.Sort(r.Machines)
	// On a full disk, the files still have all that was acknowledged.
	b.site.Flush()
	b.core.Save()
	r.Files = acknowledgedFiles(b.files)
	record, err := json.Marshal(r)
	if err != nil {
		return site.Backup{}, err
	}
	packed, err := archive(b.files, b.opts.DataDir, record, func(copied store.Contents) error {
		return registry.ExpireCopiedTokens(copied, r.At)
	})
	return site.Backup{Record: record, Archive: packed}, err
}

// recordBackup takes the record of a backup that has reached its file.
func (b *backups) recordBackup(w http.ResponseWriter, req *http.Request) {
	var r backupRecord
	if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxBackupRecord)).Decode(&r); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	b.last.Store(&r)
	if err := b.files.WriteJSON(store.BackupFile, r); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
