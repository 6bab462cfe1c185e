package arch

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/holdfast-ha/holdfast/"

// leaves have small pure functions that every package may import, so that an import is cheaper than a copy.
var leaves = []string{"pkg/lvm", "pkg/shorten", "pkg/internal/phrase", "pkg/internal/shellquote", "pkg/internal/unset"}

// helpers may be imported by every package outside the core, so that none needs its own copy.
var helpers = []string{"pkg/buildinfo", "pkg/sleep", "pkg/executor/linux/mtab", "pkg/internal/safepath", "pkg/internal/ondisk", "pkg/internal/proc", "pkg/internal/wakeup",
	"pkg/internal/directio", "pkg/internal/together", "pkg/internal/installed", "pkg/internal/validity", "pkg/internal/selinux", "pkg/interrupt", "pkg/host/users"}

// parts lists the packages that each part of the daemon may import, besides the adapters that it owns.
const parts = "pkg/internal/gate pkg/agent/member pkg/agent/text pkg/api pkg/cluster pkg/lease pkg/detector pkg/state pkg/state/concern pkg/state/copies pkg/scheduler/... pkg/leader pkg/consensus pkg/metrics pkg/durable pkg/logfile pkg/scrub"

// probes lists the packages of a part that reads what is known of the network.
const probes = " pkg/agent/internal/prober pkg/internal/linktable"

// cliBase lists the packages that every clmgr command builds on.
const cliBase = "pkg/cli/exit pkg/cli/console pkg/cli/goal pkg/cli/session pkg/cli/grammar"

// causes is the catalogue of what can be wrong, which every package may import.
const causes = "pkg/cause"

// layer marks the start of a layer in mayImport. Instead of imports, its row holds "Name: job" for the map in
// pkg/README.md.
const layer = "#"

