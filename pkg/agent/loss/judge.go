package loss

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/internal/gate"
	"github.com/holdfast-ha/holdfast/pkg/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/state"
	"github.com/holdfast-ha/holdfast/pkg/state/concern"
)

const (
	leastPatience = 5 * time.Second
	askFrom       = 3           // rounds of loss, so that the other nodes have measured when their answers are needed
	avoidFor      = time.Minute // an interface, after its loss has ended
	// The advice names only a few groups, because a concern's texts are short and each group takes a plan.
	mostAdvised = 6
)

// judge draws the conclusions from a link's history, and passes them on.
func (w *Watch) judge(l *link) {
	view := w.View()
	if view.Definition == nil {
		return
	}
	patience := max(gate.Patience(view, w.Name()), leastPatience)
	var list []concern.Concern
	for _, c := range slices.Concat(w.judgeInterfaces(view, l, patience), w.judgeLink(view, l, patience)) {
		list = append(list, concern.Of(c.On(w.Name())))
	}
	w.Concerns.Raise(concern.LinkSource(l.Network), concern.Tidy(list))
}

// judgeInterfaces compares the interfaces of a link with each other.
func (w *Watch) judgeInterfaces(view *state.State, l *link, patience time.Duration) (found []cause.Cause) {
	now, moves := w.Now(), state.LeavesBadLinks(view)
	var avoid []string
	for _, name := range l.Interfaces {
		n := l.nic(name)
		e := evidence{episode: n.history.episode(), traffic: n.gauge.String()}
		bad := e.episode.best()
		e.lossy = len(e.episode) >= leastRounds && bad.lossy()
		for _, sibling := range l.Interfaces {
			if sibling != name && l.nic(sibling).history.proof(len(e.episode)).beats(bad) {
				e.clean = append(e.clean, sibling)
			}
		}
		if n.verdict.update(e, now, patience); n.verdict.due {
			n.avoidUntil = now.Add(avoidFor)
			for _, sibling := range e.clean {
				l.nic(sibling).avoidUntil = 0
			}
		}
		if moves && now < n.avoidUntil {
			avoid = append(avoid, name)
		}
		kind := cause.InterfaceLossyButStays
		if moves {
			kind = cause.InterfaceLossy
		}
		if n.verdict.named() {
			found = append(found, n.verdict.describe(kind, l.Network).With("interface", name))
		}
	}
	w.needs.NICs.Avoid(l.Network, avoid)
	return found
}

// judgeLink compares this node's best interface with the links of other nodes.
func (w *Watch) judgeLink(view *state.State, l *link, patience time.Duration) (found []cause.Cause) {
	now, moves := w.Now(), state.LeavesBadLinks(view)
	e := l.leastLoss()
	bad := e.episode.best()
	// With one party, the loss may be anywhere between the two.
	suspect := bad.lossy() && len(e.episode.byParty()) > 1
	var groups []string
	if suspect || l.verdict.named() {
		groups = groupsOn(view, w.Name(), l.Network)
	}
	if suspect && len(e.episode) >= askFrom {
		nodes := whomToAsk(view, w.Name(), l.Network, groups)
		w.ask(l, nodes, len(e.episode))
		e.clean = l.cleanAmong(nodes, bad, now)
	}
	e.lossy = suspect && len(e.episode) >= leastRounds && e.episode.hurtsConnections()
	v := &l.verdict
	v.update(e, now, patience)
	if l.trial.update(v.bad(), now) && moves {
		found = append(found, cause.LinkOnTrial.About(l.Network).WithNumber("minutes", int(l.trial.length.Minutes())))
	}
	if !v.named() {
		l.advice = advice{}
		return found
	}
	c := v.describe(cause.LinkLossy, l.Network)
	if v.bad() {
		c = w.withMove(c, view, l, groups)
	}
	if v.due && moves && len(groups) > 0 {
		for _, node := range e.clean {
			found = append(found, cause.LinkBetter.About(node).With("network", l.Network))
		}
	}
	return append(found, c)
}

// leastLoss returns the episode of the interface that loses least, and so none if one interface loses nothing.
func (l *link) leastLoss() (least evidence) {
	first := true
	for _, name := range l.Interfaces {
		n := l.nic(name)
		if e := n.history.episode(); len(n.history) > 0 && (first || e.best().share() < least.episode.best().share()) {
			least, first = evidence{episode: e, traffic: n.gauge.String()}, false
		}
	}
	return least
}

func (v *verdict) describe(kind *cause.Kind, network string) cause.Cause {
	if !v.bad() {
		return cause.LinkFull.About(network).WithNumber("percent", v.percent).With("traffic", v.traffic)
	}
	return kind.About(network).WithNumber("percent", v.percent).With("other", v.other)
}

// withMove adds the command that moves groups away, if the cluster would accept one.
func (w *Watch) withMove(c cause.Cause, view *state.State, l *link, groups []string) cause.Cause {
	to := l.verdict.other
	groups = slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return !slices.Contains(view.Definition.Group(g).Nodes, to) })
	if l.advice.view != view || l.advice.to != to {
		l.advice = adviseMove(view, groups[:min(len(groups), mostAdvised)], to, w.Wall())
	}
	if len(l.advice.groups) == 0 {
		return c
	}
	kind := cause.LinkLossyButStays
	if state.LeavesBadLinks(view) {
		kind = cause.LinkLossyUnderGroups
	}
	if l.advice.children {
		to += " CHILDREN=restart"
	}
	return c.OfKind(kind).With("groups", strings.Join(l.advice.groups, ",")).With("to", to)
}

// advice has the groups that an operator could move to a node, as of one view.
type advice struct {
	view     *state.State
	to       string
	groups   []string
	children bool // others must stop for it
}

func adviseMove(view *state.State, groups []string, to string, now time.Time) advice {
	a, unready := advice{view: view, to: to}, view.Concerns.Unready()
	for _, g := range groups {
		all := scheduler.WithDependants(view, []string{g}, now)
		if unready(g, to) == "" && scheduler.Admit(view, &state.Command{MoveGroup: &state.MoveGroup{Group: g, Node: to}}, now, all...).Refused == "" {
			a.groups, a.children = append(a.groups, g), a.children || len(all) > 1
		}
	}
	return a
}
