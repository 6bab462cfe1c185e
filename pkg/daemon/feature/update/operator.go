package update

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/unset"
)

// Begin starts a rolling update, or explains why it cannot. It is called only on the leader.
func (u *Updates) Begin(ctx context.Context, who api.Caller, q api.Request) (api.Reply, error) {
	view, term := u.View(), u.Term()
	switch {
	case q.Update == nil:
		return api.Reply{}, api.Errorf(api.CodeMissing, "an update needs a program (COMMAND=)")
	case view.Definition == nil:
		return api.Reply{}, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	case term == nil || !u.prepared(ctx, term):
		return api.Reply{}, errNotPrepared()
	}
	r := rules.New(member.PartID(q.ID, "update"), q.Update.Command, who.Signature(), time.Duration(q.Update.Soak*float64(time.Second)), view.Definition.ServingNodes(), u.Wall())
	r.Source = q.Update.LPPSource
	u.mu.Lock()
	before, busy := u.progress.Run, u.starting
	if before != nil && before.ID == r.ID { // asked again, because the first answer was lost
		u.mu.Unlock()
		return api.Reply{Index: view.Index, Run: r.ID}, nil
	}
	if busy || before != nil && !before.Ended() {
		u.mu.Unlock()
		if busy {
			return api.Reply{Refused: "another update is just beginning"}, nil
		}
		return api.Reply{Refused: "an update runs already: " + before.By + " has started it at " + moment(before.Begun) + "; see clmgr query update"}, nil
	}
	u.starting = true
	u.mu.Unlock()
	defer func() {
		u.mu.Lock()
		u.starting = false
		u.mu.Unlock()
		u.Wake()
	}()
	done, err := u.admit(ctx) // a turn that is being granted is in the log after this, and a later one sees starting
	if err != nil {
		return api.Reply{}, err
	}
	done()
	if why := u.turnTaken(); why != "" {
		return api.Reply{Refused: why}, nil
	}
	seen := u.look()
	if why := u.refuses(ctx, r, &seen); why != "" {
		return api.Reply{Refused: why}, nil
	}
	// Once it runs, the nodes differ on purpose, and the groups move back if they fail.
	advised := advice.Ask(ctx, u.Concerns.All(view), nil, stepsOf(view.Definition), q.Strict)
	if advised.Refused != "" && !q.Force {
		return advised.Refusal(), nil
	}
	reply := advised.Told(api.Reply{Index: view.Index, Run: r.ID, Warnings: append(bare(&seen, view.Definition.ServingNodes()), byHand(view.Definition)...)})
	if r.Source != "" {
		warnings, why := u.plan(ctx, r, q.Update)
		if why != "" {
			return api.Reply{Refused: why}, nil
		}
		reply.Warnings, reply.Sentence = append(reply.Warnings, warnings...), copies(r)
	}
	if q.Update.DryRun {
		reply.Run, reply.Already = "", true
		reply.Sentence = "nothing was changed. The nodes would be updated in this order: " + strings.Join(r.Order(seen), ", ")
		if disks := copies(r); disks != "" {
			reply.Sentence += ". " + disks
		}
		return reply, nil
	}
	u.set(r, term.Number)
	if err := u.publish(ctx); err != nil { // a node that is unaware of the update could not continue it
		u.set(before, term.Number)
		return api.Reply{Refused: "the update did not begin: " + err.Error()}, nil
	}
	return reply, nil
}

// stepsOf lists the moves that an update may make: any group may go to any of its nodes.
func stepsOf(d *cluster.Definition) (steps []concern.Step) {
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, from := range g.Nodes {
			for _, to := range g.Nodes {
				if from != to {
					steps = append(steps, concern.Step{Group: g.Name, From: from, To: to})
				}
			}
		}
	}
	return steps
}

func errNotPrepared() error {
	return api.Errorf(api.CodeUnavailable, "the leader cannot read the state of the update from all nodes; try again in a few seconds")
}

func (u *Updates) set(r *rules.Run, term uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.put(r, term)
}

// bare returns warnings for nodes without a backup.
func bare(s *rules.Seen, nodes []string) []string {
	nodes = slices.DeleteFunc(nodes, func(n string) bool { return !s.Nodes[n].Bare })
	if len(nodes) == 0 {
		return nil
	}
	return []string{"no backup covers " + strings.Join(nodes, ", ") + ", so you cannot go back to an image there"}
}

