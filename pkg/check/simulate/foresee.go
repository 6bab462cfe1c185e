package simulate

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// A Prospect describes what some commands would do to a running cluster.
type Prospect struct {
	Refused   string // why they would be refused; then they change nothing
	Already   bool   // nothing needs to change
	Decisions []Decision
	After     *state.State // when all is done
}

// Foresee simulates an operator's commands, in log order, against the state of a running cluster, without changing it.
// among lists the groups that the operator names together. It assumes that there is a majority.
func Foresee(st *state.State, now time.Time, commands []*state.Command, among ...string) (*Prospect, error) {
	if st == nil || st.Definition == nil {
		return nil, fmt.Errorf("no cluster is defined yet, so nothing can be foreseen")
	}
	w := liveWorld(st, now)
	w.step = &StepReport{}
	p := &Prospect{Already: true, After: st}
	for _, c := range commands {
		trial := *c
		if c.Proof != nil {
			proof := *c.Proof
			if trial.Proof = &proof; proof.Incarnation == 0 && w.s.Node(proof.Node) != nil { // an operator means the newest boot
				proof.Incarnation = w.s.Node(proof.Node).Incarnation
			}
		}
		w.s.SetSwitches(&trial)
		a := scheduler.Admit(w.s, &trial, now, among...)
		if a.Refused == "" && !a.Already {
			p.Already = false
			a.Refused = w.apply(trial).Refused
		}
		if a.Refused != "" {
			return &Prospect{Refused: a.Refused, After: st}, nil
		}
		if p := trial.Proof; p != nil && p.Incarnation == w.s.Nodes[p.Node].Incarnation {
			m := w.machines[p.Node]
			m.alive, m.silent, m.running = false, false, map[string]uint64{}
		}
	}
	w.settle()
	if len(w.step.Failed) > 0 {
		return nil, fmt.Errorf("the simulation breaks a rule: %s", w.step.Failed[0])
	}
	p.Decisions, p.After = w.step.Decisions, w.s
	return p, nil
}
