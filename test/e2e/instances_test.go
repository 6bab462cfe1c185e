//go:build linux

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	fake "github.com/holdfast-ha/holdfast/test/fake/aix"
)

const (
	// The server needs 2 s to save, and a second signal would abort that.
	saverScript = `case $1 in
start) setsid /bin/sh $0 run </dev/null >/dev/null 2>&1 & echo $! >/run/shop.pid ;;
stop) kill $(cat /run/shop.pid) ;;
run) trap 'trap - TERM; sleep 2 && : >/data/saved; exit' TERM; while :; do sleep 0.2; done ;;
other) while :; do sleep 0.2; done ;;
esac
`
	saverGroup = `
file_systems:
  - {name: data, device: /shared/app.img, mount_point: /data, type: ext4, options: loop}
resource_groups:
  - {name: shop, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB, file_systems: [data]}
`
)

// An application with scripts is started by hand on a standby, before a move, and during a suspension. It never ends up
// running twice, and it saves its data at each planned stop.
func TestScriptedApplicationRunsOnceAndSaves(t *testing.T) {
	t.Parallel()
	long(t)
	need(t, "mkfs.ext4")
	w := begin(t, setup{body: saverGroup, share: map[string]string{"shop.sh": saverScript}})
	for _, node := range w.up() {
		w.must(node, "install", "/shared/shop.sh", "/etc/holdfast")
	}
	w.onlineOn("shop", "node1")
	w.clmgr("node1", "add", "application_controller", "shop", "STARTSCRIPT=/bin/sh /etc/holdfast/shop.sh start", "STOPSCRIPT=/bin/sh /etc/holdfast/shop.sh stop")
	w.clmgr("node1", "modify", "resource_group", "shop", "APPLICATIONS=shop")
	running := func(node, verb string) []string { // a shell's forks have its command line, but not its session's number
		return strings.Fields(w.must(node, "sh", "-c", `ps -eo pid=,sid=,args= | awk '$1 == $2 && $4 == "/etc/holdfast/shop.sh" && $5 == "`+verb+`" { print $1 }'`))
	}
	runs := func(node string, want int) {
		t.Helper()
		w.await(fmt.Sprint(want, " instances run on ", node), func() string {
			if pids := running(node, "run"); len(pids) != want {
				return fmt.Sprint(pids)
			}
			return ""
		})
	}
	byHand := func(node, words string) {
		w.must(node, "sh", "-c", "env -i setsid /bin/sh /etc/holdfast/shop.sh "+words+" </dev/null >/dev/null 2>&1 & echo $! >/run/shop.pid")
	}
	byHand("node2", "other")
	byHand("node2", "run")
	w.awaitHistory("although another node has group shop")
	runs("node2", 0)

	byHand("node2", "run")
	runs("node2", 1)
	stray := running("node2", "run")[0]
	w.clmgr("node1", "move", "resource_group", "shop", "NODE=node2")
	if now := running("node2", "run"); len(now) != 1 || now[0] == stray {
		t.Errorf("after the move %v run, and %s ran without the disk", now, stray)
	}
	w.must("node2", "test", "-e", "/data/saved")

	w.clmgr("node2", "suspend", "resource_group", "shop")
	stop := func(node string) {
		w.must(node, "/bin/sh", "/etc/holdfast/shop.sh", "stop")
		runs(node, 0)
	}
	stop("node2")
	byHand("node1", "run")
	runs("node1", 1)
	w.refused("node2", 1, []string{"stays suspended", "node node1 has its application shop"}, "resume", "resource_group", "shop")
	stop("node1")
	byHand("node2", "run --level debug")
	runs("node2", 1)
	w.clmgr("node2", "resume", "resource_group", "shop")
	w.awaitHistory("adopts the processes [" + running("node2", "run")[0] + "]")
	if len(running("node2", "other")) != 1 {
		t.Error("another use of the same script was ended")
	}
}

