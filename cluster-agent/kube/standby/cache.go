package standby

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// The Secrets of a cache: two sets that are written in turn, so that a crash between two Secrets of one leaves the other whole. Part i of
// the set with an even generation is in Secret 2i, of one with an odd generation in 2i+1.
const (
	cacheSecretPrefix = "hanse-agent-cache-"
	// MaxCacheParts and maxCachePart bound one set: an API server takes a Secret of 1 MiB.
	MaxCacheParts = 8
	maxCachePart  = 768 << 10
	maxCacheSet   = MaxCacheParts * maxCachePart
	// cacheInterval is the shortest time between two sets that no commit waits for.
	cacheInterval = time.Minute
	// maxUnpacked bounds each file of a cache, in bytes.
	maxUnpacked = 256 << 20
)

// The keys of a cache Secret.
const (
	cacheDataKey = "data"
	cacheSetKey  = "set"
)

// partOf names the set to which a Secret belongs.
type partOf struct {
	Generation uint64 `json:"generation"`
	Part       int    `json:"part"`
	Parts      int    `json:"parts"`
	// Sum is the SHA-256 of the whole set, in hexadecimal.
	Sum string `json:"sum"`
}

// cacheClasses are the files of a set.
const cacheClasses = store.Acknowledged | store.Cache

// cacheSet is the newest complete set.
type cacheSet struct {
	generation uint64
	packed     []byte
	// written lists the files from which the set was made. It is nil if the Secrets may have anything else.
	written store.Manifest
	// due is the time from which changes are written.
	due time.Time
}

// CacheSecret returns the name of the Secret that holds a part of the cache.
func CacheSecret(generation uint64, part int) string {
	return cacheSecretPrefix + strconv.Itoa(2*part+int(generation%2))
}

// loadCache finds the newest intact set. The next one is written over the other.
func (s *Secrets) loadCache(ctx context.Context) error {
	var newest uint64
	for parity := range uint64(2) {
		set, packed, err := s.readSet(ctx, parity)
		if err != nil {
			return err
		}
		newest = max(newest, set.Generation)
		if set.Generation > s.cache.generation && checksum(packed) == set.Sum {
			s.cache = cacheSet{generation: set.Generation, packed: packed}
		}
	}
	if newest > s.cache.generation {
		s.cfg.Damage.Event(problems.Threshold{Count: 1, Window: time.Hour},
			"the newest copy in its agent's Secrets was corrupt, so the latest tokens and enrollments may be lost")
	}
	return nil
}

// readSet joins the parts of the set with an even or odd generation. It returns nothing for an incomplete one.
func (s *Secrets) readSet(ctx context.Context, parity uint64) (first partOf, packed []byte, err error) {
	for part := 0; part == 0 || part < min(first.Parts, MaxCacheParts); part++ {
		held, err := s.get(ctx, CacheSecret(parity, part))
		if err != nil || held == nil {
			return partOf{}, nil, err
		}
		var this partOf
		malformed := json.Unmarshal(held.Data[cacheSetKey], &this) != nil
		if part == 0 {
			first = this
		}
		if malformed || this.Part != part || this.Generation != first.Generation || this.Sum != first.Sum {
			return partOf{}, nil, nil
		}
		packed = append(packed, held.Data[cacheDataKey]...)
	}
	return first, packed, nil
}

func checksum(packed []byte) string { return fmt.Sprintf("%x", sha256.Sum256(packed)) }

// writeCache writes the next set, if one is due and files have changed.
func (s *Secrets) writeCache(ctx context.Context) error {
	if s.clock.Now().Before(s.cache.due) {
		return nil
	}
	manifest := s.cfg.Store.Manifest(cacheClasses)
	if maps.Equal(manifest, s.cache.written) {
		return nil
	}
	s.cache.written = nil
	contents, err := s.nextContents()
	if err != nil {
		return err
	}
	// The set is described by what it has, because files may have changed since the comparison.
	manifest = contents.Manifest()
	packed, err := s.packToFit(contents)
	if err != nil {
		return err
	}
	generation := s.cache.generation + 1
	if err := s.writeSet(ctx, generation, packed); err != nil {
		return err
	}
	s.cache = cacheSet{generation: generation, packed: packed, written: manifest, due: s.clock.Now().Add(cacheInterval)}
	return nil
}

// nextContents returns the files of the next set. The last set is unpacked only to stand in for damaged ones.
func (s *Secrets) nextContents() (store.Contents, error) {
	contents, err := s.cfg.Store.Copy(cacheClasses, nil)
	if len(s.cfg.Store.Damage(cacheClasses)) == 0 {
		return contents, err
	}
	previous, err := unpack(s.cache.packed)
	if err != nil {
		return nil, err
	}
	return s.cfg.Store.Copy(cacheClasses, previous)
}

// errCacheTooLarge is reported while sets lack store.CacheFile.
var errCacheTooLarge = fmt.Errorf("the cache of other clusters' exports does not fit into the Secrets, which hold %d "+
	"compressed bytes: if the pod is lost, it is fetched from the federation again", maxCacheSet)

// packToFit is pack that omits store.CacheFile if the registry would not fit otherwise.
func (s *Secrets) packToFit(contents store.Contents) ([]byte, error) {
	size := s.cfg.Problems.Part("size")
	packed, err := pack(contents)
	if len(packed) <= maxCacheSet {
		size.Report(nil)
		return packed, err
	}
	size.Report(errCacheTooLarge)
	delete(contents, store.CacheFile)
	packed, err = pack(contents)
	if len(packed) > maxCacheSet {
		return nil, fmt.Errorf("the registry has %d bytes compressed, but Secrets hold %d", len(packed), maxCacheSet)
	}
	return packed, err
}

func (s *Secrets) writeSet(ctx context.Context, generation uint64, packed []byte) error {
	parts := slices.Collect(slices.Chunk(packed, maxCachePart))
	sum := checksum(packed)
	var writes []secretWrite
	for i, part := range parts {
		head, err := json.Marshal(partOf{Generation: generation, Part: i, Parts: len(parts), Sum: sum})
		if err != nil {
			return err
		}
		name := CacheSecret(generation, i)
		held, err := s.get(ctx, name)
		if err != nil {
			return err
		}
		data := map[string][]byte{cacheSetKey: head, cacheDataKey: part}
		writes = append(writes, secretWrite{name: name, held: held, data: data})
	}
	return s.write(ctx, writes...)
}

// pack returns the files as a tar file compressed with gzip.
func pack(contents store.Contents) ([]byte, error) {
	var out bytes.Buffer
	zipped := gzip.NewWriter(&out)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		data := contents[name]
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(data))}); err != nil {
			return nil, err
		}
		if _, err := archive.Write(data); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), zipped.Close())
	return out.Bytes(), err
}

// unpack reverses pack. It returns no files for nil.
func unpack(packed []byte) (store.Contents, error) {
	contents := store.Contents{}
	if packed == nil {
		return contents, nil
	}
	zipped, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	archive := tar.NewReader(zipped)
	for {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return contents, nil
		}
		if err != nil {
			return nil, err
		}
		if head.Size < 0 || head.Size > maxUnpacked {
			// Only store.CacheFile can grow so large, and the federation sends it again.
			continue
		}
		data := make([]byte, head.Size)
		if _, err := io.ReadFull(archive, data); err != nil {
			return nil, err
		}
		contents[head.Name] = data
	}
}
