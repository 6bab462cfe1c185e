package scheduler

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler/replicas"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// This file tries out commands, to predict what the cluster will do.

// A Rehearsal applies commands to a state without logging them.
type Rehearsal struct {
	State *state.State
	Now   time.Time

	draft  *state.Draft // during a series of commands whose states nobody keeps
	sequel Sequel
}

// Apply reports whether the state accepted the command.
func (r *Rehearsal) Apply(c state.Command) bool {
	c.At = r.Now
	d := cmp.Or(r.draft, &state.Draft{State: r.State})
	res := d.Apply(state.Entry{Index: r.State.Index + 1, Term: r.State.Term, Command: &c})
	r.State = d.State
	return res.Refused == ""
}

// series spares the copy of all groups for each command, until the result is called.
func (r *Rehearsal) series() (end func()) {
	if r.draft != nil {
		return func() {}
	}
	r.draft = &state.Draft{State: r.State}
	return func() { r.draft = nil }
}

// rehearsedRefusal returns why the state would refuse the command, or "" if it would not.
func rehearsedRefusal(v *state.State, c state.Command, now time.Time) string {
	c.At = now
	_, res := state.Apply(v, state.Entry{Index: v.Index + 1, Term: v.Term, Command: &c})
	return res.Refused
}

// Finish completes every start and stop in progress on a responsive node, and the start of each current standby.
func (r *Rehearsal) Finish() {
	defer r.series()()
	for i := range r.sequel.Busy(r.State.Definition) {
		g := &r.State.Definition.ResourceGroups[i]
		for _, node := range g.Nodes {
			if n := r.State.Node(node); n.Up() && replicas.Of(r.State.Groups[g.Name], node) == replicas.Starting {
				r.Apply(state.Command{Copy: &copies.Command{Group: g.Name, From: copies.Sender{Node: node, Incarnation: n.Incarnation},
					Standby: &copies.Report{State: copies.Running}}})
			}
			i := r.State.Instance(g.Name, node)
			if i.State == state.Online && r.State.Groups[g.Name].Service(&i).Down() {
				for _, c := range ComesUp(r.State, g.Name, node) {
					r.Apply(c)
				}
			}
			if !i.Held || i.State != state.Acquiring && i.State != state.Releasing || !r.State.Node(node).Alive() {
				continue
			}
			outcome := state.OutcomeOnline
			if i.State == state.Releasing {
				outcome = state.OutcomeReleased
			}
			r.Apply(state.Command{Report: &state.Report{Node: node, Incarnation: i.Incarnation, Group: g.Name,
				Generation: i.Generation, Outcome: outcome, Applied: r.State.Index}})
		}
	}
}

// ComesUp returns what a node reports once the applications that it starts or restarts have passed their monitors.
func ComesUp(v *state.State, group, node string) (reports []state.Command) {
	i := v.Instance(group, node)
	if i.State != state.Online || !v.Current(node, i.Incarnation) || !v.Node(node).Alive() {
		return nil
	}
	if i.Starting {
		reports = append(reports, state.Command{Report: &state.Report{Node: node, Incarnation: i.Incarnation, Group: group,
			Generation: i.Generation, Outcome: state.OutcomeOnline, Applied: v.Index}})
	}
	for _, app := range slices.Sorted(maps.Keys(i.Apps)) {
		if t := i.Apps[app].Trouble; t == state.TroubleRestarting || t == state.TroubleFailed && i.Restart != nil {
			reports = append(reports, state.Command{AppReport: &state.AppReport{Node: node, Incarnation: i.Incarnation, Group: group,
				Generation: i.Generation, Application: app}})
		}
	}
	if i.Restart != nil {
		reports = append(reports, state.Command{Restarted: &state.Restarted{Node: node, Incarnation: i.Incarnation, Group: group,
			Generation: i.Generation, Number: i.Restart.Number}})
	}
	return reports
}

// Rounds returns how many plans can follow each other. In the longest chain each group stops after the one before it, and
// then starts after it.
func (r *Rehearsal) Rounds() int { return 2*len(r.State.Definition.ResourceGroups) + 2 }

// A RehearsedStart is a pending start of a group.
type RehearsedStart struct {
	Node   string
	Reason string // what it waits for, or else why it starts there
}

// Starts carries out the decisions, and then those of further plans until nothing changes. It returns the first start of
// each group. waits says what the groups wait for now. No start waits for the report of a condition.
func (r *Rehearsal) Starts(decisions []Decision, waits map[string]string) map[string]RehearsedStart {
	r.sequel.prepare = func(m *model) { m.checks.hasty = true }
	out := map[string]RehearsedStart{}
	defer r.series()()
	for range r.Rounds() {
		before := r.State
		for _, d := range decisions {
			if _, known := out[d.Group]; r.Apply(d.Command()) && d.Op == OpAcquire && !known {
				out[d.Group] = RehearsedStart{Node: d.Node, Reason: cmp.Or(waits[d.Group], d.Reason)}
			}
		}
		if r.Finish(); r.State == before {
			break
		}
		decisions = r.sequel.Plan(r.State, r.Now).Decisions
	}
	return out
}