// The server keeps its data in its working directory, and has the same command line anywhere, as Redis does.
func TestServerThatIsRestartedInTheWrongDirectoryIsNotAdopted(t *testing.T) {
	t.Parallel()
	long(t)
	need(t, "mkfs.ext4")
	w := begin(t, setup{body: saverGroup, share: map[string]string{"shop.sh": strings.Replace(saverScript, "start) ", "start) cd /data; ", 1)}})
	for _, node := range w.up() {
		w.must(node, "install", "/shared/shop.sh", "/etc/holdfast")
	}
	w.onlineOn("shop", "node1")
	w.clmgr("node1", "add", "application_controller", "shop", "STARTSCRIPT=/bin/sh /etc/holdfast/shop.sh start", "STOPSCRIPT=/bin/sh /etc/holdfast/shop.sh stop")
	w.clmgr("node1", "add", "application_monitor", "shop", "APPLICATIONS=shop", "TYPE=Process", "PID_FILE=/run/shop.pid", "STABILIZATION=1",
		"RESTARTCOUNT=9")
	w.clmgr("node1", "modify", "resource_group", "shop", "APPLICATIONS=shop")
	worksIn := func(want string) {
		t.Helper()
		w.await("the only server works in "+want, func() string {
			if dirs := w.must("node1", "sh", "-c", `for p in $(ps -eo pid=,sid=,args= | awk '$1 == $2 && $5 == "run" { print $1 }'); do readlink /proc/$p/cwd || :; done`); strings.TrimSpace(dirs) != want {
				return "it works in [" + dirs + "]"
			}
			return ""
		})
	}
	restartAstray := func() {
		w.must("node1", "sh", "-c", "/bin/sh /etc/holdfast/shop.sh stop; cd /var; setsid /bin/sh /etc/holdfast/shop.sh run </dev/null >/dev/null 2>&1 & echo $! >/run/shop.pid")
	}
	worksIn("/data")
	w.clmgr("node1", "modify", "application_monitor", "shop", "PID_FILE=")
	w.clmgr("node1", "suspend", "resource_group", "shop")
	w.must("node1", "/bin/sh", "/etc/holdfast/shop.sh", "stop")
	worksIn("")
	writer := strings.TrimSpace(w.must("node1", "sh", "-c", "exec 3>>/data/orders; setsid sleep 600 </dev/null >/dev/null 2>&1 & echo $!"))
	w.refused("node1", 1, []string{"beside process " + writer, "writes to /data/orders"}, "resume", "resource_group", "shop")
	w.must("node1", "kill", writer)
	w.clmgr("node1", "resume", "resource_group", "shop")
	worksIn("/data")

	w.clmgr("node1", "modify", "application_monitor", "shop", "PID_FILE=/run/shop.pid")
	w.clmgr("node1", "suspend", "resource_group", "shop")
	restartAstray()
	worksIn("/var")
	w.refused("node1", 1, []string{"outside the group's disks"}, "resume", "resource_group", "shop")
	worksIn("/var")
	w.clmgr("node1", "-f", "resume", "resource_group", "shop")
	worksIn("/data")
	w.awaitHistory("outside the group's disks")

	w.clmgr("node1", "suspend", "resource_group", "shop")
	w.clmgr("node1", "resume", "resource_group", "shop")
	first := w.must("node1", "cat", "/run/shop.pid")
	restartAstray()
	w.await("the first server has ended", func() string {
		return w.must("node1", "sh", "-c", "ps -o stat= -p "+strings.TrimSpace(first)+" | grep -v Z || :")
	})
	worksIn("/data")
	w.onlineOn("shop", "node1")
}

// beginWithRealDisk returns a lab whose group shop has run on node2, and is online on node1.
func beginWithRealDisk(t *testing.T) (w *world, disk string) {
	t.Helper()
	long(t)
	need(t, "mkfs.ext4")
	w = begin(t, setup{body: "resource_groups:\n  - {name: shop, nodes: [node1, node2], startup: OHN, fallover: FNPN, fallback: NFB}\n",
		share: map[string]string{"shop.sh": strings.Replace(saverScript, "start) ", "start) cd /data; ", 1)}})
	disk = sharedDisk(t)
	must(t, "mkfs.ext4", "-q", disk)
	for _, node := range w.up() {
		w.must(node, "install", "/shared/shop.sh", "/etc/holdfast")
	}
	w.clmgr("node1", "add", "file_system", "data", "DEVICE="+disk, "MOUNT_POINT=/data", "TYPE=ext4")
	w.clmgr("node1", "add", "application_controller", "shop", "STARTSCRIPT=/bin/sh /etc/holdfast/shop.sh start", "STOPSCRIPT=/bin/sh /etc/holdfast/shop.sh stop")
	w.clmgr("node1", "modify", "resource_group", "shop", "FILESYSTEMS=data", "APPLICATIONS=shop")
	w.onlineOn("shop", "node1")
	w.clmgr("node1", "move", "resource_group", "shop", "NODE=node2")
	w.clmgr("node1", "move", "resource_group", "shop", "NODE=node1")
	return w, disk
}

