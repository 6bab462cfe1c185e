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
var leaves = []string{"pkg/lvm", "pkg/util/phrase", "pkg/util/phrase", "pkg/util/shellwords", "pkg/util/unset"}

// helpers may be imported by every package outside the core, so that none needs its own copy.
var helpers = []string{"pkg/util/buildinfo", "pkg/util/sleep", "pkg/platform/mtab", "pkg/platform/safepath", "pkg/platform/ondisk", "pkg/platform/proc", "pkg/util/syncs",
	"pkg/platform/ondisk", "pkg/util/syncs", "pkg/platform/pkgdb", "pkg/util/certs", "pkg/platform/fileattr", "pkg/util/interrupt", "pkg/platform/users"}

// parts lists the packages that each part of the daemon may import, besides the adapters that it owns.
const parts = "pkg/core/scheduler pkg/daemon/member pkg/util/redact pkg/api pkg/model/cluster pkg/model/lease pkg/core/detector pkg/core/state pkg/core/state/concern pkg/core/state/copies pkg/core/scheduler/... pkg/core/leader pkg/quorum/consensus pkg/daemon/metrics pkg/util/durable pkg/util/logfile pkg/util/redact"

// probes lists the packages of a part that reads what is known of the network.
const probes = " pkg/daemon/network/prober pkg/core/linktable"

// cliBase lists the packages that every clmgr command builds on.
const cliBase = "pkg/tools/cli/exit pkg/tools/cli/console pkg/tools/cli/goal pkg/tools/cli/session pkg/tools/cli/grammar"

// causes is the catalogue of what can be wrong, which every package may import.
const causes = "pkg/model/problem"

// layer marks the start of a layer in mayImport. Instead of imports, its row holds "Name: job" for the map in
// pkg/README.md.
const layer = "#"

