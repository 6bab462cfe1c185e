package writes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

const group = "db"

// A Fault is a mistake that is planted in the model, to show that the checker sees its consequences.
type Fault string

// The faults.
const (
	ResumesBeforeCommit Fault = "the primary goes on before Stale is committed"
	TrustsItsView       Fault = "no Stale for a copy that is out in the holder's view"
	ReadsVersionLast    Fault = "a look outlasts a Stale, and reads the version afterwards"
	ResumesOutOfTurn    Fault = "the turn ends before the order to resume has taken effect"
	ForgetsOrphan       Fault = "a new daemon ignores its predecessor's order to resume"
	LaggingIsCurrent    Fault = "a standby that is waited for counts as current"
	OneStandbyConfirms  Fault = "any one of several standbys confirms a write"
	OverwritesUnasked   Fault = "a standby is overwritten on the word of its own view"
	PromotionLingers    Fault = "a promotion that has timed out can still complete"
)

// A world is one run.
type world struct {
	rand  *rand.Rand
	fault Fault
	calm  bool // nothing goes wrong any more
	mild  int  // the higher, the fewer disturbances
	now   time.Time
	met   map[string]int

	log       []*state.State // after each entry
	proposals []*proposal
	machines  []*machine

	writes int   // issued so far
	acked  []int // acknowledged, and not given up by an operator
	trace  []string
	broken string
}

// A proposal is a command on its way to the log. Its sender learns the result only if answered is set.
type proposal struct {
	command  state.Command
	slow     bool
	over     bool // the sender has stopped waiting
	answered bool
	refused  string
}

func (p *proposal) accepted() bool { return p.answered && p.refused == "" }

// Run simulates one cluster, and returns an error if a promise is broken. It counts in met what has occurred.
func Run(seed uint64, steps int, fault Fault, met map[string]int) error {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), fault: fault, mild: 1 + int(seed%3)*2, met: met, log: []*state.State{state.New()},
		now: time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)}
	w.found(2 + int(seed%2))
	for i := 0; i < steps && w.broken == ""; i++ {
		w.step()
	}
	w.calm = true
	for i := 0; w.broken == "" && !w.recovered(); i++ {
		if w.step(); i > 20000 {
			w.fail("the cluster does not recover: %+v, %+v", *w.latest().Groups[group], *w.set())
		}
	}
	if w.broken == "" {
		return nil
	}
	story := ""
	for _, line := range w.trace[max(0, len(w.trace)-40):] {
		story += "\n  " + line
	}
	return fmt.Errorf("seed %d: %s, after:%s", seed, w.broken, story)
}

func (w *world) found(nodes int) {
	d := &cluster.Definition{Name: "sim", ApplicationControllers: []cluster.ApplicationController{
		{Name: "pg", Agent: cluster.AgentPgsql, Promotable: true, Params: map[string]string{"rep_mode": "sync"}}}}
	g := cluster.ResourceGroup{Name: group, Applications: []string{"pg"}}
	for i := range nodes {
		m := &machine{w: w, name: string(rune('a' + i))}
		w.machines, d.Nodes, g.Nodes = append(w.machines, m), append(d.Nodes, cluster.Node{Name: m.name}), append(g.Nodes, m.name)
	}
	d.ResourceGroups = []cluster.ResourceGroup{g}
	d.Defaults()
	w.commit(state.Command{Create: &state.Create{ClusterID: "sim", Definition: d}})
	for _, m := range w.machines {
		m.wiped = true
		m.boot()
	}
	w.commit(state.Command{NodeServices: &state.NodeServices{Start: state.StartAuto}})
	w.commit(state.Command{OnlineGroup: &state.OnlineGroup{Group: group, Node: "a"}})
}

func (w *world) latest() *state.State { return w.log[len(w.log)-1] }
func (w *world) set() *copies.Set     { return w.latest().Groups[group].Copies }
func (w *world) oneIn(n int) bool     { return w.rand.IntN(n) == 0 }
func (w *world) any() *machine        { return w.machines[w.rand.IntN(len(w.machines))] }

// mishap is like oneIn, but never true once all is calm.
func (w *world) mishap(n int) bool { return !w.calm && w.oneIn(n) }

func (w *world) machine(name string) *machine {
	return w.machines[slices.IndexFunc(w.machines, func(m *machine) bool { return m.name == name })]
}

func (w *world) note(what string, who *machine) {
	w.met[what]++
	w.trace = append(w.trace, who.name+": "+what)
}

func (w *world) fail(format string, args ...any) {
	if w.broken == "" {
		w.broken = fmt.Sprintf(format, args...)
	}
}

// commit appends a command to the log, and returns its refusal.
func (w *world) commit(c state.Command) string {
	c.At = w.now
	s, r := state.Apply(w.latest(), state.Entry{Index: w.latest().Index + 1, Term: 1, Command: &c})
	w.log = append(w.log, s)
	for _, e := range r.Events {
		w.met[e.Name]++
		w.trace = append(w.trace, "log: "+e.Sentence)
	}
	return r.Refused
}

func (w *world) propose(c state.Command) *proposal {
	p := &proposal{command: c, slow: w.mishap(5)}
	w.proposals = append(w.proposals, p)
	return p
}

// deliver commits, repeats or loses one proposal.
func (w *world) deliver() {
	if len(w.proposals) == 0 {
		return
	}
	i := w.rand.IntN(len(w.proposals))
	p := w.proposals[i]
	if p.slow && !w.calm && !w.oneIn(25) {
		p.over = p.over || w.oneIn(4)
		return
	}
	if !w.mishap(20) {
		why := w.commit(p.command)
		if !p.over && !w.mishap(20) {
			p.answered, p.refused = true, why
		}
	}
	if p.over, p.slow = true, true; !w.mishap(10) {
		w.proposals = slices.Delete(w.proposals, i, i+1)
	}
}

// step lets one thing happen, and checks the promises.
func (w *world) step() {
	w.now = w.now.Add(100 * time.Millisecond)
	switch m, n := w.any(), w.rand.IntN(100); {
	case n < 20:
		w.deliver()
	case n < 25:
		w.lead()
	case n < 27:
		w.repair(m)
	case n < 28:
		if w.mishap(w.mild) {
			w.disturb(m)
		}
	case n < 30:
		m.linkDown = w.mishap(4)
	case m.up:
		m.act()
	}
	w.check()
}

// check knows nothing of the rules. It compares what the machines have with what clients were told.
func (w *world) check() {
	var primary *machine
	for _, m := range w.machines {
		switch lacks := m.lacks(w.acked); {
		case m.primary != nil && primary != nil:
			w.fail("two primaries: %s and %s", primary.name, m.name)
		case m.primary != nil && lacks != 0:
			w.fail("acknowledged write %d is missing at the holder %s", lacks, m.name)
		case w.set().IsUsable(m.name) && !m.wiped && lacks != 0:
			w.fail("acknowledged write %d is missing at %s, which could become the holder", lacks, m.name)
		case m.lacks(m.precious) != 0:
			w.fail("the kept copy on %s was overwritten", m.name)
		case m.primary != nil:
			primary = m
		}
	}
}

// recovered reports whether the group serves, and each node could take it over.
func (w *world) recovered() bool {
	holder, i := w.latest().Groups[group].Holder()
	return i != nil && i.State == state.Online && w.machine(holder).primary != nil && len(w.set().Current) == len(w.machines) &&
		len(w.acked) > 0 && w.acked[len(w.acked)-1] == w.writes
}
