package cspoc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/quorum/peer"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// On AIX, each node of a resource group must import a new volume group before it can take it over. An import varies the
// volume group on briefly.
//
// No two nodes have it varied on at once: the creating node varies it off before it asks any other node; the others are
// asked one at a time; each varies it off again before it answers; and it is varied on for use only after all have
// answered. If a node does not answer, it may still be importing, so the volume group is not used: it is in no
// definition, and stays varied off here. A node imports only volume groups that are absent from its own definition, and
// spends at most learnLimit on it; the requesting node waits longer than that.

const (
	learnLimit = 60 * time.Second
	learnWait  = learnLimit + 15*time.Second
)

// learnGroup asks a node to import a volume group that another node has created, or to forget it.
type learnGroup struct {
	Group       string   `json:"group"` // the resource group
	VolumeGroup string   `json:"volume_group"`
	Disks       []string `json:"disks"`
	Forget      bool     `json:"forget,omitempty"`
	Major       int      `json:"major,omitempty"`
	// Refresh only reads the changes of a volume group that the node knows.
	Refresh bool   `json:"refresh,omitempty"`
	Index   uint64 `json:"index,omitempty"` // of the asking node's log
}

type learnAnswer struct {
	Error string `json:"error,omitempty"` // empty on success
	On    bool   `json:"on,omitempty"`    // it may be varied on there
}

func (q *learnGroup) resource() executor.Resource {
	return executor.Resource{Kind: executor.KindVolumeGroup, Name: q.VolumeGroup, Group: q.Group, VolumeGroup: &executor.VolumeGroup{
		Name: q.VolumeGroup, PhysicalVolumes: q.Disks, MajorNumber: q.Major, Mode: cluster.VolumeGroupExclusive}}
}

// learnGroup handles the request on the importing node.
func (st *storage) learnGroup(ctx context.Context, q *learnGroup) learnAnswer {
	ctx, cancel := context.WithTimeout(ctx, learnLimit)
	defer cancel()
	st.awaitLog(ctx, q.Index)
	r := q.resource()
	k, ok := st.needs.VolumeGroups.(executor.Sharer)
	def := st.View().Definition
	switch x, manages := k.(executor.VolumeManager); {
	case manages && q.Refresh:
		x.Refresh(ctx, r)
		return learnAnswer{}
	case !ok:
		return learnAnswer{Error: "this system has to learn of no volume group"}
	case def == nil || def.VolumeGroup(q.VolumeGroup) != nil:
		return learnAnswer{Error: fmt.Sprintf("the definition has a volume group %s: it is not touched", q.VolumeGroup)}
	}
	err := st.needs.Worker.Blocked(r)
	switch {
	case err != nil:
	case q.Forget:
		err = k.Forget(ctx, r)
	default:
		err = k.Learn(ctx, r)
	}
	st.Log().Info("a volume group that another node has made is imported or forgotten", "volume_group", q.VolumeGroup, "forget", q.Forget, "error", err)
	if err != nil {
		after, cancel := context.WithTimeout(context.WithoutCancel(ctx), learnWait-learnLimit)
		defer cancel()
		status, _ := st.needs.Worker.Probe(after, r)
		return learnAnswer{Error: err.Error(), On: status != executor.Stopped}
	}
	return learnAnswer{}
}

// A newGroup is a volume group to be created, with the nodes that must import it.
type newGroup struct {
	executor executor.Executor
	sharer   executor.Sharer
	resource executor.Resource
	disks    []string
	others   []string // the nodes other than this one
	// ask tells a node to import or forget the volume group. off is true if it is certainly not varied on there.
	ask func(ctx context.Context, node string, q learnGroup) (off bool, err error)

	know []string
}