// mayImport says which of our packages a package may import. A name ending in /... stands for the package and all below
// it. A package that is not listed fails the test, so a new one must be assigned a place first.
var mayImport = []struct{ pkg, allowed string }{
	{layer, "Terms: Definitions and arithmetic, without I/O, clock, goroutines or randomness"},
	{causes + "/...", ""},
	{"pkg/era", ""},
	{"pkg/lvm", ""},
	{"pkg/lease", "pkg/era"},
	{"pkg/secret", ""},
	{"pkg/zone", ""},
	{"pkg/backup", "pkg/zone"},
	{"pkg/update", ""},
	{"pkg/rebuild", ""},
	{"pkg/cluster/order", ""},
	{"pkg/cluster/condition", "pkg/cluster/endpoint"},
	{"pkg/cluster/endpoint", "pkg/secret"},
	{"pkg/cluster/happening", ""},
	{"pkg/cluster/mirror", ""},
	{"pkg/cluster/shellwords", ""},
	{"pkg/cluster/typo", ""},
	{"pkg/cluster", "pkg/cluster/shellwords pkg/cluster/typo pkg/cluster/happening pkg/cluster/mirror pkg/secret pkg/lease pkg/backup pkg/cluster/order pkg/cluster/condition pkg/cluster/endpoint pkg/zone"},
	{"pkg/detector", "pkg/lease"},
	{"pkg/internal/linktable", "pkg/lease"},
	{"pkg/attribute", "pkg/cluster/mirror pkg/backup pkg/cluster pkg/cluster/condition pkg/cluster/endpoint pkg/lease pkg/zone"}, // clmgr's classes and attributes: a way to write a definition

	{layer, "Decisions: Who may hold which group, and where it goes next; as pure as the terms"},
	{"pkg/state/clients", ""},
	{"pkg/state/concern", ""},
	{"pkg/state/copies", "pkg/cluster"},
	{"pkg/state/authority", ""},
	{"pkg/state/locks", ""},
	{"pkg/state/firing", "pkg/cluster pkg/zone"},
	{"pkg/state", "pkg/cluster pkg/era pkg/lease pkg/detector pkg/state/... pkg/zone"},
	{"pkg/state/ring", ""},
	{"pkg/state/envelope", ""},
	{"pkg/scheduler/nodeplan", "pkg/cluster pkg/lease pkg/state pkg/scheduler"},
	{"pkg/scheduler/rework", "pkg/cluster pkg/state"},
	{"pkg/scheduler/measure", "pkg/cluster pkg/state"},
	{"pkg/scheduler/backoff", "pkg/cluster pkg/state"},
	{"pkg/internal/gate", "pkg/lease pkg/state"},
	{"pkg/scheduler/holdoff", "pkg/cluster pkg/state"},
	{"pkg/scheduler/proof", "pkg/cluster pkg/lease pkg/state pkg/state/concern"},
	{"pkg/scheduler/record", "pkg/cluster pkg/state"},
	{"pkg/scheduler/rehearsal", "pkg/scheduler/decision pkg/scheduler/replicas pkg/state/copies pkg/state"},
	{"pkg/scheduler/sequence", "pkg/cluster"},
	{"pkg/scheduler/votes", ""},
	{"pkg/scheduler/decision", "pkg/state"},
	{"pkg/scheduler/replicas", "pkg/cluster pkg/state pkg/state/copies pkg/scheduler/record"},
	{"pkg/scheduler/services", "pkg/state"},
	{"pkg/scheduler", "pkg/internal/gate pkg/state/concern pkg/state/copies pkg/cluster pkg/lease pkg/state pkg/scheduler/..."},
	{"pkg/leader", "pkg/cluster pkg/lease pkg/detector pkg/state pkg/scheduler"},

	{layer, "Helpers: Small jobs that any layer may need"},
	{"pkg/shorten", ""},
	{"pkg/internal/phrase", ""},
	{"pkg/internal/shellquote", ""},
	{"pkg/internal/unset", ""},
	{"pkg/internal/wakeup", ""},
	{"pkg/internal/together", ""},
	{"pkg/interrupt", ""}, // not internal, because the programs import it
	{"pkg/durable", ""},
	{"pkg/sleep", ""},
	{"pkg/buildinfo", ""},
	{"pkg/stall", ""},
	{"pkg/crowd", ""},
	{"pkg/logfile", ""},
	{"pkg/scrub", "pkg/secret"},
	{"pkg/internal/safepath", ""},
	{"pkg/internal/fileattr", ""},
	{"pkg/internal/replace", "pkg/durable pkg/internal/fileattr"},
	{"pkg/internal/directio", ""},
	{"pkg/internal/ondisk", ""},
	{"pkg/internal/selinux", ""},
	{"pkg/internal/proc", ""},
	{"pkg/internal/installed", "pkg/host"},
	{"pkg/internal/validity", ""},
	{"pkg/internal/view", "pkg/host"},
	{"pkg/host", ""}, // the daemon's operating system services, on AIX and on Linux
	{"pkg/host/users", "pkg/durable pkg/host"},

	{layer, "Adapters: One technology each; none decides who holds a group, but promotable judges which copies are current"},
	{"pkg/powervs", ""},
	{"pkg/consensus", "pkg/cluster pkg/era pkg/lease pkg/durable pkg/host pkg/consensus/boltcheck pkg/consensus/stall pkg/consensus/voting"},
	{"pkg/consensus/stall", ""},
	{"pkg/consensus/voting", ""},
	{"pkg/consensus/boltcheck", ""},
	{"pkg/internal/priority", ""},
	{"pkg/internal/probeport", "pkg/executor pkg/worker"},
	{"pkg/gossip", "pkg/cluster pkg/lease pkg/internal/priority"},
	{"pkg/repository/...", "pkg/cluster pkg/lease pkg/durable pkg/repository/... pkg/host"},
	{"pkg/deadman/...", "pkg/lease pkg/durable pkg/deadman/... pkg/host"},
	{"pkg/executor/...", "pkg/cluster pkg/cluster/shellwords pkg/cluster/mirror pkg/state/copies pkg/durable pkg/executor/... pkg/host pkg/internal/view pkg/scrub pkg/stall"},
	{"pkg/rival", "pkg/cluster"},
	{"pkg/monitor", "pkg/cluster pkg/cluster/endpoint pkg/monitor/portcheck pkg/host pkg/stall"},
	{"pkg/monitor/portcheck", "pkg/cluster/endpoint pkg/tcpconn"},
	{"pkg/config", "pkg/attribute pkg/cluster pkg/host"},
	{"pkg/metrics", ""},
	{"pkg/tcpconn", ""},
	{"pkg/look", "pkg/executor pkg/host pkg/shellscript"}, // the daemon's side of the child that looks at applications
	{"pkg/look/drift", "pkg/look"},
	{"pkg/shellscript", "pkg/host pkg/internal/view"},
	{"pkg/identity", "pkg/durable"},
	{"pkg/loopback", ""},
	{"pkg/peer/datagram", ""},
	{"pkg/peer", "pkg/peer/datagram pkg/identity pkg/lease pkg/internal/priority"}, // the TLS listener checks the identities that package identity issues

	{layer, "Daemon: `agent` has the loop and connects the parts below it, which all use `agent/member`"},
	{"pkg/agent/member", "pkg/scrub pkg/api pkg/cluster pkg/lease pkg/detector pkg/state pkg/state/concern pkg/consensus pkg/peer pkg/identity"},
	{"pkg/agent/member/membertest", "pkg/agent/member pkg/cluster pkg/lease pkg/detector pkg/state pkg/consensus pkg/peer"},
	{"pkg/agent/text", "pkg/scrub"},
	{"pkg/agent/resources", parts + " pkg/host pkg/executor/replica pkg/agent/scripts pkg/executor pkg/shellscript pkg/monitor/... pkg/cluster/endpoint pkg/stall pkg/internal/probeport"},
	{"pkg/agent/groups", parts + " pkg/agent/resources pkg/agent/scripts pkg/agent/watchdog pkg/executor pkg/monitor pkg/stall"},
	{"pkg/agent/grants", parts + " pkg/deadman"},
	{"pkg/agent/heartbeat", parts + " pkg/consensus/voting pkg/gossip pkg/peer"},
	{"pkg/agent/watchdog", parts + " pkg/agent/grants pkg/deadman"},
	{"pkg/agent/decisions", parts},
	{"pkg/agent/recovery", parts + " pkg/consensus pkg/durable pkg/era pkg/peer"},
	{"pkg/agent/volume", parts + " pkg/consensus/voting pkg/agent/grants pkg/agent/voter pkg/config pkg/consensus pkg/durable pkg/identity pkg/peer pkg/repository"}, // it starts the voter's process
	{"pkg/agent/voters", parts + " pkg/consensus/voting"},
	{"pkg/agent/introduction", parts},
	{"pkg/agent/joining", parts + " pkg/config pkg/identity pkg/peer"},
	{"pkg/agent/voter", parts + " pkg/config pkg/consensus pkg/deadman pkg/durable pkg/host pkg/identity pkg/peer pkg/repository"}, // a separate process, and the code that starts it
	{"pkg/agent/disks", parts + " pkg/executor pkg/stall"},
	{"pkg/agent/readiness", parts + " pkg/agent/resources pkg/executor pkg/verify/..."},
	{"pkg/agent/consent", "pkg/api pkg/state/concern"},
	{"pkg/agent/evidence", parts + " pkg/agent/consent pkg/agent/readiness pkg/agent/resources pkg/executor pkg/look/... pkg/host pkg/monitor pkg/peer pkg/tcpconn pkg/verify"},
	{"pkg/agent/inspect", parts + " pkg/executor/drbd pkg/executor/replica pkg/agent/define pkg/agent/fencing pkg/agent/timings pkg/agent/readiness pkg/agent/resources pkg/config pkg/deadman pkg/deadman/wire pkg/executor pkg/executor/fence pkg/gossip pkg/host pkg/identity pkg/notify pkg/peer pkg/repository pkg/server pkg/verify/..."},
	{"pkg/agent/keys", parts + " pkg/identity pkg/state/clients"},
	{"pkg/agent/conditions", parts + " pkg/cluster/endpoint pkg/executor pkg/monitor/... pkg/stall"},
	{"pkg/agent/standby", parts + " pkg/agent/standby/turn pkg/peer pkg/executor pkg/executor/replica pkg/stall"},
	{"pkg/agent/standby/turn", ""},
	{"pkg/agent/mirrors", parts + " pkg/executor pkg/executor/drbd pkg/executor/replica pkg/repository pkg/verify/collect"},
	{"pkg/agent/adoption", parts + " pkg/agent/resources pkg/executor pkg/rival pkg/verify"},
	{"pkg/agent/witness", parts + " pkg/deadman"},
	{"pkg/agent/preflight", parts + " pkg/agent/conditions pkg/agent/readiness pkg/agent/resources pkg/executor pkg/executor/ocf pkg/peer pkg/verify/... pkg/internal/probeport"},
	{"pkg/agent/define", parts + " pkg/agent/consent pkg/agent/conditions pkg/agent/preflight pkg/agent/readiness pkg/agent/resources pkg/agent/timings pkg/cluster/endpoint pkg/config pkg/executor pkg/monitor pkg/scenario pkg/verify"},
	{"pkg/agent/load", parts + " pkg/executor pkg/monitor"},
	{"pkg/agent/locks", parts + " pkg/server"},
	{"pkg/agent/breakglass", parts + " pkg/agent/resources pkg/config pkg/executor pkg/identity pkg/repository"},
	{"pkg/agent/paths", parts + probes + " pkg/consensus/voting"},
	{"pkg/agent/salvage", parts + " pkg/config pkg/executor"},
	{"pkg/agent/diskspace", parts + " pkg/config pkg/executor pkg/host"},
	{"pkg/agent/machine", parts + " pkg/agent/breakglass pkg/agent/diskspace pkg/config pkg/deadman pkg/host pkg/repository pkg/server"}, // checks at startup that they work
	{"pkg/agent/timings", parts},
	{"pkg/agent/migration", parts + " pkg/agent/watchdog pkg/deadman pkg/executor/fence"},
	{"pkg/agent/connections", parts + " pkg/peer pkg/tcpconn"},
	{"pkg/agent/operate", parts + " pkg/agent/consent pkg/internal/advice pkg/scenario pkg/verdict"},
	{"pkg/agent/whatif", parts + " pkg/scenario"},
	{"pkg/agent/drill", parts + " pkg/agent/cspoc pkg/deadman pkg/executor"}, // cspoc delivers its requests
	{"pkg/agent/system", parts + " pkg/config pkg/executor/... pkg/tcpconn"},
	{"pkg/agent/accounts", parts + " pkg/config pkg/server"},
	{"pkg/agent/addresses", parts + " pkg/config"},
	{"pkg/agent/internal/routes", parts + " pkg/agent/consent pkg/executor pkg/internal/probeport"},
	{"pkg/agent/internal/prober", parts + " pkg/gossip pkg/internal/linktable"},
	{"pkg/agent/nics", parts + probes + " pkg/executor/linux"},
	{"pkg/agent/loss", parts + probes},
	{"pkg/agent/cspoc", parts + " pkg/agent/groups pkg/agent/resources pkg/executor pkg/executor/account pkg/internal/fileattr pkg/internal/replace pkg/look pkg/peer pkg/repository"},
	{"pkg/agent/fencing", parts + " pkg/agent/resources pkg/executor pkg/executor/fence pkg/peer"},
	{"pkg/agent/status", parts + " pkg/siteloss pkg/cluster/shellwords pkg/agent/paths pkg/agent/fencing pkg/agent/watchdog pkg/deadman pkg/executor pkg/gossip pkg/peer pkg/verdict pkg/attribute pkg/agent/timings"},
	{"pkg/agent/scripts", parts + " pkg/executor"},
	{"pkg/agent/scripts/scriptstest", "pkg/executor"},
	{"pkg/agent", "pkg/..."},

	{layer, "Features: In the daemon, behind the door `agent/feature`; no lease depends on them"},
	{"pkg/notify", "pkg/cluster pkg/executor pkg/worker"},
	{"pkg/notify/notifytest", ""},
	{"pkg/agent/feature", parts + " pkg/config pkg/executor pkg/identity pkg/peer"},
	{"pkg/agent/ledger", "pkg/agent/member pkg/durable pkg/state/concern"},
	{"pkg/agent/backup", parts + " pkg/agent/feature pkg/agent/ledger pkg/backup pkg/executor pkg/host pkg/peer pkg/agent/backup/ledger pkg/identity pkg/zone pkg/archive/answer pkg/archive/catalog pkg/archive/seal pkg/archive/wire pkg/worker pkg/worker/orders"},
	{"pkg/agent/backup/ledger", "pkg/archive/seal pkg/durable"},
	{"pkg/agent/rebuild", parts + " pkg/agent/feature pkg/executor pkg/identity pkg/peer pkg/rebuild pkg/crowd pkg/agent/rebuild/protocol pkg/archive/catalog pkg/archive/seal pkg/worker pkg/worker/orders"},
	{"pkg/agent/update", parts + " pkg/agent/consent pkg/verdict pkg/agent/feature pkg/agent/ledger pkg/config pkg/update pkg/executor pkg/host pkg/peer pkg/worker pkg/worker/orders"},
	{"pkg/agent/notices", parts + " pkg/agent/feature pkg/agent/ledger pkg/notify pkg/executor"},
	{"pkg/agent/rebuild/protocol", "pkg/identity pkg/state"},

	{layer, "Worker: The features' heavy work, which `clworker` does in processes of its own"},
	{"pkg/archive", "pkg/backup pkg/durable pkg/archive/listing pkg/archive/seal pkg/archive/target pkg/archive/tee pkg/archive/catalog pkg/archive/crypt"},
	{"pkg/archive/tee", ""},
	{"pkg/archive/target", ""},
	{"pkg/archive/seal", ""},
	{"pkg/archive/listing", ""},
	{"pkg/archive/answer", "pkg/api pkg/archive/seal pkg/backup pkg/archive/catalog"},
	{"pkg/archive/stores", "pkg/archive pkg/archive/seal pkg/archive/catalog pkg/archive/wire"},
	{"pkg/footprint", "pkg/assistant/... pkg/executor pkg/firewall pkg/host pkg/internal/fileattr pkg/look pkg/scrub pkg/secret pkg/shellscript"},
	{"pkg/firewall", "pkg/host pkg/look"},
	{"pkg/assistant", "pkg/internal/view pkg/look pkg/scrub pkg/worker"},
	{"pkg/assistant/shipped", "pkg/assistant pkg/look"},
	{"pkg/netboot", ""},
	{"pkg/nim", "pkg/api pkg/executor pkg/update"}, // works without a daemon: clmgr uses it on a NIM master
	{"pkg/nim/outpost", "pkg/api pkg/durable pkg/nim pkg/crowd"},
	{"pkg/worker", "pkg/executor pkg/host"},
	{"pkg/worker/orders", "pkg/archive/catalog pkg/archive/listing pkg/archive/seal pkg/backup pkg/durable pkg/executor pkg/rebuild pkg/update"},
	{"pkg/worker/backups", "pkg/worker pkg/worker/orders pkg/api pkg/archive/... pkg/backup pkg/cluster pkg/executor"},
	{"pkg/worker/rescue", "pkg/worker pkg/worker/orders pkg/agent/rebuild/protocol pkg/api pkg/archive/... pkg/durable pkg/host pkg/identity pkg/netboot pkg/peer pkg/rebuild pkg/repository pkg/state"},
	{"pkg/worker/install", "pkg/worker pkg/worker/orders pkg/durable pkg/executor pkg/host pkg/nim pkg/update"},
	{"pkg/worker/deliver", "pkg/worker pkg/cluster pkg/notify"},
	{"pkg/archive/catalog", "pkg/archive/listing pkg/archive/seal pkg/backup"},
	{"pkg/archive/crypt", ""},
	{"pkg/archive/wire", ""},

	{layer, "API: The calls, their server and their client"},
	{"pkg/api", ""},
	{"pkg/server", "pkg/scrub pkg/api pkg/cluster pkg/config pkg/host"},
	{"pkg/server/servertest", "pkg/api pkg/cluster pkg/server"},
	{"pkg/client", "pkg/api pkg/durable"},

	{layer, "Checks: Judging a status or a definition, and trying a cluster without real machines"},
	{"pkg/siteloss", "pkg/api pkg/cause pkg/cluster pkg/consensus/voting pkg/lease pkg/scheduler pkg/scheduler/proof pkg/state"},
	{"pkg/scenario", "pkg/siteloss pkg/scheduler/nodeplan pkg/state/copies pkg/api pkg/cluster pkg/config pkg/consensus/voting pkg/lease pkg/scheduler pkg/state pkg/detector"},
	{"pkg/internal/advice", "pkg/api"},
	{"pkg/verdict", "pkg/api pkg/cluster/shellwords pkg/internal/advice"},
	{"pkg/verdict/overview", "pkg/api pkg/verdict"},
	{"pkg/verify", "pkg/siteloss pkg/lvm pkg/cluster/shellwords pkg/api pkg/attribute pkg/cluster pkg/config pkg/lease pkg/zone"},
	{"pkg/verify/collect", "pkg/executor/promotable/postgres pkg/verify pkg/cluster pkg/executor pkg/durable pkg/host"}, // checks a node by the rules of the code that runs its programs
	{"pkg/lab/demo", ""},
	{"pkg/lab", "pkg/api pkg/client pkg/cluster pkg/config pkg/lease"},

	{layer, "Commands: What people and monitoring use; they reach the daemon only through the API"},
	{"pkg/snmp/tree", "pkg/api"},
	{"pkg/snmp/agentx", "pkg/snmp/tree"},
	{"pkg/snmp/smux", "pkg/snmp/tree"},
	{"pkg/webconsole", "pkg/api pkg/client pkg/verdict"},
	{"pkg/importer/...", "pkg/cluster/mirror pkg/cluster pkg/cluster/condition pkg/config pkg/scrub pkg/secret pkg/importer/..."},
	{"pkg/cli/exit", "pkg/api pkg/attribute pkg/client"},
	{"pkg/cli/console", "pkg/api"},
	{"pkg/cli/goal", "pkg/api pkg/cli/console pkg/cli/exit pkg/verdict"},
	{"pkg/cli/session", "pkg/api pkg/client pkg/verdict pkg/attribute pkg/cluster pkg/cluster/endpoint pkg/config pkg/scenario pkg/cli/exit pkg/cli/console pkg/cli/goal pkg/scrub"},
	{"pkg/cli/grammar", "pkg/api pkg/client pkg/attribute pkg/cluster pkg/verify pkg/cli/exit pkg/cli/console pkg/cli/goal pkg/cli/session"},
	{"pkg/cli/check", "pkg/api pkg/verdict pkg/attribute pkg/cluster " + cliBase},
	{"pkg/cli/compat", "pkg/api pkg/client pkg/attribute pkg/cluster pkg/config " + cliBase},
	{"pkg/cli/cspoc", "pkg/api pkg/client pkg/attribute pkg/cluster " + cliBase},
	{"pkg/cli/define", "pkg/backup pkg/api pkg/client pkg/attribute pkg/cluster pkg/cluster/endpoint pkg/config pkg/cli/cspoc pkg/cli/discover " + cliBase + " pkg/host pkg/identity pkg/lease pkg/verify"},
	{"pkg/cli/discover", "pkg/cluster pkg/config pkg/executor pkg/executor/fence pkg/executor/ocf " + cliBase}, // reads agents where clmgr runs
	{"pkg/cli/imports", "pkg/importer/... " + cliBase},
	{"pkg/cli/replicated", "pkg/api pkg/client pkg/verdict " + cliBase},
	{"pkg/cli/differences", "pkg/api pkg/cluster pkg/cli/cspoc " + cliBase},
	{"pkg/cli/powerha", "pkg/api pkg/attribute pkg/cluster pkg/cli/cspoc pkg/cli/define " + cliBase},
	{"pkg/cli/scriptcheck", "pkg/attribute pkg/cluster pkg/shellscript pkg/cli/compat " + cliBase},
	{"pkg/cli/foretell", "pkg/verdict pkg/api " + cliBase},
	{"pkg/cli/lock", "pkg/api pkg/client " + cliBase},
	{"pkg/cli/drill", "pkg/verdict pkg/api pkg/client pkg/attribute pkg/cluster pkg/scenario pkg/cli/lock " + cliBase},
	{"pkg/cli/manual", "pkg/importer pkg/api pkg/client pkg/attribute pkg/cluster pkg/cluster/endpoint pkg/scenario pkg/cli/..."},
	{"pkg/cli", "pkg/api pkg/client pkg/attribute pkg/cluster pkg/verdict/... pkg/webconsole pkg/cli/... pkg/executor pkg/nim/... pkg/backup"}, // NIM's commands run where clmgr does
	{"pkg/cli/direct", "pkg/api pkg/archive pkg/archive/answer pkg/archive/seal pkg/archive/stores"},
	{"pkg/smit", "pkg/cli pkg/cli/console pkg/cli/exit pkg/cli/manual pkg/cli/session"}, // the menus run clmgr, and know the cluster only from its tables

	{layer, "Programs"},
	{"cmd/fence_powervs", "pkg/powervs"},
	{"cmd/clworker", "pkg/worker/... pkg/assistant/... pkg/footprint pkg/look pkg/host"},
	{"cmd/clstrmgrd", "pkg/deadman pkg/agent pkg/agent/backup pkg/agent/feature pkg/agent/notices pkg/agent/machine pkg/agent/rebuild pkg/agent/update pkg/agent/witness pkg/config pkg/logfile pkg/metrics pkg/executor/... pkg/monitor pkg/host pkg/stall pkg/worker"},
	{"cmd/cldeadman", "pkg/lease pkg/deadman/... pkg/host"},
	{"cmd/clmgr", "pkg/api pkg/cli pkg/cli/session pkg/client pkg/scenario pkg/scheduler pkg/smit pkg/state pkg/host"},
	{"cmd/clstat", "pkg/api pkg/client pkg/verdict/... pkg/host"},
	{"cmd/clsnmp", "pkg/api pkg/client pkg/snmp/..."},
	{"cmd/cllab", "pkg/lab/... pkg/api pkg/client pkg/cluster pkg/config pkg/lease"},
	{"test/...", "pkg/... test/..."},
	{"deploy", "pkg/config pkg/metrics"},
}

