// Package mirrors formats mirrored disks. It checks both nodes, and only then has each prepare its disk.
package mirrors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/verify/collect"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/drbd"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	rpcInspect = "mirror-inspect"
	rpcFormat  = "mirror-format"
	rpcRecord  = "mirror-record"

	inspectLimit = time.Minute
	// The result is offered to the leader for recordLimit, which allows for an election.
	recordLimit, recordPause = 30 * time.Second, 250 * time.Millisecond
	// formatLimit allows for the file system of a large disk.
	formatLimit = 25 * time.Minute
)

// A Formatter prepares this node's disks. *drbd.Mirrors implements it.
type Formatter interface {
	Inspect(ctx context.Context, r executor.Resource, fileSystem string) (drbd.Content, error)
	Format(ctx context.Context, r executor.Resource, t drbd.Task) error
	MetadataFormat() string
}

// Mirrors answers an operator's request, and the other nodes' part in it.
type Mirrors struct {
	m     *member.Member
	disks Formatter // nil if this system has no mirrored disks
	// contentOf reads a disk; tests redirect it to a file.
	contentOf func(path string, lab bool) (ondisk.Content, error)
}

// A question asks one node to inspect or format its disk.
type question struct {
	Name string `json:"name"`
	// Key and Version are what the plan was made for.
	Key     string `json:"key"`
	Version uint64 `json:"version"`
	// Index is how far the asking node knew the log.
	Index uint64    `json:"index"`
	Task  drbd.Task `json:"task"`
}

// A finding is one node's answer to an inspection.
type finding struct {
	drbd.Content
	// Format is that of the metadata that the node's module reads.
	Format string `json:"format"`
	// Refused says why the disk cannot be formatted.
	Refused string `json:"refused,omitempty"`
}

// A record asks the leader to commit the new source. The ID makes it safe to ask again.
type record struct {
	ID     string        `json:"id"`
	By     string        `json:"by"`
	Group  string        `json:"group"`
	Source copies.Source `json:"source"`
}

// New begins to answer the other nodes.
func New(own *member.Member, executors executor.Registry) *Mirrors {
	ms := &Mirrors{m: own, contentOf: repository.ContentOf}
	ms.disks, _ = executors[executor.KindMirroredDisk].(Formatter)
	member.ServeLong(own, rpcInspect, func(ctx context.Context, _ string, q question) (finding, error) {
		found, err := ms.inspect(ctx, q)
		if err != nil {
			found.Refused = err.Error()
		}
		return found, nil
	})
	member.ServeLong(own, rpcFormat, func(ctx context.Context, _ string, q question) (failure string, _ error) {
		r, err := ms.resource(ctx, q)
		if err == nil {
			err = ms.disks.Format(ctx, r, q.Task)
		}
		if err != nil {
			failure = err.Error()
		}
		return failure, nil
	})
	member.Serve(own, rpcRecord, func(ctx context.Context, _ string, q record) (state.Result, error) {
		return own.Commit(ctx, &state.Command{ID: q.ID, By: q.By, Copy: &copies.Command{Group: q.Group, Source: &q.Source}})
	})
	return ms
}

// situationOf finds a mirrored disk whose group no node holds.
func situationOf(view *state.State, name string) (situation, error) {
	d := view.Definition
	if d == nil || d.MirroredDisk(name) == nil {
		var names []string
		for i := 0; d != nil && i < len(d.MirroredDisks); i++ {
			names = append(names, d.MirroredDisks[i].Name)
		}
		return situation{}, api.Errorf(api.CodeNotFound, "the active definition has no mirrored disk %q%s", name, cluster.DidYouMean(name, names))
	}
	s := situation{disk: d.MirroredDisk(name)}
	for i := range d.ResourceGroups {
		if slices.Contains(d.ResourceGroups[i].MirroredDisks, name) {
			s.group = &d.ResourceGroups[i]
		}
	}
	if s.group == nil {
		return s, api.Errorf(api.CodeRefused, "mirrored disk %s is in no group, so its nodes are not known. First: "+
			"clmgr add resource_group NAME ADDRESS=address DEVICE=%s MOUNT_POINT=path", name, s.disk.Device())
	}
	s.copies = view.Group(s.group.Name).Copies
	for _, node := range s.group.Nodes {
		if view.Instance(s.group.Name, node).Held {
			return s, api.Errorf(api.CodeRefused, "node %s holds group %s, or may still hold it. First: clmgr offline resource_group %[2]s", node, s.group.Name)
		}
	}
	return s, nil
}

