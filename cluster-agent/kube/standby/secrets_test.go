package standby

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/recorded"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// fakeSecrets is a secretAPI.
type fakeSecrets struct {
	held sync.Map
	// beforeWrite, if it is set, can delay or fail a write.
	beforeWrite func(context.Context) error
	writes      atomic.Int64
}

func (f *fakeSecrets) Get(_ context.Context, name string, _ metav1.GetOptions) (*corev1.Secret, error) {
	s, found := f.held.Load(name)
	if !found {
		return nil, apierrors.NewNotFound(corev1.Resource("secrets"), name)
	}
	return s.(*corev1.Secret).DeepCopy(), nil
}

func (f *fakeSecrets) Create(ctx context.Context, s *corev1.Secret, _ metav1.CreateOptions) (*corev1.Secret, error) {
	return f.Update(ctx, s, metav1.UpdateOptions{})
}

func (f *fakeSecrets) Update(ctx context.Context, s *corev1.Secret, _ metav1.UpdateOptions) (*corev1.Secret, error) {
	if f.beforeWrite != nil {
		if err := f.beforeWrite(ctx); err != nil {
			return nil, err
		}
	}
	f.writes.Add(1)
	f.held.Store(s.Name, s.DeepCopy())
	return s, nil
}

// pod is an agent that holds the Lease.
type pod struct {
	*Secrets
	t     *testing.T
	dir   string
	files *store.Store
}

// sameTenure keeps the directory of a pod that has run before, and nextTenure replaces it.
var (
	sameTenure = Tenures{before: "2026-01-01T00:00:00.000000Z", now: "2026-01-01T00:00:00.000000Z"}
	nextTenure = Tenures{before: "2026-01-02T00:00:00.000000Z", now: "2026-01-03T00:00:00.000000Z"}
)

func (f *fakeSecrets) open(t *testing.T, dir string) *pod {
	files := fixture.Must(store.Open(dir))
	return &pod{t: t, dir: dir, files: files, Secrets: NewSecrets(SecretsConfig{
		API: f, Store: files, Confirm: func(context.Context) error { return nil },
		Problems: problems.Standalone(clock.Real{}), Damage: problems.Standalone(clock.Real{}),
		Logger: slog.New(slog.DiscardHandler),
	})}
}

func (f *fakeSecrets) restore(t *testing.T, dir string, tenures Tenures) *pod {
	t.Helper()
	p := f.open(t, dir)
	must(t, p.Restore(t.Context(), tenures))
	return p
}

// filled returns Secrets and their pod, both with version 1 of all files.
func filled(t *testing.T) (*fakeSecrets, *pod) {
	f := new(fakeSecrets)
	p := f.restore(t, storetest.Directory(t, store.Replicated), sameTenure)
	must(t, p.writeNow())
	return f, p
}

// writeNow is Commit without Run.
func (p *pod) writeNow() error {
	p.cache.due = time.Time{}
	return p.pass(p.t.Context())
}

// start runs the pod's loop in a synctest bubble, until that is idle.
func (p *pod) start() {
	fixture.Start(p.t.Context(), p.t, p.Run)
	synctest.Wait()
}

// expect checks the version of a file that a successor would find.
func (f *fakeSecrets) expect(t *testing.T, name string, version int) {
	t.Helper()
	stored := fixture.Must(f.open(t, t.TempDir()).load(t.Context()))
	if !bytes.Equal(stored[name], storetest.Sample(name, version)) {
		t.Errorf("the Secrets have %.30q as %s, want version %d", stored[name], name, version)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fails(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want an error that says %q", err, says)
	}
}

// largeCache returns a valid cache that does not compress.
func largeCache(seed byte, size int) []byte {
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(noise)
	return append(binary.AppendUvarint([]byte("{}\n"), uint64(size)), noise...)
}

func TestEveryFileIsInTheSecretsAfterACommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p := filled(t)
		p.start()
		for _, name := range storetest.Names(store.Replicated) {
			storetest.Write(t, p.files, name, 2)
			must(t, p.Commit())
			f.expect(t, name, 2)
		}
		next := f.restore(t, t.TempDir(), nextTenure)
		for _, name := range storetest.Names(store.Replicated) {
			storetest.Expect(t, next.files, name, 2)
		}
	})
}

func TestTheSecretsKeepTheirCopyOfDamagedFiles(t *testing.T) {
	for _, damage := range storetest.Damages {
		f, p := filled(t)
		names := storetest.Names(store.Replicated)
		for _, name := range names {
			damage(t, p.dir, name)
		}
		const intact = "site/recent/other.json"
		storetest.Write(t, p.files, intact, 1)
		f.held.Delete(IdentitySecret)
		p.Flush(t.Context())
		for _, name := range append(names, intact) {
			f.expect(t, name, 1)
		}
	}
}

