package linux

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// The code in lvmsnapshot*.go creates and removes LVM snapshots of a volume group's file systems, for backups. The volume
// group's executor reports what is active and mounted on this node, and coordinates the two: a release of the group
// never waits for a backup, and nothing is changed in a volume group that this node does not hold.

// SnapshotTag marks snapshots taken for a backup, and is also the prefix of their names. Nothing else needs them: an activation
// skips them, and any that is not being read is removed when found.
const SnapshotTag = "holdfast_backup"

const (
	// limit is the timeout for creating or removing a snapshot. It is long, because the kernel flushes the file system
	// first, and a command that is killed midway may leave the volume suspended.
	limit = time.Minute
	// leftLimit is the timeout for removing leftover snapshots, which delays a start or stop of the group.
	leftLimit = 10 * time.Second
	// leastShare sets the minimum snapshot size, a twentieth of the volume. A snapshot absorbs the applications'
	// writes, so a smaller one would soon fill up and waste the backup.
	leastShare = 20
)

// types are the file systems whose snapshots can be mounted alongside the original. Others (btrfs) would confuse the
// two, because both have the same ID.
var types = []string{"ext2", "ext3", "ext4", "xfs"}

// A SnapshotNode is this node, as the executor of volume groups sees it.
type SnapshotNode interface {
	// LVM runs a command of LVM on the volume group, and returns what it printed.
	LVM(ctx context.Context, group string, limit time.Duration, args ...string) (string, error)
	// Active reports whether any part of the volume group is active here.
	Active(group string) (bool, error)
	// Mounted returns a logical volume's mount point and file system type, or empty strings if it is not mounted.
	Mounted(group, volume string) (point, fsType string, err error)
}

// Snapshots manages this node's snapshots. It is safe for concurrent use.
type Snapshots struct {
	Node   SnapshotNode
	Runner *executor.Runner // runs the readers
	Log    *slog.Logger

	busy sync.Map // volume group -> chan struct{}: see Alone

	runDir, path string // for tests; /run and the system's programs by default
}

// A volume is LVM's report on a logical volume.
type volume struct {
	Name   string `json:"lv_name"`
	Path   string `json:"lv_path"`
	Size   string `json:"lv_size"`
	Tags   string `json:"lv_tags"`
	Origin string `json:"origin"`
	Free   string `json:"vg_free"` // of the volume group
	Extent string `json:"vg_extent_size"`
}

func (v volume) ours() bool { return slices.Contains(strings.Split(v.Tags, ","), SnapshotTag) }

// number reads a size in bytes.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // 0 on error, which is too small for anything
	return n
}

// volumes asks LVM about the logical volumes.
func (s *Snapshots) volumes(ctx context.Context, group string) ([]volume, error) {
	out, err := s.Node.LVM(ctx, group, limit, "lvs", "--reportformat", "json", "--units", "b", "--nosuffix", "-o", "lv_name,lv_path,lv_size,lv_tags,origin,vg_free,vg_extent_size", group)
	if err != nil {
		return nil, fmt.Errorf("list the logical volumes of volume group %s: %w", group, err)
	}
	_, text, _ := strings.Cut(out, "{") // warnings may precede it
	var doc struct {
		Report []struct {
			LV []volume `json:"lv"`
		} `json:"report"`
	}
	if err := json.NewDecoder(strings.NewReader("{" + text)).Decode(&doc); err != nil || len(doc.Report) != 1 {
		return nil, fmt.Errorf("list the logical volumes of volume group %s: the output of lvm is not understood: %.200q", group, out)
	}
	return doc.Report[0].LV, nil
}

