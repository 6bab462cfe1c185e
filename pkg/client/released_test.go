package client

import (
	"bytes"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var releasedFrom = flag.String("released-from", "", "write testdata/released.txt from the packages in this folder, which holds the first release's pkg/")

// Programs written against the first release still compile: everything that packages api and client exported is still
// there, with the same types. New names, fields and methods are allowed.
func TestReleasedAPIIsPreserved(t *testing.T) {
	file := filepath.Join("testdata", "released.txt")
	if *releasedFrom != "" {
		list := append(exported(t, *releasedFrom, "api"), exported(t, *releasedFrom, "client")...)
		if err := os.WriteFile(file, []byte(strings.Join(list, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	now := append(exported(t, "..", "api"), exported(t, "..", "client")...)
	if len(now) < 500 {
		t.Fatalf("only %d exported names were found", len(now))
	}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimRight(line, "\n"); !slices.Contains(now, line) {
			t.Errorf("a program that uses this does not compile any more: %s", line)
		}
	}
}

// exported lists what a package exports, a line for each constant, function, method, type and field. Names of
// parameters are left out.
func exported(t *testing.T, root, name string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(root, name, "*.go"))
	if err != nil {
		t.Fatal(err)
	}
	e := &exports{fset: token.NewFileSet(), name: name}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(e.fset, file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range f.Decls {
			e.declaration(d)
		}
	}
	slices.Sort(e.list)
	return e.list
}

type exports struct {
	fset *token.FileSet
	name string
	list []string
}

func (e *exports) add(format string, args ...any) {
	e.list = append(e.list, e.name+": "+fmt.Sprintf(format, args...))
}

// text returns the source on one line.
func (e *exports) text(n any) string {
	var b bytes.Buffer
	_ = printer.Fprint(&b, e.fset, n) // writing to a buffer cannot fail
	return strings.Join(strings.Fields(b.String()), " ")
}

func (e *exports) declaration(d ast.Decl) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		receiver := ""
		if d.Recv != nil {
			receiver = e.text(d.Recv.List[0].Type)
			if !ast.IsExported(strings.TrimPrefix(receiver, "*")) {
				return
			}
			receiver = "(" + receiver + ") "
		}
		if d.Name.IsExported() {
			e.add("func %s%s%s", receiver, d.Name.Name, e.signature(d.Type))
		}
	case *ast.GenDecl:
		for _, s := range d.Specs {
			switch s := s.(type) {
			case *ast.ValueSpec:
				for i, n := range s.Names {
					if !n.IsExported() {
						continue
					}
					kind, value := "", ""
					if s.Type != nil {
						kind = " " + e.text(s.Type)
					}
					if d.Tok == token.CONST {
						value = " = " + e.text(s.Values[i])
					}
					e.add("%s %s%s%s", d.Tok, n.Name, kind, value)
				}
			case *ast.TypeSpec:
				if s.Name.IsExported() {
					e.typeSpec(s)
				}
			}
		}
	}
}

func (e *exports) typeSpec(s *ast.TypeSpec) {
	st, ok := s.Type.(*ast.StructType)
	if !ok {
		e.add("type %s %s", s.Name.Name, e.text(s.Type))
		return
	}
	e.add("type %s struct", s.Name.Name)
	for _, f := range st.Fields.List {
		tag := ""
		if f.Tag != nil {
			tag = " " + f.Tag.Value
		}
		if len(f.Names) == 0 {
			e.add("%s embeds %s%s", s.Name.Name, e.text(f.Type), tag)
		}
		for _, n := range f.Names {
			if n.IsExported() {
				e.add("field %s.%s %s%s", s.Name.Name, n.Name, e.text(f.Type), tag)
			}
		}
	}
}

func (e *exports) signature(f *ast.FuncType) string {
	types := func(list *ast.FieldList) string {
		var out []string
		if list != nil {
			for _, p := range list.List {
				for range max(1, len(p.Names)) {
					kind := p.Type
					if fn, ok := kind.(*ast.FuncType); ok {
						out = append(out, "func"+e.signature(fn))
						continue
					}
					out = append(out, e.text(kind))
				}
			}
		}
		return "(" + strings.Join(out, ", ") + ")"
	}
	return types(f.Params) + " " + types(f.Results)
}
