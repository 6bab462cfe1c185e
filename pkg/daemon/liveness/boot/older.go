package boot

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A daemon from before state.OldestPeer stops at the first entry that this one writes, and its deadman then resets its
// node. The packages refuse to install beside one, but they cannot see it from a new machine, or while the local daemon
// is stopped. So this daemon asks before it is introduced and before it first leads, and gives way.
//
// Once the log knows it, the cluster has been upgraded, and an old daemon that returns is the one to stop.

// A Daemon is a node's description of its daemon.
type Daemon struct {
	Version string
	Format  int // the newest format of the log that it understands
}

// Members are the cluster's other nodes.
type Members interface {
	// Daemons asks the nodes what they run, and leaves out those that do not answer.
	Daemons(ctx context.Context, nodes []string) map[string]Daemon
	// GiveWay ends this daemon.
	GiveWay(why error)
}

// askOlderLimit bounds the wait for a member that is down. It delays only the first start after an upgrade.
const askOlderLimit = 2 * time.Second

// MayLead reports whether this daemon may write to the log. If not, it ends.
func (i *Introduction) MayLead(ctx context.Context) bool {
	return i.refuseOlder(ctx, i.View().NodeNames()) == nil
}

// mayFollow is the same before an introduction. This node may not have the log yet, so it goes by the leader's list.
func (i *Introduction) mayFollow(ctx context.Context, h *helloReply) error {
	if h.Checked || h.Definition == nil {
		return nil
	}
	var nodes []string
	for _, n := range h.Definition.Nodes {
		nodes = append(nodes, n.Name)
	}
	return i.refuseOlder(ctx, nodes)
}

// refuseOlder asks the nodes of which the log does not know that they are new enough.
func (i *Introduction) refuseOlder(ctx context.Context, nodes []string) error {
	view := i.View()
	if own := view.Node(i.Name()); own != nil && own.Format >= state.Format {
		return nil
	}
	nodes = slices.DeleteFunc(nodes, func(name string) bool {
		n := view.Node(name)
		return name == i.Name() || n != nil && (n.Format >= state.OldestPeer || n.Incarnation == 0)
	})
	if len(nodes) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askOlderLimit)
	defer cancel()
	daemons := i.needs.Members.Daemons(ctx, nodes)
	for _, name := range nodes {
		if d, answered := daemons[name]; answered && d.Format < state.OldestPeer {
			err := fmt.Errorf("node %s runs Holdfast %s, which is too old to run beside this version. Upgrade all members to %s first, "+
				"or stop the daemons of all members and upgrade them together (tasks/upgrade.md)", name, d.Version, state.LastRelease)
			i.needs.Members.GiveWay(err)
			return err
		}
	}
	return nil
}