// Make takes a snapshot of each mounted file system of the volume group. Together they are crash-consistent, unless
// Apart gives the reason why not.
func (s *Snapshots) Make(ctx context.Context, group string) (executor.Snapshot, error) {
	if err := s.End(ctx, group); err != nil { // left by an earlier backup
		return executor.Snapshot{}, err
	}
	all, err := s.volumes(ctx, group)
	if err != nil {
		return executor.Snapshot{}, err
	}
	out, origins, err := s.mounted(group, all)
	if err != nil {
		return out, err
	}
	if len(origins) == 0 {
		return out, fmt.Errorf("no file system of volume group %s is mounted on this node", group)
	}
	sizes, why := sizes(out.FileSystems, origins)
	if why == "" {
		if out.Apart, err = s.makeAll(ctx, group, out.FileSystems, origins, sizes); err != nil {
			why, err = err.Error(), nil
		}
	}
	if why == "" {
		all, err = s.volumes(ctx, group)
	}
	for i := range out.FileSystems {
		if k := slices.IndexFunc(all, func(v volume) bool { return v.Name == SnapshotTag+strconv.Itoa(i) }); k >= 0 {
			out.FileSystems[i].Device = all[k].Path
		} else if why == "" && err == nil {
			why = "LVM does not show the snapshot of " + out.FileSystems[i].MountPoint
		}
	}
	if err = errors.Join(err, ctx.Err()); why == "" && err == nil {
		return out, nil
	}
	out.Live, out.Apart = why, ""
	for i := range out.FileSystems {
		out.FileSystems[i].Device = ""
	}
	return out, errors.Join(err, s.End(context.WithoutCancel(ctx), group))
}

// makeAll takes the snapshots while their origins are paused. If that is impossible, it takes them one by one, and
// returns the reason.
func (s *Snapshots) makeAll(ctx context.Context, group string, mounts []executor.Frozen, origins []volume, sizes []int64) (apart string, err error) {
	each := func() error {
		for i, o := range origins {
			if err := s.makeOne(ctx, group, o.Name, SnapshotTag+strconv.Itoa(i), sizes[i]); err != nil {
				return err
			}
		}
		return nil
	}
	if len(origins) == 1 {
		return "", each()
	}
	var points, devices []string
	for i, o := range origins {
		points, devices = append(points, mounts[i].MountPoint), append(devices, o.Path)
	}
	if s.flush(ctx, points); ctx.Err() != nil {
		return "", ctx.Err()
	}
	p, err := s.pause(group, devices, pauseLimit)
	if err != nil {
		return err.Error(), each()
	}
	err = each()
	if whole := p.end(); whole || err != nil {
		return "", err
	}
	// If a volume was resumed in the middle of lvcreate, its snapshot may not even be consistent in itself.
	if err := s.End(ctx, group); err != nil {
		return "", err
	}
	return "they took longer than the " + pauseLimit.String() + " for which the volumes may be suspended", each()
}

// makeOne takes one snapshot, if the volume group is still active.
func (s *Snapshots) makeOne(ctx context.Context, group, origin, name string, size int64) error {
	defer s.Alone(ctx, group)()
	if active, err := s.Node.Active(group); err != nil || !active || ctx.Err() != nil {
		return errors.Join(fmt.Errorf("volume group %s leaves this node", group), err)
	}
	// Ignore the caller's deadline: the command is quick, and killing it may leave the volume suspended.
	_, err := s.Node.LVM(context.WithoutCancel(ctx), group, limit, "lvcreate", "--yes", "--snapshot", "--addtag", SnapshotTag, "--size", strconv.FormatInt(size, 10)+"b",
		"--name", name, group+"/"+origin)
	if err != nil {
		return fmt.Errorf("LVM made no snapshot of %s/%s: %w", group, origin, err)
	}
	return nil
}

// mounted lists the file systems that are mounted from the volume group, and the logical volume of each.
func (s *Snapshots) mounted(group string, all []volume) (out executor.Snapshot, origins []volume, err error) {
	by := map[string]volume{}
	for _, v := range all {
		point, fsType, err := s.Node.Mounted(group, v.Name)
		switch {
		case err != nil:
			return out, nil, err
		case point != "":
			by[point] = v
			out.FileSystems = append(out.FileSystems, executor.Frozen{MountPoint: point, Type: fsType})
		case v.Origin == "": // an administrator's snapshot only duplicates its origin
			out.Without = append(out.Without, v.Name)
		}
	}
	slices.SortFunc(out.FileSystems, func(a, b executor.Frozen) int { return strings.Compare(a.MountPoint, b.MountPoint) })
	for _, f := range out.FileSystems {
		origins = append(origins, by[f.MountPoint])
	}
	return out, origins, nil
}