// share creates the volume group, and has the other nodes import it. It is varied off everywhere then.
func (g *newGroup) share(ctx context.Context) error {
	r := g.resource
	if err := g.sharer.Create(ctx, r, g.disks); err != nil {
		return err
	}
	for _, node := range g.others {
		off, err := g.ask(ctx, node, learnGroup{Group: r.Group, VolumeGroup: r.Name, Disks: g.disks, Major: r.VolumeGroup.MajorNumber})
		switch {
		case err != nil && off:
			return errors.Join(err, g.undo(ctx))
		case err != nil:
			return fmt.Errorf("%w; node %s may have volume group %s varied on, so it is not used: see there (lsvg -o), vary it off, and remove it here (varyonvg %s; reducevg %s hdiskN)",
				err, node, r.Name, r.Name, r.Name)
		}
		g.know = append(g.know, node)
	}
	return nil
}

// make shares the volume group, and leaves it varied on here.
func (g *newGroup) make(ctx context.Context) error {
	r := g.resource
	if err := g.share(ctx); err != nil {
		return err
	}
	if res := g.executor.Start(ctx, r); res.Status != executor.Running {
		return errors.Join(fmt.Errorf("use the new volume group %s: %s", r.Name, res.Detail), g.undo(ctx))
	}
	return nil
}

// undo reverses make. The volume group must still be empty.
func (g *newGroup) undo(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), learnWait)
	defer cancel()
	r := g.resource
	if res := g.executor.Stop(ctx, r); res.Status != executor.Stopped {
		return fmt.Errorf("the new volume group %s is left: %s", r.Name, res.Detail)
	}
	var errs []error
	for _, node := range g.know {
		_, err := g.ask(ctx, node, learnGroup{Group: r.Group, VolumeGroup: r.Name, Disks: g.disks, Forget: true})
		errs = append(errs, err)
	}
	return errors.Join(append(errs, g.sharer.Destroy(ctx, r, g.disks))...)
}

// makeWithGroup creates a file system in a new volume group.
func (st *storage) makeWithGroup(ctx context.Context, def *cluster.Definition, x executor.Executor, r executor.Resource, n executor.NewFileSystem) (string, error) {
	k, ok := x.(executor.Maker)
	s, shared := x.(executor.Sharer)
	if !ok || !shared {
		return "", errors.New(noMaker)
	}
	volumes := *r.VolumeGroup
	volumes.PhysicalVolumes = n.Disks
	r.VolumeGroup = &volumes
	g := newGroup{executor: x, sharer: s, resource: r, disks: n.Disks, ask: st.askToLearn, others: st.livingOthers(def.Group(r.Group).Nodes)}
	if err := g.make(ctx); err != nil {
		return "", err
	}
	n.Disks = nil
	device, err := k.Make(ctx, r, n)
	if err != nil {
		return "", errors.Join(err, g.undo(ctx))
	}
	return device, nil
}

// livingOthers leaves out this node and the dead, which import a volume group at a takeover (vg_auto_import).
func (st *storage) livingOthers(nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		n := st.View().Node(node)
		return node == st.Name() || n != nil && n.Dead != nil
	})
}

// askToLearn sends the request to one node. off is true if the volume group is certainly not varied on there.
func (st *storage) askToLearn(ctx context.Context, node string, q learnGroup) (off bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, learnWait)
	defer cancel()
	var a learnAnswer
	q.Index = st.View().Index
	if a, err = member.Ask[learnAnswer](ctx, st.Member, node, rpcDisks, disksRequest{Learn: &q}); err != nil {
		remote := (*peer.RemoteError)(nil) // the request was not understood, or did not arrive
		return errors.As(err, &remote) || errors.Is(err, peer.ErrUnreachable) || errors.Is(err, peer.ErrUnknownMethod), err
	}
	if a.Error != "" {
		return !a.On, fmt.Errorf("node %s: %s", node, a.Error)
	}
	return true, nil
}

// ownDisks lists the disks of this node.
func (st *storage) ownDisks(ctx context.Context) ([]executor.Disk, error) {
	k, ok := st.needs.VolumeGroups.(executor.DiskLister)
	if !ok {
		return nil, errors.New("this daemon cannot list disks")
	}
	list, err := k.Disks(ctx)
	slices.SortStableFunc(list, func(a, b executor.Disk) int { return strings.Compare(a.Path, b.Path) })
	return list, err
}
