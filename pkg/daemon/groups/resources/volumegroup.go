package resources

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// An LVM volume group carries the system id of the host that had it last. Before a start takes over one with another
// node's id, it asks that node whether the volume group is still active there, activated by hand without the log's
// knowledge.
//
// This is not fencing, and safety does not depend on it: the log has already decided, after a release or a proof, that
// this node may start. It only catches what an administrator has done outside the cluster while both nodes are alive.

// methodHolds asks a node about a volume group.
const methodHolds = "holds-volume-group"

// holdsLimit is how long the other node may take to answer. It allows for two LVM queries on slow disks.
const holdsLimit = 10 * time.Second

type holdsRequest struct {
	Group       string `json:"group"` // the resource group
	VolumeGroup string `json:"volume_group"`
}

type holdsAnswer struct {
	Status executor.Status `json:"status"`
	Detail string          `json:"detail"`
}

func (wk *Worker) serveHolds(ctx context.Context, _ string, q holdsRequest) (holdsAnswer, error) {
	if q.VolumeGroup == "" {
		return holdsAnswer{}, errors.New("cannot read which volume group is meant")
	}
	res := wk.Step(ctx, executor.Resource{Kind: executor.KindVolumeGroup, Name: q.VolumeGroup, Group: q.Group,
		VolumeGroup: &executor.VolumeGroup{Name: q.VolumeGroup}}, JobProbe)
	return holdsAnswer{Status: res.Status, Detail: SentenceOf(res)}, nil
}

// MayTakeVolumeGroup returns an error if a volume group with another host's system id must not be taken over.
func (wk *Worker) MayTakeVolumeGroup(ctx context.Context, r executor.Resource, systemID string) error {
	view := wk.View()
	if view.Definition == nil {
		return errors.New("this node does not belong to a cluster")
	}
	owner := view.Definition.NodeBySystemID(systemID)
	if owner == nil {
		return fmt.Errorf("volume group %s belongs to the host with the system id %s, which is not a node of this cluster. Deactivate it there, "+
			"and give it to node %s by hand: vgchange --config 'local/extra_system_ids=[\"%s\"]' --systemid ID %s, with the ID that lvm systemid shows here",
			r.Name, systemID, wk.Name(), systemID, r.Name)
	}
	if n := view.Node(owner.Name); owner.Name == wk.Name() || n != nil && n.Dead != nil {
		return nil // the owner was this node under an older name, or is proven gone
	}
	ctx, cancel := iostall.WithTimeout(ctx, holdsLimit)
	defer cancel()
	answer, err := member.Ask[holdsAnswer](ctx, wk.Member, owner.Name, methodHolds, holdsRequest{Group: r.Group, VolumeGroup: r.Name})
	return judgeHolder(r.Name, owner.Name, answer, err, func(why error) {
		wk.Log().Warn("the node with the system id of a volume group does not answer, but according to the log it has released the group", "volume_group", r.Name,
			"node", owner.Name, "error", why)
	})
}

// OwnSystemID returns an error if this node cannot own a volume group under its system id. The other nodes must
// recognise that id, or they refuse to take over its volume groups.
func (wk *Worker) OwnSystemID(id string) error {
	if wk.View().Definition == nil {
		return nil
	}
	return judgeSystemID(wk.View().Definition, wk.Name(), id)
}

func judgeSystemID(d *cluster.Definition, node, id string) error {
	if n := d.NodeBySystemID(id); n != nil && n.Name == node {
		return nil
	}
	return fmt.Errorf("LVM's system id of this node is %s, and no other node would know by that that it is %s's: set system_id_source = \"lvmlocal\" in "+
		"/etc/lvm/lvm.conf and system_id = \"%s\" in the section local of /etc/lvm/lvmlocal.conf", id, node, node)
}

// judgeHolder evaluates the other node's answer. Silence is no obstacle, because a node that released cleanly and is
// now unreachable has reported the release to the log.
func judgeHolder(group, node string, a holdsAnswer, err error, silent func(error)) error {
	switch {
	case err != nil:
		silent(err)
		return nil
	case a.Status == executor.Stopped:
		return nil
	}
	return fmt.Errorf("volume group %s has the system id of node %s, which is up and has not released it (%s). Deactivate it there: vgchange -an %s",
		group, node, a.Detail, group)
}
