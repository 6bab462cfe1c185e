package arch

import (
	"go/ast"
	"go/parser"
	"testing"
)

// The programs that show local times honour a TZ in POSIX form.
func TestProgramsSetTimeZone(t *testing.T) {
	for _, program := range []string{"clmgr", "clstat", "clstrmgrd"} {
		file, err := parser.ParseFile(fileSet, "../../cmd/"+program+"/main.go", nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		sets := false
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && f.Name.Name == "main" {
				ast.Inspect(f.Body, func(n ast.Node) bool {
					if c, ok := n.(*ast.CallExpr); ok {
						pkg, name := callee(c)
						sets = sets || pkg == "host" && name == "UseTimeZone"
					}
					return true
				})
			}
		}
		if !sets {
			t.Errorf("main of %s does not call host.UseTimeZone", program)
		}
	}
}
