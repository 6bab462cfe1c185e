package sim

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
	"github.com/holdfast-ha/holdfast/test/sim/trace"
)

// Stats counts what runs have done.
type Stats struct {
	Runs, Steps                                           int
	Simulated                                             time.Duration
	Boots, Fired, KillTimer, Fenced, Orphans, Starts      int
	Messages, Lost, Repeated                              int
	Elections, Leads, StoodDown, HandedOver, VoterChanges int
	Grants, NotCarried, Plans, Failovers, Acknowledged    int
	Reverts, Eras, Histories, Partings, Claims            int
	Refused, Snapshots, Entries                           int
	Faults, Commands, Proofs, Local, Resets, Unexplored   map[string]int
	Events                                                map[string]int // steps by kind
	Settled                                               time.Duration  // the longest time from the end of the faults to a settled cluster
	Unplaceable                                           int

	Watch func(line string) // called with each line of the trace, if set
}

// NewStats returns empty statistics for one or more runs.
func NewStats() *Stats {
	return &Stats{Faults: map[string]int{}, Commands: map[string]int{}, Proofs: map[string]int{}, Local: map[string]int{}, Resets: map[string]int{},
		Events: map[string]int{}}
}

// Run performs one run. It builds a cluster, disturbs it for the given number of steps, and leaves it alone. The
// cluster must then settle with all groups where they can run. Run returns the first broken promise, or nil if there
// was none.
func Run(o Options, stats *Stats) *Violation {
	w := newWorld(o, stats)
	for w.steps < o.Steps && w.failed == nil && w.step() {
	}
	if w.failed == nil && (o.Bug == nil || o.Bug.AtRest) { // other planted bugs must break a safety promise
		w.heal()
	}
	w.ops.check()
	stats.Runs++
	stats.Steps += w.steps
	stats.Simulated += w.now
	stats.Entries += len(w.canon)
	return w.failed
}

// Shrink finds the fewest faults that still make a run fail, by dropping the last ones.
func Shrink(o Options, v *Violation) (Options, *Violation) {
	low, high := 1, v.Faults
	best, found := o, v
	for low < high {
		mid := (low + high) / 2
		try := o
		try.MaxFaults = mid
		if x := Run(try, NewStats()); x != nil && x.Check == v.Check {
			high, best, found = mid, try, x
		} else {
			low = mid + 1
		}
	}
	return best, found
}

