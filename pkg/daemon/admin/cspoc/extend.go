package cspoc

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// File systems are extended online, on the node that has them mounted (clmgr extend file_system), and new ones are
// created in active volume groups (clmgr add file_system VOLUME_GROUP=...).
//
// As always, only the node that holds the group writes to its disks. The operation is a job on the group, like a change
// of its resources. It starts only when the group is online here under the newest generation and is otherwise idle. A
// release aborts the job, and starts once the job's commands have exited (or never, if they cannot be killed: the
// release has then failed, and the node's rule for that case applies). So none of the commands writes to a disk after
// the node has reported the group as released. A node that loses its lease meanwhile is reset with the commands still
// running, as with any other work.

// The calls between agents.
const (
	rpcExtend  = "extend-storage"
	rpcStorage = "change-storage"
)

// extendPause is the delay before retrying a busy group.
const extendPause = 500 * time.Millisecond

// A storageAsk is sent to the node that holds the group. One of Storage, Make and Destroy is set.
type storageAsk struct {
	ID      string             `json:"id"`
	Who     api.Caller         `json:"who"`
	Timeout int                `json:"timeout"` // seconds
	Storage *api.StorageChange `json:"storage,omitempty"`
	Make    *api.NewFileSystem `json:"make,omitempty"`
	Destroy *api.OldFileSystem `json:"destroy,omitempty"`
}

func (q *storageAsk) request() *api.RemoteRequest {
	return &api.RemoteRequest{Storage: q.Storage, Make: q.Make, Destroy: q.Destroy, Timeout: q.Timeout}
}

// where finds the resource group whose node performs the operation.
func (q *storageAsk) where(def *cluster.Definition) (*cluster.ResourceGroup, error) {
	switch {
	case q.Make != nil && len(q.Make.Disks) > 0:
		return groupForNew(def, q.Make)
	case q.Make != nil:
		return groupOfVolumes(def, q.Make.VolumeGroup)
	case q.Destroy != nil:
		return groupOfVolumes(def, q.Destroy.VolumeGroup)
	case q.Storage.VolumeGroup != "":
		return groupOfVolumes(def, q.Storage.VolumeGroup)
	}
	_, g, err := fileSystemToExtend(def, q.Storage.FileSystem)
	return g, err
}

// fileSystemToExtend finds the file system and its resource group, or says why it cannot be extended.
func fileSystemToExtend(def *cluster.Definition, name string) (*cluster.FileSystem, *cluster.ResourceGroup, error) {
	var f *cluster.FileSystem
	for i := range def.FileSystems {
		if x := &def.FileSystems[i]; x.Name == name || f == nil && x.MountPoint == name {
			f = x
		}
	}
	if f == nil {
		return nil, nil, api.Errorf(api.CodeNotFound, "there is no file system %s in the definition (one that a group has by FILESYSTEM=ALL is extended on the node that has "+
			"it, with the system's own commands); nothing was done", api.Printable(name))
	}
	for i := range def.ResourceGroups {
		if g := &def.ResourceGroups[i]; slices.Contains(g.FileSystems, f.Name) {
			return f, g, nil
		}
	}
	return nil, nil, api.Errorf(api.CodeRefused, "file system %s belongs to no resource group, so the cluster does not know which node may write to it; nothing was done", f.Name)
}

// groupForNew finds the resource group that is to get a new volume group.
func groupForNew(def *cluster.Definition, n *api.NewFileSystem) (*cluster.ResourceGroup, error) {
	if def.VolumeGroup(n.VolumeGroup) != nil {
		return nil, api.Errorf(api.CodeRefused, "there is a volume group %s in the definition: a file system is made in it without PHYSICAL_VOLUMES; nothing was done", n.VolumeGroup)
	}
	if g := def.Group(n.Group); g != nil {
		return g, nil
	}
	return nil, api.Errorf(api.CodeNotFound, "there is no resource group %s; nothing was done", api.Printable(n.Group))
}

// groupOfVolumes finds the resource group of a volume group.
func groupOfVolumes(def *cluster.Definition, volumes string) (*cluster.ResourceGroup, error) {
	if def.VolumeGroup(volumes) == nil {
		return nil, api.Errorf(api.CodeNotFound, "there is no volume group %s in the definition; nothing was done", api.Printable(volumes))
	}
	for i := range def.ResourceGroups {
		if g := &def.ResourceGroups[i]; slices.Contains(g.VolumeGroups, volumes) {
			return g, nil
		}
	}
	return nil, api.Errorf(api.CodeRefused, "volume group %s belongs to no resource group, so the cluster does not know which node may write to it; nothing was done", volumes)
}