// importers says which packages may import a library, apart from golang.org/x/sys (any package outside the core) and
// test-only libraries. Each library has one importer, so that it can be replaced or upgraded in one place.
var importers = map[string][]string{
	"github.com/hashicorp/raft":           {"pkg/consensus"},
	"github.com/hashicorp/raft-boltdb/v2": {"pkg/consensus"},
	"github.com/hashicorp/go-msgpack/v2":  {"pkg/consensus"}, // the on-disk format of log entries
	"go.etcd.io/bbolt":                    {"pkg/consensus"},
	"github.com/hashicorp/go-hclog":       {"pkg/consensus"},
	"github.com/hashicorp/memberlist":     {"pkg/gossip"},
	"github.com/hashicorp/go-metrics":     {"pkg/gossip", "pkg/consensus"}, // its sink is process-wide; both silence it
	"github.com/goccy/go-yaml":            {"pkg/config", "pkg/cli/scriptcheck"},
	"github.com/prometheus/client_golang": {"pkg/metrics"},
	"github.com/prometheus/procfs":        {"pkg/internal/proc"},
	"github.com/vishvananda/netlink":      {"pkg/executor/linux", "cmd/cllab"}, // the lab builds networks; the executor sets addresses
	"github.com/wneessen/go-mail":         {"pkg/worker/deliver"},
	"github.com/moby/sys/mountinfo":       {"pkg/executor/linux/mtab"},
	"github.com/adhocore/gronx":           {"pkg/backup"}, // schedules in cron's syntax
	"github.com/klauspost/compress":       {"pkg/archive"},
	"filippo.io/age":                      {"pkg/archive/crypt", "pkg/archive"}, // the tests of pkg/archive generate keys
	"github.com/insomniacslk/dhcp":        {"pkg/netboot"},
	"github.com/pin/tftp/v3":              {"pkg/netboot"},
	"github.com/google/nftables":          {"cmd/cllab"},
	"github.com/spf13/cobra":              {"cmd/cllab"},
	"github.com/boombuler/barcode":        {"pkg/cli/console"},
	"github.com/aymanbagabas/go-udiff":    {"pkg/cli/differences"},
	"mvdan.cc/sh/v3":                      {"pkg/shellscript"},
	"github.com/go-crypt/x":               {"pkg/cli/cspoc"},
	"github.com/docker/go-units":          {"pkg/cli/cspoc", "pkg/cli/define"},
	"github.com/gdamore/tcell/v2":         {"cmd/clstat", "pkg/smit"}, // a monitor and a menu; they share no screen code
	"github.com/coreos/go-systemd/v22":    {"cmd/clstrmgrd", "cmd/cldeadman"},
	"golang.org/x/term":                   {"cmd/clmgr", "cmd/clstat", "cmd/cllab", "pkg/cli", "pkg/cli/cspoc", "pkg/cli/lock", "pkg/cli/session", "pkg/smit"},
	"github.com/pkg/sftp":                 {"pkg/archive", "test/fake/sshd"},
	"golang.org/x/crypto":                 {"test/fake/hmc", "test/fake/sshd"}, // ssh, for a fake HMC and a fake backup server
	"golang.org/x/sync":                   nil,                                 // anywhere outside the core
	"golang.org/x/sys":                    nil,
	"pgregory.net/rapid":                  {}, // tests only
	"go.uber.org/goleak":                  {},
	"github.com/anishathalye/porcupine":   {},
	"github.com/getkin/kin-openapi":       {},
	"golang.org/x/exp":                    {}, // apidiff
}

