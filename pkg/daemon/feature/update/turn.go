package update

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A tool that updates the machines by itself asks for a turn before it takes one out. The log keeps two turns apart. A
// turn and a rolling update are kept apart here, on the leader, because an update is not in the log.

// admit waits until no other turn or update is being admitted. The caller must call done.
func (u *Updates) admit(ctx context.Context) (done func(), err error) {
	select {
	case u.admitting <- struct{}{}:
		return func() { <-u.admitting }, nil
	case <-ctx.Done():
		return nil, api.Errorf(api.CodeUnavailable, "another maintenance is just beginning; try again in a few seconds")
	}
}

// turnTaken returns why no update may run now, or "".
func (u *Updates) turnTaken() string {
	if turn := u.View().Turn; turn != nil {
		return "no update can run, because " + turn.Obstacle()
	}
	return ""
}

// StartTurn carries out api.OpStartTurn, on the leader.
func (u *Updates) StartTurn(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	if term := u.Term(); term == nil || !u.prepared(ctx, term) {
		return api.Reply{}, errNotPrepared()
	}
	done, err := u.admit(ctx)
	if err != nil {
		return api.Reply{}, err
	}
	defer done()
	view := u.View()
	if err := namesExist(view, r); err != nil {
		return api.Reply{}, err
	}
	take := &state.TakeTurn{Node: r.Node, Owner: cmp.Or(r.Turn.Owner, who.String()), Replaces: r.Turn.Replaces}
	granted := api.Reply{Index: view.Index, Sentence: take.Owner + " has the turn for the maintenance of " + r.Node + ". To end it: clmgr stop turn " + r.Node}
	if granted.Already = view.Turn.Is(take.Node, take.Owner); granted.Already {
		return granted, nil
	}
	why := cmp.Or(view.RefusesTurn(take), u.updating())
	if why == "" && !r.Force {
		if why, err = u.indispensable(ctx, who, r.Node, r.Groups); err != nil {
			return api.Reply{}, err
		}
	}
	if why != "" {
		return api.Reply{Refused: why}, nil
	}
	res, err := u.Commit(ctx, &state.Command{By: who.Signature(), TakeTurn: take})
	if err != nil || res.Refused != "" {
		return api.Reply{Refused: res.Refused}, err
	}
	granted.Index = res.Index
	return granted, nil
}

// StopTurn carries out api.OpStopTurn, on the leader.
func (u *Updates) StopTurn(ctx context.Context, who api.Caller, r api.Request) (api.Reply, error) {
	view := u.View()
	if err := namesExist(view, r); err != nil {
		return api.Reply{}, err
	}
	turn := view.Turn
	switch {
	case turn == nil:
		return api.Reply{Index: view.Index, Already: true, Sentence: "nobody has a turn"}, nil
	case !turn.Is(cmp.Or(r.Node, turn.Node), cmp.Or(r.Turn.Owner, turn.Owner)):
		return api.Reply{Index: view.Index, Already: true,
			Sentence: "there is no such turn, so nothing was ended: " + turn.Owner + " has the turn for the maintenance of " + turn.Node}, nil
	}
	res, err := u.Commit(ctx, &state.Command{By: who.Signature(), EndTurn: &state.EndTurn{Node: turn.Node, Owner: turn.Owner}})
	reply := api.Reply{Index: res.Index, Refused: res.Refused, Sentence: "the turn of " + turn.Owner + " has ended"}
	if n := view.Node(turn.Node); !view.Definition.IsWitness(turn.Node) && !n.Up() {
		reply.Sentence += ". Cluster services of " + turn.Node + " stay stopped. To start them: clmgr online node " + turn.Node
	}
	return reply, err
}