// refuses returns the reason why an update cannot start.
func (u *Updates) refuses(ctx context.Context, r *rules.Run, s *rules.Seen) string {
	if len(r.Parts) < 2 {
		return "the cluster has only one node, so its groups cannot move away during an update"
	}
	if why := s.Whole(r.Parts, ""); why != "" {
		return "the update cannot begin, because the cluster is not whole: " + why
	}
	var nodes []string
	for _, p := range r.Parts {
		nodes = append(nodes, p.Node)
		n := s.Nodes[p.Node]
		if why := n.Refuses(); why != "" {
			return "the update cannot begin: " + why
		}
	}
	if r.Source != "" { // plan asks the nodes
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	answers, silent := member.AskAll[answer](ctx, u.Member, nodes, rpcNode, question{Check: r.Command})
	for _, n := range nodes {
		if why := cmp.Or(silent[n], answers[n].Said); why != "" {
			return fmt.Sprintf("the update cannot begin, because node %s cannot run the program: %s", n, why)
		}
	}
	return ""
}

// Stop stops the update once its current node is done, or abandons a failed update.
func (u *Updates) Stop(ctx context.Context, _ api.Caller, _ api.Request) (api.Reply, error) {
	return u.change(ctx, func(r *rules.Run) (api.Reply, bool) {
		if r.State() == rules.Failed && !r.Dismissed {
			r.Dismissed = true
			return api.Reply{Sentence: "the failed update is given up; its nodes stay as they are (see clmgr query update)"}, true
		}
		if r.Ended() {
			return api.Reply{Already: true, Sentence: "no update runs"}, false
		}
		r.Stop = true
		reply := api.Reply{Run: r.ID}
		if p := r.Current(); p != nil {
			reply.Sentence = "the update ends when node " + p.Node + " is done"
		}
		return reply, true
	})
}

// Resume continues an update that was stopped or has failed.
func (u *Updates) Resume(ctx context.Context, who api.Caller, _ api.Request) (api.Reply, error) {
	done, err := u.admit(ctx)
	if err != nil {
		return api.Reply{}, err
	}
	defer done()
	if why := u.turnTaken(); why != "" {
		return api.Reply{Refused: why}, nil
	}
	if reply, err := u.forgive(ctx, who); err != nil || reply.Refused != "" {
		return reply, err
	}
	return u.change(ctx, func(r *rules.Run) (api.Reply, bool) {
		switch r.State() {
		case rules.Success:
			return api.Reply{Refused: "all nodes are updated already; to begin a new update, run clmgr update cluster"}, false
		case rules.Goes:
			return api.Reply{Already: true, Run: r.ID, Sentence: "the update runs already"}, false
		}
		r.Resume(u.View().Definition.ServingNodes(), u.View().LastEvent(), u.Wall())
		return api.Reply{Run: r.ID}, true
	})
}

// forgive clears the failures of groups on updated nodes. An operator who resumes a failed update has repaired them.
func (u *Updates) forgive(ctx context.Context, who api.Caller) (api.Reply, error) {
	if term := u.Term(); term == nil || !u.prepared(ctx, term) {
		return api.Reply{}, errNotPrepared()
	}
	r := u.run()
	if r == nil || r.State() != rules.Failed {
		return api.Reply{}, nil
	}
	groups := r.Marked(&rules.Seen{Groups: groupsOf(u.View())})
	if len(groups) == 0 {
		return api.Reply{}, nil
	}
	return u.needs.Do(ctx, who, api.Request{Op: api.OpClear, Groups: groups, Reason: "update"})
}

// change applies an operator's change to the run, and publishes it.
func (u *Updates) change(ctx context.Context, f func(*rules.Run) (api.Reply, bool)) (api.Reply, error) {
	term := u.Term()
	if term == nil || !u.prepared(ctx, term) {
		return api.Reply{}, errNotPrepared()
	}
	u.mu.Lock()
	if u.progress.Run == nil || u.starting {
		u.mu.Unlock()
		return api.Reply{Refused: "there is no update; to begin one, run clmgr update cluster COMMAND=/path/to/program"}, nil
	}
	r := u.progress.Run.Clone()
	reply, changed := f(r)
	if changed {
		u.put(r, term.Number)
	}
	u.mu.Unlock()
	reply.Index = u.View().Index
	if changed {
		u.raise()
		if err := u.publish(ctx); err != nil {
			u.Log().Info("an operator's change of the update has not reached all nodes yet", "reason", err)
		}
		u.Wake()
	}
	return reply, nil
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04") + " UTC" }

// Show returns the progress of the update, from the leader or from this node's copy.
func (u *Updates) Show(ctx context.Context) (api.Update, error) {
	r, err := u.ledger.Read(ctx)
	if err != nil {
		return api.Update{}, err
	}
	var b progress
	if err := json.Unmarshal(r.Raw, &b); err != nil {
		return api.Update{}, fmt.Errorf("cannot read the leader's state of the update: %w", err)
	}
	st := u.needs.Status()
	out := toAPI(b.Run, u.standing(&st))
	out.Node, out.Copy = r.Node, !r.OfLeader
	return out, nil
}

func toAPI(r *rules.Run, s rules.Seen) api.Update {
	out := api.Update{Nodes: []api.UpdateNode{}}
	if r == nil {
		return out
	}
	out.ID, out.State, out.Command, out.By, out.Begun, out.Soak = r.ID, string(r.State()), r.Command, r.By, &r.Begun, r.Soak.Seconds()
	out.Waits, out.Advice, out.LPPSource = r.Waits, r.Advice(&s), r.Source
	for i := range r.Parts {
		p := &r.Parts[i]
		n := api.UpdateNode{Node: p.Node, State: string(p.Step), Since: unset.TimeOrNil(p.Since), Begun: unset.TimeOrNil(p.Begun), Ended: unset.TimeOrNil(p.Ended), Reason: p.Failed, Warning: p.Warning}
		if p.Failed != "" {
			n.State = "failed"
		}
		if p.Reached.Copied {
			n.OldSystem = p.Disk.Name
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out
}