// core lists the packages that make decisions. They use no I/O, clock, randomness, goroutines or logging.
var core = []string{"pkg/lvm", "pkg/attribute", "pkg/backup", "pkg/cluster", "pkg/detector", "pkg/internal/linktable", "pkg/consensus/voting", "pkg/lease", "pkg/state", "pkg/scheduler", "pkg/leader", "pkg/update", "pkg/rebuild",
	"pkg/shorten", "pkg/internal/phrase", "pkg/internal/shellquote", "pkg/internal/unset", causes, "pkg/secret", "pkg/zone", "pkg/state/ring", "pkg/state/envelope",
	"pkg/scheduler/backoff", "pkg/scheduler/proof", "pkg/scheduler/record", "pkg/scheduler/rehearsal", "pkg/scheduler/sequence", "pkg/scheduler/votes",
	"pkg/internal/gate", "pkg/scheduler/holdoff", "pkg/scheduler/measure", "pkg/scheduler/nodeplan", "pkg/scheduler/rework", "pkg/cluster/order", "pkg/cluster/condition",
	"pkg/cluster/endpoint", "pkg/cluster/happening", "pkg/cluster/mirror", "pkg/cluster/shellwords", "pkg/cluster/typo", "pkg/state/copies", "pkg/state/authority",
	"pkg/state/locks", "pkg/scheduler/decision", "pkg/scheduler/replicas", "pkg/scheduler/services",
	"pkg/state/firing", "pkg/state/clients", "pkg/state/concern", "pkg/look/drift", causes + "/objection"}

