//go:build linux

package host

import (
	"context"
	"errors"
	"os"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

type linuxSystem struct{}

func native() System { return linuxSystem{} }

func (linuxSystem) Name() string { return Linux }

// Boot returns the kernel's random id of its boot.
func (linuxSystem) Boot(context.Context) (Boot, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return Boot{Mark: strings.TrimSpace(string(id)), Unique: true}, err
}

func (linuxSystem) MachineID() string {
	id, _ := os.ReadFile("/etc/machine-id")
	return strings.TrimSpace(string(id))
}

// Peer returns the caller's user, group and supplementary groups as the kernel recorded them on connection, so an
// exited process or a reused pid cannot mislead it.
func (linuxSystem) Peer(fd int) (int, []int, error) {
	uid, gid, err := peerIDs(fd)
	if err != nil {
		return 0, nil, err
	}
	groups, err := peerGroups(fd)
	return uid, append(groups, gid), err
}

func (linuxSystem) AwaitExit(pid int) { _ = awaitExit(pid) }

// awaitExit waits without reaping.
func awaitExit(pid int) error {
	for {
		err := unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOWAIT, nil)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func peerIDs(fd int) (uid, gid int, err error) {
	u, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0, 0, err
	}
	return int(u.Uid), int(u.Gid), nil
}

// peerGroups reads SO_PEERGROUPS (Linux 4.13). x/sys has no wrapper for a variable-length option.
func peerGroups(fd int) ([]int, error) {
	buf := make([]uint32, 64)
	for {
		size := uint32(len(buf) * 4)
		_, _, errno := unix.Syscall6(unix.SYS_GETSOCKOPT, uintptr(fd), unix.SOL_SOCKET, unix.SO_PEERGROUPS,
			uintptr(unsafe.Pointer(&buf[0])), uintptr(unsafe.Pointer(&size)), 0)
		switch {
		case errno == unix.ERANGE && len(buf) < 1<<16: // NGROUPS_MAX
			buf = make([]uint32, max(int(size/4), 2*len(buf)))
			continue
		case errno == unix.ENODATA:
			return nil, nil
		case errno != 0:
			return nil, errno
		}
		out := make([]int, 0, size/4)
		for _, g := range buf[:size/4] {
			out = append(out, int(g))
		}
		return out, nil
	}
}
