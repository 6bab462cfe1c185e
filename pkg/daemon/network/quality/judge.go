package quality

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file has the rules. It has no I/O, clock or goroutine.

const (
	leastPatience = 5 * time.Second
	// A loss counts from leastLoss. The others are asked earlier, so that they have measured when their answers are needed.
	leastLoss, askFrom = 8 * time.Second, 2 * time.Second
	avoidFor           = time.Minute // an interface, after its loss has ended
	// The advice names only a few groups, because a concern's texts are short and each group takes a plan.
	mostAdvised = 6
)

// A Link judges one node's side of one network.
type Link struct {
	own, network string
	nics         map[string]*nic
	others       map[string]other
	verdict      verdict
	holdDown     holdDown
	advice       advice
}

// A nic is one interface of a link.
type nic struct {
	gauge      gauge
	verdict    verdict
	avoidUntil lease.Instant
}

// Findings are what follows from the table at one moment.
type Findings struct {
	Causes []problem.Cause
	Avoid  []string // interfaces
	// Ask lists the nodes whose Proof is wanted, for that many Seconds.
	Ask     []string
	Seconds int
}

// NewLink returns a Link that has found nothing.
func NewLink(own, network string) *Link {
	return &Link{own: own, network: network, nics: map[string]*nic{}, others: map[string]other{}}
}

func (l *Link) nic(name string) *nic {
	if l.nics[name] == nil {
		l.nics[name] = &nic{}
	}
	return l.nics[name]
}

// Count takes the counters of an interface.
func (l *Link) Count(name string, r Reading) { l.nic(name).gauge.read(r) }

// A Measure is what a Link needs of the table, so that the table is not held while groups are planned.
type Measure struct {
	now        lease.Instant
	lasted     time.Duration
	all        linktable.Figure
	interfaces []string
	each       map[string]linktable.Figure
	proofs     map[string]linktable.Tally
}

// Read takes the figures of a network's present loss from the table.
func Read(t *linktable.Table, n linktable.Network, now lease.Instant) Measure {
	m := Measure{now: now, interfaces: n.Interfaces, each: map[string]linktable.Figure{}, proofs: map[string]linktable.Tally{}}
	if began := t.Losing(n.Name, ""); began != 0 && len(n.Interfaces) > 0 {
		m.lasted = min(now.Sub(began), linktable.Window)
		m.all = t.Best(linktable.Key{Network: n.Name}, now.Add(-m.lasted))
		for _, name := range n.Interfaces {
			k := linktable.Key{Network: n.Name, Interface: name}
			m.each[name], m.proofs[name] = t.Best(k, now.Add(-m.lasted)), proof(t, k, m.lasted, now)
		}
	}
	return m
}

// Judge draws the conclusions. Call it every second.
func (l *Link) Judge(m Measure, view *state.State, wall time.Time) (f Findings) {
	patience := max(scheduler.StopPatience(view, l.own), leastPatience)
	l.judgeInterfaces(&f, m, view, patience)
	l.judgeLink(&f, m, view, patience, wall)
	return f
}

// judgeInterfaces compares the interfaces of a link with each other.
func (l *Link) judgeInterfaces(f *Findings, m Measure, view *state.State, patience time.Duration) {
	moves := state.LeavesBadLinks(view)
	for _, name := range m.interfaces {
		n, e := l.nic(name), evidence{Figure: m.each[name], answered: true}
		e.lossy, e.traffic = m.lasted >= leastLoss && e.Sure && e.Lossy(), n.gauge.explains(e.Queue, m.now)
		e.clean = slices.DeleteFunc(slices.Clone(m.interfaces), func(sibling string) bool { return !m.proofs[sibling].Beats(e.Tally) })
		if n.verdict.update(e, m.now, patience); n.verdict.due {
			n.avoidUntil = m.now.Add(avoidFor)
			for _, sibling := range e.clean {
				l.nic(sibling).avoidUntil = 0
			}
		}
		if moves && m.now < n.avoidUntil {
			f.Avoid = append(f.Avoid, name)
		}
		kind := problem.InterfaceLossyButStays
		if moves {
			kind = problem.InterfaceLossy
		}
		if n.verdict.named() {
			f.Causes = append(f.Causes, n.verdict.describe(kind, l.network).With("interface", name))
		}
	}
}

// judgeLink compares this node's best way with those of other nodes. Every probe crosses the node's own link, so a node
// that reaches any party without loss has a clean one.
func (l *Link) judgeLink(f *Findings, m Measure, view *state.State, patience time.Duration, wall time.Time) {
	moves, e := state.LeavesBadLinks(view), evidence{Figure: m.all}
	for _, name := range m.interfaces {
		e.traffic = cmp.Or(l.nic(name).gauge.explains(e.Queue, m.now), e.traffic)
	}
	// With one party, the loss may be anywhere between the two.
	suspect := e.Lossy() && e.Parties > 1
	var groups []string
	if suspect || l.verdict.named() {
		groups = groupsOn(view, l.own, l.network)
	}
	if suspect && m.lasted >= askFrom {
		f.Ask, f.Seconds = whomToAsk(view, l.own, l.network, groups), int(m.lasted/time.Second)
		e.clean, e.answered = l.cleanAmong(f.Ask, e.Tally, m.now), m.now.Sub(l.others[l.verdict.other].asked) <= proofLasts
	}
	e.lossy = suspect && e.Sure && m.lasted >= leastLoss
	v := &l.verdict
	v.update(e, m.now, patience)
	if l.holdDown.update(v.bad(), m.now) && moves {
		f.Causes = append(f.Causes, problem.LinkOnTrial.About(l.network).WithNumber("minutes", int(l.holdDown.length.Minutes())))
	}
	if !v.named() {
		l.advice = advice{}
		return
	}
	c := v.describe(problem.LinkLossy, l.network)
	if v.bad() {
		c = l.withMove(c, view, groups, wall)
		if d := view.Definition; d.SiteOf(l.own) != "" && !slices.ContainsFunc(d.NodeNames(), func(n string) bool {
			return n != l.own && d.SiteOf(n) == d.SiteOf(l.own) && view.Node(n).Alive()
		}) {
			c = c.Because(c.Why() + ". No other member runs in its site, so the cause may also be the link between the sites")
		}
	}
	if v.due && moves && len(groups) > 0 {
		for _, node := range e.clean {
			f.Causes = append(f.Causes, problem.LinkBetter.About(node).With("network", l.network))
		}
	}
	f.Causes = append(f.Causes, c)
}

func (v *verdict) describe(kind *problem.Kind, network string) problem.Cause {
	if !v.bad() {
		return problem.LinkFull.About(network).WithNumber("percent", v.percent).With("traffic", v.traffic)
	}
	return kind.About(network).WithNumber("percent", v.percent).With("other", v.other)
}

// withMove adds the command that moves groups away, if the cluster would accept one.
func (l *Link) withMove(c problem.Cause, view *state.State, groups []string, wall time.Time) problem.Cause {
	to := l.verdict.other
	groups = slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return !slices.Contains(view.Definition.Group(g).Nodes, to) })
	if l.advice.view != view || l.advice.to != to {
		l.advice = adviseMove(view, groups[:min(len(groups), mostAdvised)], to, wall)
	}
	if len(l.advice.groups) == 0 {
		return c
	}
	kind := problem.LinkLossyButStays
	if state.LeavesBadLinks(view) {
		kind = problem.LinkLossyUnderGroups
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