// pureImports are the standard packages that the core may use.
var pureImports = strings.Fields("bytes cmp encoding/base64 encoding/binary encoding/hex encoding/json errors fmt hash/crc32 hash/fnv crypto/sha256 io iter maps math math/bits " +
	"net/netip path reflect regexp slices sort strconv strings time unicode unicode/utf8")

// pureLibraries are pure as well, as long as the functions in forbidden are not called.
var pureLibraries = []string{"github.com/adhocore/gronx"}

// A source is one Go file.
type source struct {
	pkg, path string
	test      bool
	file      *ast.File
}

var fileSet = token.NewFileSet()

var parsed []source

// sources parses every file of the module, once.
func sources(t *testing.T) []source {
	t.Helper()
	if parsed != nil {
		return parsed
	}
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for !exists(filepath.Join(root, "go.mod")) {
		if root == filepath.Dir(root) {
			t.Fatal("no go.mod above the test")
		}
		root = filepath.Dir(root)
	}
	var out []source
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != root && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || d.Name() == "bin" || exists(filepath.Join(path, "go.mod"))):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go"):
			return nil
		}
		f, err := parser.ParseFile(fileSet, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		out = append(out, source{filepath.ToSlash(filepath.Dir(rel)), filepath.ToSlash(rel), strings.HasSuffix(path, "_test.go"), f})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 20 {
		t.Fatalf("only %d files were found", len(out))
	}
	parsed = out
	return out
}

