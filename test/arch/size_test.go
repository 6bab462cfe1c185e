package arch

import (
	"go/ast"
	"maps"
	"slices"
	"testing"
)

// TestSizes reports the largest packages and types (go test -v). They have no limit, because code is divided by its
// jobs. Tests and subpackages are not counted.
func TestSizes(t *testing.T) {
	lines, methods := map[string]int{}, map[string]int{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		lines[s.pkg] += fileSet.File(s.file.Pos()).LineCount() - commentLines(s.file)
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Recv == nil {
				continue
			}
			methods[s.pkg+"."+receiver(f.Recv.List[0].Type)]++
		}
	}
	reportLargest(t, lines, "lines")
	reportLargest(t, methods, "methods")
}

func reportLargest(t *testing.T, sizes map[string]int, unit string) {
	const shown = 10
	names := slices.Sorted(maps.Keys(sizes))
	if len(names) < shown {
		t.Fatalf("%s were counted only for %v", unit, names)
	}
	slices.SortStableFunc(names, func(a, b string) int { return sizes[b] - sizes[a] })
	for _, name := range names[:shown] {
		t.Logf("%6d %s  %s", sizes[name], unit, name)
	}
}

// receiver returns the name of a method's receiver type.
func receiver(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return receiver(e.X)
	case *ast.IndexExpr:
		return receiver(e.X)
	case *ast.IndexListExpr:
		return receiver(e.X)
	case *ast.Ident:
		return e.Name
	}
	return "?"
}

// commentLines counts the lines of the doc comments of a file's declarations. They are free, so that no comment is made
// cryptic to keep a package within its limit.
func commentLines(file *ast.File) (n int) {
	for node := range ast.Preorder(file) {
		if doc, ok := node.(*ast.CommentGroup); ok && fileSet.Position(doc.Pos()).Column == 1 {
			n += len(doc.List)
		}
	}
	return n
}
