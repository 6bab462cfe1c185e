package collect

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

func describeSystem(s *verify.System) {
	var u unix.Utsname
	if unix.Uname(&u) == nil {
		s.Kernel = unix.ByteSliceToString(u.Release[:])
	}
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil {
		s.MemoryMiB = int64(uint64(info.Totalram) * uint64(info.Unit) >> 20)
	}
	s.Virtual = hypervisor()
	s.Contained = contained()
	// Ask the kernel: the process that sets the clock clears the flag.
	var t unix.Timex
	if state, err := unix.Adjtimex(&t); err == nil {
		ok := state != unix.TIME_ERROR && t.Status&unix.STA_UNSYNC == 0
		s.ClockSynchronised = &ok
	}
}

// hypervisor names the machine's host, empty on bare metal.
func hypervisor() string {
	vendor := func(p string) string {
		b, err := os.ReadFile(p)
		if err != nil {
			return ""
		}
		return strings.TrimSpace(string(b))
	}
	if name := powerHypervisor(os.DirFS("/proc/device-tree")); name != "" {
		return name
	}
	cpu, err := readTable("/proc/cpuinfo")
	if err == nil && runtime.GOARCH == "amd64" {
		flags := ""
		for line := range strings.SplitSeq(cpu, "\n") {
			if strings.HasPrefix(line, "flags") {
				flags = line
				break
			}
		}
		if !strings.Contains(flags+" ", " hypervisor ") {
			return ""
		}
	}
	if v := vendor("/sys/class/dmi/id/sys_vendor"); v != "" {
		return v
	}
	if v := vendor("/sys/hypervisor/type"); v != "" {
		return v
	}
	if err == nil && runtime.GOARCH == "amd64" {
		return "an unknown hypervisor"
	}
	return ""
}

// powerHypervisor reads the device tree, because POWER has neither DMI nor a processor flag that shows a hypervisor.
func powerHypervisor(tree fs.FS) string {
	if models, _ := fs.ReadFile(tree, "compatible"); strings.Contains(string(models), "qemu,pseries") {
		return "QEMU" // also with KVM. It names its partitions too
	}
	if _, err := fs.Stat(tree, "ibm,partition-name"); err == nil {
		return verify.PowerVM
	}
	return ""
}

// contained reports whether this is a namespace within a machine, whose first process is not the machine's.
func contained() bool {
	self, err1 := os.Readlink("/proc/self/ns/pid")
	// The initial namespace has a fixed number (PROC_PID_INIT_INO).
	return err1 == nil && self != "pid:[4026531836]"
}

func carrierOf(name string) string {
	b, err := os.ReadFile(filepath.Join("/sys/class/net", filepath.Base(name), "operstate"))
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(b))
}

func mounts() ([]verify.Mount, error) {
	all, err := mtab.Read("self")
	var out []verify.Mount
	for _, m := range all {
		out = append(out, verify.Mount{Source: m.Source, Point: m.Point, Type: m.Type, Server: serverIn(m.SuperOptions)})
	}
	return out, err
}

func lookBootTable(_ context.Context, l *looker) error {
	text, err := readTable(tableFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the table of file systems to mount at boot: %w", err)
	}
	list := parseFstab(text)
	l.set(func(f *verify.Facts) { f.Boot = list })
	return nil
}

func lookDevices(_ context.Context, l *looker) error {
	m := map[string]verify.Device{}
	for i := range l.o.Definition.FileSystems {
		fs := &l.o.Definition.FileSystems[i]
		m[fs.Device] = deviceAt(fs.Device)
	}
	for i := range l.o.Definition.RawDisks {
		if name := l.o.Definition.RawDisks[i].Device; filepath.IsAbs(name) {
			m[name] = deviceAt(name)
		}
	}
	l.set(func(f *verify.Facts) { f.Devices = m })
	return nil
}

