package backup

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A volume group is backed up on the node that holds it. On Linux the daemon takes a snapshot, which the backup process
// mounts and reads. On AIX that process runs savevg. The group may leave the node at any moment; the volume group
// executor then kills the process through its scope.

// volumeHomes returns the nodes that hold a job's volume groups.
func volumeHomes(view *state.State, j *cluster.Backup) map[string]string {
	home := map[string]string{}
	for i := range view.Definition.ResourceGroups {
		g := &view.Definition.ResourceGroups[i]
		for _, name := range g.VolumeGroups {
			for _, node := range g.Nodes {
				if slices.Contains(j.VolumeGroups, name) && has(view, g.Name, node) {
					home[name] = node
				}
			}
		}
	}
	return home
}

// awaitTurn waits until no other backup has a snapshot of the job's volume group.
func (b *Backups) awaitTurn(ctx context.Context, job *cluster.Backup) (leave func(), err error) {
	if len(job.VolumeGroups) == 0 || b.needs.Snapshots == nil {
		return func() {}, nil
	}
	turn, _ := b.reading.LoadOrStore(job.VolumeGroups[0], make(chan struct{}, 1))
	taken := turn.(chan struct{}) //nolint:forcetypeassert // it has no others
	select {
	case taken <- struct{}{}:
		return func() { <-taken }, nil
	case <-ctx.Done():
		return func() {}, context.Cause(ctx)
	}
}

// freeze takes the snapshot that the order reads, if the order is for a volume group. thaw removes the snapshot. told
// is a remark for the administrator if the backup succeeds.
func (b *Backups) freeze(ctx context.Context, job *cluster.Backup, o *order) (told string, thaw func(), err error) {
	thaw = func() {}
	if len(job.VolumeGroups) == 0 {
		return "", thaw, nil
	}
	name := job.VolumeGroups[0] // this try's volume group
	o.Volumes = &orders.Volumes{Group: name, Save: b.needs.Snapshots == nil}
	if o.Volumes.Save {
		return "", thaw, nil
	}
	thaw = func() { b.removeSnapshot(context.WithoutCancel(ctx), name) }
	if o.Volumes.Snapshot, err = b.needs.Snapshots.Snapshot(ctx, volumeGroup(name)); err != nil {
		return "", thaw, err
	}
	var notes []string
	if why := o.Volumes.Live; why != "" {
		notes = append(notes, "the mounted files were read without a snapshot, because "+why)
	}
	if why := o.Volumes.Apart; why != "" {
		notes = append(notes, "the snapshots are of different moments, because "+why)
	}
	if raw := o.Volumes.Without; len(raw) > 0 {
		notes = append(notes, "The image is without logical volumes that have no mounted file system: "+strings.Join(raw, ", "))
	}
	return strings.Join(notes, ". "), thaw, nil
}

func volumeGroup(name string) executor.Resource {
	return executor.Resource{Kind: executor.KindVolumeGroup, Name: name, VolumeGroup: &executor.VolumeGroup{Name: name}}
}

// removeSnapshot removes a backup's snapshot, if the volume group is still on this node.
func (b *Backups) removeSnapshot(ctx context.Context, name string) {
	if b.needs.Snapshots == nil || name == "" {
		return
	}
	if err := b.needs.Snapshots.EndSnapshot(ctx, volumeGroup(name)); err != nil {
		b.Log().Warn("the snapshot of a backup is left; the next backup or start of the volume group removes it", "volume_group", name, "cause", err.Error())
	}
}