// sizes divides the free extents in proportion to the volumes' sizes. A snapshot needs at most its volume's size, plus
// a little for its own tables.
func sizes(frozen []executor.Frozen, origins []volume) (out []int64, why string) {
	free, extent, sum := number(origins[0].Free), max(number(origins[0].Extent), 1), int64(0)
	for i, o := range origins {
		if !slices.Contains(types, frozen[i].Type) {
			return nil, fmt.Sprintf("a snapshot of %s cannot be mounted beside it, because its type is %s", frozen[i].MountPoint, frozen[i].Type)
		}
		sum += number(o.Size)
	}
	for _, o := range origins {
		size := number(o.Size)
		share := int64(float64(free) * float64(size) / float64(max(sum, 1)))
		share = min(share, size+size/100+extent) / extent * extent
		if share < extent || share < size/leastShare {
			return nil, fmt.Sprintf("the volume group has only %d MiB of free extents for snapshots", free>>20)
		}
		out = append(out, share)
	}
	return out, ""
}

// End removes the backup snapshots and stops their readers. A volume group that is not active here is never touched,
// because another node may be changing it. So a release that starts meanwhile waits until End has finished.
func (s *Snapshots) End(ctx context.Context, group string) error {
	defer s.Alone(ctx, group)()
	if err := s.resumeLeft(group); err != nil {
		return err
	}
	active, err := s.Node.Active(group)
	if err != nil || !active || ctx.Err() != nil {
		return errors.Join(err, ctx.Err())
	}
	all, err := s.volumes(ctx, group)
	if err != nil || !slices.ContainsFunc(all, volume.ours) {
		return err
	}
	if err := s.EndReaders(ctx, group); err != nil {
		return err
	}
	return s.remove(ctx, group, all, limit)
}

func (s *Snapshots) remove(ctx context.Context, group string, all []volume, limit time.Duration) error {
	var errs []error
	for _, v := range all {
		if !v.ours() {
			continue
		}
		if _, err := s.Node.LVM(ctx, group, limit, "lvremove", "--yes", group+"/"+v.Name); err != nil {
			errs = append(errs, fmt.Errorf("remove the snapshot %s/%s of a backup: %w", group, v.Name, err))
		}
	}
	return errors.Join(errs...)
}

// EndReaders stops the volume group's backups, which also removes their snapshot mounts.
func (s *Snapshots) EndReaders(ctx context.Context, group string) error {
	return s.Runner.EndCommands(ctx, executor.ReaderOf(group))
}

// RemoveLeft removes a backup's leftover snapshots from an inactive volume group that this node owns. LVM then only has
// to update its metadata. A failure is reported but blocks neither a stop nor a start; the next start or backup tries
// again.
func (s *Snapshots) RemoveLeft(ctx context.Context, group string) {
	ctx, cancel := context.WithTimeout(ctx, leftLimit)
	defer cancel()
	all, err := s.volumes(ctx, group)
	if err == nil {
		err = s.remove(ctx, group, all, leftLimit)
	}
	if err != nil {
		s.Log.Warn("the snapshot of a backup was left in the volume group; the next start or backup removes it", "volume_group", group, "cause", err.Error())
	}
}

// Alone waits until nobody else is taking a snapshot in the volume group or deactivating it, or until the timeout.
// Otherwise lvcreate could reactivate a volume that a release has just deactivated.
func (s *Snapshots) Alone(ctx context.Context, group string) (done func()) {
	turn, _ := s.busy.LoadOrStore(group, make(chan struct{}, 1))
	taken := turn.(chan struct{}) //nolint:forcetypeassert // it has no others
	select {
	case taken <- struct{}{}:
		return func() { <-taken }
	case <-ctx.Done():
		return func() {}
	}
}
