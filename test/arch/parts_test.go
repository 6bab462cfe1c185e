package arch

import (
	"go/ast"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// wiring models package daemon, which creates the parts of the daemon and connects them.
type wiring struct {
	partOf  map[string]string          // a field of type member, or an import's name -> the part's name
	methods map[string][]*ast.FuncDecl // by receiver type
	funcs   []*ast.FuncDecl
}

// partName returns the part of the daemon that a package is, or "".
func partName(pkg string) string {
	if !strings.HasPrefix(strings.TrimPrefix(pkg, module), daemonPackage+"/") {
		return ""
	}
	return path.Base(pkg)
}

func readWiring(files []source) *wiring {
	w := &wiring{partOf: map[string]string{}, methods: map[string][]*ast.FuncDecl{}}
	files = slices.DeleteFunc(slices.Clone(files), func(s source) bool { return s.test || s.pkg != daemonPackage })
	for _, s := range files {
		for _, i := range s.imports() {
			if name := partName(i); name != "" && name != "member" {
				w.partOf[path.Base(i)] = name
			}
		}
	}
	for _, s := range files {
		for n := range ast.Preorder(s.file) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				w.funcs = append(w.funcs, n)
				if n.Recv != nil {
					owner := receiver(n.Recv.List[0].Type)
					w.methods[owner] = append(w.methods[owner], n)
				}
			case *ast.TypeSpec:
				if n.Name.Name == "member" {
					w.readFields(n.Type.(*ast.StructType))
				}
			}
		}
	}
	return w
}

func (w *wiring) readFields(member *ast.StructType) {
	for _, field := range member.Fields.List {
		for n := range ast.Preorder(field.Type) {
			if pkg, _ := selection(n); w.partOf[pkg] != "" {
				for _, name := range field.Names {
					w.partOf["m."+name.Name] = w.partOf[pkg]
				}
			}
		}
	}
}

// selection splits x.Name and y.x.Name into x and Name.
func selection(n ast.Node) (x, name string) {
	s, ok := n.(*ast.SelectorExpr)
	if !ok {
		return "", ""
	}
	switch from := s.X.(type) {
	case *ast.Ident:
		return from.Name, s.Sel.Name
	case *ast.SelectorExpr:
		return from.Sel.Name, s.Sel.Name
	}
	return "", ""
}

func (w *wiring) method(owner, name string) *ast.FuncDecl {
	for _, f := range w.methods[owner] {
		if f.Name.Name == name {
			return f
		}
	}
	return nil
}

// A part that is passed on before it is created would stay a nil pointer for ever.
func TestPartsAreCreatedBeforeUse(t *testing.T) {
	w := readWiring(sources(t))
	made := map[string]bool{}
	var walk func(f *ast.FuncDecl, n ast.Node)
	walk = func(f *ast.FuncDecl, n ast.Node) {
		ast.Inspect(n, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncLit:
				return false
			case *ast.UnaryExpr:
				x, _ := selection(n.X)
				return x != "m" // &m.part is dereferenced later
			case *ast.AssignStmt:
				for _, value := range n.Rhs {
					walk(f, value)
				}
				for _, target := range n.Lhs {
					x, name := selection(target)
					made[x], made[name] = true, true // m.part or m.part.Part
				}
				return false
			case *ast.CallExpr:
				if x, name := selection(n.Fun); x == "m" && strings.HasPrefix(name, "open") {
					next := w.method("member", name)
					walk(next, next.Body)
				}
			case *ast.SelectorExpr:
				if x, name := selection(n); x == "m" && w.partOf["m."+name] != "" && !made[name] {
					t.Errorf("%s uses m.%s before it is made", f.Name.Name, name)
				}
			}
			return true
		})
	}
	for _, f := range w.funcs {
		if f.Name.Name == "newMember" {
			walk(f, f.Body)
		}
	}
	if !made["groups"] || !made["operations"] {
		t.Errorf("the test did not follow newMember: it saw only %v made", slices.Sorted(maps.Keys(made)))
	}
}

func TestEachSharedFactHasOneWriter(t *testing.T) {
	writers := map[string][]string{}
	for _, s := range sources(t) {
		if s.test || !matches(daemonPackage+"/...", s.pkg) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			for _, target := range written(n) {
				if x, fact := selection(target); x == "Shared" && !slices.Contains(writers[fact], s.pkg) {
					writers[fact] = append(writers[fact], s.pkg)
				}
			}
		}
	}
	if len(writers["Incarnation"]) == 0 || len(writers["Lease"]) == 0 {
		t.Errorf("the test does not see all writes: %v", writers)
	}
	for fact, pkgs := range writers {
		if len(pkgs) > 1 {
			t.Errorf("Shared.%s is written by %v", fact, pkgs)
		}
	}
}

// written returns the expressions that a statement or a call of an atomic method modifies.
func written(n ast.Node) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.SelectorExpr:
		if slices.Contains([]string{"Store", "Swap", "CompareAndSwap", "Add"}, n.Sel.Name) {
			return []ast.Expr{n.X}
		}
	}
	return nil
}

// receiver returns the name of a method's receiver type.
func receiver(e ast.Expr) string { return strings.TrimPrefix(types.ExprString(e), "*") }
