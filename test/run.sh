#!/usr/bin/env bash
# Runs one tier of the tests (docs/development/testing.md), and says in one line each what it had to leave out and why.
#   run.sh quick         make test
#   run.sh repeat REF N  make test-repeat
#   run.sh ci            make test-ci
#   run.sh all           make test-all
#   run.sh race [all]    make race
#   run.sh fuzz 20s      each fuzz target for that long
set -euo pipefail
cd "$(dirname "$0")/.."
GO=${GO:-go}
export CGO_ENABLED=${CGO_ENABLED:-0}

left_out() { printf 'left out: %s\n' "$*"; }

# tool COMMAND PACKAGE WHAT: WHAT is left out where the command is missing. The tests skip by themselves; without -v nobody would see it.
tool() { PATH=$PATH:/usr/sbin:/sbin command -v "$1" >/dev/null || left_out "$3: there is no $1 here (Debian: $2)"; }

# missing_tools says which tests cannot run as they should.
missing_tools() {
  [ "$(uname -s)" = Linux ] || return 0
  [ "$(id -u)" = 0 ] || left_out "tests that mount, use loop devices or be somebody else: only root may"
  tool mkfs.ext4 e2fsprogs "file systems on loop devices"
  tool mkfs.xfs xfsprogs "the extension of file systems"
  tool lvm lvm2 "volume groups by LVM itself (against an emulator they run)"
  tool exportfs nfs-kernel-server "NFS exports"
  tool mariadbd mariadb-server "the recipe for MariaDB"
  tool redis-server redis-server "the recipe for Redis"
  tool podman "podman crun busybox-static" "the recipe for a container"
  tool haproxy haproxy "an address in front of haproxy, and the page on two nodes without a shared disk"
  tool keepalived keepalived "the comparison with keepalived (make compare)"
  tool crm "crmsh corosync pacemaker" "the move from a running Pacemaker"
  tool patroni "patroni etcd-server python3-etcd" "the comparison with Patroni (make compare-pacemaker)"
  tool ipmi_sim openipmi "fencing of a simulated management board"
  tool ipmitool ipmitool "the same"
  tool gpg gnupg "the signature of a release"
  tool ansible-playbook "ansible-core sudo python3-apt" "the Ansible collection"
  tool ansible-lint ansible-lint "its linter, and the JSON Schema in a validator"
  tool createrepo_c "createrepo-c apt-utils dnf zypper" "releases, and their signed repositories"
  tool firewall-cmd firewalld "the playbook through a firewall"
  tool lintian "lintian rpmlint python3-magic cpio" "the linters of the packages"
  tool certutil libnss3-tools "the shared console with a certificate that the browser trusts"
  tool promtool prometheus "alerts and dashboard in promtool"
  tool snmpd snmpd "PowerHA's SNMP objects in a real agent"
  tool snmpwalk snmp "the same, and SNMP traps"
  tool mandoc mandoc "manual pages in mandoc"
  tool rpm rpm "the packages in rpm's own hands"
  tool mksh mksh "the scripts for AIX in a Korn shell"
  tool zsh zsh "completion in zsh"
  tool ksh93 ksh "the scripts for AIX, and completion, in ksh93"
  tool ssh openssh-client "fencing of partitions of Power servers"
  tool fence_lpar fence-agents "fencing of partitions of Power servers by the agent of fence-agents"
  [ -e /usr/lib/ocf/resource.d/heartbeat/Dummy ] || left_out "OCF agents: they are not installed here (Debian: resource-agents)"
  [ -e /usr/lib/ocf/resource.d/heartbeat/pgsqlms ] || left_out "standbys with the agent pgsqlms: it is not installed here (Debian: resource-agents-paf)"
  [ -e /usr/share/pam-configs/systemd ] || left_out "applications in login sessions, on machines with a systemd each: there is no pam_systemd here (Debian: libpam-systemd)"
  [ -e /lib/systemd/systemd ] || left_out "units under a systemd of the tests' own: it is not installed here"
}

missing_releases() {
  for commit in 38ff65e c3489eb 2439e28b 4f6b9466 bce3a645 244cac90; do
    git -c safe.directory='*' cat-file -e "$commit" 2>/dev/null ||
      left_out "the comparison with release $commit, and the upgrade from it: this checkout lacks its commit (a shallow clone)"
  done
}

