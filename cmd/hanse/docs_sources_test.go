package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/finding"
)

// fieldReference is the table of a policy kind's fields, from the schema that the REST API publishes.
func fieldReference(t *testing.T, kind string) string {
	var document struct {
		Components struct{ Schemas map[string]fieldSchema }
	}
	if err := json.Unmarshal([]byte(readSource(t, "api/openapi.json")), &document); err != nil {
		t.Fatal(err)
	}
	spec, ok := document.Components.Schemas[kind+"Spec"]
	if !ok {
		t.Fatalf("the REST API has no schema of %sSpec", kind)
	}
	return "| field | type | meaning |\n|---|---|---|\n" + fieldRows(document.Components.Schemas, spec, "spec.")
}

// fieldSchema is the part of a JSON schema that the tables show.
type fieldSchema struct {
	Ref                string `json:"$ref"`
	Type, Description  string
	Enum               []string
	Items              *fieldSchema
	Values             *valueSchema `json:"additionalProperties"`
	Properties         map[string]fieldSchema
	Required           []string
	MinItems, MaxItems int
	MaxLength          int
}

// valueSchema is the schema of an object's further values. It is false where there can be none.
type valueSchema struct{ Type string }

// UnmarshalJSON reads a schema, or a truth value.
func (v *valueSchema) UnmarshalJSON(data []byte) error {
	var schema struct{ Type string }
	if json.Unmarshal(data, &schema) == nil {
		v.Type = schema.Type
	}
	return nil
}

func fieldRows(all map[string]fieldSchema, of fieldSchema, prefix string) string {
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(of.Properties)) {
		field := of.Properties[name]
		kind, below := field.Type, ""
		switch item := field.Items; {
		case item != nil && item.Ref != "":
			kind = "list"
			below = fieldRows(all, all[filepath.Base(item.Ref)], prefix+name+"[].")
		case item != nil:
			kind = "list of " + item.Type + "s"
		case field.Ref != "":
			kind = "fields"
			below = fieldRows(all, all[filepath.Base(field.Ref)], prefix+name+".")
		case field.Values != nil && field.Values.Type != "":
			kind = field.Values.Type + "s by name"
		case len(field.Enum) > 0:
			kind = "`" + strings.Join(field.Enum, "`, `") + "`"
		}
		if field.MaxItems > 0 {
			kind += fmt.Sprintf(", at most %d", field.MaxItems)
		}
		if slices.Contains(of.Required, name) {
			kind += "; required"
		}
		fmt.Fprintf(&b, "| `%s%s` | %s | %s |\n%s", prefix, name, kind, escaped(field.Description), below)
	}
	return b.String()
}

// metric is one as the sources declare it.
type metric struct{ role, name, labels, help string }

// metricReference is the table of all metrics.
func metricReference(t *testing.T) string {
	var b strings.Builder
	b.WriteString("| process | metric | labels | meaning |\n|---|---|---|---|\n")
	for _, m := range declaredMetrics(t) {
		fmt.Fprintf(&b, "| %s | `%s` | %s | %s |\n", m.role, m.name, m.labels, escaped(m.help))
	}
	return b.String()
}

// declaredMetrics are all metrics, sorted by process and name. TestMetricsAreInTheTable compares them with those of real processes.
func declaredMetrics(t *testing.T) []metric {
	found := map[metric]bool{}
	for _, folder := range []string{"cmd", "cluster-agent", "federation", "gateway", "internal", "proxy"} {
		eachSource(t, folder, func(path string, file *ast.File) {
			role := roleOf(path)
			ast.Inspect(file, func(n ast.Node) bool {
				call, ok := n.(*ast.CallExpr)
				if !ok {
					return true
				}
				if texts := declaredMetric(call); len(texts) >= 2 {
					labels := ""
					if len(texts) > 2 {
						labels = "`" + strings.Join(texts[2:], "`, `") + "`"
					}
					name := texts[0]
					if !strings.HasPrefix(name, "envoy_") {
						name = "hanse_" + strings.TrimPrefix(name, "hanse_")
					}
					found[metric{role, name, labels, texts[1]}] = true
				}
				return true
			})
		})
	}
	if len(found) == 0 {
		t.Fatal("no metrics were found in the sources")
	}
	return slices.SortedFunc(maps.Keys(found), func(a, b metric) int { return cmp.Or(strings.Compare(a.role, b.role), strings.Compare(a.name, b.name)) })
}

