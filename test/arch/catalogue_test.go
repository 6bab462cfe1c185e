package arch

import (
	"go/ast"
	"go/types"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// ownCodes lists the files that turn one form of a problem into another.
var ownCodes = []string{"pkg/check/health/problem.go", "pkg/daemon/admin/status/concerns.go", "pkg/daemon/groups/standby/concerns.go"}

// A problem that is not made from the catalogue would be missing in docs/reference/problems.md.
func TestProblemsComeFromCatalogue(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || strings.HasPrefix(s.pkg, "test/") || slices.ContainsFunc(ownCodes, func(f string) bool { return strings.HasSuffix(s.path, f) }) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			l, ok := n.(*ast.CompositeLit)
			if !ok || l.Type == nil {
				return true
			}
			name := strings.TrimPrefix(types.ExprString(l.Type), "[]")
			if slices.Contains([]string{"concern.Concern", "replica.Risk", "api.Problem"}, name) && fieldsOf(l)["Code"] != nil {
				t.Errorf("%s: declare this problem in pkg/model/problem, and use concern.Of, replica.RiskOf or health.ProblemOf", fileSet.Position(l.Pos()))
			}
			return true
		})
	}
}

func fieldsOf(literal ast.Node) map[string]ast.Expr {
	out := map[string]ast.Expr{}
	for n := range ast.Preorder(literal) {
		if field, ok := n.(*ast.KeyValueExpr); ok {
			out[types.ExprString(field.Key)] = field.Value
		}
	}
	return out
}

// The compiler cannot see a mistyped argument, which would leave a hole in a sentence.
func TestEachKindIsUsedWithItsArguments(t *testing.T) {
	kinds, users, given := map[string]ast.Expr{}, map[string][]string{}, map[string]bool{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if x, name := selection(n); x == "problem" {
				users[name] = append(users[name], s.pkg)
			}
			if f, ok := n.(*ast.FuncDecl); ok && s.pkg == catalogue && f.Name.Name == "OfAssistant" { // its caller uses these kinds
				for name := range ast.Preorder(f.Body) {
					if name, ok := name.(*ast.Ident); ok {
						users[name.Name] = append(users[name.Name], "pkg/daemon/checks/evidence")
					}
				}
			}
			if v, ok := n.(*ast.ValueSpec); ok && s.pkg == catalogue && len(v.Values) == 1 && v.Names[0].IsExported() && len(fieldsOf(v)) > 0 {
				kinds[v.Names[0].Name] = v.Values[0]
			}
			if c, ok := n.(*ast.CallExpr); ok && len(c.Args) == 2 {
				if f, ok := c.Fun.(*ast.SelectorExpr); ok && strings.HasPrefix(f.Sel.Name, "With") {
					given[s.pkg+types.ExprString(c.Args[0])] = true
				}
			}
		}
	}
	for name, declaration := range kinds {
		if len(users[name]) == 0 {
			t.Errorf("nothing uses problem.%s", name)
		}
		for _, text := range fieldsOf(declaration) {
			problem.Expand(types.ExprString(text), func(argument string) string {
				if !slices.Contains([]string{"object", "group", "node"}, argument) &&
					!slices.ContainsFunc(users[name], func(pkg string) bool { return given[pkg+strconv.Quote(argument)] }) {
					t.Errorf("no user of problem.%s gives it the argument %q", name, argument)
				}
				return ""
			})
		}
	}
}