func exists(path string) bool { _, err := os.Stat(path); return err == nil }

// imports lists what a file imports.
func (s source) imports() []string {
	var out []string
	for _, i := range s.file.Imports {
		out = append(out, strings.Trim(i.Path.Value, `"`))
	}
	return out
}

func matches(pattern, pkg string) bool {
	base, tree := strings.CutSuffix(pattern, "/...")
	return pkg == base || tree && strings.HasPrefix(pkg, base+"/")
}

func matchesAny(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, pkg) })
}

// ruleOf returns the rule with the longest pattern that matches a package.
func ruleOf(pkg string) (allowed []string, ok bool) {
	best := -1
	for _, r := range mayImport {
		if matches(r.pkg, pkg) && len(r.pkg) > best {
			best, allowed, ok = len(r.pkg), strings.Fields(r.allowed), true
		}
	}
	return allowed, ok
}

func TestImportDirection(t *testing.T) {
	placed := map[string]bool{}
	for _, s := range sources(t) {
		allowed, ok := ruleOf(s.pkg)
		if !ok {
			if !placed[s.pkg] {
				t.Errorf("package %s has no place: give it a line in mayImport", s.pkg)
			}
			placed[s.pkg] = true
			continue
		}
		if s.test {
			continue // A test may import any of our packages, because it is not linked into a program.
		}
		for _, i := range s.imports() {
			own, ours := strings.CutPrefix(i, module)
			helper := slices.Contains(helpers, own) && !slices.Contains(core, s.pkg)
			if ours && own != s.pkg && !slices.Contains(leaves, own) && !matches(causes+"/...", own) && !helper && !matchesAny(allowed, own) {
				t.Errorf("%s imports %s: %s may import only %v", s.path, own, s.pkg, allowed)
			}
			if ours && strings.HasPrefix(own, "cmd/") {
				t.Errorf("%s imports a command", s.path)
			}
		}
	}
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
			case slices.Contains(core, s.pkg) && !s.test && !slices.Contains(pureLibraries, library):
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

// forbidden lists the calls that would make the core impure.
var forbidden = map[string][]string{
	"time":  {"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"},
	"fmt":   {"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
	"gronx": {"NextTick", "PrevTick"}, // they read the clock
}

func TestCoreIsPure(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || !slices.Contains(core, s.pkg) {
			continue
		}
		for _, i := range s.imports() {
			if !strings.HasPrefix(i, module) && !slices.Contains(pureImports, i) && !slices.Contains(pureLibraries, i) {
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

// callee returns the package and name of a call of the form package.Name.
func callee(c *ast.CallExpr) (pkg, name string) {
	if sel, ok := c.Fun.(*ast.SelectorExpr); ok {
		if id, ok := sel.X.(*ast.Ident); ok {
			return id.Name, sel.Sel.Name
		}
	}
	return "", ""
}

// measures reports whether a function belongs to a benchmark, which needs real time.
func measures(f *ast.FuncDecl) bool {
	for _, p := range f.Type.Params.List {
		if star, ok := p.Type.(*ast.StarExpr); ok {
			if sel, ok := star.X.(*ast.SelectorExpr); ok && sel.Sel.Name == "B" {
				return true
			}
		}
	}
	return false
}

// A test waits for a condition, or sleeps in fake time. Only benchmarks and the end-to-end tests, which observe real
// processes, may really sleep. All of test/cluster runs in fake-time bubbles, which one of its files sets up.
func TestNoTestSleepsInRealTime(t *testing.T) {
	for _, s := range sources(t) {
		if !s.test || slices.Contains([]string{"test/e2e", "test/cluster"}, s.pkg) || strings.HasSuffix(s.path, "/bench_test.go") ||
			slices.Contains(s.imports(), "testing/synctest") {
			continue
		}
		if strings.HasSuffix(s.path, "pkg/archive/openssh_linux_test.go") {
			continue // it adds latency to a real server, and lets it idle
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if f, ok := n.(*ast.FuncDecl); ok && measures(f) {
				return false
			}
			if c, ok := n.(*ast.CallExpr); ok {
				if pkg, name := callee(c); pkg == "time" && name == "Sleep" {
					t.Errorf("%s: time.Sleep outside fake time", fileSet.Position(c.Pos()))
				}
			}
			return true
		})
	}
}

// A package with a vague name becomes a dumping ground.
func TestPackagesHaveSpecificNamesAndDocs(t *testing.T) {
	documented := map[string]bool{}
	for _, s := range sources(t) {
		name := strings.TrimSuffix(s.file.Name.Name, "_test")
		if slices.Contains([]string{"util", "utils", "common", "types", "helpers", "models", "misc", "shared"}, name) {
			t.Errorf("%s: a package called %s", s.path, name)
		}
		if !s.test {
			documented[s.pkg] = documented[s.pkg] || s.file.Doc != nil && len(s.file.Doc.Text()) > 60
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(documented)) {
		if !documented[pkg] {
			t.Errorf("package %s has no comment that says what it does", pkg)
		}
	}
}

// Each rule catches the smallest change that violates it.
func TestRulesDetectViolations(t *testing.T) {
	for _, w := range []struct {
		pkg, imported string
		ok            bool
	}{{"pkg/client", "pkg/api", true}, {"pkg/client", "pkg/cluster", false}, {"pkg/executor/linux", "pkg/executor", true}, {"pkg/executor/linux", "pkg/monitor", false},
		{"pkg/state", "pkg/scheduler", false}, {"cmd/clstat", "pkg/cli", false}, {"pkg/server/servertest", "pkg/server", true}, {"pkg/consensus", "pkg/gossip pkg/host", false}} {
		allowed, ok := ruleOf(w.pkg)
		if !ok || matchesAny(allowed, w.imported) != w.ok {
			t.Errorf("%s imports %s: allowed is %v, want %v", w.pkg, w.imported, !w.ok, w.ok)
		}
	}
	if _, ok := ruleOf("pkg/elsewhere"); ok {
		t.Error("an unknown package has a place")
	}
	expr, err := parser.ParseExpr("time.Now()")
	if err != nil {
		t.Fatal(err)
	}
	if pkg, name := callee(expr.(*ast.CallExpr)); !slices.Contains(forbidden[pkg], name) {
		t.Error(fmt.Sprint("time.Now is not seen: ", pkg, name))
	}
}
