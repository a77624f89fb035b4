package bootstrap

import (
	"regexp"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func build(t *testing.T, change func(*Config)) []byte {
	t.Helper()
	c := example()
	change(&c)
	text, err := Build(c)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestVersion(t *testing.T) {
	current := build(t, func(*Config) {})
	if got := VersionOf(current); got != model.BootstrapVersion {
		t.Errorf("version %d, want %d", got, model.BootstrapVersion)
	}
	first := []byte(strings.ReplaceAll(string(current), versionKey, "other"))
	if got := VersionOf(first); got != 1 {
		t.Errorf("a bootstrap without a version is version %d, want 1", got)
	}
	if !SameNode(first, current) {
		t.Error("the version makes another node of it")
	}
}

func TestATracedEnvoyIsKnown(t *testing.T) {
	with, without := build(t, func(c *Config) { c.Traced = true }), build(t, func(*Config) {})
	if !Traced(with) || Traced(without) || Traced([]byte("{")) {
		t.Error("it is not known which Envoys were started to trace calls")
	}
	if !SameNode(with, without) {
		t.Error("to trace calls makes another node of it")
	}
}

func TestSameNode(t *testing.T) {
	current := build(t, func(*Config) {})
	for name, change := range map[string]func(*Config){
		"name":    func(c *Config) { c.NodeID = "web-2" },
		"cluster": func(c *Config) { c.Cluster = "beta" },
		"region":  func(c *Config) { c.Locality.Region = "us" },
		"zone":    func(c *Config) { c.Locality.Zone = "eu-2" },
	} {
		if SameNode(current, build(t, change)) {
			t.Errorf("another %s: taken for the same node", name)
		}
	}
	if SameNode(current, []byte("{")) {
		t.Error("a damaged file is taken for the same node")
	}
}

// asVersion3 returns a bootstrap with the version of an older release.
func asVersion3(text []byte) []byte {
	return regexp.MustCompile(`(hanse.bootstrap": )\d+`).ReplaceAll(text, []byte("${1}3"))
}

func TestAnotherHeapIntervalLeavesSettingsTheSame(t *testing.T) {
	current := build(t, func(*Config) {})
	slower := strings.Replace(string(current), `"0.021s"`, `"0.100s"`, 1)
	if slower == string(current) {
		t.Fatal("the example's interval has changed")
	}
	released := asVersion3([]byte(slower))
	if !SameSettings(released, current) {
		t.Error("an upgrade replaces the Envoy")
	}
	if SameSettings(released, build(t, func(c *Config) { c.Memory /= 2 })) {
		t.Error("an Envoy with another memory limit keeps running")
	}
}

func TestOnlyAnOlderVersionLeavesSettingsTheSame(t *testing.T) {
	c := Config{NodeID: "a", XDSSocket: "/x", AdminSocket: "/a"}
	current, _ := Build(c)
	c.MaxConnections = 10
	other, _ := Build(c)
	older := asVersion3(current)
	if VersionOf(older) != 3 || !SameSettings(older, current) {
		t.Error("an upgrade replaces the Envoy")
	}
	if SameSettings(older, other) || SameSettings(current, older) {
		t.Error("an Envoy with other settings, or of a newer release, keeps running")
	}
}