// mayImport says which of our packages a package may import. A name ending in /... stands for the package and all below
// it. A package that is not listed fails the test, so a new one must be assigned a place first.
var mayImport = []struct{ pkg, allowed string }{
	{layer, "Terms: Definitions and arithmetic, without I/O, clock, goroutines or randomness"},
	{causes + "/...", ""},
	{"pkg/model/era", ""},
	{"pkg/lvm", ""},
	{"pkg/model/lease", "pkg/model/era"},
	{"pkg/util/redact", ""},
	{"pkg/util/timezone", ""},
	{"pkg/model/backup", "pkg/util/timezone"},
	{"pkg/maintenance/update", ""},
	{"pkg/maintenance/rebuild", ""},
	{"pkg/model/cluster", ""},
	{"pkg/model/cluster", "pkg/model/endpoint"},
	{"pkg/model/endpoint", "pkg/util/redact"},
	{"pkg/model/cluster", ""},
	{"pkg/model/cluster", ""},
	{"pkg/util/shellwords", ""},
	{"pkg/model/cluster", ""},
	{"pkg/model/cluster", "pkg/util/shellwords pkg/model/cluster pkg/model/cluster pkg/model/cluster pkg/util/redact pkg/model/lease pkg/model/backup pkg/model/cluster pkg/model/cluster pkg/model/endpoint pkg/util/timezone"},
	{"pkg/core/detector", "pkg/model/lease"},
	{"pkg/core/linktable", "pkg/model/lease"},
	{"pkg/model/attribute", "pkg/model/cluster pkg/model/backup pkg/model/cluster pkg/model/cluster pkg/model/endpoint pkg/model/lease pkg/util/timezone"}, // clmgr's classes and attributes: a way to write a definition

	{layer, "Decisions: Who may hold which group, and where it goes next; as pure as the terms"},
	{"pkg/core/state", ""},
	{"pkg/core/state/concern", ""},
	{"pkg/core/state/copies", "pkg/model/cluster"},
	{"pkg/core/state", ""},
	{"pkg/core/state", ""},
	{"pkg/core/state", "pkg/model/cluster pkg/util/timezone"},
	{"pkg/core/state", "pkg/model/cluster pkg/model/era pkg/model/lease pkg/core/detector pkg/core/state/... pkg/util/timezone"},
	{"pkg/core/state", ""},
	{"pkg/core/state", ""},
	{"pkg/core/nodeplan", "pkg/model/cluster pkg/model/lease pkg/core/state pkg/core/scheduler"},
	{"pkg/core/reconfig", "pkg/model/cluster pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/cluster pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/cluster pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/lease pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/cluster pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/cluster pkg/model/lease pkg/core/state pkg/core/state/concern"},
	{"pkg/core/scheduler", "pkg/model/cluster pkg/core/state"},
	{"pkg/core/scheduler", "pkg/core/scheduler pkg/core/scheduler/replicas pkg/core/state/copies pkg/core/state"},
	{"pkg/core/scheduler", "pkg/model/cluster"},
	{"pkg/core/scheduler", ""},
	{"pkg/core/scheduler", "pkg/core/state"},
	{"pkg/core/scheduler/replicas", "pkg/model/cluster pkg/core/state pkg/core/state/copies pkg/core/scheduler"},
	{"pkg/core/scheduler", "pkg/core/state"},
	{"pkg/core/scheduler", "pkg/core/scheduler pkg/core/state/concern pkg/core/state/copies pkg/model/cluster pkg/model/lease pkg/core/state pkg/core/scheduler/..."},
	{"pkg/core/leader", "pkg/model/cluster pkg/model/lease pkg/core/detector pkg/core/state pkg/core/scheduler"},

	{layer, "Helpers: Small jobs that any layer may need"},
	{"pkg/util/phrase", ""},
	{"pkg/util/phrase", ""},
	{"pkg/util/shellwords", ""},
	{"pkg/util/unset", ""},
	{"pkg/util/syncs", ""},
	{"pkg/util/syncs", ""},
	{"pkg/util/interrupt", ""}, // not internal, because the programs import it
	{"pkg/util/durable", ""},
	{"pkg/util/sleep", ""},
	{"pkg/util/buildinfo", ""},
	{"pkg/platform/iostall", ""},
	{"pkg/util/syncs", ""},
	{"pkg/util/logfile", ""},
	{"pkg/util/redact", "pkg/util/redact"},
	{"pkg/platform/safepath", ""},
	{"pkg/platform/fileattr", ""},
	{"pkg/daemon/admin/cspoc", "pkg/util/durable pkg/platform/fileattr"},
	{"pkg/platform/ondisk", ""},
	{"pkg/platform/ondisk", ""},
	{"pkg/platform/fileattr", ""},
	{"pkg/platform/proc", ""},
	{"pkg/platform/pkgdb", "pkg/platform/host"},
	{"pkg/util/certs", ""},
	{"pkg/platform/sandbox", "pkg/platform/host"},
	{"pkg/platform/host", ""}, // the daemon's operating system services, on AIX and on Linux
	{"pkg/platform/users", "pkg/util/durable pkg/platform/host"},

	{layer, "Adapters: One technology each; none decides who holds a group, but promotable judges which copies are current"},
	{"pkg/fencing/powervs", ""},
	{"pkg/quorum/consensus", "pkg/model/cluster pkg/model/era pkg/model/lease pkg/util/durable pkg/platform/host pkg/quorum/consensus/boltcheck pkg/quorum/consensus pkg/core/voting"},
	{"pkg/quorum/consensus", ""},
	{"pkg/core/voting", ""},
	{"pkg/quorum/consensus/boltcheck", ""},
	{"pkg/platform/host", ""},
	{"pkg/daemon/groups/probeport", "pkg/resource/executor pkg/maintenance/worker"},
	{"pkg/quorum/gossip", "pkg/model/cluster pkg/model/lease pkg/platform/host"},
	{"pkg/quorum/repository/...", "pkg/model/cluster pkg/model/lease pkg/util/durable pkg/quorum/repository/... pkg/platform/host"},
	{"pkg/fencing/deadman/...", "pkg/model/lease pkg/util/durable pkg/fencing/deadman/... pkg/platform/host"},
	{"pkg/resource/executor/...", "pkg/model/cluster pkg/util/shellwords pkg/model/cluster pkg/core/state/copies pkg/util/durable pkg/resource/executor/... pkg/platform/host pkg/platform/sandbox pkg/util/redact pkg/platform/iostall"},
	{"pkg/daemon/groups/adoption", "pkg/model/cluster"},
	{"pkg/resource/monitor", "pkg/model/cluster pkg/model/endpoint pkg/resource/monitor/portcheck pkg/platform/host pkg/platform/iostall"},
	{"pkg/resource/monitor/portcheck", "pkg/model/endpoint pkg/platform/tcpconn"},
	{"pkg/model/config", "pkg/model/attribute pkg/model/cluster pkg/platform/host"},
	{"pkg/daemon/metrics", ""},
	{"pkg/platform/tcpconn", ""},
	{"pkg/check/drift", "pkg/resource/executor pkg/platform/host pkg/platform/shellscript"}, // the daemon's side of the child that looks at applications
	{"pkg/check/drift", "pkg/check/drift"},
	{"pkg/platform/shellscript", "pkg/platform/host pkg/platform/sandbox"},
	{"pkg/quorum/identity", "pkg/util/durable"},
	{"pkg/platform/loopback", ""},
	{"pkg/quorum/peer/datagram", ""},
	{"pkg/quorum/peer", "pkg/quorum/peer/datagram pkg/quorum/identity pkg/model/lease pkg/platform/host"}, // the TLS listener checks the identities that package identity issues

	{layer, "Daemon: `agent` has the loop and connects the parts below it, which all use `agent/member`"},
	{"pkg/daemon/member", "pkg/util/redact pkg/api pkg/model/cluster pkg/model/lease pkg/core/detector pkg/core/state pkg/core/state/concern pkg/quorum/consensus pkg/quorum/peer pkg/quorum/identity"},
	{"pkg/daemon/member/membertest", "pkg/daemon/member pkg/model/cluster pkg/model/lease pkg/core/detector pkg/core/state pkg/quorum/consensus pkg/quorum/peer"},
	{"pkg/util/redact", "pkg/util/redact"},
	{"pkg/daemon/groups/resources", parts + " pkg/platform/host pkg/resource/replica pkg/daemon/groups/events pkg/resource/executor pkg/platform/shellscript pkg/resource/monitor/... pkg/model/endpoint pkg/platform/iostall pkg/daemon/groups/probeport"},
	{"pkg/daemon/groups", parts + " pkg/daemon/groups/resources pkg/daemon/groups/events pkg/daemon/liveness/arming pkg/resource/executor pkg/resource/monitor pkg/platform/iostall"},
	{"pkg/daemon/liveness/grants", parts + " pkg/fencing/deadman"},
	{"pkg/daemon/liveness/heartbeat", parts + " pkg/core/voting pkg/quorum/gossip pkg/quorum/peer"},
	{"pkg/daemon/liveness/arming", parts + " pkg/daemon/liveness/grants pkg/fencing/deadman"},
	{"pkg/daemon/failover/decisions", parts},
	{"pkg/daemon/membership/recovery", parts + " pkg/quorum/consensus pkg/util/durable pkg/model/era pkg/quorum/peer"},
	{"pkg/daemon/membership/repodisk", parts + " pkg/core/voting pkg/daemon/liveness/grants pkg/daemon/membership/repodisk/voter pkg/model/config pkg/quorum/consensus pkg/util/durable pkg/quorum/identity pkg/quorum/peer pkg/quorum/repository"}, // it starts the voter's process
	{"pkg/daemon/membership/voters", parts + " pkg/core/voting"},
	{"pkg/daemon/liveness/boot", parts},
	{"pkg/daemon/membership/join", parts + " pkg/model/config pkg/quorum/identity pkg/quorum/peer"},
	{"pkg/daemon/membership/repodisk/voter", parts + " pkg/model/config pkg/quorum/consensus pkg/fencing/deadman pkg/util/durable pkg/platform/host pkg/quorum/identity pkg/quorum/peer pkg/quorum/repository"}, // a separate process, and the code that starts it
	{"pkg/daemon/groups/disks", parts + " pkg/resource/executor pkg/platform/iostall"},
	{"pkg/daemon/checks/readiness", parts + " pkg/daemon/groups/resources pkg/resource/executor pkg/check/verify/..."},
	{"pkg/daemon/advice", "pkg/api pkg/core/state/concern"},
	{"pkg/daemon/checks/evidence", parts + " pkg/daemon/advice pkg/daemon/checks/readiness pkg/daemon/groups/resources pkg/resource/executor pkg/check/drift/... pkg/platform/host pkg/resource/monitor pkg/quorum/peer pkg/platform/tcpconn pkg/check/verify"},
	{"pkg/daemon/admin/inspect", parts + " pkg/resource/drbd pkg/resource/replica pkg/daemon/admin/define pkg/daemon/failover/fencing pkg/daemon/member pkg/daemon/checks/readiness pkg/daemon/groups/resources pkg/model/config pkg/fencing/deadman pkg/fencing/deadman/wire pkg/resource/executor pkg/fencing/fenceagent pkg/quorum/gossip pkg/platform/host pkg/quorum/identity pkg/maintenance/notify pkg/quorum/peer pkg/quorum/repository pkg/daemon/apiserver pkg/check/verify/..."},
	{"pkg/daemon/membership/keys", parts + " pkg/quorum/identity pkg/core/state"},
	{"pkg/daemon/groups/conditions", parts + " pkg/model/endpoint pkg/resource/executor pkg/resource/monitor/... pkg/platform/iostall"},
	{"pkg/daemon/groups/standby", parts + " pkg/core/nodeplan pkg/quorum/peer pkg/resource/executor pkg/resource/replica pkg/platform/iostall"},
	{"pkg/core/nodeplan", ""},
	{"pkg/daemon/groups/mirrors", parts + " pkg/resource/executor pkg/resource/drbd pkg/resource/replica pkg/quorum/repository pkg/check/verify/collect"},
	{"pkg/daemon/groups/adoption", parts + " pkg/daemon/groups/resources pkg/resource/executor pkg/daemon/groups/adoption pkg/check/verify"},
	{"pkg/daemon", parts + " pkg/fencing/deadman"},
	{"pkg/daemon/checks/preflight", parts + " pkg/daemon/groups/conditions pkg/daemon/checks/readiness pkg/daemon/groups/resources pkg/resource/executor pkg/resource/ocf pkg/quorum/peer pkg/check/verify/... pkg/daemon/groups/probeport"},
	{"pkg/daemon/admin/define", parts + " pkg/daemon/advice pkg/daemon/groups/conditions pkg/daemon/checks/preflight pkg/daemon/checks/readiness pkg/daemon/groups/resources pkg/daemon/member pkg/model/endpoint pkg/model/config pkg/resource/executor pkg/resource/monitor pkg/check/simulate pkg/check/verify"},
	{"pkg/daemon/groups/load", parts + " pkg/resource/executor pkg/resource/monitor"},
	{"pkg/daemon/admin/locks", parts + " pkg/daemon/apiserver"},
	{"pkg/daemon/node/breakglass", parts + " pkg/daemon/groups/resources pkg/model/config pkg/resource/executor pkg/quorum/identity pkg/quorum/repository"},
	{"pkg/daemon/network/quality", parts + probes + " pkg/core/voting"},
	{"pkg/daemon/node/salvage", parts + " pkg/model/config pkg/resource/executor"},
	{"pkg/daemon/node/diskspace", parts + " pkg/model/config pkg/resource/executor pkg/platform/host"},
	{"pkg/daemon/node/startup", parts + " pkg/daemon/node/breakglass pkg/daemon/node/diskspace pkg/model/config pkg/fencing/deadman pkg/platform/host pkg/quorum/repository pkg/daemon/apiserver"}, // checks at startup that they work
	{"pkg/daemon/member", parts},
	{"pkg/daemon/liveness/migration", parts + " pkg/daemon/liveness/arming pkg/fencing/deadman pkg/fencing/fenceagent"},
	{"pkg/daemon/groups/connections", parts + " pkg/quorum/peer pkg/platform/tcpconn"},
	{"pkg/daemon/admin/operate", parts + " pkg/daemon/advice pkg/check/health pkg/check/simulate pkg/check/health"},
	{"pkg/daemon", parts + " pkg/check/simulate"},
	{"pkg/daemon/admin/testtool", parts + " pkg/daemon/admin/cspoc pkg/fencing/deadman pkg/resource/executor"}, // cspoc delivers its requests
	{"pkg/daemon", parts + " pkg/model/config pkg/resource/executor/... pkg/platform/tcpconn"},
	{"pkg/daemon/node/accounts", parts + " pkg/model/config pkg/daemon/apiserver"},
	{"pkg/daemon/member", parts + " pkg/model/config"},
	{"pkg/daemon/groups/routes", parts + " pkg/daemon/advice pkg/resource/executor pkg/daemon/groups/probeport"},
	{"pkg/daemon/network/prober", parts + " pkg/quorum/gossip pkg/core/linktable"},
	{"pkg/daemon/network/interfaces", parts + probes + " pkg/resource/linux"},
	{"pkg/daemon/network/quality", parts + probes},
	{"pkg/daemon/admin/cspoc", parts + " pkg/daemon/groups pkg/daemon/groups/resources pkg/resource/executor pkg/resource/account pkg/platform/fileattr pkg/daemon/admin/cspoc pkg/check/drift pkg/quorum/peer pkg/quorum/repository"},
	{"pkg/daemon/failover/fencing", parts + " pkg/daemon/groups/resources pkg/resource/executor pkg/fencing/fenceagent pkg/quorum/peer"},
	{"pkg/daemon/admin/status", parts + " pkg/check/siteloss pkg/util/shellwords pkg/daemon/network/quality pkg/daemon/failover/fencing pkg/daemon/liveness/arming pkg/fencing/deadman pkg/resource/executor pkg/quorum/gossip pkg/quorum/peer pkg/check/health pkg/model/attribute pkg/daemon/member"},
	{"pkg/daemon/groups/events", parts + " pkg/resource/executor"},
	{"pkg/daemon/groups/events/eventstest", "pkg/resource/executor"},
	{"pkg/daemon", "pkg/..."},

	{layer, "Features: In the daemon, behind the door `agent/feature`; no lease depends on them"},
	{"pkg/maintenance/notify", "pkg/model/cluster pkg/resource/executor pkg/maintenance/worker"},
	{"pkg/maintenance/notify/notifytest", ""},
	{"pkg/daemon/feature", parts + " pkg/model/config pkg/resource/executor pkg/quorum/identity pkg/quorum/peer"},
	{"pkg/daemon/feature/ledger", "pkg/daemon/member pkg/util/durable pkg/core/state/concern"},
	{"pkg/daemon/feature/backup", parts + " pkg/daemon/feature pkg/daemon/feature/ledger pkg/model/backup pkg/resource/executor pkg/platform/host pkg/quorum/peer pkg/daemon/feature/backup pkg/quorum/identity pkg/util/timezone pkg/maintenance/archive/catalog pkg/maintenance/archive/catalog pkg/maintenance/archive/seal pkg/maintenance/archive/catalog pkg/maintenance/worker pkg/maintenance/worker/orders"},
	{"pkg/daemon/feature/backup", "pkg/maintenance/archive/seal pkg/util/durable"},
	{"pkg/daemon/feature/rebuild", parts + " pkg/daemon/feature pkg/resource/executor pkg/quorum/identity pkg/quorum/peer pkg/maintenance/rebuild pkg/util/syncs pkg/maintenance/rebuild pkg/maintenance/archive/catalog pkg/maintenance/archive/seal pkg/maintenance/worker pkg/maintenance/worker/orders"},
	{"pkg/daemon/feature/update", parts + " pkg/daemon/advice pkg/check/health pkg/daemon/feature pkg/daemon/feature/ledger pkg/model/config pkg/maintenance/update pkg/resource/executor pkg/platform/host pkg/quorum/peer pkg/maintenance/worker pkg/maintenance/worker/orders"},
	{"pkg/daemon/feature/notifier", parts + " pkg/daemon/feature pkg/daemon/feature/ledger pkg/maintenance/notify pkg/resource/executor"},
	{"pkg/maintenance/rebuild", "pkg/quorum/identity pkg/core/state"},

	{layer, "Worker: The features' heavy work, which `clworker` does in processes of its own"},
	{"pkg/maintenance/archive", "pkg/model/backup pkg/util/durable pkg/maintenance/archive/listing pkg/maintenance/archive/seal pkg/maintenance/archive/target pkg/maintenance/archive pkg/maintenance/archive/catalog pkg/maintenance/archive"},
	{"pkg/maintenance/archive", ""},
	{"pkg/maintenance/archive/target", ""},
	{"pkg/maintenance/archive/seal", ""},
	{"pkg/maintenance/archive/listing", ""},
	{"pkg/maintenance/archive/catalog", "pkg/api pkg/maintenance/archive/seal pkg/model/backup pkg/maintenance/archive/catalog"},
	{"pkg/maintenance/archive/stores", "pkg/maintenance/archive pkg/maintenance/archive/seal pkg/maintenance/archive/catalog pkg/maintenance/archive/catalog"},
	{"pkg/check/drift/footprint", "pkg/check/drift/assistant/... pkg/resource/executor pkg/check/drift/firewall pkg/platform/host pkg/platform/fileattr pkg/check/drift pkg/util/redact pkg/util/redact pkg/platform/shellscript"},
	{"pkg/check/drift/firewall", "pkg/platform/host pkg/check/drift"},
	{"pkg/check/drift/assistant", "pkg/platform/sandbox pkg/check/drift pkg/util/redact pkg/maintenance/worker"},
	{"pkg/check/drift/assistant/shipped", "pkg/check/drift/assistant pkg/check/drift"},
	{"pkg/maintenance/rebuild/netboot", ""},
	{"pkg/maintenance/nim", "pkg/api pkg/resource/executor pkg/maintenance/update"}, // works without a daemon: clmgr uses it on a NIM master
	{"pkg/maintenance/nim/outpost", "pkg/api pkg/util/durable pkg/maintenance/nim pkg/util/syncs"},
	{"pkg/maintenance/worker", "pkg/resource/executor pkg/platform/host"},
	{"pkg/maintenance/worker/orders", "pkg/maintenance/archive/catalog pkg/maintenance/archive/listing pkg/maintenance/archive/seal pkg/model/backup pkg/util/durable pkg/resource/executor pkg/maintenance/rebuild pkg/maintenance/update"},
	{"pkg/maintenance/backupjob", "pkg/maintenance/worker pkg/maintenance/worker/orders pkg/api pkg/maintenance/archive/... pkg/model/backup pkg/model/cluster pkg/resource/executor"},
	{"pkg/maintenance/rebuild/rescue", "pkg/maintenance/worker pkg/maintenance/worker/orders pkg/maintenance/rebuild pkg/api pkg/maintenance/archive/... pkg/util/durable pkg/platform/host pkg/quorum/identity pkg/maintenance/rebuild/netboot pkg/quorum/peer pkg/maintenance/rebuild pkg/quorum/repository pkg/core/state"},
	{"pkg/maintenance/update/install", "pkg/maintenance/worker pkg/maintenance/worker/orders pkg/util/durable pkg/resource/executor pkg/platform/host pkg/maintenance/nim pkg/maintenance/update"},
	{"pkg/maintenance/notify/deliver", "pkg/maintenance/worker pkg/model/cluster pkg/maintenance/notify"},
	{"pkg/maintenance/archive/catalog", "pkg/maintenance/archive/listing pkg/maintenance/archive/seal pkg/model/backup"},
	{"pkg/maintenance/archive", ""},
	{"pkg/maintenance/archive/catalog", ""},

	{layer, "API: The calls, their server and their client"},
	{"pkg/api", ""},
	{"pkg/daemon/apiserver", "pkg/util/redact pkg/api pkg/model/cluster pkg/model/config pkg/platform/host"},
	{"pkg/daemon/apiserver/servertest", "pkg/api pkg/model/cluster pkg/daemon/apiserver"},
	{"pkg/client", "pkg/api pkg/util/durable"},

	{layer, "Checks: Judging a status or a definition, and trying a cluster without real machines"},
	{"pkg/check/siteloss", "pkg/api pkg/model/problem pkg/model/cluster pkg/core/voting pkg/model/lease pkg/core/scheduler pkg/core/scheduler pkg/core/state"},
	{"pkg/check/simulate", "pkg/check/siteloss pkg/core/nodeplan pkg/core/state/copies pkg/api pkg/model/cluster pkg/model/config pkg/core/voting pkg/model/lease pkg/core/scheduler pkg/core/state pkg/core/detector"},
	{"pkg/check/health", "pkg/api"},
	{"pkg/check/health", "pkg/api pkg/util/shellwords pkg/check/health"},
	{"pkg/tools/overview", "pkg/api pkg/check/health"},
	{"pkg/check/verify", "pkg/check/siteloss pkg/lvm pkg/util/shellwords pkg/api pkg/model/attribute pkg/model/cluster pkg/model/config pkg/model/lease pkg/util/timezone"},
	{"pkg/check/verify/collect", "pkg/resource/postgres/pgserver pkg/check/verify pkg/model/cluster pkg/resource/executor pkg/util/durable pkg/platform/host"}, // checks a node by the rules of the code that runs its programs
	{"pkg/tools/lab/demo", ""},
	{"pkg/tools/lab", "pkg/api pkg/client pkg/model/cluster pkg/model/config pkg/model/lease"},

	{layer, "Commands: What people and monitoring use; they reach the daemon only through the API"},
	{"pkg/tools/snmp/mib", "pkg/api"},
	{"pkg/tools/snmp/agentx", "pkg/tools/snmp/mib"},
	{"pkg/tools/snmp/smux", "pkg/tools/snmp/mib"},
	{"pkg/tools/webconsole", "pkg/api pkg/client pkg/check/health"},
	{"pkg/tools/importer/...", "pkg/model/cluster pkg/model/cluster pkg/model/cluster pkg/model/config pkg/util/redact pkg/util/redact pkg/tools/importer/..."},
	{"pkg/tools/cli/exit", "pkg/api pkg/model/attribute pkg/client"},
	{"pkg/tools/cli/console", "pkg/api"},
	{"pkg/tools/cli/goal", "pkg/api pkg/tools/cli/console pkg/tools/cli/exit pkg/check/health"},
	{"pkg/tools/cli/session", "pkg/api pkg/client pkg/check/health pkg/model/attribute pkg/model/cluster pkg/model/endpoint pkg/model/config pkg/check/simulate pkg/tools/cli/exit pkg/tools/cli/console pkg/tools/cli/goal pkg/util/redact"},
	{"pkg/tools/cli/grammar", "pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/check/verify pkg/tools/cli/exit pkg/tools/cli/console pkg/tools/cli/goal pkg/tools/cli/session"},
	{"pkg/tools/cli/check", "pkg/api pkg/check/health pkg/model/attribute pkg/model/cluster " + cliBase},
	{"pkg/tools/cli/clutils", "pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/model/config " + cliBase},
	{"pkg/tools/cli/cspoc", "pkg/api pkg/client pkg/model/attribute pkg/model/cluster " + cliBase},
	{"pkg/tools/cli/define", "pkg/model/backup pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/model/endpoint pkg/model/config pkg/tools/cli/cspoc pkg/tools/cli/discover " + cliBase + " pkg/platform/host pkg/quorum/identity pkg/model/lease pkg/check/verify"},
	{"pkg/tools/cli/discover", "pkg/model/cluster pkg/model/config pkg/resource/executor pkg/fencing/fenceagent pkg/resource/ocf " + cliBase}, // reads agents where clmgr runs
	{"pkg/tools/cli", "pkg/tools/importer/... " + cliBase},
	{"pkg/tools/cli", "pkg/api pkg/client pkg/check/health " + cliBase},
	{"pkg/tools/cli", "pkg/api pkg/model/cluster pkg/tools/cli/cspoc " + cliBase},
	{"pkg/tools/cli/powerha", "pkg/api pkg/model/attribute pkg/model/cluster pkg/tools/cli/cspoc pkg/tools/cli/define " + cliBase},
	{"pkg/tools/cli/scriptcheck", "pkg/model/attribute pkg/model/cluster pkg/platform/shellscript pkg/tools/cli/clutils " + cliBase},
	{"pkg/tools/cli", "pkg/check/health pkg/api " + cliBase},
	{"pkg/tools/cli/lock", "pkg/api pkg/client " + cliBase},
	{"pkg/tools/cli/testtool", "pkg/check/health pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/check/simulate pkg/tools/cli/lock " + cliBase},
	{"pkg/tools/cli/manual", "pkg/tools/importer pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/model/endpoint pkg/check/simulate pkg/tools/cli/..."},
	{"pkg/tools/cli", "pkg/api pkg/client pkg/model/attribute pkg/model/cluster pkg/check/health/... pkg/tools/webconsole pkg/tools/cli/... pkg/resource/executor pkg/maintenance/nim/... pkg/model/backup"}, // NIM's commands run where clmgr does
	{"pkg/tools/cli", "pkg/api pkg/maintenance/archive pkg/maintenance/archive/catalog pkg/maintenance/archive/seal pkg/maintenance/archive/stores"},
	{"pkg/tools/smit", "pkg/tools/cli pkg/tools/cli/console pkg/tools/cli/exit pkg/tools/cli/manual pkg/tools/cli/session"}, // the menus run clmgr, and know the cluster only from its tables

	{layer, "Programs"},
	{"cmd/fence_powervs", "pkg/fencing/powervs"},
	{"cmd/clworker", "pkg/maintenance/worker/... pkg/check/drift/assistant/... pkg/check/drift/footprint pkg/check/drift pkg/platform/host"},
	{"cmd/clstrmgrd", "pkg/fencing/deadman pkg/daemon pkg/daemon/feature/backup pkg/daemon/feature pkg/daemon/feature/notifier pkg/daemon/node/startup pkg/daemon/feature/rebuild pkg/daemon/feature/update pkg/daemon pkg/model/config pkg/util/logfile pkg/daemon/metrics pkg/resource/executor/... pkg/resource/monitor pkg/platform/host pkg/platform/iostall pkg/maintenance/worker"},
	{"cmd/cldeadman", "pkg/model/lease pkg/fencing/deadman/... pkg/platform/host"},
	{"cmd/clmgr", "pkg/api pkg/tools/cli pkg/tools/cli/session pkg/client pkg/check/simulate pkg/core/scheduler pkg/tools/smit pkg/core/state pkg/platform/host"},
	{"cmd/clstat", "pkg/api pkg/client pkg/check/health/... pkg/platform/host"},
	{"cmd/clsnmp", "pkg/api pkg/client pkg/snmp/..."},
	{"cmd/cllab", "pkg/tools/lab/... pkg/api pkg/client pkg/model/cluster pkg/model/config pkg/model/lease"},
	{"test/...", "pkg/... test/..."},
	{"deploy", "pkg/model/config pkg/daemon/metrics"},
}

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
	"github.com/gdamore/tcell/v2":         {"cmd/clstat", "pkg/tools/smit"}, // a monitor and a menu; they share no screen code
	"github.com/coreos/go-systemd/v22":    {"cmd/clstrmgrd", "cmd/cldeadman"},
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

