package compat

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
)

const module = "github.com/holdfast-ha/holdfast/"

// promised lists the public packages that other people's programs import. Package api exposes the terms of lvm.
var promised = []string{module + "pkg/api", module + "pkg/client", module + "pkg/lvm"}

// namedBreaks lists the breaking changes. Each has its upgrade step in the changelog or the release notes.
var namedBreaks = []string{
	"api: Quorum: old is comparable, new is not", "api: Cluster.KnowsTurns: removed",
	"client: CloseLogin: removed", "client: FormatMirror: removed", "client: LastVerification: removed", "client: Preflight: removed",
	"client: Settings: removed", "client: Timeline: removed", "client: Trial: removed",
}

// Programs that were written against a release still compile.
func TestGoPackagesAreCompatibleWithReleases(t *testing.T) {
	today := newTree("../..")
	for _, r := range Releases {
		t.Run(r.String(), func(t *testing.T) {
			for _, change := range incompatible(t, newTree(unpack(t, r.Archive(t, "pkg"))), today) {
				if !slices.Contains(namedBreaks, change) {
					t.Errorf("a program written for release %s may no longer compile: %s", r, change)
				}
			}
		})
	}
}

// apidiff compares a type of another package by its name alone. The promised packages therefore expose only their own
// types, which it compares in full, and those of the standard library, which Go keeps compatible.
func TestGoPackagesExposeNoForeignTypes(t *testing.T) {
	for _, name := range foreignTypes(t, newTree("../..")) {
		t.Errorf("%s is exposed, and nothing keeps it compatible: declare the type in package api", name)
	}
}

func TestBreakingAPIChangesAreDetected(t *testing.T) {
	write := func(api, client string) *tree {
		dir := t.TempDir()
		for name, text := range map[string]string{"api": api, "client": client, "inner": "type T struct{}"} {
			writeFile(t, filepath.Join(dir, "pkg", name, "x.go"), []byte("package "+name+"\n"+text))
		}
		return newTree(dir)
	}
	const api, client = "type A struct{ N int }; type B struct{ A A }", "func F(int) {}"
	old := write(api, client)
	for _, c := range []struct{ name, api, client, want string }{
		{"a new field", "type A struct{ N, M int }; type B struct{ A A }", client, ""},
		{"a slice in a comparable type", "type A struct{ N int; L []int }; type B struct{ A A }", client, "api: B: old is comparable"},
		{"another type of a field", "type A struct{ N uint }; type B struct{ A A }", client, "api: A.N: changed"},
		{"another parameter", api, "func F(int, ...int) {}", "client: F: changed"},
	} {
		got := strings.Join(incompatible(t, old, write(c.api, c.client)), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
	exposing := write(api, `import "`+module+`pkg/inner"; type C struct{ hidden inner.T }; func (*C) M() map[int][]*inner.T { return nil }`)
	if got := foreignTypes(t, exposing); !slices.Equal(got, []string{module + "pkg/inner.T"}) {
		t.Errorf("the exposed types are %q", got)
	}
}

func incompatible(t *testing.T, old, now *tree) []string {
	var out []string
	for _, path := range promised {
		if !old.has(path) {
			continue
		}
		for _, c := range apidiff.Changes(old.must(t, path), now.must(t, path)).Changes {
			if !c.Compatible {
				out = append(out, filepath.Base(path)+": "+c.Message)
			}
		}
	}
	return out
}

// foreignTypes lists the types that a program can reach through the promised packages, and that belong neither to them
// nor to the standard library.
func foreignTypes(t *testing.T, in *tree) []string {
	var out []string
	seen := map[types.Type]bool{}
	var visit func(types.Type)
	visitExported := func(o types.Object) {
		if v, ok := o.(*types.Var); o.Exported() || ok && v.Embedded() {
			visit(o.Type())
		}
	}
	visit = func(typ types.Type) {
		if typ = types.Unalias(typ); seen[typ] {
			return
		}
		seen[typ] = true
		switch typ := typ.(type) {
		case *types.Named:
			for arg := range typ.TypeArgs().Types() {
				visit(arg)
			}
			switch pkg := typ.Obj().Pkg(); {
			case pkg == nil || isStandard(pkg.Path()):
			case !slices.Contains(promised, pkg.Path()):
				out = append(out, typ.String())
			default:
				visit(typ.Underlying())
				for m := range typ.Origin().Methods() {
					visitExported(m)
				}
			}
		case *types.Struct:
			for f := range typ.Fields() {
				visitExported(f)
			}
		case *types.Interface:
			for m := range typ.Methods() {
				visitExported(m)
			}
		case *types.Signature:
			visit(typ.Params())
			visit(typ.Results())
		case *types.Tuple:
			for v := range typ.Variables() {
				visit(v.Type())
			}
		case *types.Map:
			visit(typ.Key())
			visit(typ.Elem())
		case interface{ Elem() types.Type }:
			visit(typ.Elem())
		}
	}
	for _, path := range slices.DeleteFunc(slices.Clone(promised), func(path string) bool { return !in.has(path) }) {
		scope := in.must(t, path).Scope()
		for _, name := range scope.Names() {
			visitExported(scope.Lookup(name))
		}
	}
	return out
}

func isStandard(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return !strings.Contains(first, ".")
}

var (
	fileSet   = token.NewFileSet()
	libraries = importer.ForCompiler(fileSet, "gc", compiled)
)

// compiled opens a library's package. In a test built with -trimpath the importer cannot find it by itself.
func compiled(path string) (io.ReadCloser, error) {
	out, err := exec.Command("go", "list", "-export", "-f", "{{.Export}}", path).Output()
	if err != nil {
		return nil, fmt.Errorf("go list -export %s: %w", path, err)
	}
	return os.Open(strings.TrimSpace(string(out)))
}

// A tree loads the declarations of our packages from one version of the sources. It compiles nothing of ours, so an old
// release costs a fraction of a second.
type tree struct {
	root   string
	loaded map[string]*types.Package
}

func newTree(root string) *tree { return &tree{root, map[string]*types.Package{}} }

func (tr *tree) has(path string) bool {
	_, err := os.Stat(filepath.Join(tr.root, strings.TrimPrefix(path, module)))
	return err == nil
}

func (tr *tree) must(t *testing.T, path string) *types.Package {
	t.Helper()
	pkg, err := tr.Import(path)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}

func (tr *tree) Import(path string) (*types.Package, error) {
	dir, ours := strings.CutPrefix(path, module)
	if !ours {
		return libraries.Import(path)
	}
	if pkg := tr.loaded[path]; pkg != nil {
		return pkg, nil
	}
	found, err := build.ImportDir(filepath.Join(tr.root, dir), 0)
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range found.GoFiles {
		f, err := parser.ParseFile(fileSet, filepath.Join(found.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	config := types.Config{Importer: tr, IgnoreFuncBodies: true}
	tr.loaded[path], err = config.Check(path, fileSet, files, nil)
	return tr.loaded[path], err
}

// unpack extracts the programs' Go files from a tar archive into a new directory.
func unpack(t *testing.T, archive []byte) string {
	dir := t.TempDir()
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(h.Name, ".go") || strings.HasSuffix(h.Name, "_test.go") {
			continue
		}
		text, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(dir, h.Name), text)
	}
}

func writeFile(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}
