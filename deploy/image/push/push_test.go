package main

import (
	"archive/tar"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/google/go-containerregistry/pkg/v1/validate"

	"github.com/hanse-mesh/hanse/deploy/image"
)

// program stands in for hanse and Envoy: it is small, and linked with the C library.
const program = "/bin/true"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

var silent = log.New(io.Discard, "", 0)

// newRegistry starts a registry in memory, and returns its address. With a password, it admits only the user "ci". The machine's credentials are hidden.
func newRegistry(t *testing.T, password string) string {
	t.Helper()
	for _, variable := range []string{"HOME", "DOCKER_CONFIG", "REGISTRY_AUTH_FILE", "XDG_RUNTIME_DIR", "XDG_CONFIG_HOME"} {
		t.Setenv(variable, t.TempDir())
	}
	handler := registry.New(registry.Logger(silent))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, given, _ := r.BasicAuth(); password != "" && (user != "ci" || given != password) {
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		handler.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// pushBase pushes a base image with the given files in /lib, as a single image without an index.
func pushBase(t *testing.T, to, architecture string, libraries []string) string {
	t.Helper()
	var files []image.File
	for _, library := range libraries {
		files = append(files, image.File{Path: "lib/" + library, Source: program})
	}
	base := must(builder{}.assemble(image.Image{Architecture: architecture, User: "0", Layers: [][]image.File{files}}, nil))
	if err := remote.Write(must(name.NewTag(to)), base); err != nil {
		t.Fatal(err)
	}
	return to
}

// pull returns the valid image of an architecture, and the paths of its files.
func pull(t *testing.T, from, architecture string) (v1.Image, []string) {
	t.Helper()
	i := must(remote.Image(must(name.NewTag(from)), remote.WithPlatform(v1.Platform{OS: "linux", Architecture: architecture})))
	if err := validate.Image(i); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for files := tar.NewReader(mutate.Extract(i)); ; {
		file, err := files.Next()
		if errors.Is(err, io.EOF) {
			return i, paths
		}
		paths = append(paths, must(file, err).Name)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestPushWithThisMachinesLibraries(t *testing.T) {
	address := newRegistry(t, "")
	o := options{name: address + "/team/hanse:1", revision: "abc", fallback: address + "/absent:1", programs: []string{program, program}}
	var first, second strings.Builder
	wantError(t, run(t.Context(), o, &first), "")
	wantError(t, run(t.Context(), o, &second), "")
	digest := must(remote.Head(must(name.NewTag(o.name)))).Digest.String()
	if !strings.Contains(first.String(), digest) || first.String() != second.String() {
		t.Errorf("the tag has the digest %s after pushes that printed %q and %q", digest, &first, &second)
	}

	i, paths := pull(t, o.name, runtime.GOARCH)
	for _, want := range []string{"usr/local/bin/hanse", "usr/local/bin/envoy", "/libc.so.6"} {
		if !slices.ContainsFunc(paths, func(p string) bool { return strings.HasSuffix(p, want) }) {
			t.Errorf("no %s in %q", want, paths)
		}
	}
	if c := must(i.ConfigFile()).Config; c.User != "65532:65532" || c.Entrypoint[0] != "/usr/local/bin/hanse" || c.Labels["org.opencontainers.image.revision"] != "abc" {
		t.Errorf("configuration %+v", c)
	}
	for _, layer := range must(i.Manifest()).Layers {
		if layer.MediaType != types.OCILayer {
			t.Errorf("a layer has the type %s", layer.MediaType)
		}
	}
}

// Without ldd on the PATH, this machine is like macOS.
func TestPushWithoutLinuxLibraries(t *testing.T) {
	address := newRegistry(t, "")
	t.Setenv("PATH", t.TempDir())
	_, libraries := image.WithoutLibraries("", program, program)
	o := options{name: address + "/hanse:1", fallback: pushBase(t, address+"/base:1", runtime.GOARCH, libraries), programs: []string{program, program}}
	wantError(t, run(t.Context(), o, io.Discard), "")
	i, paths := pull(t, o.name, runtime.GOARCH)
	// A link from /lib would hide the directory of the base image.
	if !slices.Contains(paths, "lib/libc.so.6") || slices.Contains(paths, "lib") || !slices.Contains(paths, "usr/local/bin/envoy") {
		t.Errorf("files %q", paths)
	}
	if user := must(i.ConfigFile()).Config.User; user != "65532:65532" {
		t.Errorf("user %q", user)
	}
}

func TestUnsuitableBaseImages(t *testing.T) {
	address := newRegistry(t, "")
	for base, want := range map[string]string{
		pushBase(t, address+"/musl:1", runtime.GOARCH, []string{"libc.musl.so.1"}): "it lacks libc.so.6",
		pushBase(t, address+"/other:1", "s390x", []string{"libc.so.6"}):            "it is only for s390x",
		address + "/absent:1": "cannot use the base image " + address + "/absent:1",
	} {
		o := options{name: address + "/hanse:1", base: base, programs: []string{program, program}}
		wantError(t, run(t.Context(), o, io.Discard), want)
		if _, err := remote.Head(must(name.NewTag(o.name))); err == nil {
			t.Errorf("an image was pushed on %s", base)
		}
	}
}

func TestEachArchitectureGetsItsImage(t *testing.T) {
	o := options{name: newRegistry(t, "") + "/hanse:1"}
	architectures := []string{"amd64", "arm64"}
	var images []v1.Image
	for _, a := range architectures {
		images = append(images, must(builder{}.assemble(image.Image{Architecture: a, Layers: [][]image.File{{{Path: a, Source: program}}}}, nil)))
	}
	must(must(newTarget(o)).push(t.Context(), images))
	for _, a := range architectures {
		if _, paths := pull(t, o.name, a); !slices.Equal(paths, []string{a}) {
			t.Errorf("the image for %s has %q", a, paths)
		}
	}
}

func TestImageNames(t *testing.T) {
	const invalid = "invalid image name"
	for given, want := range map[string]string{
		"registry.test/hanse:1": "", "localhost:5000/a/b__c.d--e:v1.2-rc_1": "", "": "IMAGE is not set",
		"hanse:1": invalid, "team/hanse:1": invalid, "registry.test/hanse": invalid, "registry.test:5000/hanse": invalid, "registry.test/Hanse:1": invalid,
		"https://registry.test/hanse:1": invalid, "registry.test//hanse:1": invalid, "registry.test/hanse/:1": invalid, "registry.test/hanse:1+2": invalid,
		"registry.test/hanse@sha256:" + strings.Repeat("0", 64): invalid,
	} {
		t.Run(given, func(t *testing.T) {
			_, err := newTarget(options{name: given})
			wantError(t, err, want)
		})
	}
}

func TestPlainHTTPIsOptIn(t *testing.T) {
	for plain, want := range map[bool]string{false: "https", true: "http"} {
		if got := must(newTarget(options{name: "registry.test/hanse:1", plainHTTP: plain})).tag.Scheme(); got != want {
			t.Errorf("plainHTTP %t gives %s", plain, got)
		}
	}
}

func TestCredentials(t *testing.T) {
	for title, c := range map[string]struct{ stored, user, password, want string }{
		"none":                      {want: "requires credentials, and none were found"},
		"stored":                    {stored: "secret"},
		"stored and wrong":          {stored: "old", want: "the stored credentials have expired or may not push"},
		"variables take precedence": {stored: "old", user: "ci", password: "secret"},
		"wrong password":            {user: "ci", password: "wrong", want: "user ci may not push"},
		"only a user":               {user: "ci", want: "set both"},
	} {
		t.Run(title, func(t *testing.T) {
			address := newRegistry(t, "secret")
			if c.stored != "" {
				config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, address, base64.StdEncoding.EncodeToString([]byte("ci:"+c.stored)))
				wantError(t, os.WriteFile(filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json"), []byte(config), 0o600), "")
			}
			o := options{name: address + "/hanse:1", user: c.user, password: c.password, programs: []string{program, program}}
			for _, o.check = range []bool{true, false} {
				wantError(t, run(t.Context(), o, io.Discard), c.want)
			}
		})
	}
}

func TestThePasswordIsNotSentToTheRegistryOfTheBaseImage(t *testing.T) {
	o := options{
		name: newRegistry(t, "secret") + "/hanse:1", base: newRegistry(t, "secret") + "/base:1", user: "ci", password: "secret", programs: []string{program, program},
	}
	wantError(t, run(t.Context(), o, io.Discard), "401 Unauthorized")
}

func TestUnusableRegistries(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = silent
	server.StartTLS()
	o := options{name: server.Listener.Addr().String() + "/hanse:1", user: "ci", password: "secret", check: true}
	wantError(t, run(t.Context(), o, io.Discard), "is not trusted")
	server.Close()
	wantError(t, run(t.Context(), o, io.Discard), "cannot reach registry")
}
