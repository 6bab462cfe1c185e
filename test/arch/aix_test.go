package arch

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// linuxPath matches Linux-only paths: kernel file systems, systemd's files, and device names.
var linuxPath = regexp.MustCompile(`^(/proc|/sys|/run|/dev/(disk|mapper|watchdog|loop|kmsg)|/etc/(default|systemd|fstab|os-release|machine-id)|/usr/lib/systemd|/lib/systemd)(/\S*|\d*)?$`)

// speaksOfBoth lists the files that mention such a path but still run on AIX, with the reason.
var speaksOfBoth = map[string]string{
	"pkg/daemon/admin/cspoc/nodesync_holder.go": "it copies nothing from there",
	// The importers write these paths into a cluster file, for nodes that run Linux.
	"pkg/tools/importer/keepalived/probes.go":    "a check of a link",
	"pkg/tools/importer/pacemaker/conditions.go": "the same",

	"pkg/api/doc.go":                          "the socket's usual place on Linux; package client knows that of AIX",
	"pkg/tools/cli/manual/reference.go":       "the same, in the manual",
	"pkg/api/storage.go":                      "what a client may send to a node with Linux",
	"pkg/model/cluster/collection.go":         "the rules of a definition, whose nodes may have either system",
	"pkg/model/cluster/validate_resources.go": "the same",
	"pkg/model/config/node.go":                "the defaults of both systems",
	"pkg/fencing/watchdog/watchdog.go":        "the default of the backend watchdog, which AIX does not have",
	"cmd/cldeadman/rest.go":                   "a process that only a watchdog device needs",
	"pkg/resource/ocf/agents.go":              "agents that AIX does not have",
	"pkg/daemon/groups/resources/hung.go":     "endIfHung does nothing on AIX",
	"pkg/daemon/groups/resources/slowstop.go": "processesOf lists none on AIX",
	"pkg/resource/systemd/systemd.go":         "units: refused where no systemd runs",
	"pkg/resource/systemd/survey.go":          "the same",
	"pkg/resource/systemd/unit.go":            "the same",
	"pkg/resource/systemd/lengthen.go":        "the same",
	"pkg/resource/systemd/bootguard.go":       "the same",
	"pkg/resource/executor/locale.go":         "the files of both systems that name the locale; a missing one is skipped",
	"pkg/core/reconfig/uses.go":               "the names of logical volumes on both systems",
	"pkg/daemon/checks/readiness/absent.go":   "a list of volatile directories; it opens none of them",
	"pkg/resource/systemd/makeup.go":          "units: refused where no systemd runs",
	"pkg/platform/mtab/system.go":             "a list of mount points; AIX has no such table",
	"pkg/check/drift/firewall/read.go":        "AIX has no nft, so it does not get that far",
	"pkg/platform/host/gateway.go":            "AIX has no such tables, and so no default probe target",
	"pkg/check/verify/collect/routes.go":      "without the table the route is unknown",
	"pkg/client/witness.go":                   "witnesses have a unit only under systemd; elsewhere none is found",
	"pkg/maintenance/archive/busy.go":         "without the file it asks ps",
	"pkg/maintenance/backupjob/files.go":      "a list of passing mount points; it opens none of them",
	"pkg/resource/linux/lvmsnapshot_pause.go": "snapshots of Linux's LVM",
	"pkg/check/verify/collect/repair.go":      "the table of Linux; of AIX no repair is proposed",
	"pkg/daemon/admin/inspect/collectlogs.go": "the archive of logs says which of these a node does not have",

	"pkg/daemon/evidence.go":       "processStates is not used on AIX",
	"pkg/check/drift/confine.go":   "a limit that the system lacks is left out",
	"pkg/platform/sandbox/view.go": "without the file there are no user namespaces",

	"pkg/resource/postgres/pgserver/role.go":    "promotable applications are refused on AIX",
	"pkg/resource/postgres/pgserver/listen.go":  "the same",
	"pkg/resource/postgres/pgserver/restore.go": "the same",
	"pkg/resource/postgres/pgserver/survey.go":  "the same",
	"pkg/resource/drbd/files.go":                "mirrored disks are refused on AIX",
	"pkg/resource/drbd/kernel.go":               "the same",
	"pkg/resource/drbd/examine.go":              "the same",
	"pkg/daemon/admin/inspect/mirrors.go":       "the same",
}

// Code that runs on AIX mentions no Linux-only path. A Linux-only file has a build tag, or a name that says so.
func TestNoLinuxPathsOnAIX(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-deps", "-json=ImportPath,Dir,GoFiles",
		module+"cmd/clstrmgrd", module+"cmd/clworker", module+"cmd/cldeadman", module+"cmd/clmgr", module+"cmd/clstat", module+"cmd/clsnmp")
	list.Env = append(os.Environ(), "GOOS=aix", "GOARCH=ppc64", "CGO_ENABLED=0")
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	files, excused := 0, map[string]bool{}
	for d := json.NewDecoder(strings.NewReader(string(out))); d.More(); {
		var p struct {
			ImportPath, Dir string
			GoFiles         []string
		}
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		pkg, ours := strings.CutPrefix(p.ImportPath, module)
		for _, name := range p.GoFiles {
			if !ours {
				break
			}
			files++
			f, err := parser.ParseFile(fileSet, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(f, func(n ast.Node) bool {
				path := ""
				switch n := n.(type) {
				case *ast.BasicLit:
					path, _ = strconv.Unquote(n.Value)
				case *ast.SelectorExpr:
					if types.ExprString(n) == "proc.System" {
						path = "/proc"
					}
				}
				if linuxPath.MatchString(path) {
					if excused[pkg+"/"+name] = true; speaksOfBoth[pkg+"/"+name] == "" {
						t.Errorf("%s/%s:%d names %q, which AIX does not have", pkg, name, fileSet.Position(n.Pos()).Line, path)
					}
				}
				return true
			})
		}
	}
	for name := range speaksOfBoth {
		if !excused[name] {
			t.Errorf("%s names no such path any more: take it out of the list, which may only get shorter", name)
		}
	}
	if files < 200 {
		t.Errorf("only %d files of ours run on AIX", files)
	}
}
