package leader

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// In a new era no group starts until every node is accounted for (state.Cold). A node that is there says what it runs.
// For the others the leader finds that nothing can run there, without relying on what the log says of them. It switches
// no node off before the longest lease that it knows has passed, because after most cold starts nothing was forgotten.
// A switch that says "off" ends no wait, because the forgotten boot may run on another host.

// absences ends the wait for each unaccounted node that can run nothing any more, and asks the others' switches.
func (d *Duties) absences(l Look) (out []Proposal, shots []Shot) {
	for _, name := range l.View.NodeNames() {
		n := l.View.Node(name)
		if n == nil || n.Unaccounted == nil {
			continue
		}
		absent := func(why string) {
			out = append(out, fact(state.Command{Absent: &state.Absent{Node: name, Sentence: why}}))
		}
		s, longest := lease.Subject{Node: name}, n.Unaccounted.Lease
		f := d.absent.at(s)
		if f.since == 0 {
			f.since = l.Now
		}
		switch t0 := d.grantor.T0OfNode(name); {
		case d.fencesFirst(l, n): // the proof of that ends the wait
		case t0 != 0 && l.Now.Sub(t0) >= longest:
			absent(fmt.Sprintf("it has had no lease for %.1f s, so whatever ran there has stopped", longest.Seconds()))
		case name != d.self && !state.Migrating(l.View, name) && (n.Lost != nil || n.Dead != nil || l.Detector.Verdict(name, l.Now) == detector.Lost):
			for _, shot := range f.questions(s, l.View.Definition.FenceLevelsOf(name), l.Now) {
				shot.Ask.absence = true
				shots = append(shots, shot)
			}
		}
	}
	return out, shots
}

// fencesFirst reports whether an unaccounted node is switched off now that its wait is over, because the log may have
// forgotten a longer lease too. That needs a switch which has just said "on". One round of failures, or a second lease,
// ends the attempt, so a broken switch holds up no recovery.
//
// A node that the log knows to be down, or to run UNMANAGED groups, is in an administrator's hands, and is left alone.
func (d *Duties) fencesFirst(l Look, n *state.Node) bool {
	s := lease.Subject{Node: n.Name, Incarnation: n.Incarnation}
	t0 := d.grantor.T0OfNode(n.Name)
	if n.Unaccounted == nil || n.Lost == nil || n.Dead != nil || t0 == 0 || !d.absentButOn(n.Name) {
		return false
	}
	waited, longest := l.Now.Sub(t0), n.Unaccounted.Lease
	return waited >= longest && waited < 2*longest && d.attempts.at(s).rounds == 0 && !d.HandsOver(l, s) &&
		!state.Migrating(l.View, n.Name) && len(l.View.RunsOutside(n.Name, n.Incarnation)) == 0
}

// absentButOn reports whether a switch of an unaccounted node has just said "on".
func (d *Duties) absentButOn(node string) bool {
	asked := d.absent[lease.Subject{Node: node}]
	return asked != nil && asked.saysOn()
}
