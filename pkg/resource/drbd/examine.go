package drbd

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Setup describes how DRBD is set up for one mirrored disk on this node.
type Setup struct {
	// Err says why the node cannot run the mirror.
	Err error
	// Version is the module's, or "" if it is not loaded.
	Version string
	// AutoPromotes means that opening the device would make it primary.
	AutoPromotes bool
	// Stoppers lists the units that end all connections politely when they stop, unless they are masked.
	Stoppers []string
	// Device is the kernel's name for the mirror, if it is up.
	Device string
	// SeenByLVM lists the devices that LVM scans, if that was asked for.
	SeenByLVM []string
}

var noAutoPromote = regexp.MustCompile(`auto-promote\s+no;`)

// Examine looks at the set-up, for a verification. It changes nothing in the kernel.
func (x *Mirrors) Examine(ctx context.Context, r executor.Resource, withLVM bool) Setup {
	m := x.mirror(r)
	if err := x.Validate(ctx, r); err != nil {
		return Setup{Err: err}
	}
	st, err := m.status(ctx)
	if err != nil {
		return Setup{Err: err}
	}
	s := Setup{Stoppers: m.host.stoppers()}
	if s.Version, s.Err = m.host.version(); s.Version != "" { // without the module, drbdadm may expect another version's syntax
		s.Err = m.checkConfig(ctx)
	}
	if st.disk != "" {
		s.Device = deviceOf(st.minor)
	}
	if st.exists && m.host.nine() {
		out := m.query(ctx, "drbdsetup", "show", m.resource())
		s.AutoPromotes = out.Err == nil && !noAutoPromote.MatchString(out.Output)
	}
	if withLVM { // the volume group's own check reports a failure of LVM
		out := m.query(ctx, "lvm", "pvs", "--config", executor.LVMOutputConfig, "--all", "--foreign", "--readonly", "--noheadings", "--options", "pv_name")
		for line := range strings.Lines(out.Output) {
			if name := strings.TrimSpace(line); strings.HasPrefix(name, "/dev/") {
				s.SeenByLVM = append(s.SeenByLVM, name)
			}
		}
	}
	return s
}

// stoppers finds the units that udev starts with any DRBD device since drbd-utils 9.26. At a shutdown,
// holdfast-prerequisites.target makes them wait.
func (h *host) stoppers() (units []string) {
	for _, dir := range []string{"/usr/lib", "/lib"} {
		files, _ := filepath.Glob(h.path(dir + "/systemd/system/drbd-graceful-*.service")) // the pattern is valid
		for _, file := range files {
			unit := filepath.Base(file)
			if target, _ := os.Readlink(h.path("/etc/systemd/system/" + unit)); target != os.DevNull && !slices.Contains(units, unit) {
				units = append(units, unit)
			}
		}
	}
	return units
}