func newWorld(o Options, stats *Stats) *world {
	w := &world{opt: o, bug: o.Bug, stats: stats, r: rand.New(rand.NewPCG(o.Seed, 1)), fr: rand.New(rand.NewPCG(o.Seed, 2)),
		byName: map[string]*node{}, stops: map[string]trace.Window{}, elected: map[uint64]string{}, wall0: time.Date(2026, 3, 2, 8, 59, 20, 0, time.UTC)}
	count := draw.Pick(w.fr, 1, 2, 2, 3, 3, 3, 3, 4, 5, 5, 6, 7)
	if o.Bug != nil {
		count = draw.Pick(w.fr, 3, 3, 4, 5)
		if o.Bug.Nodes > 0 {
			count = o.Bug.Nodes
		}
	}
	// Half of the clusters have conditions and witnesses. A source of their own leaves the other runs as they are.
	if xr := rand.New(rand.NewPCG(o.Seed, 4)); o.Bug == nil && xr.IntN(2) == 0 {
		w.def0 = draw.WithExtras(xr, count)
	} else {
		w.def0 = draw.Definition(w.fr, count)
	}
	if sr := rand.New(rand.NewPCG(o.Seed, 5)); o.Bug == nil && (o.Sites || sr.IntN(4) == 0) {
		w.def0 = draw.WithSites(sr, w.def0)
	}
	if o.Bug != nil {
		w.def0.Settings.DeadmanMode = "a"
		if o.Bug.Define != nil {
			o.Bug.Define(w.def0)
		}
	}
	if w.reverts = o.Bug == nil && (o.Reverts || w.fr.IntN(3) == 0) || o.Bug.reverts(); w.reverts {
		withinLimits(w.def0)
		w.onlyReverts = o.Bug == nil && w.fr.IntN(8) == 0
	}
	w.history, w.truth, w.ops = &history{newest: state.New(), book: newLedger(w)}, newTruth(w), &operators{w: w}
	w.histories = []*history{w.history}
	for i := range w.def0.Nodes {
		n := &node{w: w, name: w.def0.Nodes[i].Name, index: i, class: lease.Independent, netDown: map[string]bool{}, late: map[string]time.Duration{}, again: map[string]time.Duration{},
			witness: w.def0.Nodes[i].Witness, failing: map[string]bool{},
			snapEvery: 5 + w.fr.IntN(60), unheld: w.fr.IntN(8) == 0, remembers: w.fr.IntN(4) == 0}
		if w.fr.IntN(7) == 0 {
			n.class = lease.Process
		}
		n.longest, n.grain = time.Hour, time.Second
		if o.Bug == nil {
			n.longest, n.grain = draw.Pick(w.fr, time.Hour, time.Hour, 16*time.Second), draw.Pick(w.fr, time.Second, time.Second, time.Second, 4*time.Second)
		}
		if o.Bug != nil && o.Bug.Class != "" {
			n.class = o.Bug.Class
		}
		if w.reverts { // its watchdog ends a lease when the definition says so
			n.class, n.unheld, n.grain = lease.Independent, false, time.Second
		}
		n.disk.tombstones = map[string]uint64{}
		w.nodes = append(w.nodes, n)
		w.names = append(w.names, n.name)
		w.byName[n.name] = n
		w.cut = append(w.cut, make([]int, len(w.def0.Nodes)))
	}
	if w.servers = slices.Clone(w.names); len(w.nodes) == 2 && !w.nodes[1].witness {
		w.addVolume()
	}
	w.found()
	if w.reverts {
		w.after(0, "image", w.takeImages)
	}
	for _, n := range w.nodes {
		w.after(w.fbetween(0, 500*time.Millisecond), "boot", func() { w.boot(n) })
	}
	w.after(3*time.Second, "services", func() { w.startServices() })
	if !o.Quiet {
		w.after(8*time.Second, "fault", w.inject)
		w.after(9*time.Second, "operator", w.ops.live)
		w.after(10*time.Second, "locks", (&lockClients{w: w, r: rand.New(rand.NewPCG(o.Seed, 3))}).live)
	}
	w.after(time.Second, "watch", w.watchLosers)
	return w
}

// found creates the cluster (the daemon's found and admit): the first entries, and the voters.
func (w *world) found() {
	voters := w.names[:1]
	if len(w.servers) >= 3 {
		voters = w.servers[:3]
	}
	if len(w.names) >= 5 {
		voters = w.names[:5]
	}
	if w.bug.is(BugWitnessNeeded) {
		voters = voters[1:]
	}
	list := []*entry{{voters: voters}, {cmd: &state.Command{Create: &state.Create{ClusterID: "sim", Definition: w.def0}}}}
	for i, n := range w.names {
		if hash := fmt.Sprintf("%064x", i); i > 0 {
			list = append(list, &entry{cmd: &state.Command{TokenAdd: &state.TokenAdd{Hash: hash, Node: n, Expires: w.wall0.Add(time.Hour)}}},
				&entry{cmd: &state.Command{TokenUse: &state.TokenUse{Hash: hash, Node: n}}})
		}
		list = append(list, &entry{cmd: &state.Command{SetMember: &state.SetMember{Node: n, RaftID: n + "-1"}}})
	}
	for i, e := range list {
		if e.index, e.term = uint64(i+1), 1; i > 0 {
			e.prev = list[i-1]
		}
		if e.cmd != nil {
			e.cmd.At = w.wall0
		}
		w.committed(e)
	}
	w.configuration = list[0]
	for _, n := range w.members() {
		d := &n.disk.raft
		d.term, d.log = 1, append([]*entry(nil), list...)
		d.snap, d.snapOf = uint64(len(list)), w.newest
	}
}

// startServices asks a leader to start the services, and retries until it succeeds.
func (w *world) startServices() {
	n := w.leaderNode()
	if n == nil {
		w.after(300*time.Millisecond, "services", w.startServices)
		return
	}
	w.ops.give(n.m.agent, &state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}}, func(refused string) {
		if refused != "" {
			w.after(300*time.Millisecond, "services", w.startServices)
		}
	})
}