// roleOf is the process in which a source file's metrics are served.
func roleOf(path string) string {
	for prefix, role := range map[string]string{
		"federation/server": "server", "cluster-agent/": "agent", "proxy/": "proxy", "cmd/hanse/dns": "dns",
	} {
		if strings.HasPrefix(path, prefix) {
			return role
		}
	}
	return "all"
}

// declaredMetric is the name of the metric that a call declares, its meaning and its labels.
func declaredMetric(call *ast.CallExpr) []string {
	name := ""
	switch f := call.Fun.(type) {
	case *ast.Ident:
		name = f.Name
	case *ast.SelectorExpr:
		name = f.Sel.Name
	}
	switch strings.ToLower(name) {
	case "metricdesc", "newdesc", "gauge":
		return textsOf(call.Args...)
	case "newcountervec", "newcounter", "newcounterfunc", "newgaugefunc", "newhistogram", "newgaugevec", "newhistogramvec":
		if opts, ok := call.Args[0].(*ast.CompositeLit); ok {
			var texts []string
			for _, field := range []string{"Name", "Help"} {
				for _, element := range opts.Elts {
					if pair, ok := element.(*ast.KeyValueExpr); ok && fmt.Sprint(pair.Key) == field {
						texts = append(texts, textsOf(pair.Value)...)
					}
				}
			}
			return append(texts, textsOf(call.Args[1:]...)...)
		}
	}
	return nil
}

// textsOf are the strings that expressions hold: literals, lists of them, and variables that were given either.
func textsOf(expressions ...ast.Expr) []string {
	var texts []string
	for _, e := range expressions {
		switch e := e.(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
				texts = append(texts, text)
			}
		case *ast.BinaryExpr:
			// A long text is written in parts.
			texts = append(texts, strings.Join(textsOf(e.X, e.Y), ""))
		case *ast.CompositeLit:
			texts = append(texts, textsOf(e.Elts...)...)
		case *ast.Ident:
			if e.Obj == nil {
				continue
			}
			if assigned, ok := e.Obj.Decl.(*ast.AssignStmt); ok {
				texts = append(texts, textsOf(assigned.Rhs...)...)
			}
		}
	}
	return texts
}

