package image

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// read returns an archive's entries by name.
func read(t *testing.T, data []byte) map[string][]byte {
	t.Helper()
	entries := map[string][]byte{}
	for r := tar.NewReader(bytes.NewReader(data)); ; {
		h, err := r.Next()
		if err == io.EOF {
			return entries
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		entries[h.Name] = text
	}
}

func sample(t *testing.T) Image {
	t.Helper()
	source := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(source, []byte("content"), 0o755); err != nil {
		t.Fatal(err)
	}
	return Image{Name: "docker.io/a/b:1", Layers: [][]File{Base(), {{Path: "program", Source: source}}}, Entrypoint: []string{"/program"}}
}

func TestAnArchiveNamesItsLayersByTheirDigests(t *testing.T) {
	image := sample(t)
	var first, second bytes.Buffer
	if err := image.write(&first); err != nil {
		t.Fatal(err)
	}
	if err := image.write(&second); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Error("the same image gives different archives")
	}
	entries := read(t, first.Bytes())
	var c config
	if err := json.Unmarshal(entries["config.json"], &c); err != nil {
		t.Fatal(err)
	}
	for i, id := range c.RootFS.DiffIDs {
		if got := fmt.Sprintf("sha256:%x", sha256.Sum256(entries[fmt.Sprintf("layer%d.tar", i)])); got != id {
			t.Errorf("layer %d has the digest %s, the configuration says %s", i, got, id)
		}
	}
	if layer := read(t, entries["layer1.tar"]); len(c.RootFS.DiffIDs) != 2 || string(layer["program"]) != "content" {
		t.Errorf("%d layers, the second holds %v", len(c.RootFS.DiffIDs), layer)
	}
}

func TestAnImageIsWrittenAgainWhenAFileChanges(t *testing.T) {
	image, dir := sample(t), t.TempDir()
	store := func() string {
		t.Helper()
		paths, err := Store(dir, []Image{image})
		if err != nil {
			t.Fatal(err)
		}
		return paths[0]
	}
	first := store()
	if again := store(); again != first {
		t.Errorf("the same image is kept as %s and as %s", first, again)
	}
	if err := os.WriteFile(image.Layers[1][0].Source, []byte("other content"), 0o755); err != nil {
		t.Fatal(err)
	}
	if changed := store(); changed == first {
		t.Error("an image with another file is kept under the same name")
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*")); len(left) != 1 {
		t.Errorf("%d files are left, want the newest image alone", len(left))
	}
}

func TestAuthoritiesAreInTheImageIfTheMachineHasAny(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "roots")
	if got := authorities(file); got != nil {
		t.Errorf("no file gives %v", got)
	}
	if err := os.WriteFile(file, []byte("roots"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := authorities(file); len(got) != 4 || got[3].Path != "etc/ssl/certs/ca-certificates.crt" || got[3].Source != file {
		t.Errorf("got %+v", got)
	}
}

func TestAnImageCanBeForOtherProcessors(t *testing.T) {
	for _, architecture := range []string{"amd64", "arm64"} {
		var out bytes.Buffer
		if err := WithoutEnvoy("hanse:1", sample(t).Layers[1][0].Source, architecture).write(&out); err != nil {
			t.Fatal(err)
		}
		entries := read(t, out.Bytes())
		var c config
		if err := json.Unmarshal(entries["config.json"], &c); err != nil || c.Architecture != architecture {
			t.Errorf("for %s: %+v, %v", architecture, c, err)
		}
		if layer := read(t, entries["layer1.tar"]); string(layer["usr/local/bin/hanse"]) != "content" {
			t.Errorf("the program is not in its layer: %v", layer)
		}
	}
}

func TestAnImageHasTheSmallProxyIfItWasBuilt(t *testing.T) {
	hanse := filepath.Join(t.TempDir(), "hanse")
	for want, program := range []string{hanse, hanse + "-proxy"} {
		if err := os.WriteFile(program, nil, 0o700); err != nil {
			t.Fatal(err)
		}
		whole, err := Hanse("a", hanse, hanse)
		if err != nil {
			t.Fatal(err)
		}
		bare, _ := WithoutLibraries("a", hanse, hanse)
		for _, i := range []Image{whole, bare} {
			if has := slices.ContainsFunc(i.Layers[1], func(f File) bool { return f.Path == "usr/local/bin/hanse-proxy" }); has != (want == 1) {
				t.Errorf("after building %s, the layer has %v", program, i.Layers[1])
			}
		}
	}
}

func TestLibrariesGoWhereTheLinkerLooks(t *testing.T) {
	for library, want := range map[string]string{
		"/lib64/ld-linux-x86-64.so.2":         "usr/lib64/ld-linux-x86-64.so.2",
		"/usr/lib/x86_64-linux-gnu/libc.so.6": "usr/lib/x86_64-linux-gnu/libc.so.6",
		"/usr/local/lib64/libstdc++.so.6":     "usr/lib/libstdc++.so.6",
	} {
		if got := libraryPath(library); got != want {
			t.Errorf("%s goes to %s, want %s", library, got, want)
		}
	}
}
