package cspoc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/lvm"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A volume group that no running group has is varied on for the time of a change. Two nodes do not have it at once:
//
//   - The cluster starts it nowhere, because it is in no resource group, or in one that is suspended and held by nobody.
//   - Every other node says that it has it varied off, or is proven dead.
//   - The varyon overrides no mark and no reservation. So of two nodes that have passed these tests together, or if
//     somebody resumes the group meanwhile, LVM refuses the second.

// checkIdle returns an error if the cluster may have the volume group, or may start it.
func checkIdle(view *state.State, c *lvm.VolumeChange) error {
	def, name := view.Definition, c.VolumeGroup
	if def.VolumeGroup(name) != nil && (c.Op == lvm.AddGroup || c.Op == lvm.DeleteGroup) {
		return fmt.Errorf("the definition has a volume group %s", name)
	}
	g := ownerOf(def, name)
	if g == nil {
		return nil
	}
	if slices.ContainsFunc(g.Nodes, func(node string) bool { return view.Instance(g.Name, node).Held }) {
		return fmt.Errorf("group %s is neither online nor offline; see clmgr explain %[1]s", g.Name)
	}
	if now := view.Group(g.Name); now == nil || !now.Suspended {
		return fmt.Errorf("group %s could start meanwhile; first run clmgr suspend resource_group %[1]s", g.Name)
	}
	return nil
}

// othersWith lists the other nodes that know the volume group. It fails if one may have it varied on.
func (st *storage) othersWith(ctx context.Context, view *state.State, name string) (nodes []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, learnLimit)
	defer cancel()
	for _, node := range view.Definition.ServingNodes() {
		if n := view.Node(node); node == st.Name() || n == nil || n.Incarnation == 0 || n.Dead != nil && n.Dead.Kind != state.ProofDisks {
			continue
		}
		list, err := member.Ask[[]lvm.VolumeGroup](ctx, st.Member, node, rpcInventory, struct{}{})
		switch at := slices.IndexFunc(list, func(g lvm.VolumeGroup) bool { return g.Name == name }); {
		case err != nil:
			return nil, fmt.Errorf("node %s does not say whether it uses volume group %s (%s)", node, name, member.PlainCause(err))
		case at >= 0 && list[at].Active:
			return nil, fmt.Errorf("node %s has volume group %s varied on. Run there: varyoffvg %[2]s", node, name)
		case at >= 0:
			nodes = append(nodes, node)
		}
	}
	return nodes, nil
}

// changeUnused changes a volume group that no running group has.
func (st *storage) changeUnused(ctx context.Context, x executor.VolumeManager, c *lvm.VolumeChange) api.RemoteResult {
	st.borrowing.Lock()
	defer st.borrowing.Unlock()
	view := st.View()
	others, err := st.othersWith(ctx, view, c.VolumeGroup)
	if view = st.View(); err == nil {
		err = checkIdle(view, c)
	}
	if err != nil {
		return Refused("%v; nothing was done", err)
	}
	r := (&learnGroup{VolumeGroup: c.VolumeGroup, Disks: c.Disks, Major: c.Major}).resource()
	g := newGroup{executor: st.needs.VolumeGroups, sharer: x, resource: r, disks: c.Disks, ask: st.askToLearn}
	if c.Op == lvm.AddGroup {
		return st.addGroup(ctx, view.Definition, &g, c, others)
	}
	if defined := view.Definition.VolumeGroup(c.VolumeGroup); defined != nil {
		r.VolumeGroup.VolumeGroup = *defined
	}
	r.Definition = view.Definition
	wasOn := g.executor.Probe(ctx, r).Status != executor.Stopped // an administrator has it, and keeps it
	if wasOn && c.Op == lvm.DeleteGroup {
		return Refused("node %s has volume group %s varied on. Run there: varyoffvg %[2]s; nothing was done", st.Name(), r.Name)
	}
	if err = x.Borrow(ctx, r); err == nil {
		err = x.ChangeVolume(ctx, r, c)
	}
	after, cancel := context.WithTimeout(context.WithoutCancel(ctx), learnWait)
	defer cancel()
	var left []lvm.VolumeGroup
	if err == nil && c.Op == lvm.DeleteGroup {
		left, err = x.Inventory(after)
	}
	if !wasOn {
		if res := g.executor.Stop(after, r); res.Status != executor.Stopped {
			return st.storageDone(errors.Join(err, fmt.Errorf("volume group %s is still varied on on node %s: %s", r.Name, st.Name(), res.Detail)), c.String())
		}
	}
	if at := slices.IndexFunc(left, func(v lvm.VolumeGroup) bool { return v.Name == r.Name }); err == nil && at >= 0 {
		return st.deleteGroup(ctx, &g, &left[at], others)
	}
	for _, node := range others {
		if err == nil && !wasOn {
			_, _ = st.askToLearn(ctx, node, learnGroup{VolumeGroup: r.Name, Refresh: true}) // otherwise its next start does it
		}
	}
	return st.storageDone(err, c.String())
}

// addGroup creates a volume group, has the other nodes import it, and leaves it varied off.
func (st *storage) addGroup(ctx context.Context, def *cluster.Definition, g *newGroup, c *lvm.VolumeChange, knowing []string) api.RemoteResult {
	if len(knowing) > 0 {
		return Refused("node %s has a volume group %s already; nothing was done", knowing[0], c.VolumeGroup)
	}
	if err := st.unusedDisks(ctx, def, &cluster.ResourceGroup{Nodes: c.Nodes}, c.Disks); err != nil {
		return Refused("%v", err)
	}
	g.resource.VolumeGroup.Creation = append([]string{}, lvm.Arguments(c.Flags)...)
	g.others = st.livingOthers(c.Nodes)
	return st.storageDone(g.share(ctx), c.String())
}

// deleteGroup makes all nodes forget a volume group that is varied off, and frees its disks if it is empty.
func (st *storage) deleteGroup(ctx context.Context, g *newGroup, v *lvm.VolumeGroup, others []string) api.RemoteResult {
	what := string(lvm.DeleteGroup) + " " + v.Name
	for _, node := range others {
		if _, err := g.ask(ctx, node, learnGroup{VolumeGroup: v.Name, Forget: true}); err != nil {
			return st.storageDone(err, what)
		}
	}
	if len(v.Volumes) == 0 {
		return st.storageDone(g.sharer.Destroy(ctx, g.resource, v.Disks), what)
	}
	res := st.storageDone(g.sharer.Forget(ctx, g.resource), what)
	res.VolumeGroups = []lvm.VolumeGroup{*v}
	return res
}