// findingReference has a table for each group of findings. Each row has the anchor that finding.Code.Link names.
func findingReference() string {
	var b strings.Builder
	for _, g := range append(finding.Groups(), finding.Analysis) {
		fmt.Fprintf(&b, "## %s%s\n\n", strings.ToUpper(string(g[:1])), g[1:])
		b.WriteString("| Code | Severity | Meaning | What to do |\n|---|---|---|---|\n")
		for _, code := range g.Codes() {
			k := finding.Of(code)
			fmt.Fprintf(&b, "| <a id=%q></a>[`%s`](../%s) | %s | %s | %s |\n",
				code, code, pageLink(k.Page), k.Severity, escaped(k.Meaning), escaped(k.Remedy))
		}
		b.WriteString("\n")
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// pageLink turns a finding's page, which may end in an anchor, into a link from the directory docs.
func pageLink(page string) string {
	name, anchor, found := strings.Cut(page, "#")
	if !found {
		return name + ".md"
	}
	return name + ".md#" + anchor
}

// differenceReference is a table for each group of e2e/ordinary/differences.yaml.
func differenceReference(t *testing.T) string {
	text := readSource(t, "e2e/ordinary/differences.yaml")
	var b strings.Builder
	// A comment between entries is the heading of those that follow.
	for _, group := range regexp.MustCompile(`(?m)^# `).Split(text, -1) {
		heading, entries, _ := strings.Cut(group, "\n\n")
		var differences []struct{ Fact, What, Why, Instead string }
		if err := yaml.Unmarshal([]byte(entries), &differences); err != nil {
			t.Fatal(err)
		}
		if len(differences) == 0 {
			continue
		}
		fmt.Fprintf(&b, "## %s\n\n| Difference | Reason | What to do |\n|---|---|---|\n", strings.TrimSpace(heading))
		for _, d := range differences {
			if d.What == "" {
				t.Errorf("differences.yaml: the entry for %q has no 'what'", d.Fact)
			}
			fmt.Fprintf(&b, "| %s | %s | %s |\n", d.What, d.Why, d.Instead)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// packageName matches the beginning of a package's comment.
var packageName = regexp.MustCompile(`^(Package|Command) \S+ (owns |is )?`)

// packageGroups are the sections of the package map. A package belongs to the group with the longest directory that contains it.
var packageGroups = []struct{ heading, directories string }{
	{"Federation node: hanse server", "cmd/hanse/server federation"},
	{"Agent: hanse agent", "cmd/hanse/agent cluster-agent"},
	{"Proxy: hanse proxy", "cmd/hanse/proxy cmd/hanse-proxy proxy"},
	{"Envoy's configuration, and what the agent and the proxy share", "gateway"},
	{"Other commands that run in a cluster", "cmd/hanse/dns cmd/hanse/ingress cmd/hanse/capture"},
	{"CLI and installer", "cli deploy"},
	{"Shared", "api cmd/hanse internal trust"},
	{"Build tools", "tools"},
	{"End-to-end tests", "e2e"},
}

// packageGroup is the heading under which the map lists a package, or empty if it has none.
func packageGroup(name string) string {
	for ; name != "."; name = path.Dir(name) {
		for _, group := range packageGroups {
			if slices.Contains(strings.Fields(group.directories), name) {
				return group.heading
			}
		}
	}
	return ""
}

// packageReference is a table for each of packageGroups, from the packages' comments.
func packageReference(t *testing.T) string {
	owned := map[string]string{}
	for _, folder := range []string{
		"api", "trust", "federation", "gateway", "cluster-agent", "proxy", "cli", "internal", "cmd", "deploy", "tools",
		"e2e",
	} {
		eachSource(t, folder, func(file string, f *ast.File) {
			if says := new(doc.Package).Synopsis(f.Doc.Text()); says != "" && !strings.HasSuffix(file, ".gen.go") {
				owned[path.Dir(file)] = packageName.ReplaceAllString(says, "")
			}
		})
	}
	rows := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(owned)) {
		rows[packageGroup(name)] += fmt.Sprintf("| `%s` | %s |\n", name, escaped(owned[name]))
	}
	if rows[""] != "" {
		t.Errorf("add these packages to packageGroups:\n%s", rows[""])
	}
	var b strings.Builder
	for _, group := range packageGroups {
		for _, directory := range strings.Fields(group.directories) {
			if _, err := os.Stat(filepath.Join("..", "..", directory)); err != nil {
				t.Errorf("packageGroups: %v", err)
			}
		}
		fmt.Fprintf(&b, "## %s\n\n| package | owns |\n|---|---|\n%s\n", group.heading, rows[group.heading])
	}
	return b.String()
}

// readSource is the text of a file of the repository.
func readSource(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// eachSource parses the Go files of a folder of the repository and of those below it, without tests.
func eachSource(t *testing.T, folder string, visit func(path string, file *ast.File)) {
	root := filepath.Join("..", "..")
	err := filepath.WalkDir(filepath.Join(root, folder), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(root, path)
		visit(filepath.ToSlash(name), file)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