// The damage comes between a write and its commit.
func TestAVersionThatTheSecretsLackIsNotCopiedDamaged(t *testing.T) {
	f, p := filled(t)
	for _, name := range storetest.Names(store.Replicated) {
		for _, damage := range storetest.Damages {
			storetest.Write(t, p.files, name, 2)
			damage(t, p.dir, name)
			if store.RowOf(name).In(store.Cache) {
				must(t, p.writeNow())
			} else {
				fails(t, p.writeNow(), name)
			}
			f.expect(t, name, 1)
		}
		storetest.Write(t, p.files, name, 1)
	}
}

func TestARestartedContainerKeepsOnlyANewerAndIntactDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		tenures Tenures
		damage  string
		kept    bool
	}{
		"intact":                   {tenures: sameTenure, kept: true},
		"another agent has worked": {tenures: nextTenure},
		"a file is lost":           {tenures: sameTenure, damage: "removed"},
		"a file is corrupt":        {tenures: sameTenure, damage: "emptied"},
	} {
		t.Run(name, func(t *testing.T) {
			f, p := filled(t)
			const uncommitted = "site/recent/other.json"
			storetest.Write(t, p.files, uncommitted, 1)
			if c.damage != "" {
				storetest.Damages[c.damage](t, p.dir, store.RevokedFile)
			}
			p = f.restore(t, p.dir, c.tenures)
			storetest.Expect(t, p.files, store.RevokedFile, 1)
			if p.files.Has(uncommitted) != c.kept {
				t.Errorf("the directory was kept: %t", !c.kept)
			}
		})
	}
}

func TestAnotherAgentsKeysAreNotWrittenOver(t *testing.T) {
	root := fixture.Must(ca.NewRoot(ca.RootOptions{TrustDomain: "eu.test", Now: time.Now()}))
	others := store.Contents{store.AgentKeyFile: fixture.KeyPEM(fixture.Key()), store.CAFile: fixture.Must(root.Text())}
	for name, data := range others {
		f, p := filled(t)
		must(t, p.files.WriteBytes(name, data))
		fails(t, p.writeNow(), "holds a different "+name)
		f.expect(t, name, 1)
	}
}

func TestAReplacedAgentCommitsNothing(t *testing.T) {
	for _, name := range []string{store.TokensFile, store.BundlesFile} {
		c := newCluster()
		lease := c.lease("a", clock.Real{})
		tried(t, lease, "a")
		f, p := filled(t)
		p.cfg.Confirm = lease.Confirm
		f.beforeWrite = func(ctx context.Context) error {
			lease.Release(ctx, func(context.Context) {})
			tried(t, c.lease("b", clock.Real{}), "b")
			return nil
		}
		// The successor may have read the Secrets before the first write arrives.
		for _, version := range []int{2, 2, 3} {
			storetest.Write(t, p.files, name, version)
			fails(t, p.writeNow(), "no longer holds the Lease")
		}
		f.expect(t, name, 2)
	}
}

func TestALargeCacheDoesNotCostTheRegistry(t *testing.T) {
	f, p := filled(t)
	must(t, p.files.WriteBytes(store.CacheFile, largeCache(1, maxCacheSet)))
	storetest.Write(t, p.files, store.DeclaredFile, 2)
	must(t, p.writeNow())
	f.expect(t, store.DeclaredFile, 2)
	if got := p.cfg.Problems.Registry().Texts(); !slices.Equal(got, []string{errCacheTooLarge.Error()}) {
		t.Errorf("the problems are %q", got)
	}
}

func TestACrashBetweenTwoSecretsLeavesAWholeSet(t *testing.T) {
	f, p := filled(t)
	whole := largeCache(1, maxCachePart)
	must(t, p.files.WriteBytes(store.CacheFile, whole))
	must(t, p.writeNow())
	// A successor that crashes too must not have written over the whole set.
	for range 2 {
		limit := f.writes.Load() + 1
		f.beforeWrite = func(context.Context) error {
			if f.writes.Load() == limit {
				return errors.New("crash")
			}
			return nil
		}
		must(t, p.files.WriteBytes(store.CacheFile, largeCache(2, maxCachePart)))
		fails(t, p.writeNow(), "crash")
		p = f.restore(t, t.TempDir(), nextTenure)
		if !bytes.Equal(fixture.Must(p.files.Read(store.CacheFile)), whole) {
			t.Error("the successor lacks the last whole set")
		}
	}
}

func TestACorruptSetIsReportedAndSkipped(t *testing.T) {
	f, p := filled(t)
	storetest.Write(t, p.files, store.TokensFile, 2)
	must(t, p.writeNow())
	newest, _ := f.held.Load(CacheSecret(p.cache.generation, 0))
	newest.(*corev1.Secret).Data[cacheDataKey][20]++
	p = f.restore(t, t.TempDir(), nextTenure)
	storetest.Expect(t, p.files, store.TokensFile, 1)
	if len(p.cfg.Damage.List()) != 1 {
		t.Error("it is not reported")
	}
}

func TestStoreIdentityRetriesUntilItSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p := filled(t)
		f.beforeWrite = func(context.Context) error { return errors.New("connection refused") }
		storetest.Write(t, p.files, store.CAFile, 2)
		must(t, p.StoreIdentity(t.Context(), func(text string) {
			fails(t, errors.New(text), "connection refused")
			f.beforeWrite = nil
		}))
		f.expect(t, store.CAFile, 2)
	})
}

// stall makes writes hang until the returned function is called.
func (f *fakeSecrets) stall() (resume func()) {
	resumed := make(chan struct{})
	f.beforeWrite = func(ctx context.Context) error {
		select {
		case <-resumed:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return func() { close(resumed) }
}

func TestAFailedCommitIsWrittenWhenTheAPIServerReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p := filled(t)
		resume := f.stall()
		p.start()
		storetest.Write(t, p.files, store.RevokedFile, 2)
		fails(t, p.Commit(), "within 8s")
		time.Sleep(secretTimeout)
		fails(t, p.Refusal(), "deadline exceeded")
		resume()
		time.Sleep(2 * SecretRetry)
		must(t, p.Refusal())
		f.expect(t, store.RevokedFile, 2)
	})
}

func TestCommitsShareAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p := filled(t)
		f.writes.Store(0)
		resume := f.stall()
		p.start()
		results := make(chan error, 7)
		for version := 2; version <= 8; version++ {
			storetest.Write(t, p.files, store.TokensFile, version)
			go func() { results <- p.Commit() }()
			synctest.Wait()
		}
		resume()
		for range cap(results) {
			must(t, <-results)
		}
		f.expect(t, store.TokensFile, 8)
		if f.writes.Load() != 2 {
			t.Errorf("%d writes, want one for the first commit and one for the others", f.writes.Load())
		}
	})
}

func TestChangesWithoutACommitAreCopiedLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, p := filled(t)
		p.start()
		storetest.Write(t, p.files, store.EpochFile, 2)
		storetest.Write(t, p.files, store.EnrolmentsFile, 2)
		time.Sleep(2 * MirrorInterval)
		f.expect(t, store.EpochFile, 2)
		f.expect(t, store.EnrolmentsFile, 1)
		f.held.Delete(IdentitySecret)
		time.Sleep(cacheInterval)
		f.expect(t, store.EnrolmentsFile, 2)
		f.writes.Store(0)
		time.Sleep(2 * cacheInterval)
		if f.writes.Load() > 0 {
			t.Error("an idle agent writes Secrets")
		}
	})
}

// released returns files in the Secrets of releases 0.1.0 to 0.4.0, whose layout is spelled out here.
func released(t *testing.T, files store.Contents) *fakeSecrets {
	keys := map[string][]byte{}
	var packed bytes.Buffer
	zipped := gzip.NewWriter(&packed)
	entries := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if name != "cache" && !strings.HasPrefix(name, "site/") {
			keys[name] = files[name]
			continue
		}
		must(t, entries.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(files[name]))}))
		fixture.Must(entries.Write(files[name]))
	}
	must(t, errors.Join(entries.Close(), zipped.Close()))
	set := fmt.Appendf(nil, `{"generation":1,"part":0,"parts":1,"sum":"%x"}`, sha256.Sum256(packed.Bytes()))
	f := new(fakeSecrets)
	f.held.Store("hanse-agent-identity", &corev1.Secret{Data: keys})
	f.held.Store("hanse-agent-cache-1", &corev1.Secret{Data: map[string][]byte{"set": set, "data": packed.Bytes()}})
	return f
}

func TestTheSecretsOfEveryReleaseAreReadAndWritten(t *testing.T) {
	for _, r := range recorded.All(t) {
		written := new(fakeSecrets)
		p := written.open(t, r.Open(t, recorded.Agent))
		files := fixture.Must(p.files.Copy(store.Replicated, nil))
		old := released(t, files)
		restored := old.restore(t, t.TempDir(), nextTenure).files.Intact(store.Replicated)
		if !maps.Equal(restored, files.Manifest()) {
			t.Errorf("format %s: restored %v", r.Format, restored)
		}
		must(t, p.writeNow())
		for name, want := range old.held.Range {
			got := fixture.Must(written.Get(t.Context(), name.(string), metav1.GetOptions{}))
			if !sameContents(got.Data, want.(*corev1.Secret).Data) {
				t.Errorf("format %s: %s is written differently", r.Format, name)
			}
		}
	}
}
