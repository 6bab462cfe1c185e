package cspoc

import (
	"context"
	"errors"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/resources"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// AIX's volume groups are listed and changed without a definition of their parts. While a volume group's resource group
// is online, a change is a job on that group (extend.go). Otherwise one node borrows the volume group (borrow.go).

const (
	rpcInventory = "list-volumes"
	rpcVolume    = "change-volume"
)

var errNotAIX = errors.New("this works only on AIX")

// A volumeAsk is sent to the node that makes the change.
type volumeAsk struct {
	ID      string           `json:"id"`
	Who     api.Caller       `json:"who"`
	Timeout int              `json:"timeout"` // seconds
	Change  lvm.VolumeChange `json:"change"`
	Index   uint64           `json:"index"` // of the asking node's log
}

func (ops *Operations) planInventory(def *cluster.Definition, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nodes := among(def.ServingNodes(), r.Nodes)
	return r.Record(), nodes, func(ctx context.Context, op *remoteOp) {
		ops.onEach(op, nodes, func(node string) {
			limit := disksLimit
			if ops.dead(node) {
				limit = deadLimit
			}
			list, err := callNode[[]lvm.VolumeGroup](ctx, ops, node, rpcInventory, struct{}{}, limit)
			op.set(node, func(res *api.RemoteResult) {
				if res.State, res.Exit, res.VolumeGroups = api.RemoteDone, 0, list; err != nil {
					notAsked(res, err)
				}
			})
		})
	}, nil
}

func (st *storage) serveInventory(ctx context.Context, _ string, _ struct{}) ([]lvm.VolumeGroup, error) {
	x, ok := st.needs.VolumeGroups.(executor.VolumeManager)
	if !ok {
		return nil, errNotAIX
	}
	return x.Inventory(ctx)
}

// ownerOf returns the resource group of a volume group, or nil.
func ownerOf(def *cluster.Definition, volumes string) *cluster.ResourceGroup {
	g, _ := groupOfVolumes(def, volumes)
	return g
}

// planVolume chooses the node that has the volume group, or else the one that the request names.
func (ops *Operations) planVolume(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nodes := r.Nodes
	if g := ownerOf(def, r.Volume.VolumeGroup); g != nil && ops.holder(g.Name) != "" {
		nodes = []string{ops.holder(g.Name)}
	}
	if len(nodes) != 1 {
		return "", nil, nil, api.Errorf(api.CodeMissing, "volume group %s is in use nowhere, so the request must name one node; nothing was done", r.Volume.VolumeGroup)
	}
	q := volumeAsk{ID: r.ID, Who: who, Timeout: r.Timeout, Change: *r.Volume, Index: ops.View().Index}
	return r.Record(), nodes, func(ctx context.Context, op *remoteOp) {
		ops.onEach(op, nodes, func(node string) {
			op.set(node, func(res *api.RemoteResult) { res.State = api.RemoteRunning })
			ops.awaitRun(ctx, op, node, rpcVolume, q)
		})
	}, nil
}

// serveVolume makes the change on this node, once per ID.
func (ops *Operations) serveVolume(st *storage) func(context.Context, string, volumeAsk) (commandAnswer, error) {
	return func(ctx context.Context, from string, q volumeAsk) (commandAnswer, error) {
		if q.ID == "" {
			return commandAnswer{}, errUnreadable
		}
		q.Who = ops.caller(q.Who, from)
		return ops.runOnce(ctx, from, q.Who, q.ID, q, func() api.RemoteResult {
			return ops.checkedHere(q.Who, &api.RemoteRequest{Volume: &q.Change, Timeout: q.Timeout}, func(ctx context.Context) api.RemoteResult {
				st.awaitLog(ctx, q.Index)
				return st.changeVolume(ctx, &q.Change)
			})
		})
	}
}

// changeVolume waits while the resource group is busy.
func (st *storage) changeVolume(ctx context.Context, c *lvm.VolumeChange) api.RemoteResult {
	x, ok := st.needs.VolumeGroups.(executor.VolumeManager)
	if !ok {
		return Refused("%v", errNotAIX)
	}
	for {
		view := st.View()
		if view.Definition == nil {
			return Refused("this node has not received the definition yet")
		}
		if what := volumeBelongsTo(view.Definition, c.VolumeGroup, c.Name); what != "" && c.Op != lvm.ExtendFileSystem && c.Op != lvm.AddPool && c.Op != lvm.DeletePool {
			return Refused("the logical volume %s is %s; nothing was done", c.Name, what)
		}
		g := ownerOf(view.Definition, c.VolumeGroup)
		if g == nil || !view.Instance(g.Name, st.Name()).Held || c.Op == lvm.AddGroup || c.Op == lvm.DeleteGroup {
			return st.changeUnused(ctx, x, c)
		}
		if r := st.needs.Groups.Beside(st.volumeJob(ctx, view, g, x, c)); r.State != api.RemoteWaiting {
			return r
		}
		if sleep.For(ctx, extendPause) != nil {
			return Refused("group %s was busy the whole time; nothing was done", g.Name)
		}
	}
}

// volumeJob also mounts a new file system, if the group has all of them.
func (st *storage) volumeJob(ctx context.Context, view *state.State, g *cluster.ResourceGroup, x executor.VolumeManager, c *lvm.VolumeChange) groups.SideJob {
	list, _ := resources.VolumeGroupsOf(view.Definition, g) // the group runs, so it resolves
	volumes := list[slices.Index(g.VolumeGroups, c.VolumeGroup)]
	volumes.Definition = view.Definition
	kind := executor.KindVolumeGroup
	if g.AllFileSystems && c.Op == lvm.AddFileSystem {
		kind = executor.KindAllFileSystems
	}
	return groups.SideJob{Group: g.Name, Until: ctx,
		Is: func(r executor.Resource) bool { return r.Kind == kind && r.Name == c.VolumeGroup },
		Work: func(ctx context.Context, own executor.Executor, r executor.Resource) api.RemoteResult {
			err := x.ChangeVolume(ctx, volumes, c)
			if err == nil && r.All != nil {
				if res := own.Start(ctx, r); res.Err != nil {
					err = errors.New("it was created, but could not be mounted: " + res.Detail)
				}
			}
			return st.storageDone(err, c.String())
		}}
}

// awaitLog gives this node a moment to learn what the asking node knows, because the client has just changed the log.
func (st *storage) awaitLog(ctx context.Context, index uint64) {
	ctx, cancel := context.WithTimeout(ctx, disksLimit)
	defer cancel()
	st.Await(ctx, index)
}
