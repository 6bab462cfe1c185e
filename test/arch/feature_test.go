package arch

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// featureCode lists the packages of the features that run inside the daemon.
var featureCode = []string{"pkg/daemon/feature/backup", "pkg/daemon/feature/update", "pkg/daemon/feature/rebuild", "pkg/daemon/feature/notifier",
	"pkg/daemon/feature/ledger", "pkg/daemon/feature/backup", "pkg/maintenance/notify", "pkg/model/backup", "pkg/maintenance/update"}

func TestCoreImportsNoFeature(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !strings.HasPrefix(s.pkg+"/", "pkg/daemon/") || slices.Contains(featureCode, s.pkg) {
			continue
		}
		for _, i := range s.file.Imports {
			pkg := strings.TrimPrefix(strings.Trim(i.Path.Value, `"`), module)
			if strings.HasPrefix(pkg, "pkg/daemon/") && slices.Contains(featureCode, pkg) {
				t.Errorf("%s imports %s; use pkg/daemon/feature", s.path, pkg)
			}
		}
	}
}

// An unrecovered panic on any goroutine would kill the process that renews the lease.
func TestFeatureGoroutinesRecover(t *testing.T) {
	checked := 0
	for _, s := range sources(t) {
		if s.test || !slices.Contains(featureCode, s.pkg) {
			continue
		}
		for _, decl := range s.file.Decls {
			ast.Inspect(decl, func(n ast.Node) bool {
				if f := spawned(n); f != nil {
					if checked++; !recovers(f) {
						t.Errorf("%s: use Member.Go, or a function literal that begins with a deferred Recover",
							fileSet.Position(n.Pos()))
					}
				}
				if sel, ok := n.(*ast.SelectorExpr); ok && (sel.Sel.Name == "OnLoop" || sel.Sel.Name == "Detector") {
					t.Errorf("%s: a feature's code must not run on the loop or under its locks", fileSet.Position(n.Pos()))
				}
				return true
			})
		}
	}
	if checked == 0 {
		t.Error("no goroutine was found")
	}
}

// spawned returns the function that a statement or call runs on a new goroutine, unless Member.Go starts it.
func spawned(n ast.Node) ast.Expr {
	switch n := n.(type) {
	case *ast.GoStmt:
		return n.Call.Fun
	case *ast.CallExpr:
		sel, ok := n.Fun.(*ast.SelectorExpr)
		if !ok || len(n.Args) == 0 || sel.Sel.Name != "Go" && sel.Sel.Name != "AfterFunc" {
			return nil
		}
		f := n.Args[len(n.Args)-1]
		if literal, ok := f.(*ast.FuncLit); ok && len(literal.Type.Params.List) > 0 {
			return nil // only Member.Go passes a context
		}
		if _, method := f.(*ast.SelectorExpr); method && sel.Sel.Name == "Go" && len(types.ExprString(sel.X)) == 1 {
			return nil // Member.Go through a receiver, as in b.Go(b.finishOld)
		}
		if name := types.ExprString(f); name == "cancel" || name == "s.release" {
			return nil // cannot panic: a context's CancelFunc, and the release of a semaphore in pkg/maintenance/notify
		}
		return f
	}
	return nil
}

func recovers(f ast.Expr) bool {
	literal, ok := f.(*ast.FuncLit)
	if !ok || len(literal.Body.List) == 0 {
		return false
	}
	first, ok := literal.Body.List[0].(*ast.DeferStmt)
	return ok && strings.HasSuffix(types.ExprString(first.Call), ".Recover()")
}