func namesExist(view *state.State, r api.Request) error {
	switch {
	case view.Definition == nil:
		return api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	case r.Node != "" && view.Definition.Node(r.Node) == nil:
		return api.Errorf(api.CodeNotFound, "no node %q; there are: %s", r.Node, phrase.ListOr(view.NodeNames(), "none"))
	}
	for _, name := range r.Groups {
		if view.Definition.Group(name) == nil {
			return api.Errorf(api.CodeNotFound, "no resource group %q; there are: %s", name, phrase.ListOr(view.GroupNames(), "none"))
		}
	}
	return nil
}

// updating returns why a rolling update leaves no room for a turn, or "".
func (u *Updates) updating() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if r := u.progress.Run; u.starting || r != nil && !r.Ended() {
		return "a rolling update is under way; see clmgr query update"
	}
	return ""
}

// indispensable returns why the cluster would not survive if the machine were emptied and switched off now, or "".
func (u *Updates) indispensable(ctx context.Context, who api.Caller, node string, mayStop []string) (string, error) {
	st := u.needs.Status()
	why := cmp.Or(othersMissing(&st, node), neededSoon(&st, node, mayStop))
	if why == "" {
		ending, refused, err := u.ending(ctx, who, &st, node)
		if err != nil {
			return "", err
		}
		why = refused
		if ending = slices.DeleteFunc(ending, func(g string) bool { return slices.Contains(mayStop, g) }); len(ending) > 0 {
			list := strings.Join(ending, ",")
			why = "no other node would run " + list + ". If that outage is wanted, add MAY_STOP=" + strings.Join(slices.Concat(mayStop, ending), ",")
		}
	}
	if why == "" {
		return "", nil
	}
	return "the cluster cannot do without " + node + " now: " + why, nil
}

// othersMissing returns why the other members cannot carry the cluster alone, or "". All must be there, because one that
// is away may be in a maintenance that has asked for no turn.
func othersMissing(st *api.Status, node string) string {
	q := &st.Cluster.Quorum
	wanted, there := q.Voters, q.Alive
	for i := range st.Nodes {
		switch n := &st.Nodes[i]; {
		case n.Name == node && n.Voter:
			if wanted--; n.State != api.NodeDead && n.State != api.NodeSilent {
				there--
			}
		case n.Name != node && !n.Witness && n.State != api.NodeNormal:
			return n.Name + " is " + n.State + "; see clmgr status"
		}
	}
	switch {
	case there < wanted || there < q.Needed:
		return fmt.Sprintf("%d of %d votes would be left, and %d are needed; see clmgr status", there, q.Voters, q.Needed)
	case q.Bridge == node:
		return "the other voters reach each other only through it; see clmgr status"
	}
	return ""
}

// neededSoon names a group whose application is failing on another node, and that may have to come to this one.
func neededSoon(st *api.Status, node string, mayStop []string) string {
	for i := range st.Groups {
		g := &st.Groups[i]
		for _, in := range g.Instances {
			if in.Service == api.ServiceRestarting && in.Node != node && slices.Contains(g.Nodes, node) && !slices.Contains(mayStop, g.Name) {
				return "an application of " + g.Name + " is being restarted on " + in.Node + ", and may have to move; see clmgr explain " + g.Name
			}
		}
	}
	return ""
}

// ending lists the groups that would run nowhere without the node, or says why it cannot be emptied.
func (u *Updates) ending(ctx context.Context, who api.Caller, st *api.Status, node string) (groups []string, refused string, err error) {
	if n := st.Node(node); n == nil || n.Witness || n.State != api.NodeNormal { // nothing moves, so what runs there would end
		for i := range st.Groups {
			if g := &st.Groups[i]; has(g, node) && !slices.ContainsFunc(g.OnlineOn(), func(on string) bool { return on != node }) {
				groups = append(groups, g.Name)
			}
		}
		return groups, "", nil
	}
	plan, err := u.needs.Preview(ctx, who, api.PreviewRequest{Op: api.OpStop, Nodes: []string{node}, Manage: api.ManageMove})
	for i := range plan.Groups {
		if plan.Groups[i].Ends() {
			groups = append(groups, plan.Groups[i].Group)
		}
	}
	return groups, plan.Refused, err
}
