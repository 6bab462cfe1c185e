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
	// The importers write these paths into a cluster file, for nodes that run Linux.
	"pkg/importer/keepalived/probes.go":    "a check of a link",
	"pkg/importer/pacemaker/conditions.go": "the same",

	"pkg/api/doc.go":                    "the socket's usual place on Linux; package client knows that of AIX",
	"pkg/cli/manual/reference.go":       "the same, in the manual",
	"pkg/api/storage.go":                "what a client may send to a node with Linux",
	"pkg/cluster/collection.go":         "the rules of a definition, whose nodes may have either system",
	"pkg/cluster/validate_resources.go": "the same",
	"pkg/config/node.go":                "the defaults of both systems",
	"pkg/deadman/watchdog/watchdog.go":  "the default of the backend watchdog, which AIX does not have",
	"cmd/cldeadman/rest.go":             "a process that only a watchdog device needs",
	"pkg/executor/ocf/agents.go":        "agents that AIX does not have",
	"pkg/agent/resources/hung.go":       "endIfHung does nothing on AIX",
	"pkg/agent/resources/slowstop.go":   "processesOf lists none on AIX",
	"pkg/executor/systemd/systemd.go":   "units: refused where no systemd runs",
	"pkg/executor/systemd/survey.go":    "the same",
	"pkg/executor/systemd/unit.go":      "the same",
	"pkg/executor/systemd/lengthen.go":  "the same",
	"pkg/executor/systemd/bootguard.go": "the same",
	"pkg/executor/locale.go":            "the files of both systems that name the locale; a missing one is skipped",
	"pkg/scheduler/rework/uses.go":      "the names of logical volumes on both systems",
	"pkg/agent/readiness/absent.go":     "a list of volatile directories; it opens none of them",
	"pkg/executor/systemd/makeup.go":    "units: refused where no systemd runs",
	"pkg/executor/linux/mtab/system.go": "a list of mount points; AIX has no such table",
	"pkg/firewall/read.go":              "AIX has no nft, so it does not get that far",
	"pkg/host/gateway.go":               "AIX has no such tables, and so no default probe target",
	"pkg/verify/collect/routes.go":      "without the table the route is unknown",
	"pkg/client/witness.go":             "witnesses have a unit only under systemd; elsewhere none is found",
	"pkg/archive/busy.go":               "without the file it asks ps",
	"pkg/worker/backups/files.go":       "a list of passing mount points; it opens none of them",
	"pkg/executor/lvmsnapshot/pause.go": "snapshots of Linux's LVM",
	"pkg/verify/collect/repair.go":      "the table of Linux; of AIX no repair is proposed",
	"pkg/agent/inspect/collectlogs.go":  "the archive of logs says which of these a node does not have",

	"pkg/agent/evidence.go":     "processStates is not used on AIX",
	"pkg/look/confine.go":       "a limit that the system lacks is left out",
	"pkg/internal/view/view.go": "without the file there are no user namespaces",

	"pkg/executor/promotable/postgres/role.go":    "promotable applications are refused on AIX",
	"pkg/executor/promotable/postgres/listen.go":  "the same",
	"pkg/executor/promotable/postgres/restore.go": "the same",
	"pkg/executor/promotable/postgres/survey.go":  "the same",
	"pkg/executor/drbd/files.go":                  "mirrored disks are refused on AIX",
	"pkg/executor/drbd/kernel.go":                 "the same",
	"pkg/agent/inspect/mirrors.go":                "the same",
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
