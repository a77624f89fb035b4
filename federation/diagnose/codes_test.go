package diagnose

import (
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"slices"
	"strconv"
	"testing"
)

// What --only takes, and what the help and the manual show, comes from the list of kinds.
func TestEveryKindIsListed(t *testing.T) {
	file, err := parser.ParseFile(gotoken.NewFileSet(), "codes.go", nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	declared := 0
	ast.Inspect(file, func(n ast.Node) bool {
		literal, ok := n.(*ast.CompositeLit)
		if !ok {
			return true
		}
		if name, ok := literal.Type.(*ast.Ident); !ok || name.Name != "kind" {
			return true
		}
		declared++
		first := literal.Elts[0]
		if named, ok := first.(*ast.KeyValueExpr); ok {
			first = named.Value
		}
		code, err := strconv.Unquote(first.(*ast.BasicLit).Value)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(kinds, func(k kind) bool { return string(k.code) == code }) {
			t.Errorf("%s is declared, but not in the list of kinds", code)
		}
		return true
	})
	if declared < len(kinds) {
		t.Errorf("the source declares %d kinds, the list has %d", declared, len(kinds))
	}
}
