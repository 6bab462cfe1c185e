package metrics

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// A series that is never updated looks the same as one with nothing to report. This test reads the daemon's source
// code, so it also covers backups, notifications and the like. TestClusterUpdatesEveryMetric in test/cluster checks the
// values.
func TestDaemonUsesEveryInstrument(t *testing.T) {
	used := usesIn(t, "..")
	for m := range reflect.TypeFor[*Metrics]().Methods() {
		if !used["Metrics."+m.Name] {
			t.Errorf("the daemon never calls Metrics.%s, so its series never change", m.Name)
		}
	}
	var fields func(reflect.Type)
	fields = func(typ reflect.Type) {
		for typ.Kind() == reflect.Pointer || typ.Kind() == reflect.Slice {
			typ = typ.Elem()
		}
		if typ.Kind() != reflect.Struct || typ.PkgPath() != reflect.TypeFor[Sample]().PkgPath() {
			return
		}
		for f := range typ.Fields() {
			if !used[typ.Name()+"."+f.Name] {
				t.Errorf("the daemon never sets %s.%s", typ.Name(), f.Name)
			}
			fields(f.Type)
		}
	}
	fields(reflect.TypeFor[Sample]())
	fields(reflect.TypeFor[Backup]())
}

// usesIn lists, as Type.Name, the methods of Metrics that the programs under dir refer to, and the fields of this
// package's types that they set. A field counts if it is set in a literal, or assigned in a function that contains such
// a literal.
func usesIn(t *testing.T, dir string) map[string]bool {
	used := map[string]bool{}
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || filepath.Base(filepath.Dir(path)) == "metrics" {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range file.Decls {
			noteUses(d, used)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return used
}

func noteUses(d ast.Decl, used map[string]bool) {
	var made, assigned []string
	for n := range ast.Preorder(d) {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			used[lastName(n.X)+"."+n.Sel.Name] = true
		case *ast.AssignStmt:
			for _, left := range n.Lhs {
				assigned = append(assigned, lastName(left))
			}
		case *ast.IncDecStmt:
			assigned = append(assigned, lastName(n.X))
		case *ast.CompositeLit:
			if typ, ok := n.Type.(*ast.SelectorExpr); ok && lastName(typ.X) == "metrics" {
				made = append(made, typ.Sel.Name)
				for _, e := range n.Elts {
					if pair, ok := e.(*ast.KeyValueExpr); ok {
						used[typ.Sel.Name+"."+lastName(pair.Key)] = true
					}
				}
			}
		}
	}
	for _, typ := range made {
		for _, field := range assigned {
			used[typ+"."+field] = true
		}
	}
}

// lastName returns c for a.b.c.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
