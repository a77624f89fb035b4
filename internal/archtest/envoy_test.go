package archtest

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ownEnvoys lists the tests in gateway that may start an Envoy without gateway/envoytest, with the reason.
var ownEnvoys = map[string]string{
	"bootstrap/bootstrap_test.go":      "it tests the bootstrap alone",
	"serve/envoy_test.go":              "it tests the xDS server that envoytest is built on",
	"proxy/supervisor/machine_test.go": "it tests the bootstrap under a limit of open files",
}

func TestTestsStartEnvoyAsAProxyDoes(t *testing.T) {
	gateway := os.DirFS(filepath.Join("..", "..", "gateway"))
	starts := regexp.MustCompile(`"--(disable-hot-restart|config-yaml|mode)"`)
	var found []string
	err := fs.WalkDir(gateway, ".", func(name string, _ fs.DirEntry, err error) error {
		// gateway/envoy is the proxy's own way to run the process.
		if err != nil || !strings.HasSuffix(name, "_test.go") || strings.HasPrefix(name, "envoy/") {
			return err
		}
		text, err := fs.ReadFile(gateway, name)
		if starts.Match(text) {
			found = append(found, name)
		}
		return err
	})
	if want := slices.Sorted(maps.Keys(ownEnvoys)); err != nil || !slices.Equal(found, want) {
		t.Errorf("these tests start an Envoy without gateway/envoytest: %v; want %v (%v)", found, want, err)
	}
}