// heal ends all faults, makes the repairs that need an operator, and waits until the cluster has settled.
func (w *world) heal() {
	w.calm, w.healed = true, w.now
	w.note("HEAL", "", "")
	w.net, w.sticky, w.slow, w.traps = netQuality{}, false, 0, nil
	for i := range w.cut {
		clear(w.cut[i])
	}
	for _, n := range w.nodes {
		n.exec, n.fence, n.lagUntil, n.wallOffset, n.unreset, n.offUntil = execFaults{}, fenceFaults{}, 0, 0, false, w.now
		n.disk.full, n.queue = false, 0
		for net := range n.netDown {
			n.netDown[net] = false // only a known network is reported
		}
		for _, m := range append([]*machine{n.m}, n.old...) {
			w.resume(m.agentP)
			w.resume(m.voterProc())
			if m.dead != nil {
				w.resume(m.dead.p)
			}
			for _, u := range m.units {
				if u.action != nil {
					u.action.stuck = false
				}
			}
			if m.agent != nil {
				m.agent.stuckUntil = min(m.agent.stuckUntil, w.now)
				if m.agent.s.hung {
					m.agent.s.hang(0)
				}
			}
		}
		if !n.m.up {
			w.after(max(time.Second, n.m.quiet+time.Millisecond-w.now), "boot", func() { w.boot(n) })
		}
	}
	w.after(12*time.Second, "repair", w.repair)
	limit := w.now + 3*time.Minute
	quiet := 0
	for w.failed == nil {
		w.runFor(time.Second)
		why := w.unsettled()
		if why == "" {
			if quiet++; quiet < 3 || len(w.book.def.Conditions) > 0 && time.Duration(quiet)*time.Second < noticeTime {
				continue
			}
			if promise, text := atRest(w).Check(); mayStillMove(w, promise, time.Duration(quiet)*time.Second) {
				continue
			} else if promise != "" {
				w.fail(promise, "%s", text)
				return
			}
			if w.minds || w.bug != nil {
				w.minds = true // no more repairs
				loseWitness(w)
				return
			}
			w.stats.Settled = max(w.stats.Settled, w.now-w.healed)
			w.changeMinds()
			quiet, limit = 0, w.now+3*time.Minute
			continue
		}
		quiet = 0
		if w.now > limit {
			w.fail(checkLive, "%v after the last fault: %s", w.now-w.healed, why)
		}
	}
}

// changeMinds models operators who change their minds. Each group and one node get commands in quick succession, the
// last of which asks for the group, or the node's services, to be online. After that operators do nothing, and the
// cluster must reach the last requested state by itself.
func (w *world) changeMinds() {
	w.note("MINDS", "", "")
	w.minds = true
	if w.fr.IntN(2) == 0 {
		mode := []state.StopMode{state.StopOffline, state.StopMove, state.StopUnmanage}[w.fr.IntN(3)]
		node := w.someNode().name
		w.wish(&state.Command{NodeServices: &state.NodeServices{Nodes: []string{node}, Stop: mode}}, func() {
			w.wishServices(node)
		})
	}
	for _, name := range w.newest.GroupNames() {
		w.wishGroup(name, 1+w.fr.IntN(4))
	}
}

// wish sends a command, and continues shortly after it is done or refused.
func (w *world) wish(c *state.Command, next func()) {
	n := w.leaderNode()
	if n == nil {
		w.after(300*time.Millisecond, "wish", func() { w.wish(c, next) })
		return
	}
	w.ops.give(n.m.agent, c, func(string) { w.after(w.fbetween(0, 400*time.Millisecond), "wish", next) })
}

// wishServices requests a node's services until they run.
func (w *world) wishServices(node string) {
	if n := w.newest.Node(node); !w.byName[node].witness && n.Services != state.ServicesOn && w.now < w.healed+10*time.Minute {
		w.wish(&state.Command{NodeServices: &state.NodeServices{Nodes: []string{node}, Start: state.StartAuto}}, func() { w.wishServices(node) })
	}
}

