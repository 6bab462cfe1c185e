package arch

import (
	"go/ast"
	"maps"
	"slices"
	"testing"
)

// These limits keep packages and types small enough for a newcomer to learn. Tests and subpackages are not counted.
const (
	maxLines   = 4800
	maxMethods = 60
)

// larger lists the packages and types (package.Type) that exceed the limits, with their size, lines rounded up. These
// numbers may only decrease. Remove an entry when its package or type is within the limit.
var larger = map[string]int{
	"cmd/cllab":           5800,
	"pkg/cluster":         4900,
	"pkg/executor/linux":  6100,
	"pkg/scheduler":       5000,
	"pkg/peer.Peer":       62,
	"pkg/scheduler.model": 145,
	"pkg/state":           5900,
	"pkg/state.tx":        145,
	"test/sim":            6200,
	"test/sim.agent":      85,
}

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
	check := func(sizes map[string]int, limit int, what string) {
		for _, name := range slices.Sorted(maps.Keys(sizes)) {
			size, before := sizes[name], larger[name]
			switch {
			case size > max(limit, before):
				t.Errorf("%s has %d %s: at most %d are allowed. Divide it by its jobs", name, size, what, max(limit, before))
			case before != 0 && size <= limit:
				t.Errorf("%s has %d %s and is within the limit: take its line out of larger", name, size, what)
			}
		}
	}
	check(lines, maxLines, "lines")
	check(methods, maxMethods, "methods")
	for name := range larger {
		if lines[name] == 0 && methods[name] == 0 {
			t.Errorf("%s is not there any more: take its line out of larger", name)
		}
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
