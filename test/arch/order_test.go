package arch

import (
	"slices"
	"strings"
	"testing"
)

// Each folder of pkg, and each of pkg/daemon, may import only those before it. docs/development/architecture.md has their jobs.
var (
	areas         = strings.Fields("util model lvm api client core platform quorum resource fencing maintenance check daemon tools")
	daemonFolders = strings.Fields("member metrics advice apiserver liveness network membership groups failover node checks admin feature")
)

// placeOf returns the positions of a package in both lists, or -1. Package daemon itself comes after its folders.
func placeOf(pkg string) []int {
	dirs := strings.Split(pkg, "/")
	switch {
	case dirs[0] != "pkg":
		return []int{len(areas)}
	case dirs[1] != "daemon":
		return []int{slices.Index(areas, dirs[1])}
	case len(dirs) == 2:
		return []int{slices.Index(areas, "daemon"), len(daemonFolders)}
	}
	return []int{slices.Index(areas, "daemon"), slices.Index(daemonFolders, dirs[2])}
}

func mayImport(pkg, other string) bool {
	switch {
	case matches("pkg/tools/...", pkg) && matches(daemonPackage+"/...", other): // they reach it through the API
		return false
	case pkg == "cmd/cldeadman": // all that it links can keep it from resetting the node
		return matchesAny([]string{"pkg/util/...", "pkg/model/lease", "pkg/fencing/deadman/...", "pkg/fencing/watchdog"}, other)
	}
	return slices.Compare(placeOf(other), placeOf(pkg)) <= 0
}

func TestImportsFollowTheOrderOfAreas(t *testing.T) {
	for _, s := range sources(t) {
		if slices.Contains(placeOf(s.pkg), -1) {
			t.Errorf("%s lies in no area", s.path)
		}
		for _, i := range s.imports() {
			if other, ours := strings.CutPrefix(i, module); ours && !s.test && !mayImport(s.pkg, other) {
				t.Errorf("%s must not import %s", s.path, other)
			}
		}
	}
}

func TestImportsAgainstTheOrderAreFound(t *testing.T) {
	for _, pair := range [][2]string{{"pkg/core/state", "pkg/platform/host"}, {"pkg/client", "pkg/core/state"}, {"pkg/tools/cli", "pkg/daemon/member"},
		{"pkg/daemon/groups", "pkg/daemon/admin/status"}, {"pkg/daemon/member", "pkg/daemon"}, {"pkg/api", "test/fake"}, {"cmd/cldeadman", "pkg/api"}} {
		if mayImport(pair[0], pair[1]) {
			t.Errorf("%s may import %s", pair[0], pair[1])
		}
	}
}