func TestStartIsRefusedAfterMountsByHand(t *testing.T) {
	t.Parallel()
	w, disk := beginWithRealDisk(t)
	for _, c := range []struct{ stop, start string }{
		{"offline cluster", "online cluster"},
		{"offline resource_group shop", "online resource_group shop NODE=node1"},
	} {
		w.clmgr("node1", strings.Fields(c.stop)...)
		for _, point := range []string{"/data", "/mnt"} {
			w.must("node2", "mount", disk, point)
			w.refused("node1", 1, []string{"node node2 has its", "outside the cluster"}, strings.Fields("-f "+c.start)...)
			w.must("node2", "umount", point)
		}
		w.must("node1", "mount", disk, "/data")
		writer := strings.TrimSpace(w.must("node1", "sh", "-c", "exec 3>>/data/orders; setsid sleep 600 </dev/null >/dev/null 2>&1 & echo $!"))
		w.refused("node1", 1, []string{"beside process " + writer, "writes to /data/orders"}, strings.Fields(c.start)...)
		w.must("node1", "kill", writer)
		w.clmgr("node1", strings.Fields(c.start)...)
		w.onlineOn("shop", "node1")
	}
}

func TestOtherDataThatIsMountedByHandNeedsConfirmation(t *testing.T) {
	t.Parallel()
	w, disk := beginWithRealDisk(t)
	for _, c := range []struct{ begin, end string }{
		{"offline resource_group shop", "online resource_group shop NODE=node1"},
		{"suspend resource_group shop", "resume resource_group shop"},
	} {
		w.clmgr("node1", strings.Fields(c.begin)...)
		w.must("node1", "sh", "-c", "sh /etc/holdfast/shop.sh stop; :")
		w.await("the disk is unmounted", func() string { return w.must("node1", "sh", "-c", "! mountpoint -q /data || umount /data 2>&1 || :") })
		w.must("node1", "mkfs.ext4", "-qF", disk)
		w.must("node1", "mount", disk, "/data")
		w.refused("node1", 1, []string{"not the data that last served", "confirm new_data shop NODE=node1"}, strings.Fields(c.end)...)
		w.clmgr("node1", "-f", "confirm", "new_data", "shop", "NODE=node1")
		w.clmgr("node1", strings.Fields(c.end)...)
		w.clmgr("node1", "move", "resource_group", "shop", "NODE=node2") // which now expects the new data
		w.clmgr("node1", "move", "resource_group", "shop", "NODE=node1")
	}
}

func TestChangeStartsNothingThatIsInUseOrKeptOffline(t *testing.T) {
	t.Parallel()
	w, disk := beginWithRealDisk(t)
	w.clmgr("node1", "offline", "resource_group", "shop")
	w.must("node2", "mount", disk, "/data")
	w.refused("node1", 1, []string{"node node2 seems to have the file system"}, "modify", "resource_group", "shop", "NAME=store")
	w.must("node2", "umount", "/data")
	w.clmgr("node1", "modify", "resource_group", "shop", "NAME=store")
	w.clmgr("node1", "modify", "file_system", "data", "NAME=files")
	if g := w.view().Group("store"); g.Wanted != "OFFLINE" || len(g.OnlineOn()) > 0 {
		t.Fatalf("the renamed group is %+v", g)
	}

	w.clmgr("node1", "modify", "resource_group", "store", "FILESYSTEMS=")
	w.must("node2", "mount", disk, "/data")
	inUse := []string{"node node2 has the", "outside the cluster"}
	w.refused("node1", 1, inUse, "-f", "add", "resource_group", "fresh", "NODES=node1,node2", "FILESYSTEM=files")
	w.clmgr("node1", "add", "resource_group", "fresh", "NODES=node1,node2")
	w.refused("node1", 1, inUse, "-f", "modify", "resource_group", "fresh", "FILESYSTEM=files")

	w.must("node2", "umount", "/data")
	w.must("node1", "mkfs.ext4", "-qF", disk)
	w.clmgr("node1", "modify", "resource_group", "store", "FILESYSTEM=files")
	w.refused("node1", 1, []string{"confirm new_data"}, "online", "resource_group", "store")
}

// A cold start has nobody to answer a refusal.
func TestServicesStartBesideInstancesThatABootHasStarted(t *testing.T) {
	t.Parallel()
	w, _ := beginWithRealDisk(t)
	w.clmgr("node1", "offline", "cluster")
	for _, node := range []string{"node1", "node2"} {
		w.must(node, "/bin/sh", "/etc/holdfast/shop.sh", "start")
	}
	w.clmgr("node1", "online", "cluster")
	w.onlineOn("shop", "node1")
	w.awaitHistory("without its disks")
	w.awaitHistory("although another node has group shop")
}

