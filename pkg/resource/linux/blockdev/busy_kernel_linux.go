package blockdev

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/platform/mtab"
)

// A Loop is a loop device over a file.
type Loop struct {
	Device
	Node, File string
}

// Loops lists the loop devices over files below the mount point. Loop devices belong to the whole machine, and a
// container's may show the same path, so the file itself is compared.
func Loops(point string) []Loop {
	var out []Loop
	files, _ := filepath.Glob("/sys/block/loop*/loop/backing_file")
	for _, name := range files {
		text, _ := os.ReadFile(name)
		l := Loop{Node: "/dev/" + strings.Split(name, "/")[3], File: strings.TrimSuffix(string(text), "\n")}
		number, ok := NumberAt(l.Node)
		if !ok || !mtab.Below(l.File, point) {
			continue
		}
		l.Device = Of(number)
		var info *unix.LoopInfo64
		if l.open(func(fd int) (err error) { info, err = unix.IoctlLoopGetStatus64(fd); return err }) != nil {
			continue
		}
		var st unix.Stat_t
		same := unix.Stat(l.File, &st) == nil && st.Dev == info.Device && st.Ino == info.Inode
		if same || strings.HasSuffix(l.File, " (deleted)") && unix.Stat(point, &st) == nil && st.Dev == info.Device {
			out = append(out, l)
		}
	}
	return out
}

func (l Loop) open(use func(fd int) error) error {
	fd, err := unix.Open(l.Node, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return use(fd)
}

// Detach detaches the loop device from its file. If the device is open, the kernel does so when the last user closes
// it.
func (l Loop) Detach() error {
	err := l.open(func(fd int) error {
		if l.Replaced() { // it vanished with its last mount, and the number has been reused
			return nil
		}
		return unix.IoctlSetInt(fd, unix.LOOP_CLR_FD, 0)
	})
	if err != nil && !errors.Is(err, unix.ENXIO) {
		return fmt.Errorf("detach %s from %s: %w", l.Node, l.File, err)
	}
	return nil
}

// Swaps lists the files and devices that are used as swap space.
func Swaps() []string {
	text, _ := os.ReadFile("/proc/swaps")
	var out []string
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 0 && filepath.IsAbs(f[0]) {
			out = append(out, mtab.Unescape(f[0]))
		}
	}
	return out
}
