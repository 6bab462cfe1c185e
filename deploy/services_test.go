package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// pretendClmgr is a fake clmgr whose answers are set by environment variables. ALONE is the number of times that it
// has no leader, and answers from its SNAPSHOT.
const pretendClmgr = `
[ "$1" = offline ] && [ "$QUORUM" = no ] && while :; do sleep 1; done # as clmgr waits then
[ "$1" = online ] && [ "$ALONE" ] && [ ! -e caught-up ] && exit 1
for a; do [ "$a" = -a ] && { shift; break; }; shift; done
case "$1" in
LOCAL_NODE) [ -z "$LATE" ] || [ -e "$LATE" ] || { : >"$LATE"; exit 1; }; [ "$NODE" ] || exit 5; echo "$NODE" ;;
AGE) if [ "$(grep -c ' AGE ' calls)" -le "${ALONE:-0}" ]; then echo UNKNOWN; else : >caught-up; echo 0.1; fi ;;
START_ON_BOOT) echo "$ONBOOT" ;;
STATE) if [ "$ALONE" ] && [ ! -e caught-up ]; then echo "${SNAPSHOT:-OFFLINE}"; else echo "$STATE"; fi ;;
QUORUM) echo "$QUORUM: 1 of 3 voters alive" ;;
ARMED) # not before the stop in the background has been noted, because the script then kills it
    if [ "$STATE" != NORMAL ] || grep -q '^clmgr offline' calls; then echo false; else echo true; fi ;;
esac
`

func TestClusterServicesFollowShutdownAndBoot(t *testing.T) {
	const online, offline = "clmgr online node node1 WHEN=now MANAGE=auto TIMEOUT=240", "clmgr offline node node1 WHEN=now MANAGE=move -f"
	const inBackground = "clmgr online node node1 WHEN=now MANAGE=auto --no-wait"
	for _, w := range []struct {
		name, action string
		env          string // added to the environment of an active node
		mark         bool   // a shutdown had stopped cluster services
		want         string
		marked       bool // afterwards
	}{
		{name: "start", action: "start", want: online},
		{name: "the daemon does not know the cluster yet", action: "start", env: "LATE=late", want: online},
		{name: "the other nodes boot later", action: "start", env: "ALONE=1", want: online},
		{name: "they boot much later", action: "start", env: "ALONE=2 HOLDFAST_PATIENCE=0", want: inBackground},
		{name: "shutdown while the daemon shows an old stop", action: "shutdown", env: "ALONE=1", want: offline + " TIMEOUT=0", marked: true},
		{name: "shutdown of a node that finds no leader", action: "shutdown", env: "ALONE=99 SNAPSHOT=NORMAL QUORUM=no", want: offline + " TIMEOUT=0", marked: true},
		{name: "not at boot", action: "start", env: "ONBOOT=false"},
		{name: "no cluster", action: "start", env: "NODE="},
		{name: "stop", action: "stop", mark: true, want: offline},
		{name: "stop with the machine, which holdfast-shutdown does", action: "stop", env: "SYSTEM=stopping"},
		{name: "stop without a cluster", action: "stop", env: "NODE="},
		{name: "a boot after a crash or an operator's stop", action: "resume"},
		{name: "a boot after a shutdown", action: "resume", mark: true, want: inBackground},
		{name: "a boot after a shutdown, not at boot", action: "resume", mark: true, env: "ONBOOT=false"},
		{name: "shutdown", action: "shutdown", want: offline + " TIMEOUT=0", marked: true},
		{name: "shutdown right after a restart of the daemon", action: "shutdown", env: "LATE=late", want: offline + " TIMEOUT=0", marked: true},
		{name: "stop right after a restart of the daemon", action: "stop", env: "LATE=late", want: offline},
		{name: "shutdown of a node that an operator has stopped", action: "shutdown", env: "STATE=OFFLINE"},
		{name: "shutdown with groups left unmanaged", action: "shutdown", env: "STATE=UNMANAGED"},
		{name: "shutdown without a quorum does not wait for one", action: "shutdown", env: "QUORUM=no", want: offline + " TIMEOUT=0", marked: true},
		{name: "the daemon is stopped", action: "daemon-stop", env: "JOB=stop", want: offline + " TIMEOUT=0", marked: true},
		{name: "the daemon is stopped with the machine", action: "daemon-stop", env: "SYSTEM=stopping"},
		{name: "the daemon is stopped while cluster services start", action: "daemon-stop", env: "UNIT=activating",
			want: "systemctl stop holdfast-services.service\n" + offline + " TIMEOUT=0", marked: true},
		{name: "the daemon is restarted", action: "daemon-stop", env: "JOB=restart"},
		{name: "shutdown without a cluster", action: "shutdown", env: "NODE="},
	} {
		t.Run(w.name, func(t *testing.T) {
			dir, calls := fakeBin(t, map[string]string{"clmgr": pretendClmgr, "systemctl": `case "$1" in list-jobs) echo "12 holdfast.service $JOB running" ;; is-system-running) echo "$SYSTEM" ;;
is-active) echo "$UNIT" ;; esac`})
			mark := filepath.Join(dir, "mark")
			for path, wanted := range map[string]bool{mark: w.mark, calls: true} {
				if wanted && os.WriteFile(path, nil, 0o600) != nil {
					t.Fatal(path)
				}
			}
			services, err := filepath.Abs("systemd/holdfast-services")
			if err != nil {
				t.Fatal(err)
			}
			c := exec.Command(services, w.action)
			c.Dir = dir
			c.Env = append(os.Environ(), "CLMGR="+filepath.Join(dir, "clmgr"), "SYSTEMCTL="+filepath.Join(dir, "systemctl"),
				"HOLDFAST_WITH_DAEMON="+filepath.Join(dir, "with-daemon"), "HOLDFAST_MARK="+mark, "HOLDFAST_STARTING="+filepath.Join(dir, "starting"),
				"NODE=node1", "ONBOOT=true", "STATE=NORMAL", "QUORUM=yes", "LATE=", "JOB=stop")
			c.Env = append(c.Env, strings.Fields(w.env)...)
			if out, err := c.CombinedOutput(); err != nil { // background processes inherit the pipe, so this waits for them too
				t.Fatalf("%v\n%s", err, out)
			}
			var did []string
			for l := range strings.SplitSeq(read(t, calls), "\n") {
				if strings.Contains(l, "line node") || strings.HasPrefix(l, "systemctl stop") {
					did = append(did, l)
				}
			}
			if got := strings.Join(did, "\n"); got != w.want {
				t.Errorf("it ran %q, want %q", got, w.want)
			}
			if _, err := os.Stat(mark); (err == nil) != w.marked {
				t.Errorf("the mark for the next boot: %v", err)
			}
		})
	}
}

