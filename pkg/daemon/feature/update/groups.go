package update

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	rules "github.com/holdfast-ha/holdfast/pkg/maintenance/update"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// rpcHealth asks a node to check the applications that run there.
const rpcHealth = "update-health"

// eventRestart is the event that a node records when a monitor restarts an application.
const eventRestart = "server_restart"

const (
	healthLimit  = 5 * time.Minute // for all applications of a node
	probesAtOnce = 8
)

// groupsOf lists the groups as recorded in the log.
func groupsOf(view *state.State) []rules.Group {
	if view.Definition == nil {
		return nil
	}
	last := map[string]rules.Incident{}
	for _, e := range view.Events(0) {
		if e.Name == eventRestart || e.Name == state.EventServerDown {
			last[e.Group] = rules.Incident{Node: e.Node, Why: e.Sentence, Event: e.ID}
		}
	}
	var out []rules.Group
	for i := range view.Definition.ResourceGroups {
		d := &view.Definition.ResourceGroups[i]
		if st := view.Group(d.Name); st != nil {
			g := groupOf(view, d, st)
			g.Last = last[d.Name]
			out = append(out, g)
		}
	}
	return out
}

func groupOf(view *state.State, d *cluster.ResourceGroup, st *state.Group) rules.Group {
	g := rules.Group{Name: d.Name, Nodes: d.Nodes, Concurrent: d.Concurrent(), Offline: st.Offline, Exempt: st.Suspended,
		Placed: placed(view, d.Name), Marks: map[string]string{}}
	for node, mark := range st.Marks {
		g.Marks[node] = mark.Sentence
	}
	for _, node := range d.Nodes {
		i := view.Instance(d.Name, node)
		switch view.Shown(d.Name, node).State {
		case state.Online:
			g.On = append(g.On, node)
		case state.Unmanaged:
			g.Exempt = true
		case state.Error:
			g.Failure = rules.Incident{Node: node, Why: i.Sentence}
			if why := g.Marks[node]; why != "" && !i.Held {
				g.Failure.Why = why
			}
		}
		for _, name := range slices.Sorted(maps.Keys(i.Apps)) {
			switch a := i.Apps[name]; a.Trouble {
			case state.TroubleFailed:
				g.Failure = rules.Incident{Node: node, Why: a.Sentence}
			case state.TroubleRestarting:
				g.Restarting = rules.Incident{Node: node, Why: a.Sentence}
			}
		}
	}
	return g
}

// placed reports whether the group has a priority override. The groups of a same-node set share one.
func placed(view *state.State, group string) bool {
	overridden := func(name string) bool { return view.Group(name) != nil && view.Group(name).Override != nil }
	return overridden(group) || slices.ContainsFunc(view.Definition.Dependencies, func(d cluster.Dependency) bool {
		return slices.Contains(d.SameNode, group) && slices.ContainsFunc(d.SameNode, overridden)
	})
}

// checkHealth asks the nodes about the applications of all online groups. ONLINE only means that the start has
// finished, and a monitor does not report an application that never comes up until its stabilisation time is over.
func (u *Updates) checkHealth(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, healthLimit)
	defer cancel()
	byNode := map[string][]string{}
	for _, g := range groupsOf(u.View()) {
		for _, node := range g.On {
			byNode[node] = append(byNode[node], g.Name)
		}
	}
	findings := map[string]rules.Finding{}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		found, err := member.Ask[map[string]rules.Finding](ctx, u.Member, node, rpcHealth, byNode[node])
		if err != nil {
			for _, group := range byNode[node] {
				findings[group] = rules.Finding{Node: node, Why: member.PlainCause(err), Is: rules.Unknown}
			}
		}
		maps.Copy(findings, found)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.findings = findings
}

// serveHealth returns a finding for each of the groups that is not healthy here.
func (u *Updates) serveHealth(ctx context.Context, _ string, groups []string) (map[string]rules.Finding, error) {
	out := map[string]rules.Finding{}
	var mu sync.Mutex
	var all sync.WaitGroup
	turns := make(chan struct{}, probesAtOnce)
	for _, group := range groups {
		turns <- struct{}{}
		all.Go(func() {
			defer u.Recover()
			defer func() { <-turns }()
			if is, why := u.health(ctx, group); is != "" {
				mu.Lock()
				defer mu.Unlock()
				out[group] = rules.Finding{Node: u.Name(), Why: why, Is: is}
			}
		})
	}
	all.Wait()
	return out, nil
}

// health probes the applications of a group. It returns nothing if all are healthy.
func (u *Updates) health(ctx context.Context, group string) (rules.Health, string) {
	view := u.View()
	online := func() bool { return u.View().Instance(group, u.Name()).State == state.Online }
	if !online() || view.Definition.Group(group) == nil {
		return rules.Unknown, "it is not online there"
	}
	if view.Group(group).Suspended { // its monitors must not run
		return rules.Unknown, "it is suspended; run clmgr resume resource_group " + group
	}
	for _, name := range view.Definition.Group(group).Applications {
		status, why := u.needs.Probe(ctx, view, group, name)
		monitors := view.Definition.MonitorsOf(view.Definition.ApplicationController(name))
		switch {
		case status == executor.Running:
		case status == executor.Unknown || !online():
			return rules.Unknown, why
		case slices.ContainsFunc(monitors, func(m cluster.ApplicationMonitor) bool { return m.Mode != "startup" }):
			return rules.NotYet, why
		default:
			return rules.NotAlive, why
		}
	}
	return "", ""
}

// moveBack gives the failed groups a priority override. It bypasses the operator's request, which is refused while a
// child of the group is online; the scheduler stops and starts such children in order.
func (u *Updates) moveBack(ctx context.Context, r *rules.Run) error {
	for _, m := range r.Current().Due(&rules.Seen{Groups: groupsOf(u.View())}) {
		c := &state.Command{By: r.By, MoveGroup: &state.MoveGroup{Group: m.Group, Node: m.Node}}
		u.View().SetSwitches(c)
		result, err := u.Commit(ctx, c)
		if err != nil {
			return err
		}
		if result.Refused != "" {
			return errors.New(result.Refused)
		}
	}
	return nil
}