// planStorage finds the node that has the file system, or the volume group for a new one.
func (ops *Operations) planStorage(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	q := storageAsk{ID: r.ID, Who: who, Timeout: r.Timeout, Storage: r.Storage, Make: r.Make, Destroy: r.Destroy}
	g, err := q.where(def)
	if err != nil {
		return "", nil, nil, err
	}
	method := rpcStorage
	if r.Storage != nil && r.Storage.FileSystem != "" {
		method = rpcExtend
	}
	node := ops.holder(g.Name)
	if node == "" {
		return "", nil, nil, api.Errorf(api.CodeRefused, "group %s is online nowhere, and this is done on the node where it is (clmgr online resource_group %s); "+
			"nothing was done", g.Name, g.Name)
	}
	if len(r.Nodes) > 0 && !slices.Equal(r.Nodes, []string{node}) {
		return "", nil, nil, api.Errorf(api.CodeRefused, "group %s is online on node %s, and this is done there; nothing was done", g.Name, node)
	}
	return r.Record(), []string{node}, func(ctx context.Context, op *remoteOp) {
		ops.onEach(op, []string{node}, func(node string) {
			op.set(node, func(res *api.RemoteResult) { res.State = api.RemoteRunning })
			ops.awaitRun(ctx, op, node, method, q)
		})
	}, nil
}

