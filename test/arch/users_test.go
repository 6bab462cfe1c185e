package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// Without cgo, os/user and the files know no user of a directory such as LDAP.
func TestAccountsAreLookedUpInOnePlace(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || strings.HasPrefix(s.pkg, "test/") || s.pkg == "pkg/platform/users" {
			continue
		}
		if slices.Contains(s.imports(), "os/user") {
			t.Errorf("%s imports os/user: use pkg/platform/users", s.path)
		}
		// pkg/resource/account changes the local accounts, so the files are its subject.
		ast.Inspect(s.file, func(n ast.Node) bool {
			if l, ok := n.(*ast.BasicLit); ok && s.pkg != "pkg/resource/account" &&
				slices.Contains([]string{"/etc/passwd", "/etc/group", "getent", "/usr/bin/getent", "--init-groups"}, strings.Trim(l.Value, "\"`")) {
				t.Errorf("%s: %s: use pkg/platform/users", fileSet.Position(l.Pos()), l.Value)
			}
			return true
		})
	}
}