# can_namespace: may this user make the namespaces that the lab and the executors' tests need?
can_namespace() { unshare --user --map-root-user --mount --net --pid --fork true 2>/dev/null || { [ "$(id -u)" = 0 ] && unshare --mount --net --pid --fork true 2>/dev/null; }; }

# These packages work on the real machine: they start processes, mount, wait in real time, or need other programs.
machine='/(cmd/(cldeadman|cllab|clsnmp)|deploy|pkg/resource/(executor|(aix|linux|ocf|postgres/pgserver|script|systemd)(/.*)?)|pkg/fencing/fenceagent|pkg/platform/opens|pkg/check/drift/assistant/shipped|pkg/platform/sandbox|pkg/maintenance/rebuild/netboot|test/(runner|takeover))$'
# These tests take several seconds each, in packages that are quick otherwise.
slow='^Test(HostileValues|HostileArguments|HostileCommandLines|HostileFiles|UnknownOutcomeIsReported|MonitoringScripts|RefusalsCannotFloodAuditLog)$'
# These go through all agents of this machine, so their result depends on what is installed.
slow+='|^TestList(AgreesWith|Covers)InstalledAgents$'
# These skip themselves under -short.
full='^Test(MemoryIsBounded|Browser|BrowserRunsOperations|BrowserKeepsGroupsInSight|BrowserShowsTheTimelineAndLogsOut|BrowserShowsThePicture|BrowserFillsTheWall|BrowserNeverShowsOldAsCurrent|BrowserFindsAGroupAmongAThousand|BrowserEdits)$'
# The one lab test of the quick tier.
failover='^TestFailoverWithFence$'
# These have no goroutines that could race.
sequential='/pkg/((core|model)/.*|maintenance/(rebuild|update)|check/(simulate|health))$'

packages() { $GO list ./... | grep -v '/test/e2e$'; }

# These quick packages change the network, so their tests run only in namespaces of their own.
namespaced='/pkg/(platform/(ping|tcpconn)|check/drift/firewall)$'

# chosen FILE: a pattern for the tests that a list names.
chosen() { echo "^($(awk '/^Test/ {print $1}' "$1" | paste -sd'|'))\$"; }

# tests NAME ARGUMENTS: go test. The full output and the time of each test stay in .cache/tests. make lint has vet.
tests() { GO=$GO $GO run ./test/runner -out ".cache/tests/$1" ${each:+-each} -- -vet=off "${@:2}"; }

# lab NAME ARGUMENTS: lab tests, where this machine allows them. They mostly wait, so more run at once than there are cores.
lab() {
  if [ "$(uname -s)" != Linux ]; then
    left_out "test/e2e: the lab needs Linux namespaces, and this is $(uname -s)"
  elif ! can_namespace; then
    left_out "test/e2e: this kernel or user may not make namespaces (try as root)"
  else
    make -s build || return
    each=yes tests "$1" ./test/e2e -count=1 -timeout 2h -parallel "${LABS:-3}" "${@:2}"
  fi
}

# The oldest and the newest PostgreSQL whose standbys are tested, and the tests that depend on the version.
postgres_versions=${POSTGRES_VERSIONS:-15 18}
standby_tests='^Test(Standby(Faults|CopiesAreRepaired|ReturnsAfterItsSlotWasLost|ShowsItsRefusal)|Pgsql(ms)?MoveCrashReturn)$'

# standbys VERSION: the faults of standbys with that PostgreSQL. A version that Debian lacks is installed below /opt,
# because the database's user must be able to read it in each lab.
standbys() {
  local bin=/usr/lib/postgresql/$1/bin home=/opt/holdfast-test/postgresql-$1 failed=
  if [ "$(id -u)" != 0 ] || ! id postgres >/dev/null 2>&1; then
    left_out "standbys with PostgreSQL $1: they need root, and the user postgres (Debian: postgresql)"
    return
  fi
  [ -x "$bin/postgres" ] || bin=$home/bin
  if [ ! -x "$bin/postgres" ]; then
    if ! command -v micromamba >/dev/null; then
      left_out "standbys with PostgreSQL $1: there is neither the package postgresql-$1, nor micromamba to get it"
      return
    fi
    (umask 022 && micromamba create -y -q -p "$home" -c conda-forge "postgresql=$1") || return
  fi
  HOLDFAST_TEST_PGCTL=$bin/pg_ctl tests "all-postgres-$1" -count=1 -timeout 30m ./pkg/resource/postgres/pgserver || failed=yes
  lab "all-postgres-$1-lab" -run "$standby_tests" -postgres "$bin" || failed=yes
  [ -z "$failed" ]
}

