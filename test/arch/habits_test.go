package arch

import (
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"
)

// measures reports whether a function belongs to a benchmark, which needs real time.
func measures(f *ast.FuncDecl) bool {
	for _, p := range f.Type.Params.List {
		if star, ok := p.Type.(*ast.StarExpr); ok {
			if sel, ok := star.X.(*ast.SelectorExpr); ok && sel.Sel.Name == "B" {
				return true
			}
		}
	}
	return false
}

// A test waits for a condition, or sleeps in fake time. Only benchmarks and the end-to-end tests, which observe real
// processes, may really sleep. All of test/cluster runs in fake-time bubbles, which one of its files sets up.
func TestNoTestSleepsInRealTime(t *testing.T) {
	for _, s := range sources(t) {
		if !s.test || slices.Contains([]string{"test/e2e", "test/cluster"}, s.pkg) || strings.HasSuffix(s.path, "/bench_test.go") ||
			slices.Contains(s.imports(), "testing/synctest") {
			continue
		}
		if strings.HasSuffix(s.path, "pkg/maintenance/archive/openssh_linux_test.go") {
			continue // it adds latency to a real server, and lets it idle
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if f, ok := n.(*ast.FuncDecl); ok && measures(f) {
				return false
			}
			if c, ok := n.(*ast.CallExpr); ok {
				if pkg, name := callee(c); pkg == "time" && name == "Sleep" {
					t.Errorf("%s: time.Sleep outside fake time", fileSet.Position(c.Pos()))
				}
			}
			return true
		})
	}
}

// A package with a vague name becomes a dumping ground.
func TestPackagesHaveSpecificNamesAndDocs(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		name := strings.TrimSuffix(s.file.Name.Name, "_test")
		if slices.Contains([]string{"util", "utils", "common", "types", "helpers", "models", "misc", "shared"}, name) {
			t.Errorf("%s: a package called %s", s.path, name)
		}
		if !s.test {
			documented[s.pkg] = documented[s.pkg] || s.file.Doc != nil && len(s.file.Doc.Text()) > 60
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(documented)) {
		if !documented[pkg] {
			t.Errorf("package %s has no comment that says what it does", pkg)
		}
	}
}
