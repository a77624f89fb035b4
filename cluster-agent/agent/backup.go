package agent

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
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
}

// problems compares a backup with the present state.
func (b backupRecord) problems(present backupRecord, cluster model.ClusterName) []model.SiteProblem {
	problem := func(code model.ProblemCode, text string) []model.SiteProblem {
		return []model.SiteProblem{{Code: code, Subject: model.ClusterSubject(cluster), Text: "its agent's backup of " + b.At.UTC().Format(time.RFC3339) + " " + text}}
	}
	switch {
	case slices.ContainsFunc(present.Roots, func(root string) bool { return !slices.Contains(b.Roots, root) }):
		return problem(model.ProblemBackupUnusable, "lacks the newest key of the CA, so it cannot restore the site")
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

// presentState returns the record of a backup that is made now, with its machines in any order.
func (a *agentParts) presentState() backupRecord {
	hash := func(der []byte) string { return fmt.Sprintf("%x", sha256.Sum256(der)) }
	public, _ := x509.MarshalPKIXPublicKey(a.signer().Public()) // The key has been parsed from that form.
	keys := a.siteCA.Keyring()
	r := backupRecord{At: a.clock.Now(), AgentKey: hash(public), Roots: []string{hash(keys.Active.First)}, Expiry: a.identity.Expiry(), Machines: a.site.EnrolledByToken()}
	if keys.NextStep == model.CAPublishing {
		r.Roots = append(r.Roots, hash(keys.Next.First))
	}
	return r
}

// backupProblems judges the last backup. If 'hanse agent backup' has made none, it can only remind those who copy the directory themselves.
func (a *agentParts) backupProblems() []model.SiteProblem {
	if last := a.lastBackup.Load(); last != nil {
		return last.problems(a.presentState(), a.member.Cluster)
	}
	return a.rotator.BackupProblems()
}

func (a *agentParts) loadBackupRecord() {
	var r backupRecord
	data, err := os.ReadFile(filepath.Join(a.opts.DataDir, site.BackupFile))
	if err == nil {
		err = json.Unmarshal(data, &r)
	}
	if err == nil {
		a.lastBackup.Store(&r)
	} else if !errors.Is(err, fs.ErrNotExist) {
		a.logger.Error("the record of the last backup is lost: run 'hanse agent backup'", "error", err)
	}
}

// serveBackup responds with a site.Backup.
func (a *agentParts) serveBackup(w http.ResponseWriter, _ *http.Request) {
	if a.kube != nil {
		http.Error(w, "an agent in Kubernetes keeps its state in Secrets, and needs no backup of its own", http.StatusUnprocessableEntity)
		return
	}
	if err := a.outdated(); err != nil {
		http.Error(w, "no backup is made: "+err.Error(), http.StatusConflict)
		return
	}
	b, err := a.backup()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	process.WriteJSON(w, b)
}

// backup takes the record before the files, so that the archive has at least what the record says.
func (a *agentParts) backup() (b site.Backup, err error) {
	// The agent's key and certificate are two files.
	a.certifying.Lock()
	defer a.certifying.Unlock()
	r := a.presentState()
	slices.Sort(r.Machines)
	// On a full disk, the files still have all that was acknowledged.
	a.site.Flush()
	a.core.Save()
	if b.Record, err = json.Marshal(r); err == nil {
		b.Archive, err = archive(a.opts.DataDir, b.Record)
	}
	return b, err
}

// recordBackup takes the record of a backup that has reached its file.
func (a *agentParts) recordBackup(w http.ResponseWriter, req *http.Request) {
	var r backupRecord
	if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxBackupRecord)).Decode(&r); err != nil {
		http.Error(w, "the request is not valid JSON: "+err.Error(), http.StatusBadRequest)
		return
	}
	a.lastBackup.Store(&r)
	data, err := json.Marshal(r)
	if err == nil {
		err = atomicfile.Write(filepath.Join(a.opts.DataDir, site.BackupFile), data, 0o600)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}