// deviceAt inspects a file system's device.
func deviceAt(name string) verify.Device {
	p := ondisk.DevicePath(name)
	if !filepath.IsAbs(p) {
		return verify.Device{Exists: true, Kind: "other"} // not a path: the mount program knows what it means
	}
	info, err := os.Stat(p)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return verify.Device{}
	case err != nil:
		return verify.Device{Error: cause(err)}
	}
	d := verify.Device{Exists: true, Size: info.Size(), Number: numberOf(info)}
	switch {
	case info.IsDir():
		d.Kind = "directory"
		return d
	case info.Mode()&os.ModeDevice != 0 && info.Mode()&os.ModeCharDevice == 0:
		d.Kind = "block"
	case info.Mode().IsRegular():
		d.Kind = "file"
	default:
		d.Kind = "other"
		return d
	}
	if c, err := ondisk.Peek(p); err != nil {
		d.Error = cause(err)
	} else if c.UUID != "" {
		d.Type, d.UUID = string(c.Kind), c.UUID
	}
	return d
}

// numberOf returns an identity that is equal for two names of the same device.
func numberOf(info fs.FileInfo) string {
	st, ok := info.Sys().(*syscall.Stat_t)
	switch {
	case !ok:
		return ""
	case st.Mode&syscall.S_IFMT == syscall.S_IFBLK:
		return fmt.Sprintf("device %d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev))
	}
	return fmt.Sprintf("file %d of %d:%d", st.Ino, unix.Major(st.Dev), unix.Minor(st.Dev))
}

func lookSpace(_ context.Context, l *looker) error {
	m := map[string]verify.Space{}
	for _, p := range l.o.Places {
		s := verify.Space{Purpose: p.Purpose, NeedMiB: p.NeedMiB}
		var st unix.Statfs_t
		if err := unix.Statfs(p.Path, &st); err != nil {
			s.Error = err.Error()
			m[p.Path] = s
			continue
		}
		size := uint64(st.Bsize)
		s.FreeMiB, s.TotalMiB = int64(st.Bavail*size>>20), int64(st.Blocks*size>>20)
		s.FreeInodes, s.Inodes = int64(st.Ffree), int64(st.Files)
		s.ReadOnly = st.Flags&unix.ST_RDONLY != 0
		switch int64(st.Type) {
		case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
			s.TemporaryFileSystem = true
		case unix.NFS_SUPER_MAGIC:
			s.NetworkFileSystem = "NFS"
		case unix.SMB_SUPER_MAGIC:
			s.NetworkFileSystem = "SMB"
		}
		m[p.Path] = s
	}
	l.set(func(f *verify.Facts) { f.Space = m })
	return nil
}

func lookSettings(_ context.Context, l *looker) error {
	m := map[string]string{}
	for _, k := range []string{"net.ipv4.conf.all.rp_filter", "net.ipv4.conf.all.arp_ignore", "net.ipv6.conf.all.disable_ipv6", "kernel.panic"} {
		b, err := os.ReadFile("/proc/sys/" + strings.ReplaceAll(k, ".", "/"))
		switch {
		case err == nil:
			m[k] = strings.TrimSpace(string(b))
		case k == "net.ipv6.conf.all.disable_ipv6" && errors.Is(err, fs.ErrNotExist):
			m[k] = strconv.Itoa(1)
		}
	}
	l.set(func(f *verify.Facts) { f.Settings = m })
	return nil
}

// lookUnits reads the enabled units from systemd's directories, so a node without systemd has no units.
func lookUnits(_ context.Context, l *looker) error {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return nil
	}
	m := map[string]verify.Unit{}
	for _, name := range l.o.Units {
		u, file := verify.Unit{}, name
		if template, _, instance := strings.Cut(name, "@"); instance {
			file = template + "@.service"
		}
		for _, dir := range []string{"/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"} {
			if _, err := os.Stat(filepath.Join(dir, file)); err == nil {
				u.Exists = true
			}
		}
		wants, _ := filepath.Glob(filepath.Join("/etc/systemd/system", "*.wants", name))
		requires, _ := filepath.Glob(filepath.Join("/etc/systemd/system", "*.requires", name))
		u.Enabled = len(wants)+len(requires) > 0
		m[name] = u
	}
	l.set(func(f *verify.Facts) { f.Units = m })
	return nil
}