// resource resolves the disk for this node, unless something has changed since the question was asked.
func (ms *Mirrors) resource(ctx context.Context, q question) (executor.Resource, error) {
	if ms.disks == nil {
		return executor.Resource{}, errors.New("mirrored disks need Linux with DRBD")
	}
	ms.m.Await(ctx, q.Index)
	view := ms.m.View()
	s, err := situationOf(view, q.Name)
	if err != nil {
		return executor.Resource{}, err
	}
	if s.disk.Key() != q.Key || s.version() != q.Version || !s.group.Has(ms.m.Name()) {
		return executor.Resource{}, errors.New("the mirrored disk or its copies have changed in the meantime")
	}
	return replica.MirrorsOf(view.Definition, s.group, ms.m.Name())[0], nil
}

func (ms *Mirrors) inspect(ctx context.Context, q question) (finding, error) {
	r, err := ms.resource(ctx, q)
	if err != nil {
		return finding{}, err
	}
	disk := r.Mirror.Disk
	if owner := otherOwner(ms.m.View().Definition, r.Mirror.MirroredDisk); owner != "" {
		return finding{}, fmt.Errorf("%s is the device of %s under another name", disk, owner)
	}
	content, err := ms.disks.Inspect(ctx, r, q.Task.FileSystem)
	if err != nil {
		return finding{}, err
	}
	switch found, err := ms.contentOf(disk, false); {
	case err != nil:
		return finding{}, err
	case found.Kind == ondisk.Repository:
		return finding{}, fmt.Errorf("%s is %s. If that cluster is gone, erase the first and the last MiB with dd", disk, found.Name)
	}
	if _, atBoot := collect.UsesOf(ctx, disk, r.Mirror.Device()); len(atBoot) > 0 {
		return finding{}, fmt.Errorf("line %d of /etc/fstab mounts %s at boot, past the mirror. Remove that line", atBoot[0].Line, disk)
	}
	return finding{Content: content, Format: ms.disks.MetadataFormat()}, nil
}

// otherOwner names what else in the definition has the mirror's disk on this node.
func otherOwner(d *cluster.Definition, m cluster.MirroredDisk) string {
	owners := map[string]string{} // by device
	for _, x := range d.Repositories {
		owners[x.Device] = "repository " + x.Name
	}
	for _, x := range d.RawDisks {
		owners[x.Device] = "raw_disk " + x.Name
	}
	for i := range d.FileSystems {
		owners[d.FileSystems[i].Device] = "file_system " + d.FileSystems[i].Name
	}
	for _, x := range d.MirroredDisks {
		if x.Name != m.Name {
			owners[x.Disk] = "mirrored_disk " + x.Name
		}
	}
	number := collect.DeviceNumber(m.Disk)
	for device, owner := range owners {
		if local := strings.HasPrefix(device, "/dev/") || strings.Contains(device, "="); local && number != "" && collect.DeviceNumber(device) == number {
			return owner
		}
	}
	return ""
}

