package drbd

import (
	"context"
	"regexp"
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
	var s Setup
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
