package aix

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// New volume groups. An AIX node knows a volume group only after importing it, and importvg varies it on. So the
// creating node varies it off again, the others import it one at a time, and only then is it used. mkvg and extendvg
// never get -f, so they refuse a disk that belongs to another volume group.

var (
	_ executor.Sharer     = (*VolumeGroups)(nil)
	_ executor.DiskLister = (*VolumeGroups)(nil)
)

// maxDisks caps the number of disks whose size is queried, because each needs a command.
const maxDisks = 1024

// Disks lists the disks that lspv shows.
func (x *VolumeGroups) Disks(ctx context.Context) ([]executor.Disk, error) {
	r := executor.Resource{Kind: executor.KindVolumeGroup, Name: "disks"}
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return nil, fmt.Errorf("list the disks: %w", failed(o))
	}
	var out []executor.Disk
	for _, p := range parseLspv(o.Output) {
		d := executor.Disk{Name: p.disk, Path: x.sys.o.DeviceDir + "/" + p.disk, ID: p.pvid, VolumeGroup: p.group, State: p.state}
		if len(out) < maxDisks {
			if o := x.sys.ask(ctx, r, "getconf", "DISK_SIZE", "/dev/"+p.disk); o.Err == nil {
				megabytes, _ := strconv.ParseInt(strings.TrimSpace(o.Output), 10, 64) //nolint:errcheck // 0: not known
				d.Bytes = megabytes << 20
			}
		}
		out = append(out, d)
	}
	return out, ctx.Err()
}

// free returns the local names of the disks, and refuses disks that belong to a volume group.
func (x *VolumeGroups) free(ctx context.Context, r executor.Resource, disks []string) ([]string, error) {
	o := x.sys.ask(ctx, r, "lspv")
	if o.Err != nil {
		return nil, fmt.Errorf("list the disks: %w", failed(o))
	}
	all := parseLspv(o.Output)
	var out []string
	for _, id := range disks {
		at := slices.IndexFunc(all, func(p pvInfo) bool { return p.pvid == id && id != "" })
		switch {
		case at < 0:
			return nil, fmt.Errorf("no disk of this node has the PVID %s; map the disk to this node and run cfgmgr", id)
		case all[at].group != "":
			return nil, fmt.Errorf("disk %s (%s) belongs to volume group %s", all[at].disk, id, all[at].group)
		}
		out = append(out, all[at].disk)
	}
	return out, nil
}

// Create creates the volume group with varyon at boot disabled, and varies it off.
func (x *VolumeGroups) Create(ctx context.Context, r executor.Resource, disks []string) error {
	g := r.VolumeGroup
	if g == nil {
		return errMissing("volume group")
	}
	if err := x.sys.need("mkvg", "reducevg", "varyoffvg", "chvg"); err != nil {
		return err
	}
	known, err := x.known(ctx, r)
	if err != nil {
		return err
	}
	if known {
		return fmt.Errorf("volume group %s exists already and was not changed; to use it, add it to the definition (clmgr add volume_group %s) and to its resource group", g.Name, g.Name)
	}
	names, err := x.free(ctx, r, disks)
	if err != nil {
		return fmt.Errorf("create volume group %s: %w", g.Name, err)
	}
	args := []string{"-S"}
	if g.Creation != nil {
		args = slices.Clone(g.Creation)
	}
	if x.sys.hasNewDefaults(ctx, r) {
		if !slices.Contains(args, "-S") && !slices.Contains(args, "-B") {
			args = append(args, "-a") // the original format
		}
		args = append(args, "-k", "n")
	}
	args = append(args, "-n", "-y", g.Name)
	if g.MajorNumber > 0 {
		args = append(args, "-V", strconv.Itoa(g.MajorNumber))
	}
	if o := x.sys.do(ctx, r, "mkvg", "mkvg", append(args, names...)...); o.Err != nil {
		return fmt.Errorf("create volume group %s on %s: %w", g.Name, strings.Join(names, ", "), failed(o))
	}
	if o := x.sys.do(ctx, r, "chvg", "chvg", "-a", "n", "-Q", "n", g.Name); o.Err != nil {
		err = fmt.Errorf("switch off the vary-on of volume group %s at boot: %w", g.Name, failed(o))
	}
	if err == nil {
		x.rememberSizes(ctx, r)
		err = x.off(ctx, r)
	}
	if err != nil {
		return errors.Join(err, x.Destroy(context.WithoutCancel(ctx), r, disks))
	}
	return nil
}