// wishGroup sends the given number of commands for a group, and then the final one.
func (w *world) wishGroup(group string, more int) {
	v, g := w.newest, w.newest.Group(group)
	if g == nil {
		return // it was deleted meanwhile
	}
	var c *state.Command
	switch k := w.fr.IntN(9); {
	case more > 0 && k == 0:
		c = &state.Command{SetDefinition: &state.SetDefinition{Base: v.DefinitionVersion, Definition: draw.Changed(w.fr, v.Definition)}}
	case more > 0 && k < 4:
		c = &state.Command{OfflineGroup: &state.OfflineGroup{Group: group}}
	case more > 0 && k < 6:
		c = &state.Command{MoveGroup: &state.MoveGroup{Group: group, Node: w.someNode().name, Anew: true}}
	case more > 0 && k == 6:
		c = &state.Command{SuspendGroup: &state.SuspendGroup{Group: group}}
	case more > 0 && k == 7:
		c = &state.Command{UnmanageGroup: &state.UnmanageGroup{Group: group, Anew: true}}
	case g.Suspended:
		c, more = &state.Command{ResumeGroup: &state.ResumeGroup{Group: group}}, more+1
	case has(g, state.Unmanaged):
		c, more = &state.Command{ManageGroup: &state.ManageGroup{Group: group}}, more+1
	case more > 0:
		c = &state.Command{OnlineGroup: &state.OnlineGroup{Group: group, Anew: true}}
	default:
		w.lastWish(group)
		return
	}
	w.wish(c, func() { w.wishGroup(group, more-1) })
}

// lastWish asks for the group to be online. It repeats the request only while it is refused, because dependent groups
// must come online in order.
func (w *world) lastWish(group string) {
	n := w.leaderNode()
	if n == nil {
		w.after(300*time.Millisecond, "wish", func() { w.lastWish(group) })
		return
	}
	w.ops.give(n.m.agent, &state.Command{OnlineGroup: &state.OnlineGroup{Group: group, Anew: true}}, func(refused string) {
		if refused != "" && w.now < w.healed+10*time.Minute {
			w.after(time.Second, "wish", func() { w.wishGroup(group, 0) })
		}
	})
}

// repair makes the operators' repairs after the storm, repeating until nothing is left to do.
func (w *world) repair() {
	if w.minds {
		return
	}
	n := w.leaderNode()
	if n == nil {
		w.after(time.Second, "repair", w.repair)
		return
	}
	a, v := n.m.agent, w.newest
	give := func(c *state.Command) { w.ops.give(a, c, func(string) {}) }
	for _, name := range v.NodeNames() {
		x := v.Node(name)
		if x.Quarantined != "" || x.Forgotten != nil {
			give(&state.Command{ClearNode: &state.ClearNode{Node: name}})
		}
		if x.Alive() && !w.byName[name].witness && x.Services != state.ServicesOn && x.Services != state.ServicesStopping {
			give(&state.Command{NodeServices: &state.NodeServices{Nodes: []string{name}, Start: state.StartAuto}})
		}
		// In mode e a human resets a node that the cluster has declared dead, or that must give up its lease.
		if m := w.byName[name].m; (x.Dead != nil || x.Resetting != "") && m.up && m.dead != nil && m.dead.k.State().ModeEvent {
			w.byName[name].powerOff("reset by the operator")
		}
		// If no proof has ended an earlier boot, the operator switches it off and confirms that.
		for _, f := range x.Former {
			for _, m := range w.byName[name].old {
				m.end("switched off", 0)
				m.silent()
			}
			a.commit(&state.Command{Proof: &state.Proof{Node: name, Incarnation: f.Incarnation, Kind: state.ProofOperator, Sentence: "it is gone"}},
				func(state.Result, error) {})
		}
	}
	for _, name := range v.GroupNames() {
		g := v.Group(name)
		_, inst := g.Holder()
		switch {
		case g.Suspended:
			give(&state.Command{ResumeGroup: &state.ResumeGroup{Group: name}})
		case has(g, state.Unmanaged):
			give(&state.Command{ManageGroup: &state.ManageGroup{Group: name}})
		case g.Phase == state.PhaseError || has(g, state.Error):
			give(&state.Command{ClearGroup: &state.ClearGroup{Group: name}})
		case g.Offline || len(g.OfflineOn) > 0 || inst == nil:
			give(&state.Command{OnlineGroup: &state.OnlineGroup{Group: name}})
		}
	}
	w.after(5*time.Second, "repair", w.repair)
}