func TestStartOfDaemonUndoesItsStop(t *testing.T) {
	services, err := filepath.Abs("systemd/holdfast-services")
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range []struct {
		job, state string
		starts     int
	}{{"stop", "NORMAL", 1}, {"stop", "OFFLINE", 0}, {"stop", "UNMANAGED", 0}, {"restart", "NORMAL", 0}} {
		dir, calls := fakeBin(t, map[string]string{"clmgr": pretendClmgr, "systemctl": `[ "$1" != list-jobs ] || echo "12 holdfast.service $JOB running"`})
		for _, action := range []string{"daemon-stop", "daemon-start", "daemon-start"} {
			c := exec.Command(services, action)
			c.Dir = dir
			c.Env = append(os.Environ(), "CLMGR="+filepath.Join(dir, "clmgr"), "SYSTEMCTL="+filepath.Join(dir, "systemctl"),
				"HOLDFAST_WITH_DAEMON="+filepath.Join(dir, "with-daemon"), "HOLDFAST_MARK="+filepath.Join(dir, "mark"),
				"HOLDFAST_STARTING="+filepath.Join(dir, "starting"), "QUORUM=yes", "NODE=node1", "LATE=", "JOB="+w.job, "STATE="+w.state)
			if out, err := c.CombinedOutput(); err != nil {
				t.Fatalf("%s: %v\n%s", action, err, out)
			}
		}
		if n := strings.Count(read(t, calls), "clmgr online node node1"); n != w.starts {
			t.Errorf("%s of a node that is %s: %d starts, want %d", w.job, w.state, n, w.starts)
		}
	}
}
