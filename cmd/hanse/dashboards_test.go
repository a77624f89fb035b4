package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// dashboard holds the fields of a Grafana dashboard that the tests read.
type dashboard struct {
	UID        string `json:"uid"`
	Templating struct {
		List []struct {
			Name       string `json:"name"`
			Definition string `json:"definition"`
		} `json:"list"`
	} `json:"templating"`
	Panels []struct {
		ID         int    `json:"id"`
		Title      string `json:"title"`
		Datasource struct {
			UID string `json:"uid"`
		} `json:"datasource"`
		Targets []struct {
			Expr string `json:"expr"`
		} `json:"targets"`
	} `json:"panels"`
}

// ruleFile is a file of rules for Prometheus.
type ruleFile struct {
	Groups []struct {
		Name  string `json:"name"`
		Rules []struct {
			Record string `json:"record,omitempty"`
			Alert  string `json:"alert,omitempty"`
			Expr   string `json:"expr"`
		} `json:"rules"`
	} `json:"groups"`
}

var rulesPath = filepath.Join("..", "..", "deploy", "prometheus", "rules.yaml")

func readRules(t *testing.T) (rules ruleFile) {
	t.Helper()
	text, err := os.ReadFile(rulesPath)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(text, &rules); err != nil {
		t.Fatal(err)
	}
	return rules
}

func readDashboards(t *testing.T) map[string]dashboard {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("..", "..", "deploy", "grafana", "*.json"))
	if err != nil || len(paths) != 5 {
		t.Fatalf("dashboards: %v, %v", paths, err)
	}
	out := map[string]dashboard{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var d dashboard
		if err := json.Unmarshal(text, &d); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		out[filepath.Base(path)] = d
	}
	return out
}

// expressions are those of all rules and dashboards, by where they stand.
func expressions(t *testing.T) map[string]string {
	out := map[string]string{}
	for _, g := range readRules(t).Groups {
		for _, r := range g.Rules {
			out["rule "+r.Record+r.Alert] = r.Expr
		}
	}
	for name, d := range readDashboards(t) {
		for _, p := range d.Panels {
			for i, target := range p.Targets {
				out[fmt.Sprintf("%s: %s, %d", name, p.Title, i)] = target.Expr
			}
		}
		for _, v := range d.Templating.List {
			out[name+": $"+v.Name] = v.Definition
		}
	}
	return out
}

// Labels that belong to a target, not to a metric: docs/operations/observability.md says how Prometheus gets them.
var targetLabels = map[string]bool{"hanse_cluster": true, "hanse_region": true}

var metricName = regexp.MustCompile(`\b(hanse|envoy)[:_][a-z0-9_:]+`)

// TestMetricsAreInTheTable holds the names against real processes.
func TestRulesAndDashboardsNameMetricsThatExist(t *testing.T) {
	known := map[string]bool{}
	for _, m := range declaredMetrics(t) {
		known[m.name] = true
		if strings.HasSuffix(m.name, "_seconds") {
			known[m.name+"_bucket"], known[m.name+"_count"] = true, true
		}
	}
	for _, g := range readRules(t).Groups {
		for _, r := range g.Rules {
			known[r.Record] = true
		}
	}
	for where, expr := range expressions(t) {
		for _, name := range metricName.FindAllString(expr, -1) {
			if !known[name] && !targetLabels[name] {
				t.Errorf("%s: no process has the metric %s", where, name)
			}
		}
	}
}

func TestDashboardsCanBeAimed(t *testing.T) {
	seen := map[string]string{}
	for name, d := range readDashboards(t) {
		if seen[d.UID] != "" || !strings.HasPrefix(d.UID, "hanse-") {
			t.Errorf("%s has the uid %q", name, d.UID)
		}
		seen[d.UID] = name
		var variables []string
		for _, v := range d.Templating.List {
			variables = append(variables, v.Name)
		}
		if !strings.HasPrefix(strings.Join(variables, " "), "datasource region cluster") {
			t.Errorf("%s has the variables %q", name, variables)
		}
		ids := map[int]bool{}
		for _, p := range d.Panels {
			if ids[p.ID] || p.Datasource.UID != "${datasource}" || len(p.Targets) == 0 {
				t.Errorf("%s: panel %q has the id %d and the data source %q", name, p.Title, p.ID, p.Datasource.UID)
			}
			ids[p.ID] = true
		}
	}
}

// promtool finds faults in rules and in the dashboards' expressions, and tests the alerts.
func TestPromtoolAcceptsRulesAndDashboards(t *testing.T) {
	promtool := os.Getenv("HANSE_PROMTOOL")
	if promtool == "" {
		t.Skip("HANSE_PROMTOOL names no promtool: make rules says how to get one")
	}
	run := func(args ...string) {
		t.Helper()
		if out, err := exec.CommandContext(t.Context(), promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	run("check", "rules", rulesPath)
	run("test", "rules", filepath.Join(filepath.Dir(rulesPath), "rules_test.yaml"))
	var text bytes.Buffer
	text.WriteString("groups:\n  - name: dashboards\n    rules:\n")
	filled := strings.NewReplacer("$__rate_interval", "5m", "$region", ".*", "$cluster", ".*", "$service", ".*")
	for name, d := range readDashboards(t) {
		for _, p := range d.Panels {
			for i, target := range p.Targets {
				labels, _ := json.Marshal(map[string]string{"panel": fmt.Sprint(name, p.ID, i)})
				expr, _ := json.Marshal(filled.Replace(target.Expr))
				fmt.Fprintf(&text, "      - {record: \"dashboards:expr\", labels: %s, expr: %s}\n", labels, expr)
			}
		}
	}
	path := filepath.Join(t.TempDir(), "dashboards.yaml")
	if err := os.WriteFile(path, text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	run("check", "rules", path)
}