// heldBy lists the groups that a node holds according to the log.
func heldBy(v *state.State, node string) string {
	out := ""
	for _, g := range v.GroupNames() {
		if i := v.Instance(g, node); i.Held {
			out += fmt.Sprintf("%s %s since %d by %d; ", g, i.State, i.Since, i.Incarnation)
		}
	}
	return cmp.Or(out, "nothing")
}

// has reports whether an instance of the group is in that state.
func has(g *state.Group, s state.InstanceState) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(g.Instances)), func(i *state.Instance) bool { return i.State == s })
}

// unsettled describes what has not settled yet, or returns "" if everything has.
func (w *world) unsettled() string {
	l := w.leaderNode()
	if l == nil {
		return "nobody leads"
	}
	if w.now < w.ops.arrives {
		return "a command is still on its way"
	}
	if why := w.withoutTheLog(l.m.agent.s); why != "" {
		return why
	}
	v := w.bug.view(w.newest)
	for _, name := range v.NodeNames() {
		if n := v.Node(name); !n.Up() && !(n.Alive() && w.byName[name].witness) {
			return fmt.Sprintf("node %s is not up: %s (%s), dead %v, lost %v, holds %s", name, n.Services, n.StopMode, n.Dead, n.Lost != nil, heldBy(v, name))
		} else if n.Unaccounted != nil {
			return fmt.Sprintf("node %s is not accounted for, and may run %v", name, n.Unaccounted.Groups)
		}
	}
	wall := w.wall(l)
	for _, name := range v.GroupNames() {
		if why := w.groupUnsettled(v, name, wall); why != "" {
			return why
		}
	}
	if p := scheduler.Plan(v, wall); len(p.Decisions) > 0 {
		return fmt.Sprintf("the plan is not empty: %s %s on %s (%s)", p.Decisions[0].Op, p.Decisions[0].Group, p.Decisions[0].Node, p.Decisions[0].Reason)
	}
	return ""
}

func (w *world) groupUnsettled(v *state.State, name string, wall time.Time) string {
	g, d := v.Group(name), v.Definition.Group(name)
	if g.Suspended {
		return fmt.Sprintf("group %s is suspended", name)
	}
	online := 0
	for _, node := range d.Nodes {
		i := v.Instance(name, node)
		switch {
		case i.State == state.Online:
			online++
			if u := w.byName[node].m.units[name]; u == nil || u.state != running {
				n := v.Node(node)
				return fmt.Sprintf("group %s is online on %s by the log (incarnation %d of %d, former %v), and does not run there", name, node, i.Incarnation, n.Incarnation, n.Former)
			}
		case i.Held:
			n := v.Node(node)
			return fmt.Sprintf("group %s is %s on %s, held by incarnation %d of %d (former %v)", name, i.State, node, i.Incarnation, n.Incarnation, n.Former)
		}
	}
	if online > 0 {
		return ""
	}
	x := scheduler.Admit(v, &state.Command{OnlineGroup: &state.OnlineGroup{Group: name}}, wall)
	keptInSite := g.Phase == state.PhaseRecover && (v.Definition.WaitsAtSiteFailure(name) || v.Definition.SameSiteSet(name) != nil)
	broughtOffline := g.Phase == state.PhaseRecover && d.Fallover == cluster.FalloverBringOffline && atRest(w).FailsSomewhere(d)
	crowdedOut := g.Phase == state.PhaseStart && atRest(w).CrowdedOut(d)
	if x.Refused != "" || atRest(w).Barred(name) || keptInSite || broughtOffline || crowdedOut {
		w.stats.Unplaceable++
		return ""
	}
	return fmt.Sprintf("group %s is nowhere online (phase %s, reason %s), and could be: %q", name, g.Phase, g.LastReason,
		scheduler.Explain(v, name, wall).Sentences)
}