func TestEachEndOfMaintenanceSeesWhatWasDoneByHand(t *testing.T) {
	t.Parallel()
	w, disk := beginWithRealDisk(t)
	servers := func(node string) []string {
		return strings.Fields(w.must(node, "sh", "-c", `ps -eo pid=,sid=,args= | awk '$1 == $2 && $5 == "run" { print $1 }'`))
	}
	byHand := func(node, verb string, want int) {
		w.must(node, "/bin/sh", "/etc/holdfast/shop.sh", verb)
		w.await(fmt.Sprint(want, " servers run on ", node), func() string {
			if pids := servers(node); len(pids) != want {
				return fmt.Sprint(pids)
			}
			return ""
		})
	}
	servesFromDisk := func() {
		t.Helper()
		w.await("one server works on the disk", func() string {
			pids := servers("node1")
			if len(pids) != 1 {
				return fmt.Sprint(pids)
			}
			return w.must("node1", "sh", "-c", "test -d /proc/"+pids[0]+"/cwd/lost+found || echo it works beneath the mount")
		})
		w.onlineOn("shop", "node1")
	}
	for _, c := range []struct{ begin, end, stays string }{
		{"unmanage resource_group shop", "manage resource_group shop", "stays unmanaged"},
		{"offline node node1 MANAGE=unmanage", "online node node1", "services stay stopped"},
		{"suspend resource_group shop", "resume resource_group shop", "stays suspended"},
	} {
		end := strings.Fields(c.end)
		w.clmgr("node1", strings.Fields(c.begin)...)
		byHand("node1", "stop", 0)
		byHand("node2", "start", 1)
		w.refused("node1", 1, []string{c.stays, "node node2 has its application shop"}, end...)
		byHand("node2", "stop", 0)
		w.must("node2", "sh", "-c", "cd /data; setsid sh ../etc/holdfast/shop.sh run </dev/null >/dev/null 2>&1 & echo $! >/run/shop.pid")
		w.refused("node1", 1, []string{c.stays, "node node2 has its application shop"}, end...)
		byHand("node2", "stop", 0)

		if end[0] != "resume" { // without a monitor, that starts nothing
			writer := strings.TrimSpace(w.must("node1", "sh", "-c", "exec 3>>/data/orders; setsid sleep 600 </dev/null >/dev/null 2>&1 & echo $!"))
			w.refused("node1", 1, []string{c.stays, "beside process " + writer}, end...)
			w.must("node1", "kill", writer)
		}

		w.await("the disk is unmounted", func() string { return w.must("node1", "sh", "-c", "umount /data 2>&1 || :") })
		w.must("node1", "touch", "/data/order")
		w.refused("node1", 1, []string{c.stays, "the mount would hide that"}, end...)
		w.must("node1", "rm", "/data/order")
		byHand("node1", "start", 1)
		w.refused("node1", 1, []string{c.stays, "/data is not mounted"}, end...)
		w.must("node1", "mount", disk, "/data")
		w.refused("node1", 1, []string{c.stays, "beneath their mount points"}, end...)
		if end[0] != "manage" { // force meets the server both with and without the mount
			w.must("node1", "umount", "/data")
		}
		w.clmgr("node1", append([]string{"-f"}, end...)...)
		servesFromDisk()

		w.clmgr("node1", strings.Fields(c.begin)...)
		byHand("node1", "stop", 0)
		byHand("node1", "start", 1)
		started := servers("node1")
		w.clmgr("node1", end...)
		if servesFromDisk(); !slices.Equal(started, servers("node1")) {
			t.Errorf("%s has restarted a server that worked on %s", c.end, disk)
		}
	}
}

func (w *world) awaitHistory(words string) {
	w.t.Helper()
	w.await("the history says "+words, func() string {
		if out := w.clmgr("node1", "query", "events"); !strings.Contains(out, words) {
			return out
		}
		return ""
	})
}

func TestHolderSwitchesMountGuardOn(t *testing.T) {
	t.Parallel()
	long(t)
	w := beginAIX(t, setup{networks: 1, fence: true, allFileSystems: true})
	w.complete("node1")
	w.emulated("node1", "chfs", "-a", "mountguard=no", "/app")
	w.place("node2")
	w.await("the guard is on", func() (missing string) {
		w.storage("node2", func(x *fake.World) {
			for _, g := range x.Shared.Groups {
				if g.Name == aixVG && !g.Volumes["datalv"].Guard {
					missing = "it is off"
				}
			}
		})
		return missing
	})
	w.judgeStorage()
}

