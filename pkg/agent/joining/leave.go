package joining

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/peer"
)

// Leave takes this node out of its cluster: a node that the definition no longer has, or the last one.
func (m *Membership) Leave(ctx context.Context, _ api.Caller) (api.Reply, error) {
	release, ok := m.Hold()
	if !ok {
		return api.Reply{}, api.Errorf(api.CodeRefused, "this node is already joining or leaving the cluster")
	}
	defer release()
	now, err := m.needs.Daemon.Current()
	if err != nil {
		return api.Reply{}, err
	}
	view := now.View()
	d := view.Definition
	last := d != nil && len(d.Nodes) == 1
	for _, name := range view.GroupNames() {
		if i := view.Groups[name].Instances[now.Name()]; i != nil && i.Held {
			return api.Reply{}, api.Errorf(api.CodeRefused, "group %s is %s here: bring it offline first", name, i.State)
		}
	}
	if d != nil && d.Node(now.Name()) != nil && !last {
		if err := now.removed(ctx, d); err != nil {
			return api.Reply{}, err
		}
	}
	m.withdraw()
	return api.Reply{Sentence: "this node no longer belongs to a cluster"}, nil
}

// leavePatience is how long each member has to answer a node that wants to leave.
const leavePatience = 3 * time.Second

// methodPing asks a node for a sign of life. It answers only members.
const methodPing = "ping"

// removed asks the members whether this node is still one of them; nil: it is not. Its own definition cannot say so:
// the others close its connections when they remove it, and the log that tells of its removal never arrives. One member
// that lets it in is enough to keep it.
func (m *Admission) removed(ctx context.Context, d *cluster.Definition) error {
	ctx, cancel := context.WithTimeout(ctx, leavePatience)
	defer cancel()
	answers := make([]error, len(d.Nodes))
	var wg sync.WaitGroup
	for i, n := range d.Nodes {
		if n.Name != m.Name() {
			wg.Go(func() { _, answers[i] = member.Ask[[]byte](ctx, m.Member, n.Name, methodPing, nil) })
		}
	}
	wg.Wait()
	refused, silent := 0, []string(nil)
	for i, n := range d.Nodes {
		switch err := answers[i]; {
		case n.Name == m.Name():
		case err == nil:
			return api.Errorf(api.CodeRefused, "node %s is still in the definition. Remove it first, on another node: clmgr delete node %s", m.Name(), m.Name())
		case errors.Is(err, peer.ErrRefused):
			refused++
		default:
			silent = append(silent, n.Name)
		}
	}
	if refused == 0 {
		return api.Errorf(api.CodeUnavailable, "cannot find out whether node %s was removed from the cluster, because %s did not answer. Repair the network and "+
			"try again", m.Name(), strings.Join(silent, ", "))
	}
	return nil
}