// hasNewDefaults reports whether this is AIX 7.3 or later. There mkvg makes a scalable volume group that allows
// encryption, unless it gets flags which older levels refuse.
func (s *System) hasNewDefaults(ctx context.Context, r executor.Resource) bool {
	version, release := number(strings.TrimSpace(s.ask(ctx, r, "uname", "-v").Output)), number(strings.TrimSpace(s.ask(ctx, r, "uname", "-r").Output))
	return version > 7 || version == 7 && release >= 3
}

// off varies the volume group off, and checks the result.
func (x *VolumeGroups) off(ctx context.Context, r executor.Resource) error {
	if res := x.Stop(ctx, r); res.Status != executor.Stopped {
		return fmt.Errorf("volume group %s could not be varied off: %s", r.Name, res.Detail)
	}
	return nil
}

// ownerLives marks work done while a live node has the disks. No reserve is broken during such work.
type ownerLives struct{}

// Learn imports the volume group, and varies it off.
func (x *VolumeGroups) Learn(ctx context.Context, r executor.Resource) error {
	g := r.VolumeGroup
	if g == nil {
		return errMissing("volume group")
	}
	known, err := x.known(ctx, r)
	if err != nil {
		return err
	}
	if known {
		return fmt.Errorf("this node has another volume group %s already, which was not changed", g.Name)
	}
	copied := *g
	copied.AutoImport = true
	r.VolumeGroup = &copied
	ctx = context.WithValue(ctx, ownerLives{}, true)
	err = x.importGroup(ctx, r)
	x.rememberSizes(ctx, r)
	after := context.WithoutCancel(ctx) // it must not stay varied on
	return errors.Join(err, x.off(after, r))
}

// Forget exports the volume group: nothing on its disks changes.
func (x *VolumeGroups) Forget(ctx context.Context, r executor.Resource) error {
	known, err := x.known(ctx, r)
	if err != nil || !known {
		return err
	}
	if err := x.off(ctx, r); err != nil {
		return err
	}
	if o := x.sys.do(ctx, r, "exportvg", "exportvg", r.VolumeGroup.Name); o.Err != nil {
		return fmt.Errorf("export volume group %s: %w", r.VolumeGroup.Name, failed(o))
	}
	return nil
}

// Destroy removes the disks from the volume group, which disappears with the last one. reducevg refuses a disk that
// holds a logical volume.
func (x *VolumeGroups) Destroy(ctx context.Context, r executor.Resource, disks []string) error {
	g := r.VolumeGroup
	o := x.sys.ask(ctx, r, "lspv")
	var names []string
	for _, p := range parseLspv(o.Output) {
		if p.group == g.Name && slices.Contains(disks, p.pvid) {
			names = append(names, p.disk)
		}
	}
	if o.Err != nil || len(names) == 0 {
		return o.Err
	}
	if x.Probe(ctx, r).Status != executor.Running {
		if o := x.sys.do(ctx, r, "varyonvg", "varyonvg", "-n", g.Name); o.Err != nil {
			return fmt.Errorf("the empty volume group %s was left on %s: %w", g.Name, strings.Join(names, ", "), failed(o))
		}
	}
	if o := x.sys.do(ctx, r, "reducevg", "reducevg", append([]string{g.Name}, names...)...); o.Err != nil {
		return fmt.Errorf("volume group %s was left on %s: %w", g.Name, strings.Join(names, ", "), failed(o))
	}
	return nil
}

// AddDisks extends the volume group. The other nodes learn of it when they take it over (refresh).
func (x *VolumeGroups) AddDisks(ctx context.Context, r executor.Resource, disks []string) error {
	g := r.VolumeGroup
	if g == nil {
		return errMissing("volume group")
	}
	if err := x.sys.need("extendvg"); err != nil {
		return err
	}
	if seen := x.Probe(ctx, r); seen.Status != executor.Running {
		return fmt.Errorf("no disks were added to volume group %s: %s", g.Name, seen.Detail)
	}
	names, err := x.free(ctx, r, disks)
	if err != nil {
		return fmt.Errorf("extend volume group %s: %w", g.Name, err)
	}
	if o := x.sys.do(ctx, r, "extendvg", "extendvg", append([]string{g.Name}, names...)...); o.Err != nil {
		return fmt.Errorf("add disks to volume group %s (%s): %w", g.Name, strings.Join(names, ", "), failed(o))
	}
	return nil
}
