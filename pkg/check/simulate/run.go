package simulate

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// Exit statuses of a simulation.
const (
	ExitHeld     = 0 // every expectation and promise held
	ExitBroken   = 1 // an expectation or promise did not hold
	ExitUnusable = 2 // the file could not be used
)

// Run runs a scenario, and then more steps, which are judged as those of Live are. If any step cannot be parsed, it
// runs nothing, and the error lists every such step.
//
// A cluster file with two nodes and no third vote is refused, as a real cluster refuses it. A scenario is a sketch that
// may leave out everything but its groups, so there the two nodes get a repository volume.
func Run(doc *config.Scenario, more ...string) (*Report, error) {
	if doc.ClusterFile && doc.Cluster.Undecided() {
		return nil, config.Faults{doc.Fault("nodes", "%s", cluster.TwoNodeSentence)}
	}
	actions := make([]action, len(doc.Steps))
	var faults config.Faults
	p := &parser{def: doc.Cluster}
	for i := range doc.Steps {
		a, err := p.parse(doc.Steps[i].Do)
		if err != nil {
			faults = append(faults, doc.Fault(fmt.Sprintf("steps[%d].do", i), "%v", err))
		}
		actions[i] = a
	}
	if len(faults) > 0 {
		return nil, faults
	}
	questions, err := p.parseAll(more, len(doc.Steps))
	if err != nil {
		return nil, err
	}
	w := newWorld(doc.Cluster, doc.Start)
	if !doc.AssumeMajority {
		w.countVotes(foundingVotes(doc.Cluster))
		w.chooseVoters()
	}
	r := &Report{Name: doc.Name, OK: true}
	for i, step := range doc.Steps {
		s := &StepReport{Step: i + 1, Do: step.Do, Failed: w.step.Failed}
		w.play(s, actions[i])
		s.notes = w.silences()
		s.expect(step)
		r.add(s)
	}
	r.playExtraSteps(w, more, questions)
	return r, nil
}

// Live runs steps against the state of a running cluster, without changing it.
func Live(st *state.State, now time.Time, steps []string, votes *Votes) (*Report, error) {
	if st == nil || st.Definition == nil {
		return nil, fmt.Errorf("no cluster is defined yet, so nothing can be simulated")
	}
	actions, err := (&parser{def: st.Definition}).parseAll(steps, 0)
	if err != nil {
		return nil, err
	}
	w := liveWorld(st, now)
	w.countVotes(votes)
	r := &Report{Name: st.Definition.Name, OK: true}
	r.playExtraSteps(w, steps, actions)
	return r, nil
}

// playExtraSteps plays steps that expect nothing, except that the cluster keeps its majority.
func (r *Report) playExtraSteps(w *world, steps []string, actions []action) {
	w.proves = true
	for i, do := range steps {
		s := &StepReport{Step: len(r.Steps) + 1, Do: do, Failed: w.step.Failed}
		w.play(s, actions[i])
		if s.notes = w.silences(); s.NoMajority != "" {
			s.Failed = append(s.Failed, s.NoMajority)
		}
		if s.Refused != "" {
			r.surprises = append(r.surprises, fmt.Sprintf("step %d was refused", s.Step))
		}
		r.add(s)
	}
	for _, g := range groupNames(w.def) {
		serves := func(n string) bool { s := w.s.Shown(g, n).State; return s == state.Online || s == state.Unmanaged }
		if len(steps) > 0 && !w.s.Groups[g].Offline && !slices.ContainsFunc(w.def.Group(g).Nodes, serves) {
			r.surprises = append(r.surprises, g+" is not online in the end")
		}
	}
}

func (r *Report) add(s *StepReport) {
	r.Steps = append(r.Steps, s)
	r.OK = r.OK && len(s.Failed) == 0
}

// play does one step, and lets the world settle.
func (w *world) play(s *StepReport, do action) {
	w.step = s
	if w.stuck {
		w.broken("not simulated, because planning did not end in the step before")
		s.look(w)
		return
	}
	do(w)
	if next := w.settle(); s.holdsOff && !next.IsZero() && next.Sub(w.now) <= time.Hour {
		s.due = next.Sub(w.now)
	}
	if lack := w.lack(); lack != "" {
		s.NoMajority = w.noMajority(lack)
	} else {
		s.Failed = append(s.Failed, w.check.settled(w)...)
	}
	s.look(w)
	w.step = &StepReport{}
}

// expect compares the result with the file's expectations.
func (s *StepReport) expect(step config.Step) {
	switch {
	case step.Refused && s.Refused == "":
		s.Failed = append(s.Failed, "the request was to be refused, but it was accepted")
	case !step.Refused && s.Refused != "":
		s.Failed = append(s.Failed, "the request was to be accepted, but it was refused: "+s.Refused)
	}
	for _, g := range slices.Sorted(maps.Keys(step.Expect)) {
		for _, n := range slices.Sorted(maps.Keys(step.Expect[g])) {
			want, plain := step.Expect[g][n], s.Groups[g][n]
			plain = cmp.Or(plain, "OFFLINE") // a cluster node that is not in the group's list
			if !matches(want, plain, s.full(g, n)) {
				s.Failed = append(s.Failed, fmt.Sprintf("%s on %s is %s, not %s", g, n, plain, want))
			}
		}
	}
}
