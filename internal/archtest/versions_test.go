package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// storedVersions are the constants with which Apply compares the version of an entry. They never expire, because an
// old log must replay to the same state.
var storedVersions = []string{"recorded", "anyKind"}

var (
	// versionName matches the names of values that hold a model.CurrentVersion, and bootstrapName those of values
	// that hold a model.BootstrapVersion.
	versionName   = regexp.MustCompile(`(?i)(protocol(min|max)?|command(max|version)|\be\.version|committed)(\(\))?$`)
	bootstrapName = regexp.MustCompile(`(?i)bootstrap(version)?(\(\))?$`)
	// windowName matches the constants that a release raises.
	windowName = regexp.MustCompile(`^(model\.)?(Current|Previous|Bootstrap|PreviousBootstrap)Version$`)
	// forRelease matches the comment on code that exists only for the previous release, such as "0.5.0 reads it".
	forRelease = regexp.MustCompile(`\b(\d+\.\d+\.\d+) (reads|sends|reports)\b`)
)

// window is the oldest of what is supported.
type window struct {
	version, bootstrap int
	release            string
}

// expiredGates finds the code for programs that are older than a window.
type expiredGates struct {
	window
	// constants has the values of all integer constants with a literal value, as PACKAGE.NAME.
	constants map[string]int
	// pkg is the name of the package that is being read.
	pkg   string
	found []string
}

func (w window) expiredIn(tree []source) []string {
	g := expiredGates{window: w, constants: map[string]int{}}
	for _, s := range tree {
		g.pkg = s.file.Name.Name
		for node := range ast.Preorder(s.file) {
			if d, ok := node.(*ast.GenDecl); ok && d.Tok == token.CONST {
				g.declare(d)
			}
		}
	}
	for _, s := range tree {
		g.pkg = s.file.Name.Name
		for node := range ast.Preorder(s.file) {
			if g.isExpired(node) {
				g.found = append(g.found, s.name+": "+describe(node))
			}
		}
		for _, group := range s.file.Comments {
			for _, m := range forRelease.FindAllStringSubmatch(strings.Join(strings.Fields(group.Text()), " "), -1) {
				if m[1] != w.release {
					g.found = append(g.found, s.name+": "+m[0])
				}
			}
		}
	}
	return g.found
}

func (g *expiredGates) declare(d *ast.GenDecl) {
	for _, spec := range d.Specs {
		v := spec.(*ast.ValueSpec) //nolint:forcetypeassert // A declaration of constants has no other.
		for i, value := range v.Values {
			if n, err := strconv.Atoi(types.ExprString(value)); err == nil {
				g.constants[g.pkg+"."+v.Names[i].Name] = n
			}
		}
	}
}

func (g *expiredGates) isExpired(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.Field:
		if n.Tag == nil {
			return false
		}
		since := reflect.StructTag(strings.Trim(n.Tag.Value, "`")).Get("since")
		return g.atMost(ast.NewIdent(since), g.version)
	case *ast.KeyValueExpr:
		return types.ExprString(n.Key) == "Since" && g.atMost(n.Value, g.version)
	case *ast.CallExpr:
		return types.ExprString(n.Fun) == "c.since" && g.atMost(n.Args[0], g.version)
	case *ast.BinaryExpr:
		return n.Op.Precedence() == token.LSS.Precedence() && (g.compares(n.X, n.Y) || g.compares(n.Y, n.X))
	}
	return false
}

func (g *expiredGates) compares(value, bound ast.Expr) bool {
	name := types.ExprString(value)
	return versionName.MatchString(name) && g.atMost(bound, g.version) ||
		bootstrapName.MatchString(name) && g.atMost(bound, g.bootstrap)
}

// atMost reports whether an expression is a fixed version up to a limit.
func (g *expiredGates) atMost(e ast.Expr, limit int) bool {
	text := types.ExprString(e)
	if slices.Contains(storedVersions, text) || windowName.MatchString(text) {
		return false
	}
	n, _ := strconv.Atoi(text)
	n = max(n, g.constants[text], g.constants[g.pkg+"."+text])
	return n > 0 && n <= limit
}

func describe(node ast.Node) string {
	switch n := node.(type) {
	case *ast.Field:
		return "the since tag of " + n.Names[0].Name
	case *ast.KeyValueExpr:
		return "Since: " + types.ExprString(n.Value)
	case ast.Expr:
		return types.ExprString(n)
	}
	return fmt.Sprintf("%T", node)
}

// After a release, raising model.CurrentVersion makes this test list what to delete.
func TestNoVersionGateHasExpired(t *testing.T) {
	supported := window{
		version: model.PreviousVersion, bootstrap: model.PreviousBootstrapVersion, release: model.PreviousRelease,
	}
	for _, gate := range supported.expiredIn(readTree(t)) {
		t.Errorf("%s is only for releases before %s: delete it", gate, model.PreviousRelease)
	}
}

func TestExpiredGatesAreFound(t *testing.T) {
	for _, code := range []string{
		"type T struct { F int `json:\"f\" since:\"9\"` }",
		"var _ = Descriptor{Since: 9}",
		"func f() { c.since(9) }",
		"const tapProtocol = 9; var _ = s.protocol < p.tapProtocol",
		"var _ = 9 <= v.CommandVersion()",
		"var _ = facts.Bootstrap >= 9",
		"// Only 0.8.0\n// reads it.\nvar _ int",
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p\n"+code, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		tree := []source{{name: "p.go", file: file}}
		if got := (window{version: 8, bootstrap: 8, release: "0.8.0"}).expiredIn(tree); len(got) != 0 {
			t.Errorf("%s has expired before its release: %q", code, got)
		}
		if got := (window{version: 9, bootstrap: 9, release: "0.9.0"}).expiredIn(tree); len(got) != 1 {
			t.Errorf("after the release of %s, the findings are %q", code, got)
		}
	}
}