// The cluster has not seen what a new or edited script starts, and the administrator has tried it by hand.
func TestScriptThatWasTriedByHandIsNotStartedAgain(t *testing.T) {
	t.Parallel()
	long(t)
	const start, stop = "/etc/holdfast/start", "/etc/holdfast/stop"
	w := begin(t, setup{body: "resource_groups:\n  - {name: idle, nodes: [node1]}\n", share: map[string]string{
		"worker":   "#!/bin/sh\nwhile :; do sleep 0.2; done\n",
		"start":    "#!/bin/sh\n. /etc/holdfast/settings\nsetsid $DIR/worker </dev/null >/dev/null 2>&1 & echo $! >/run/worker.pid\n",
		"settings": "DIR=/etc/holdfast\nexport CACHE=1\n",
		"stop":     "#!/bin/sh\n[ ! -e /run/worker.pid ] || kill $(cat /run/worker.pid); rm -f /run/worker.pid\n"}})
	for _, node := range w.up() {
		w.must(node, "install", "/shared/worker", "/shared/start", "/shared/stop", "/shared/settings", "/etc/holdfast")
	}
	runs := func(node string, want int) {
		t.Helper()
		w.await(fmt.Sprint(want, " instances run on ", node), func() string {
			if pids := strings.Fields(w.must(node, "sh", "-c", `ps -eo pid=,sid=,args= | awk '$1 == $2 && $4 == "/etc/holdfast/worker" { print $1 }'`)); len(pids) != want {
				return fmt.Sprint(pids)
			}
			return ""
		})
	}
	edit := func(option string) {
		for _, node := range w.up() {
			w.must(node, "sed", "-i", "s|/worker |&"+option+" |", start)
		}
	}
	refusedBeside := func(node, sentence string, command ...string) {
		t.Helper()
		w.must(node, start)
		runs(node, 1)
		w.refused("node1", 1, []string{sentence}, command...)
		w.must(node, stop)
		runs(node, 0)
	}
	add := []string{"add", "resource_group", "shop", "NODES=node1,node2", "START=" + start, "STOP=" + stop}
	refusedBeside("node2", "seems to run already", add...)
	w.clmgr("node1", add...)
	runs("node1", 1)

	w.clmgr("node1", "offline", "resource_group", "shop")
	online := []string{"online", "resource_group", "shop", "NODE=node1"}
	for _, node := range w.up() {
		w.must(node, "sed", "-i", "s/1/2/", "/etc/holdfast/settings")
	}
	refusedBeside("node2", "node node2 seems to run its application", online...)
	edit("--threads 8")
	refusedBeside("node1", "node node1 seems to run its application", online...)
	w.clmgr("node1", online...)

	w.clmgr("node1", "suspend", "resource_group", "shop")
	w.must("node1", stop)
	runs("node1", 0)
	edit("--level debug")
	w.must("node1", start)
	runs("node1", 1)
	w.clmgr("node1", "resume", "resource_group", "shop")
	w.must("node2", start)
	w.awaitHistory("although another node has group shop")
	runs("node2", 0)
	runs("node1", 1)

	edit("--queue 3")
	w.must("node2", start)
	w.await("the standby's instance is shown", func() string {
		if said := w.must("node1", "sh", "-c", "clmgr check -v || :"); !strings.Contains(said, "seems to run on node2") {
			return said
		}
		return ""
	})
	w.clmgr("node1", "--yes", "move", "resource_group", "shop", "NODE=node2")
	w.awaitHistory("since its start script was edited")
	runs("node2", 1)
	runs("node1", 0)

	w.must("node2", start) // the stop script now knows only this one
	w.must("node2", start)
	runs("node2", 3)
	w.await("the second instance is shown", func() string {
		if said := w.must("node1", "sh", "-c", "clmgr check -v || :"); !strings.Contains(said, "runs twice on node2") {
			return said
		}
		return ""
	})
	w.clmgr("node1", "modify", "application_controller", "shop_app", "STOP_TIMEOUT=2")
	w.clmgr("node1", "--yes", "move", "resource_group", "shop", "NODE=node1")
	w.awaitHistory("beside the instance that has been stopped")
	runs("node2", 0)
	runs("node1", 1)
}
