package arch

import (
	"go/ast"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var raftMessage = regexp.MustCompile(`^raft\.\w+(Request|Response)$`)

// makesUpMessage reports whether a function fills in a message of raft, changes the entries of one, or answers with an error.
func makesUpMessage(f *ast.FuncDecl) (found bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			found = found || n.Type != nil && len(n.Elts) > 0 && raftMessage.MatchString(types.ExprString(n.Type))
		case *ast.CallExpr:
			found = found || strings.HasSuffix(types.ExprString(n.Fun), ".Respond")
		case *ast.AssignStmt:
			found = found || slices.ContainsFunc(n.Lhs, func(e ast.Expr) bool { return strings.HasSuffix(types.ExprString(e), ".LeaderCommitIndex") })
		}
		return true
	})
	return found
}

func TestMadeUpMessagesAreListedAndPinned(t *testing.T) {
	const note = "docs/design/0024-made-up-messages.md"
	text, err := os.ReadFile("../../" + note)
	if err != nil {
		t.Fatal(err)
	}
	var makers, tests []string
	for _, s := range sources(t) {
		for _, d := range s.file.Decls {
			switch f, ok := d.(*ast.FuncDecl); {
			case !ok || s.pkg != "pkg/quorum/consensus":
			case s.test:
				tests = append(tests, f.Name.Name)
			case makesUpMessage(f):
				makers = append(makers, f.Name.Name)
			}
		}
	}
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| (`[^|]+`) \\|.*`(Test\\w+)` \\|$").FindAllStringSubmatch(string(text), -1) {
		listed = append(listed, strings.Split(strings.ReplaceAll(row[1], "`", ""), ", ")...)
		if !slices.Contains(tests, row[2]) {
			t.Errorf("%s names %s, which does not exist", note, row[2])
		}
	}
	slices.Sort(makers)
	slices.Sort(listed)
	if listed = slices.Compact(listed); len(makers) == 0 || !slices.Equal(makers, listed) {
		t.Errorf("these functions make up messages for raft:\n%v\nbut %s lists:\n%v", makers, note, listed)
	}
}
