//go:build linux

package machines

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// DiskPath returns the path of a shared disk on the machines.
func DiskPath(disk string) string { return "/dev/disk/by-id/wwn-" + disk }

// Image returns the file on the host that holds a shared disk.
func (r *Room) Image(disk string) string { return filepath.Join(r.dir, disk+".img") }

// Device returns the machine's own loop device for a shared disk. That gives each machine its own cache, as on a SAN,
// and keeps the shared kernel from stopping two machines mounting the disk.
func (m *Machine) Device(disk string) string { return m.devices[disk] }

func makeImage(path string, size int64) error {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	return os.Truncate(path, size)
}

func (r *Room) attach(image string) (string, error) {
	out, err := exec.Command("losetup", "--find", "--show", image).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("losetup %s: %w: %s", image, err, out)
	}
	device := strings.TrimSpace(string(out))
	// A device that a machine has made read-only would stay so for its next user.
	r.onClose(func() error { return errors.Join(run("blockdev", "--setrw", device), run("losetup", "-d", device)) })
	return device, run("blockdev", "--setrw", device)
}

// LimitDisk makes a shared disk look smaller to this machine alone, as if it had missed a resize. 0 ends the limit.
func (m *Machine) LimitDisk(disk string, size uint64) error {
	f, err := os.OpenFile(m.devices[disk], os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	status, err := unix.IoctlLoopGetStatus64(int(f.Fd()))
	if err != nil {
		return err
	}
	status.Sizelimit = size
	return unix.IoctlLoopSetStatus64(int(f.Fd()), status)
}

// localDisk creates a file system for this machine alone, and returns its device.
func (m *Machine) localDisk(name, fsType string) (string, error) {
	image := filepath.Join(m.Dir, name)
	if err := makeImage(image, 320<<20); err != nil { // mkfs.xfs needs at least 300 MiB
		return "", err
	}
	if err := run("mkfs."+fsType, "-q", image); err != nil {
		return "", err
	}
	return m.room.attach(image)
}

// attachDisks gives the machine its devices, which it keeps across boots.
func (m *Machine) attachDisks() (err error) {
	m.StateType = "ext4"
	if _, err := exec.LookPath("mkfs.xfs"); err == nil && m.Index%2 == 1 {
		m.StateType = "xfs"
	}
	if m.state, err = m.localDisk("disk", m.StateType); err != nil {
		return err
	}
	if m.private, err = m.localDisk("private", "ext4"); err != nil {
		return err
	}
	for disk := range m.room.options.Disks {
		if m.devices[disk], err = m.room.attach(m.room.Image(disk)); err != nil {
			return err
		}
	}
	return nil
}

// openMounts opens the file systems that a running machine has mounted from shared disks.
func (m *Machine) openMounts(pid int) []*os.File {
	shared := map[string]bool{}
	for _, device := range m.devices {
		number, _ := os.ReadFile("/sys/class/block/" + filepath.Base(device) + "/dev")
		shared[strings.TrimSpace(string(number))] = true
	}
	var open []*os.File
	table, _ := os.ReadFile(fmt.Sprintf("/proc/%d/mountinfo", pid)) // a stopped machine has none
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) < 5 || !shared[fields[2]] {
			continue
		}
		f, err := os.Open(fmt.Sprintf("/proc/%d/root%s", pid, fields[4]))
		if err != nil {
			continue
		}
		// If it was unmounted meanwhile, the path now leads to another file system, which must be left alone.
		var s unix.Stat_t
		if unix.Fstat(int(f.Fd()), &s) != nil || !shared[fmt.Sprintf("%d:%d", unix.Major(s.Dev), unix.Minor(s.Dev))] {
			f.Close()
			continue
		}
		open = append(open, f)
	}
	return open
}

// dropWrites shuts a file system down without flushing its log, so that nothing more reaches the disk.
func dropWrites(f *os.File) {
	// FS_IOC_SHUTDOWN is _IOR('X', 125, __u32). The bits of _IOR differ between processors, so they are taken from a known request.
	const shutdown, noLogFlush = unix.FS_IOC_GETFLAGS&0xe0000000 | 4<<16 | 'X'<<8 | 125, 2
	_ = unix.IoctlSetPointerInt(int(f.Fd()), shutdown, noLogFlush) // a file system without this ioctl is unmounted cleanly
}