// serveStorage extends or creates a file system on this node, once per ID.
func (ops *Operations) serveStorage(ctx context.Context, from string, q storageAsk) (commandAnswer, error) {
	if q.ID == "" || q.Storage == nil && q.Make == nil && q.Destroy == nil {
		return commandAnswer{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	return ops.runOnce(ctx, from, q.Who, q.ID, q, func() api.RemoteResult {
		return ops.checkedHere(q.Who, q.request(), func(ctx context.Context) api.RemoteResult { return ops.storage(ctx, &q) })
	})
}

// checkedHere checks and runs a change of storage on this node, and records it.
func (ops *Operations) checkedHere(who api.Caller, q *api.RemoteRequest, do func(context.Context) api.RemoteResult) api.RemoteResult {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ops.ctx, time.Duration(max(q.Timeout, 1))*time.Second)
	defer cancel()
	r := api.RemoteResult{State: api.RemoteRefused, Exit: -1}
	if err := q.Check(); err != nil {
		r.Detail = err.Error()
	} else if !who.Role.Allows(api.RoleAdmin) {
		r.Detail = who.String() + " does not have the role " + string(api.RoleAdmin)
	} else {
		r = do(ctx)
	}
	ops.auditRemote(who, q.Record(), string(r.State), r.Detail, time.Since(began))
	return r
}

// storage performs this node's share of changes to disks, volume groups and file systems.
type storage struct {
	*member.Member
	needs *Needs
	// borrowing is held during a change of a volume group that no running group has.
	borrowing sync.Mutex
}

func newStorage(own *member.Member, needs *Needs) *storage {
	m := &storage{Member: own, needs: needs}
	member.Serve(own, rpcInventory, m.serveInventory)
	member.Serve(own, rpcDisks, m.serveDisks)
	return m
}

// Refused returns the result for a node that refuses to act.
func Refused(format string, args ...any) api.RemoteResult {
	return api.RemoteResult{State: api.RemoteRefused, Exit: -1, Detail: fmt.Sprintf(format, args...)}
}

// change performs the requested operation on the disks of a group that is online here. It waits while the group is
// busy.
func (st *storage) change(ctx context.Context, q *storageAsk) api.RemoteResult {
	for {
		def := st.View().Definition
		if def == nil {
			return Refused("this node has not received the definition yet")
		}
		g, err := q.where(def)
		if err != nil {
			return Refused("%v", err)
		}
		j := groups.SideJob{Group: g.Name, Until: ctx}
		st.describeWork(def, q, &j)
		if r := st.needs.Groups.Beside(j); r.State != api.RemoteWaiting {
			return r
		}
		if sleep.For(ctx, extendPause) != nil {
			return Refused("group %s was busy the whole time; nothing was done", g.Name)
		}
	}
}

// describeWork sets the job's action and resource.
func (st *storage) describeWork(def *cluster.Definition, q *storageAsk, j *groups.SideJob) {
	volumes := func(name string) func(executor.Resource) bool {
		return func(r executor.Resource) bool { return r.VolumeGroup != nil && r.Name == name }
	}
	switch {
	case q.Make != nil:
		j.Is, j.Work = volumes(q.Make.VolumeGroup), st.makeFileSystem(def, q.Make)
		if len(q.Make.Disks) > 0 {
			name := q.Make.VolumeGroup
			j.Fresh = &executor.Resource{Kind: executor.KindVolumeGroup, Name: name, Group: j.Group,
				VolumeGroup: &executor.VolumeGroup{Name: name, Mode: cluster.VolumeGroupExclusive}}
		}
	case q.Destroy != nil:
		j.Is, j.Work = volumes(q.Destroy.VolumeGroup), st.destroyFileSystem(def, q.Destroy)
	case q.Storage.VolumeGroup != "":
		j.Is, j.Work = volumes(q.Storage.VolumeGroup), st.addDisks(def, q.Storage)
	default:
		f, _, _ := fileSystemToExtend(def, q.Storage.FileSystem) // q.where has already found it
		j.Is = func(r executor.Resource) bool { return r.FileSystem != nil && r.Name == f.Name }
		j.Work = st.extendFileSystem(q.Storage)
	}
}

func (st *storage) extendFileSystem(c *api.StorageChange) groups.SideWork {
	return func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult {
		e, ok := x.(executor.Extender)
		if !ok {
			return Refused("file systems cannot be extended by this daemon")
		}
		size, err := e.Extend(ctx, r, executor.Growth{Bytes: c.Bytes, More: c.More})
		res := st.storageDone(err, "a file system is to be extended", "file_system", r.Name, "before", size.Before, "after", size.After)
		res.Storage = &api.StorageSize{Before: size.Before, After: size.After}
		return res
	}
}

// storageDone logs and returns the result of a storage operation.
func (st *storage) storageDone(err error, what string, about ...any) api.RemoteResult {
	if err != nil {
		st.Log().Warn(what+": failed", append(about, "error", err)...)
		return api.RemoteResult{State: api.RemoteFailed, Exit: -1, Detail: err.Error()}
	}
	st.Log().Info(what+": done", about...)
	return api.RemoteResult{State: api.RemoteDone}
}

const noMaker = "volume groups cannot be changed by this daemon"

func (st *storage) makeFileSystem(def *cluster.Definition, n *api.NewFileSystem) groups.SideWork {
	return func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult {
		k, ok := x.(executor.Maker)
		if !ok {
			return Refused(noMaker)
		}
		if what := volumeBelongsTo(def, n.VolumeGroup, n.Name); what != "" { // an unfinished volume that was added to the definition by hand
			return Refused("the logical volume %s/%s is %s: nothing was done", n.VolumeGroup, n.Name, what)
		}
		if err := st.unusedDisks(ctx, def, def.Group(r.Group), n.Disks); err != nil {
			return Refused("%v", err)
		}
		r.Definition = def
		wanted := executor.NewFileSystem{Name: n.Name, Bytes: n.Bytes, Type: n.Type, MountPoint: n.MountPoint, Disks: n.Disks}
		device, err := "", error(nil)
		if _, shared := x.(executor.Sharer); shared && len(n.Disks) > 0 {
			device, err = st.makeWithGroup(ctx, def, x, r, wanted)
		} else {
			device, err = k.Make(ctx, r, wanted)
		}
		res := st.storageDone(err, "a file system is to be made", "logical_volume", n.Name, "volume_group", r.Name, "bytes", n.Bytes, "new_disks", n.Disks)
		res.Device = device
		return res
	}
}

func (st *storage) destroyFileSystem(def *cluster.Definition, o *api.OldFileSystem) groups.SideWork {
	return func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult {
		k, ok := x.(executor.Maker)
		if !ok {
			return Refused(noMaker)
		}
		if o.Look {
			if err := k.Unmake(ctx, r, o.Name, o.MountPoint, true); err != nil {
				return Refused("%v", err)
			}
			return api.RemoteResult{State: api.RemoteDone}
		}
		if what := volumeBelongsTo(def, o.VolumeGroup, o.Name); what != "" {
			return Refused("the logical volume %s/%s is %s: it is not removed", o.VolumeGroup, o.Name, what)
		}
		return st.storageDone(k.Unmake(ctx, r, o.Name, o.MountPoint, false), "a file system is to be removed", "logical_volume", o.Name, "volume_group", r.Name)
	}
}

func (st *storage) addDisks(def *cluster.Definition, c *api.StorageChange) groups.SideWork {
	return func(ctx context.Context, x executor.Executor, r executor.Resource) api.RemoteResult {
		k, ok := x.(executor.Maker)
		if !ok {
			return Refused(noMaker)
		}
		if err := st.unusedDisks(ctx, def, def.Group(r.Group), c.Disks); err != nil {
			return Refused("%v", err)
		}
		return st.storageDone(k.AddDisks(ctx, r, c.Disks), "a volume group is to get disks", "volume_group", r.Name, "disks", c.Disks)
	}
}