// core lists the packages that make decisions. They use no I/O, clock, randomness, goroutines or logging.
var core = []string{"pkg/lvm", "pkg/model/attribute", "pkg/model/backup", "pkg/model/cluster", "pkg/core/detector", "pkg/core/linktable", "pkg/core/voting", "pkg/model/lease", "pkg/core/state", "pkg/core/scheduler", "pkg/core/leader", "pkg/maintenance/update", "pkg/maintenance/rebuild",
	"pkg/util/phrase", "pkg/util/phrase", "pkg/util/shellwords", "pkg/util/unset", causes, "pkg/util/redact", "pkg/util/timezone", "pkg/core/state", "pkg/core/state",
	"pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/scheduler",
	"pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/scheduler", "pkg/core/nodeplan", "pkg/core/reconfig", "pkg/model/cluster", "pkg/model/cluster",
	"pkg/model/endpoint", "pkg/model/cluster", "pkg/model/cluster", "pkg/util/shellwords", "pkg/model/cluster", "pkg/core/state/copies", "pkg/core/state",
	"pkg/core/state", "pkg/core/scheduler", "pkg/core/scheduler/replicas", "pkg/core/scheduler",
	"pkg/core/state", "pkg/core/state", "pkg/core/state/concern", "pkg/check/drift", causes + "/objection"}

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
		if strings.HasSuffix(s.path, "pkg/maintenance/archive/openssh_linux_test.go") {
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
	}{{"pkg/client", "pkg/api", true}, {"pkg/client", "pkg/model/cluster", false}, {"pkg/resource/linux", "pkg/resource/executor", true}, {"pkg/resource/linux", "pkg/resource/monitor", false},
		{"pkg/core/state", "pkg/core/scheduler", false}, {"cmd/clstat", "pkg/tools/cli", false}, {"pkg/daemon/apiserver/servertest", "pkg/daemon/apiserver", true}, {"pkg/quorum/consensus", "pkg/quorum/gossip pkg/platform/host", false}} {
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
