package arch

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

const (
	maxCycle          = 8  // parts of the daemon in one dependency cycle
	maxNeededFuncs    = 60 // function fields in all Needs structs together
	daemonPackage     = "pkg/daemon"
	daemonPartsPrefix = daemonPackage + "/"
)

// wiring models package daemon, which creates the parts of the daemon and connects them.
type wiring struct {
	partOf  map[string]string          // a field of type member, or an import's name -> the part's name
	methods map[string][]*ast.FuncDecl // by receiver type
	funcs   []*ast.FuncDecl
}

// partName returns the part of the daemon that a package belongs to, or "".
func partName(pkg string) string {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(pkg, module), daemonPartsPrefix)
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(rest, "internal/"), "/")
	return name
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

// reach adds the parts that a function uses: directly, through the functions of package daemon that it names, and
// through the methods of the adapters that it creates. The methods of Agent are not followed, because they start and
// stop all parts.
func (w *wiring) reach(f *ast.FuncDecl, parts map[string]bool, seen map[*ast.FuncDecl]bool) {
	if f == nil || seen[f] {
		return
	}
	seen[f] = true
	for n := range ast.Preorder(f.Body) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			if x, name := selection(n); x == "m" {
				parts[w.partOf["m."+name]] = true
				w.reach(w.method("member", name), parts, seen)
			} else if id, ok := n.X.(*ast.Ident); ok {
				parts[w.partOf[id.Name]] = true
			}
		case *ast.CompositeLit:
			if id, ok := n.Type.(*ast.Ident); ok && id.Name != "member" {
				for _, method := range w.methods[id.Name] {
					w.reach(method, parts, seen)
				}
			}
		case *ast.Ident:
			for _, plain := range w.funcs {
				if plain.Recv == nil && plain.Name.Name == n.Name && !n.IsExported() {
					w.reach(plain, parts, seen)
				}
			}
		}
	}
}

// isNeeds reports whether a type holds the dependencies that a part or a feature gets from the rest of the daemon.
func isNeeds(name string) bool { return strings.HasSuffix(name, "Needs") || name == "Env" }

// wired lists the parts whose Needs a function fills in.
func (w *wiring) wired(f *ast.FuncDecl) (parts []string) {
	for n := range ast.Preorder(f.Body) {
		if literal, ok := n.(*ast.CompositeLit); ok {
			if pkg, name := selection(literal.Type); isNeeds(name) && w.partOf[pkg] != "" {
				parts = append(parts, w.partOf[pkg])
			}
		}
	}
	return parts
}

// dependencies returns, for each part, the parts that it imports or receives from package daemon.
func dependencies(files []source) map[string]map[string]bool {
	uses := map[string]map[string]bool{}
	of := func(part string) map[string]bool {
		if uses[part] == nil {
			uses[part] = map[string]bool{}
		}
		return uses[part]
	}
	for _, s := range files {
		if part := partName(s.pkg); part != "" && !s.test {
			for _, i := range s.imports() {
				of(part)[partName(i)] = true
			}
		}
	}
	w := readWiring(files)
	for _, f := range w.funcs {
		// Break-glass and the voter are separate processes, and create parts without the daemon.
		if parts := w.wired(f); !slices.Contains(parts, "breakglass") && !slices.Contains(parts, "voter") {
			for _, part := range parts {
				w.reach(f, of(part), map[*ast.FuncDecl]bool{})
			}
		}
	}
	for part, used := range uses {
		delete(used, part)
		delete(used, "")
	}
	return uses
}

// cycles returns the groups of parts that all reach each other.
func cycles(uses map[string]map[string]bool) (groups [][]string) {
	reaches := map[string]map[string]bool{}
	for part := range uses {
		found := map[string]bool{}
		for queue := []string{part}; len(queue) > 0; queue = queue[1:] {
			for next := range uses[queue[0]] {
				if !found[next] {
					found[next] = true
					queue = append(queue, next)
				}
			}
		}
		reaches[part] = found
	}
	for _, part := range slices.Sorted(maps.Keys(uses)) {
		group := slices.DeleteFunc(slices.Sorted(maps.Keys(reaches[part])), func(other string) bool { return !reaches[other][part] })
		if len(group) > 0 && group[0] == part {
			groups = append(groups, group)
		}
	}
	return groups
}

func TestCyclesBetweenPartsAreSmall(t *testing.T) {
	uses := dependencies(sources(t))
	// One edge of each kind: a field, the address of a field, an adapter and an import.
	for _, edge := range [][2]string{{"fencing", "watchdog"}, {"watchdog", "groups"}, {"volume", "nics"}, {"cspoc", "groups"}} {
		if !uses[edge[0]][edge[1]] {
			t.Errorf("the test does not see that %s uses %s", edge[0], edge[1])
		}
	}
	for _, part := range slices.Sorted(maps.Keys(uses)) {
		t.Logf("%s uses %v", part, slices.Sorted(maps.Keys(uses[part])))
	}
	for _, group := range cycles(uses) {
		t.Logf("cycle of %d: %v", len(group), group)
		if len(group) > maxCycle {
			t.Errorf("%d parts all reach each other, and at most %d may: %v. Use a fact in member.Shared to cut an edge",
				len(group), maxCycle, group)
		}
	}
}

func TestCyclesAreFound(t *testing.T) {
	got := cycles(map[string]map[string]bool{"a": {"b": true}, "b": {"c": true}, "c": {"a": true, "d": true}, "d": {}})
	if len(got) != 1 || !slices.Equal(got[0], []string{"a", "b", "c"}) {
		t.Errorf("cycles: %v, want a, b and c", got)
	}
}

func TestNeedsStructsHaveFewFunctionFields(t *testing.T) {
	var funcs []string
	for _, s := range sources(t) {
		if s.test || partName(s.pkg) == "" {
			continue
		}
		for n := range ast.Preorder(s.file) {
			spec, ok := n.(*ast.TypeSpec)
			if !ok || !isNeeds(spec.Name.Name) {
				continue
			}
			if fields, ok := spec.Type.(*ast.StructType); ok {
				funcs = append(funcs, functionFields(partName(s.pkg), fields)...)
			}
		}
	}
	t.Logf("%d functions: %v", len(funcs), funcs)
	if len(funcs) == 0 || len(funcs) > maxNeededFuncs {
		t.Errorf("Needs structs hold %d functions, and at most %d are allowed. Declare a small interface instead", len(funcs), maxNeededFuncs)
	}
}

func functionFields(part string, fields *ast.StructType) (names []string) {
	for _, field := range fields.Fields.List {
		for n := range ast.Preorder(field.Type) {
			if _, ok := n.(*ast.FuncType); ok {
				for _, name := range field.Names {
					names = append(names, part+"."+name.Name)
				}
				break
			}
		}
	}
	return names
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
