package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
)

// A node that emulates AIX runs the product's Linux programs with an emulator of AIX's commands. It stands in for an
// LPAR and, like one, offers none of Linux's conveniences: there is no /run, no /sys and no cgroup, and /proc is empty.
// The product must get all its information from AIX's commands.

// linuxProc is where such a node still has Linux's /proc: for the emulator, which needs it to emulate ps and fuser, and
// for the lab's own programs. The product must not know about it.
const linuxProc = "/.linux/proc"

func onAIX(cfg *lab.Config) bool { return cfg.System == config.SystemAIX }

// aixPlaces lists the private directories whose location differs on AIX.
var aixPlaces = map[string]string{"log": "/var/hacmp", "run": runDir}

// ofTheLab reports whether an entry of the run directory belongs to the lab or is the emulator's per-boot state. Such
// entries are removed on reboot. Everything else stays, because nothing on AIX empties /var/run.
func ofTheLab(name string) bool {
	return slices.Contains([]string{"boot_id", "watchdog.sock", "power.sock", "aix"}, name) || strings.HasPrefix(name, "hold.")
}

// place returns the path at which the node sees one of its private directories.
func (c initConfig) place(dir string) string {
	if at, other := aixPlaces[dir]; other && c.AIX {
		return at
	}
	return nodeDirs[dir]
}

// procDir returns the path at which this program finds /proc.
func procDir() string {
	if _, err := os.Stat(linuxProc); err == nil {
		return linuxProc
	}
	return "/proc"
}

func autogroupFile(pid int) string { return procDir() + "/" + strconv.Itoa(pid) + "/autogroup" }

// aixKernel leaves /proc empty. AIX has a /proc too, but with none of Linux's files.
func (b *rootBuilder) aixKernel() {
	b.directory("/proc")
	b.directory(linuxProc)
	b.mount("proc", linuxProc, "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, "")
	b.ownMemory()
	_ = unix.Mount(b.root+runDir+"/boot_id", b.root+linuxProc+"/sys/kernel/random/boot_id", "", unix.MS_BIND, "") // cldeadman's record of an earlier boot is still there
	b.hideResets(linuxProc)
	b.ownDevices()
}

// ownDevices gives the node a /dev in which the emulator can create its disks, which each node numbers differently. All
// other entries lead to the ones the node saw there before.
func (b *rootBuilder) ownDevices() {
	if b.err != nil {
		return
	}
	b.fail("replace the link to /dev", os.Remove(b.root+hostPoint+"/dev"))
	b.bind(b.root+"/dev", hostPoint+"/dev")
	b.mount("tmpfs", "/dev", "tmpfs", unix.MS_NOSUID, "mode=755")
	b.splitDirectory("/dev")
}

// onLinux is the subcommand that runs another program with Linux's /proc in a node that emulates AIX.
const onLinux = "on-linux"

// onLinuxMain mounts /proc at its Linux location, for this process only, and executes the other program. Later mounts
// and unmounts in the node propagate here, so this process keeps no file system busy.
func onLinuxMain(argv []string) int {
	runtime.LockOSThread()
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, "")
	}
	if err == nil {
		err = unix.Mount(linuxProc, "/proc", "", unix.MS_BIND|unix.MS_REC, "")
	}
	if err == nil && len(argv) > 0 {
		err = syscall.Exec(argv[0], argv, os.Environ())
	}
	fmt.Fprintf(os.Stderr, "cllab %s %q: %v\n", onLinux, argv, err)
	return 1
}