# changed_packages COMMIT: the packages whose files or test data differ from the commit.
changed_packages() {
  { git diff --name-only "$1"; git ls-files --others --exclude-standard; } |
    sed -E "s#/testdata/.*#/testdata#; s#/[^/]*\$##; s#^#$($GO list -m)/#" | sort -u | grep -xFf <(packages) || true
}

# repeat REF N: a test that fails by chance passes once, and from then on its result comes from the cache.
repeat() {
  local base changed others
  base=$(git merge-base "$1" HEAD) || { echo "Cannot compare with $1. Name the commit that your work began at: make test-repeat BASE=COMMIT" >&2; exit 2; }
  changed=$(changed_packages "$base")
  [ -n "$changed" ] || left_out "everything: no package differs from $1"
  others=$(grep -v '/test/cluster$' <<<"$changed" || true)
  [ -z "$others" ] || tests repeat -short -count="$2" -timeout 60m -skip "$slow" $others
  [ "$others" = "$changed" ] || tests repeat-cluster -short -count="$2" -timeout 60m ./test/cluster -run "$(chosen test/cluster/quick.txt)"
}

# A bubble of testing/synctest has one context of the race detector for all its timers. Under Go 1.26, two threads that run
# timers of one bubble at once (runtime.(*timer).maybeRunChan) overwrite it together and crash, so one thread runs Go
# code there. Races are found by the order of events, not by two threads that meet.
race() {
  export CGO_ENABLED=1
  local all bubbles failed= skip='^TestHostile(Values|Arguments|CommandLines|Files)$' # they only parse, for a quarter of an hour
  [ -n "$1" ] || skip="$slow|Hdisk|^TestSimulationFindsFlaws\$" # these take minutes under the race detector
  all=$($GO list ./pkg/... ./test/sim)
  # A race costs a node only in what the daemons link. The adapters that wait for minutes are left to make test-all.
  [ -n "$1" ] || all=$(grep -xFf <($GO list -deps ./cmd/clstrmgrd ./cmd/cldeadman) <<<"$all" |
    grep -Ev "$sequential|/pkg/(daemon/.*/(backup|cspoc|evidence|inspect|rebuild|update)|resource/(aix|linux|ocf|postgres/pgserver|script|systemd))$")
  bubbles=$($GO list -test -f '{{$p := .ForTest}}{{range .Deps}}{{if eq . "testing/synctest"}}{{$p}}{{"\n"}}{{end}}{{end}}' $all | sort -u | sed '/^$/d')
  tests race-bubbles -race -short -timeout 40m -skip "$skip" -cpu 1 $bubbles || failed=yes
  tests race -race -short -timeout 20m -skip "$skip" $(grep -vxF "$bubbles" <<<"$all") || failed=yes
  if [ -n "$1" ]; then
    race_cluster "$($GO test -vet=off -race -list '^Test' ./test/cluster)" || failed=yes
  else
    race_cluster "$(cat test/cluster/quick.txt)" || failed=yes
  fi
  [ -z "$failed" ]
}

# race_cluster TESTS: each core gets a process with a share of these tests, because a process may use only one thread.
race_cluster() {
  local cores share pid pids=() failed=
  cores=$(getconf _NPROCESSORS_ONLN)
  grep -q '^Test' <<<"$1" || { echo "test/cluster has no tests to share out: $1" >&2; return 1; }
  $GO test -vet=off -race -c -o /dev/null ./test/cluster || return # once, not in every process
  for ((share = 0; share < cores; share++)); do
    tests "race-cluster-$share" -race -short -timeout 90m -cpu 1 ./test/cluster \
      -run "$(chosen <(grep '^Test' <<<"$1" | awk -v n="$cores" -v i="$share" 'NR % n == i'))" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || failed=yes; done
  [ -z "$failed" ]
}

