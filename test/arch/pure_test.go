package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// isPure reports whether a package makes decisions, or has their terms. Those use no I/O, clock, randomness, goroutines or logging.
func isPure(pkg string) bool {
	return matchesAny([]string{"pkg/model/...", "pkg/core/...", "pkg/lvm", "pkg/maintenance/update",
		"pkg/util/phrase", "pkg/util/redact", "pkg/util/shellwords", "pkg/util/timezone", "pkg/util/unset"}, pkg) && pkg != "pkg/model/config"
}

// pureImports are the standard packages that the core may use.
var pureImports = strings.Fields("bytes cmp encoding/base64 encoding/binary encoding/hex encoding/json errors fmt hash/crc32 hash/fnv crypto/sha256 " +
	"index/suffixarray io iter maps math math/bits net/netip path reflect regexp slices sort strconv strings time unicode unicode/utf8")

// pureLibraries are pure as well, as long as the functions in forbidden are not called.
var pureLibraries = []string{"github.com/adhocore/gronx"}

// forbidden lists the calls that would make the core impure.
var forbidden = map[string][]string{
	"time":  {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
	"fmt":   {"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
	"gronx": {"NextTick", "PrevTick"}, // they read the clock
}

func TestCoreIsPure(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !isPure(s.pkg) {
			continue
		}
		for _, i := range s.imports() {
			if !isPure(strings.TrimPrefix(i, module)) && !slices.Contains(pureImports, i) && !slices.Contains(pureLibraries, i) {
				t.Errorf("%s imports %s, which is not pure", s.path, i)
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s: a go statement in the core", fileSet.Position(n.Pos()))
			case *ast.SelectStmt, *ast.SendStmt, *ast.ChanType:
				t.Errorf("%s: a channel in the core", fileSet.Position(n.Pos()))
			case *ast.CallExpr:
				if pkg, name := callee(n); slices.Contains(forbidden[pkg], name) {
					t.Errorf("%s: %s.%s in the core", fileSet.Position(n.Pos()), pkg, name)
				}
				if id, ok := n.Fun.(*ast.Ident); ok && (id.Name == "print" || id.Name == "println") {
					t.Errorf("%s: output in the core", fileSet.Position(n.Pos()))
				}
			}
			return true
		})
	}
}