// Format answers api.CallFormatMirror.
func (ms *Mirrors) Format(ctx context.Context, who api.Caller, q api.FormatMirror) (api.MirrorFormatting, error) {
	var none api.MirrorFormatting
	if !q.Look && (q.Confirm != q.Name || q.Plan == "") {
		return none, api.Errorf(api.CodeMissing, "formatting erases data, so confirm must repeat the disk's name, and plan must be that of a look")
	}
	view := ms.m.View()
	s, err := situationOf(view, q.Name)
	if err != nil {
		return none, err
	}
	if s.from = q.From; q.From == "" {
		s.fileSystem, s.mountPoint = fileSystemFor(view.Definition, s.group, s.disk)
	} else if !s.group.Has(q.From) {
		return none, api.Errorf(api.CodeRefused, "FROM=%s: the copies of %s are on %s", q.From, q.Name, strings.Join(s.group.Nodes, " and "))
	}
	if ms.m.Leader() == "" {
		return none, api.NotNow("the cluster has no leader")
	}
	ask := question{Name: q.Name, Key: s.disk.Key(), Version: s.version(), Index: view.Index, Task: drbd.Task{FileSystem: s.fileSystem}}
	if s.found, err = ms.inspectBoth(ctx, view, s.group.Nodes, ask); err != nil {
		return none, err
	}
	p, err := s.plan()
	switch {
	case err != nil:
		return none, api.Errorf(api.CodeRefused, "nothing was done: %v", err)
	case q.Look:
		return p.MirrorFormatting, nil
	case q.Plan != p.Plan:
		return none, api.Errorf(api.CodeConflict, "nothing was done, because the disks have changed since the question. Run the command again")
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), formatLimit) // a caller that leaves must not stop it halfway
	defer cancel()
	p.Index, err = ms.carryOut(ctx, who, p, ask)
	return p.MirrorFormatting, err
}

func (ms *Mirrors) inspectBoth(ctx context.Context, view *state.State, nodes []string, q question) (map[string]finding, error) {
	ctx, cancel := context.WithTimeout(ctx, inspectLimit)
	defer cancel()
	all := map[string]finding{}
	var refusals []string
	for _, node := range nodes {
		found := finding{Refused: "it is down, or has not joined the cluster"}
		if n := view.Node(node); n != nil && n.Alive() {
			var err error
			if found, err = member.AskLong[finding](ctx, ms.m, node, rpcInspect, q); err != nil {
				found.Refused = member.PlainCause(err)
			}
		}
		if all[node] = found; found.Refused != "" {
			refusals = append(refusals, "node "+node+": "+strings.ReplaceAll(found.Refused, "\n", "; "))
		}
	}
	if len(refusals) > 0 {
		return nil, api.Errorf(api.CodeRefused, "nothing was done. %s", strings.Join(refusals, "; "))
	}
	return all, nil
}

// carryOut prepares the source first. The peer then sees whether that has changed its own disk, as it would if both were
// one. The log comes last, because the group may start at once.
func (ms *Mirrors) carryOut(ctx context.Context, who api.Caller, p plan, q question) (index uint64, err error) {
	for _, node := range []string{p.Source, p.peer} {
		q.Task = p.tasks[node]
		failure, err := member.AskLong[string](ctx, ms.m, node, rpcFormat, q)
		if err != nil {
			failure = member.PlainCause(err)
		}
		if failure != "" {
			return 0, api.Errorf(api.CodeRefused, "formatting has failed on node %s: %s. Remove the cause, and run the command again", node, failure)
		}
	}
	result, err := ms.record(ctx, record{ID: member.NewID(), By: who.Signature(), Group: p.Group,
		Source: copies.Source{Node: p.Source, Version: q.Version, Formatted: true}})
	if err == nil && result.Refused != "" {
		err = errors.New(result.Refused)
	}
	if err != nil {
		return 0, api.Errorf(api.CodeRefused, "the disks are formatted, but the cluster may not have recorded it: %v. "+
			"If clmgr explain %s shows no current copy: clmgr format mirrored_disk %s FROM=%s", err, p.Group, q.Name, p.Source)
	}
	return result.Index, nil
}

// record has the leader commit the source, and waits until this node knows it.
func (ms *Mirrors) record(ctx context.Context, q record) (state.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, recordLimit)
	defer cancel()
	for {
		_, result, err := member.AskLeader[state.Result](ctx, ms.m, rpcRecord, q)
		if err == nil {
			ms.m.Await(ctx, result.Index)
		}
		if err == nil || sleep.For(ctx, recordPause) != nil {
			return result, err
		}
	}
}