# Before a change lands, the property tests draw the same cases each time, as the simulation does: a failure then comes
# from that change. make test-all draws new ones.
case "$*" in quick | ci-* | race) export RAPID_SEED=${RAPID_SEED:-1} ;; esac

case "${1:-}" in
quick)
  missing_releases
  omitted="$machine|/test/(cluster|sim)$"
  if [ "$(uname -s)" = Linux ] && ! can_namespace; then
    left_out "the tests of firewall rules, connections and echoes: this kernel or user may not make namespaces"
    omitted+="|$namespaced"
  fi
  tests quick -short -timeout 20m -skip "$slow" $(packages | grep -Ev "$omitted")
  tests quick-cluster -short ./test/cluster -run "$(chosen test/cluster/quick.txt)"
  lab quick-lab -run "$failover"
  left_out "the operating system's adapters, long searches and the other lab tests: make test-ci, make test-all"
  ;;
repeat) repeat "${2:-origin/main}" "${3:-10}" ;;
ci) for part in ci-fake-time ci-adapters ci-lab; do test/run.sh $part; done ;;
ci-fake-time) tests ci-fake-time -short -timeout 60m -skip "$(chosen test/cluster/quick.txt)" ./test/cluster ./test/sim ;;
ci-adapters)
  missing_tools
  missing_releases
  make -s build # for test/takeover
  tests ci -short -timeout 30m $(packages | grep -E "$machine")
  tests ci-slow -run "$slow|$full" ./pkg/maintenance/archive ./pkg/tools/cli ./pkg/tools/cli/discover ./pkg/model/config ./pkg/util/redact ./pkg/daemon/apiserver ./pkg/tools/webconsole
  ;;
ci-lab) lab ci-lab -run "$(chosen test/e2e/ci.txt)" -skip "$failover" ;;
all) # It is long, so it goes on after a failure.
  missing_tools
  missing_releases
  failed=
  # The lab is first: it depends most on real time and on this machine, so its failures should be known early.
  for part in all-lab all-postgres all-packages all-cross all-bigendian all-firmware all-simulation all-storm all-race; do
    test/run.sh $part || failed="$failed $part"
    echo "=== $part has ended, $SECONDS s after the start"
  done
  [ -z "$failed" ] || { echo "FAILED:$failed. To repeat one: test/run.sh PART"; exit 1; }
  ;;
all-cross) make -s cross ;;
all-packages) # test/cluster takes longest, on one core, so it begins first.
  make -s build # for test/takeover
  tests all -count=1 -timeout 60m ./test/cluster $(packages | grep -v '/test/cluster$') ;;
all-bigendian) GO=$GO test/bigendian.sh -count=1 ;;
all-firmware)
  if [ "$(id -u)" = 0 ] && command -v qemu-system-x86_64 >/dev/null && [ -e /usr/lib/ipxe/ipxe.efi ] && [ -e /usr/share/ovmf/OVMF.fd ]; then
    tests all-firmware ./pkg/maintenance/rebuild/netboot -count=1 -run '^TestRealFirmwareBoots$/slow' -firmware
  else
    left_out "real firmware boots over the network: it needs root, QEMU and its firmware (Debian: qemu-system-x86 ovmf ipxe ipxe-qemu)"
  fi
  ;;
all-simulation) make -s sim STEPS=3000000 ;;
all-storm) make -s storm; make -s storm STORIES=1000 ;;
all-lab) lab all-lab ;;
all-postgres)
  failed=
  for version in $postgres_versions; do standbys "$version" || failed="$failed $version"; done
  [ -z "$failed" ] || { echo "FAILED with PostgreSQL$failed"; exit 1; }
  ;;
all-race) if command -v gcc >/dev/null; then race all; else left_out "the race detector: it needs a C compiler (Debian: gcc)"; fi ;;
race) race "${2:-}" ;;
fuzz)
  time=${2:-20s}
  for pkg in $($GO list ./...); do
    for f in $($GO test "$pkg" -list '^Fuzz' 2>/dev/null | grep '^Fuzz' || true); do
      echo "fuzz $pkg $f for $time"
      $GO test "$pkg" -run '^$' -fuzz "^$f\$" -fuzztime "$time"
    done
  done
  ;;
*) echo "usage: run.sh quick | repeat [REF [N]] | ci | all | race [all] | fuzz [TIME]" >&2; exit 2 ;;
esac
