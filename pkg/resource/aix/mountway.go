package aix

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A mountWay is one form of the command that mounts a file system.
//
// A JFS2 log is either inline or on a separate logical volume, and mount must know which. The entry in /etc/filesystems
// specifies it, but according to the documentation mount reads that entry only when it is given just the directory. So
// that form is tried first. If the directory has no entry, or one for another device, the log is named explicitly.
type mountWay struct {
	vfs, device, point string // vfs and device are empty if /etc/filesystems names them
	options            []string
	ofEntry            []string // the options in /etc/filesystems, which -o may replace instead of adding to them
}

// arguments returns the arguments for mount, adding the option more if it is not empty.
func (w mountWay) arguments(more string) []string {
	var args []string
	if w.vfs != "" {
		args = append(args, "-v", w.vfs)
	}
	options := w.options
	if more != "" {
		if len(options) == 0 {
			options = w.ofEntry
		}
		options = append(slices.Clip(options), more)
	}
	if len(options) > 0 {
		args = append(args, "-o", strings.Join(options, ","))
	}
	if w.device != "" {
		args = append(args, w.device)
	}
	return append(args, w.point)
}

// ways lists the possible ways to mount the file system, most likely first.
func (x *FileSystems) ways(ctx context.Context, r executor.Resource) ([]mountWay, error) {
	f := r.FileSystem
	options := optionsOf(f.Options)
	if isRemote(f) {
		return []mountWay{{vfs: f.Type, device: f.Device, point: placeOf(f), options: options}}, nil
	}
	// lsfs fails for a missing entry. An unreadable table is treated as empty.
	if list, err := parseStanzas(x.sys.ask(ctx, r, "lsfs", "-c", f.MountPoint).Output); err == nil {
		for _, s := range list {
			if s.point == f.MountPoint && s.device == f.Device && (f.Type == "" || f.Type == "auto" || f.Type == s.vfs) {
				if strings.Join(options, ",") == s.options {
					options = nil
				}
				return []mountWay{{point: f.MountPoint, options: options, ofEntry: optionsOf(s.options)}}, nil
			}
		}
	}
	w := mountWay{vfs: f.Type, device: f.Device, point: behind(f.MountPoint), options: options}
	if w.vfs == "" || w.vfs == "auto" {
		w.vfs = "jfs2"
	}
	if w.vfs != "jfs2" || slices.ContainsFunc(options, func(o string) bool { return strings.HasPrefix(o, "log=") }) {
		return []mountWay{w}, nil
	}
	logs, err := x.logs(ctx, r)
	if err != nil {
		return nil, err
	}
	var out []mountWay
	for _, log := range append(logs, "INLINE") {
		w.options = append(slices.Clip(options), "log="+log)
		out = append(out, w)
	}
	return out, nil
}

// optionsOf splits mount options. AIX's tables show "--" where there are none.
func optionsOf(text string) []string {
	return slices.DeleteFunc(strings.Split(text, ","), func(o string) bool { return o == "" || o == "--" })
}

// logs lists the log devices of the volume group that has the file system's logical volume.
func (x *FileSystems) logs(ctx context.Context, r executor.Resource) (out []string, err error) {
	_, volumes, err := x.volumeGroupOf(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("find the log device of file system %s: %w", r.FileSystem.Name, err)
	}
	for _, v := range volumes {
		if v.kind == "jfs2log" {
			out = append(out, "/dev/"+v.name)
		}
	}
	return out, nil
}

// volumeGroupOf finds the varied-on volume group that has the file system's logical volume.
func (x *FileSystems) volumeGroupOf(ctx context.Context, r executor.Resource) (string, []lvInfo, error) {
	o := x.sys.ask(ctx, r, "lsvg", "-o")
	if o.Err != nil {
		return "", nil, failed(o)
	}
	for group := range strings.FieldsSeq(o.Output) {
		volumes := parseVolumes(x.sys.ask(ctx, r, "lsvg", "-L", "-l", group).Output)
		if slices.ContainsFunc(volumes, func(v lvInfo) bool { return "/dev/"+v.name == r.FileSystem.Device }) {
			return group, volumes, nil
		}
	}
	return "", nil, nil
}
