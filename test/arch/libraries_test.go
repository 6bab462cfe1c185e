package arch

import (
	"slices"
	"strings"
	"testing"
)

// importers says which packages may import a library, apart from golang.org/x/sys (any package outside the core) and
// test-only libraries. Each library has one importer, so that it can be replaced or upgraded in one place.
var importers = map[string][]string{
	"github.com/hashicorp/raft":           {"pkg/quorum/consensus"},
	"github.com/hashicorp/raft-boltdb/v2": {"pkg/quorum/consensus"},
	"github.com/hashicorp/go-msgpack/v2":  {"pkg/quorum/consensus"}, // the on-disk format of log entries
	"go.etcd.io/bbolt":                    {"pkg/quorum/consensus"},
	"github.com/hashicorp/go-hclog":       {"pkg/quorum/consensus"},
	"github.com/hashicorp/memberlist":     {"pkg/quorum/gossip"},
	"github.com/hashicorp/go-metrics":     {"pkg/quorum/gossip", "pkg/quorum/consensus"}, // its sink is process-wide; both silence it
	"github.com/goccy/go-yaml":            {"pkg/model/config", "pkg/tools/cli/scriptcheck"},
	"github.com/prometheus/client_golang": {"pkg/daemon/metrics"},
	"github.com/prometheus/procfs":        {"pkg/platform/proc"},
	"github.com/vishvananda/netlink":      {"pkg/resource/linux", "cmd/cllab"}, // the lab builds networks; the executor sets addresses
	"github.com/wneessen/go-mail":         {"pkg/maintenance/notify/deliver"},
	"github.com/moby/sys/mountinfo":       {"pkg/platform/mtab"},
	"github.com/adhocore/gronx":           {"pkg/model/backup"}, // schedules in cron's syntax
	"github.com/klauspost/compress":       {"pkg/maintenance/archive"},
	"filippo.io/age":                      {"pkg/maintenance/archive", "pkg/maintenance/archive"}, // the tests of pkg/maintenance/archive generate keys
	"github.com/insomniacslk/dhcp":        {"pkg/maintenance/rebuild/netboot"},
	"github.com/pin/tftp/v3":              {"pkg/maintenance/rebuild/netboot"},
	"github.com/google/nftables":          {"cmd/cllab"},
	"github.com/spf13/cobra":              {"cmd/cllab"},
	"github.com/boombuler/barcode":        {"pkg/tools/cli/console"},
	"github.com/aymanbagabas/go-udiff":    {"pkg/tools/cli"},
	"mvdan.cc/sh/v3":                      {"pkg/platform/shellscript"},
	"github.com/go-crypt/x":               {"pkg/tools/cli/cspoc"},
	"github.com/docker/go-units":          {"pkg/tools/cli/cspoc", "pkg/tools/cli/define"},
	"github.com/gdamore/tcell/v3":         {"cmd/clstat", "pkg/tools/smit", "test/fake/screen"}, // a monitor and a menu; they share no screen code
	"github.com/coreos/go-systemd/v22":    {"cmd/clstrmgrd", "cmd/cldeadman"},
	"golang.org/x/net":                    {"pkg/platform/ping"},
	"golang.org/x/text":                   {"pkg/tools/importer"},
	"golang.org/x/term":                   {"cmd/clmgr", "cmd/clstat", "cmd/cllab", "pkg/tools/cli", "pkg/tools/cli/cspoc", "pkg/tools/cli/lock", "pkg/tools/cli/session", "pkg/tools/smit"},
	"github.com/pkg/sftp":                 {"pkg/maintenance/archive", "test/fake/sshd"},
	"golang.org/x/crypto":                 {"test/fake/hmc", "test/fake/sshd"}, // ssh, for a fake HMC and a fake backup server
	"golang.org/x/sync":                   nil,                                 // anywhere outside the core
	"golang.org/x/sys":                    nil,
	"pgregory.net/rapid":                  {}, // tests only
	"go.uber.org/goleak":                  {},
	"github.com/anishathalye/porcupine":   {},
	"github.com/getkin/kin-openapi":       {},
	"golang.org/x/exp":                    {}, // apidiff
}

func TestEachLibraryHasOneImporter(t *testing.T) {
	for _, s := range sources(t) {
		for _, i := range s.imports() {
			if !strings.Contains(strings.Split(i, "/")[0], ".") || strings.HasPrefix(i, module) {
				continue
			}
			library := ""
			for l := range importers {
				if matches(l+"/...", i) && len(l) > len(library) {
					library = l
				}
			}
			allowed, known := importers[library]
			switch {
			case library == "" || !known:
				t.Errorf("%s imports %s, which no line of importers knows", s.path, i)
			case isPure(s.pkg) && !s.test && !slices.Contains(pureLibraries, library):
				t.Errorf("%s imports %s: the core uses the standard library only", s.path, i)
			case s.test && len(allowed) == 0 || allowed == nil:
			case s.test && (strings.HasPrefix(s.pkg, "test/") || matchesAny(trees(allowed), s.pkg)):
			case !slices.Contains(allowed, s.pkg):
				t.Errorf("%s imports %s: only %v may", s.path, i, allowed)
			}
		}
	}
}

// trees lets tests below a package use its library too.
func trees(pkgs []string) []string {
	var out []string
	for _, p := range pkgs {
		out = append(out, p+"/...")
	}
	return out
}
