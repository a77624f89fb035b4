package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
)

// planted holds secrets where operators have them: in policies, logs and Envoys.
const (
	plantedRoute = `kind: HTTPRoute
name: planted
spec:
  parentRefs: [{kind: Service, namespace: shop, name: cart}]
  rules:
  - backendRefs: [{name: cart}]
    filters:
    - type: RequestHeaderModifier
      requestHeaderModifier: {set: [{name: X-Api-Key, value: PLANTED}, {name: x-tenant, value: PLANTED}]}
`
	plantedLog   = "12:00 starting with --token hanse-cluster-1.PLANTED\n12:01 sent Authorization: Bearer PLANTED\n12:02 all is well\n"
	plantedEnvoy = `{"configs": [{"name": "kept", "private_key": {"inline_string": "PLANTED"}, "header": {"key": "authorization", "value": "PLANTED"}}]}`
)

func TestASysdumpHasNoSecrets(t *testing.T) {
	s := newSession(t)
	for name, text := range map[string]string{"route.yaml": plantedRoute, "hanse.log": plantedLog} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if did := s.run(t.Context(), "hanse apply -f route.yaml"); did.failure != nil {
		t.Fatal(did.failure)
	}
	dir := envoyFolder(t)
	did := s.run(t.Context(), "hanse sysdump --file dump.tar.gz --log hanse.log --data-dir "+dir+" --data-dir "+s.agent+" --data-dir "+t.TempDir())
	if did.failure != nil {
		t.Fatal(did.failure)
	}
	files := unpacked(t, "dump.tar.gz")
	for name, text := range files {
		if strings.Contains(text, "PLANTED") {
			t.Errorf("%s has a planted secret:\n%s", name, text)
		}
	}
	machine := "machine" + dir
	for name, says := range map[string]string{
		"overview.json": `"federation": "acme"`, "check.json": `"findings"`, "clusters.json": "eu.example.org",
		"http-routes.json": "x-tenant", "version.json": "go1.",
		"logs/hanse.log.txt": "all is well", machine + "/envoy-config_dump.txt": "kept", "machine" + s.agent + "/agent.json": `"cluster": "eu"`, "missing.txt": "nodes/n2/status.json",
	} {
		if !strings.Contains(files["hanse-sysdump/"+name], says) {
			t.Errorf("%s does not say %q: %.300s", name, says, files["hanse-sysdump/"+name])
		}
	}
	if t.Failed() {
		t.Logf("it has %q and misses\n%s", slices.Sorted(maps.Keys(files)), files["hanse-sysdump/missing.txt"])
	}
	if again := s.run(t.Context(), "hanse sysdump --file dump.tar.gz"); process.CodeOf(again.failure) != process.ExitUsage {
		t.Errorf("a file that is there is overwritten: %v", again.failure)
	}
}

// Logs are rotated, written by PowerShell, endless or no text at all: none of that may let a secret through, hang, or leave a part of an archive.
func TestASysdumpTakesOddLogs(t *testing.T) {
	s := newSession(t)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = io.WriteString(w, plantedLog)
	_ = w.Close()
	powershell := []byte{0xff, 0xfe}
	for _, b := range []byte(plantedLog) {
		powershell = append(powershell, b, 0)
	}
	binary := make([]byte, 4096)
	for i := range binary {
		binary[i] = byte(i)
	}
	for name, data := range map[string][]byte{
		"old.gz": packed.Bytes(), "powershell": powershell, "journal": append(binary, "PLANTED"...), "empty": nil, "long": []byte(strings.Repeat("x", 3<<20) + "PLANTED"),
	} {
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo("pipe", 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() {
		// Who waits for the pipe's other end finds it, and then the end of what is in it.
		if end, err := os.OpenFile("pipe", os.O_RDWR, 0); err == nil {
			time.Sleep(100 * time.Millisecond)
			_ = end.Close()
		}
	}()
	if did := s.run(t.Context(), "hanse sysdump --patience 5s --file dump.tar.gz --log old.gz --log powershell --log journal --log empty --log long --log . --log none --log pipe"); did.failure != nil {
		t.Fatal(did.failure)
	}
	files := unpacked(t, "dump.tar.gz")
	for name, text := range files {
		if strings.Contains(strings.ReplaceAll(text, "\x00", ""), "PLANTED") {
			t.Errorf("%s has a planted secret", name)
		}
	}
	for name, says := range map[string]string{"logs/old.gz.txt": "all is well", "logs/powershell.txt": "all is well"} {
		if !strings.Contains(files["hanse-sysdump/"+name], says) {
			t.Errorf("%s does not say %q: %.300q", name, says, files["hanse-sysdump/"+name])
		}
	}
	for _, says := range []string{"logs/journal.txt: not a text file", "logs/none.txt: open none", "logs/pipe.txt: timed out"} {
		if !strings.Contains(files["hanse-sysdump/missing.txt"], says) {
			t.Errorf("missing.txt does not say %q:\n%s", says, files["hanse-sysdump/missing.txt"])
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(time.Second, cancel)
	did := s.run(ctx, "hanse sysdump --file interrupted.tar.gz --log pipe")
	if _, err := os.Stat("interrupted.tar.gz"); did.failure == nil || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("when it is interrupted, it ends with %v and leaves a file: %v", did.failure, err)
	}
}

// envoyFolder is the data folder of a proxy whose Envoy answers each question with the same.
func envoyFolder(t *testing.T) string {
	dir := fixture.ShortDir(t)
	if err := os.Mkdir(filepath.Join(dir, "envoy"), 0o700); err != nil {
		t.Fatal(err)
	}
	says := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, plantedEnvoy) })
	serveSocket(t, filepath.Join(dir, "envoy", "admin.sock"), says)
	return dir
}

func unpacked(t *testing.T, path string) map[string]string {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	packed, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		data, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		out[header.Name] = string(data)
	}
}
