package leader

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// refusedPause keeps a leader and a state that disagree from filling the log.
const refusedPause = 300 * time.Millisecond

// bootPatience is how long a leader that has just booted may take to introduce that boot, before it reports the end of the last.
const bootPatience = 1500 * time.Millisecond

// Duties holds a leader's work for one term. It is not safe for concurrent use.
type Duties struct {
	self    string
	grantor *lease.Grantor
	planner scheduler.Planner

	began       lease.Instant                   // time of the term's first Look
	attempts                                    // power fencing of silent nodes
	disks       attempts                        // disk fencing, once their leases have run out
	absent      attempts                        // queries to the switches of nodes that are not accounted for
	proofsAfter lease.Instant                   // no proof before this, since one was just refused
	plansAfter  lease.Instant                   // no plan before this, since a proposal was just refused
	planned     uint64                          // index of the last plan's state; 0 if none or invalidated
	lockless    map[lease.Subject]lease.Instant // when an incarnation was first seen ended with lock sessions left
	nextPlan    time.Time                       // when time alone may change the plan; zero if never
}

// New starts a term of the node's leadership, with that term's ledger of grants.
func New(self string, grantor *lease.Grantor) *Duties {
	return &Duties{self: self, grantor: grantor, attempts: attempts{}, disks: attempts{}, absent: attempts{}, lockless: map[lease.Subject]lease.Instant{}}
}

// A Look is a snapshot of what the leader knows.
type Look struct {
	Now         lease.Instant
	View        *state.State       // the newest committed state
	Incarnation uint64             // this node's, as numbered by the log; 0 if not assigned yet
	BootID      string             // this node's; empty if unknown
	Detector    *detector.Detector // in leader mode; read-only
	Why         map[string]string  // the detector's latest explanation for each node, for the log
	// Isolated records since when the detector has considered each node isolated, that is, seen only on the repository
	// volume.
	Isolated map[string]lease.Instant
	Params   lease.Params // the timings in force
	// MayAnswer has the silent nodes of which an address answers, or was not probed lately. See NeedsQuiet.
	MayAnswer map[string]bool
}

// A Proposal is a command for the log.
type Proposal struct {
	Command *state.Command
	// Doomed is the subject of a proof, and zero for other commands. The subject gets no grant until the log has
	// refused the proof.
	Doomed lease.Subject
}

func fact(c state.Command) Proposal { return Proposal{Command: &c} }

// A Shot is an order to power off a silent incarnation with the devices of one level, all of which must report it off.
// It can also be an order to revoke its disk access with all devices that can do so; that order is the same, but proves
// less.
type Shot struct {
	Subject lease.Subject
	Devices []cluster.FenceDevice
	Disks   bool
	// Groups is set if no device takes the disks, but the cluster itself those of these groups.
	Groups []string
	// Ask is set if the devices are only queried for their status. The caller must then answer with Told and nothing
	// else.
	Ask *Question
}

// Findings returns proposals about the nodes: which are silent or heard again or, if there are none of those, which are
// dead, and whose locks expire. The shots target nodes against which there is no proof yet. The caller must answer each
// with Fired or Held before calling again.
func (d *Duties) Findings(l Look) ([]Proposal, []Shot) {
	d.began = cmp.Or(d.began, l.Now)
	found := d.facts(l)
	var shots []Shot
	if len(found) == 0 && l.Now >= d.proofsAfter {
		found, shots = d.proofs(l)
	}
	absent, questions := d.absences(l)
	return slices.Concat(found, absent, d.lockEnds(l)), append(shots, questions...)
}

// facts turns what the detector sees into proposals.
func (d *Duties) facts(l Look) []Proposal {
	var out []Proposal
	for _, name := range l.View.NodeNames() {
		n := l.View.Node(name)
		if n == nil || n.Incarnation == 0 || n.Dead != nil {
			continue
		}
		found := fact(state.Command{NodeFound: &state.NodeFound{Node: name, Incarnation: n.Incarnation}})
		if name == d.self { // an earlier leader may have declared it lost
			if n.Lost != nil && n.Incarnation == l.Incarnation {
				out = append(out, found)
			} else if n.Lost == nil && n.Armed != nil && l.BootID != "" && l.BootID != n.BootID && l.Now.Sub(d.began) >= bootPatience {
				// Nobody else would say so, and the log would show the groups of its earlier boot as online. This frees nothing.
				out = append(out, fact(state.Command{NodeLost: &state.NodeLost{Node: name, Incarnation: n.Incarnation,
					Sentence: "it has booted again, and has not seen its groups stopped yet"}}))
			}
			continue
		}
		switch verdict := l.Detector.Verdict(name, l.Now); {
		case verdict == detector.Lost && n.Lost == nil:
			out = append(out, fact(state.Command{NodeLost: &state.NodeLost{Node: name, Incarnation: n.Incarnation, Sentence: l.Why[name]}}))
		case verdict == detector.Isolated && n.Lost == nil && l.isolatedFor(name) >= l.Params.Silence/2:
			// Wait a moment, because a crashed node's last heartbeat on the volume may be slightly newer than its last
			// message.
			out = append(out, fact(state.Command{NodeLost: &state.NodeLost{Node: name, Incarnation: n.Incarnation, Sentence: l.Why[name]}}))
		case verdict == detector.Alive && n.Lost != nil && !d.doomed(lease.Subject{Node: name, Incarnation: n.Incarnation}):
			out = append(out, found)
		}
	}
	return out
}

// isolatedFor returns how long the node has been isolated, or a negative value if it is not.
func (l *Look) isolatedFor(node string) time.Duration {
	since := l.Isolated[node]
	if since == 0 {
		return -1
	}
	return l.Now.Sub(since)
}

func (d *Duties) doomed(s lease.Subject) bool { return d.grantor.Ready() && !d.grantor.MayGrant(s) }

// proofs looks for a proof of death for each silent incarnation, in the order never armed, time, fence. It proposes the
// first that holds.
func (d *Duties) proofs(l Look) (out []Proposal, shots []Shot) {
	for _, name := range l.View.NodeNames() {
		n := l.View.Node(name)
		if n != nil && n.Dead != nil {
			out = append(out, d.formerProofs(l, n)...)
		}
		if n == nil || n.Lost == nil || n.Dead != nil || name == d.self {
			continue
		}
		s := lease.Subject{Node: name, Incarnation: n.Incarnation}
		if d.HandsOver(l, s) {
			continue
		}
		f := d.attempts.at(s)
		f.begin(n.Lost.Index, l.Now)
		tolerated := d.tolerates(l, s, n) || d.mayHandOver(l, s)
		if d.fencesFirst(l, n) {
			tolerated = false
		} else if p, ok := d.withoutFencing(s, n, l.Now); ok && !l.contradictsWaiver(name, n) {
			if p.Kind == state.ProofNeverArmed && tolerated {
				continue // if declared dead, it would have to rejoin, and ACTION_PLAN may keep it out
			}
			if p.Kind == state.ProofNeverArmed && n.Unaccounted != nil {
				continue // the log may have forgotten that it armed, and must not call it down
			}
			ready, shot := d.withoutDisks(s, &p, l)
			if ready {
				out = append(out, d.doom(s, p))
				continue
			}
			shots = append(shots, shot...)
		}
		p, shot := d.byDisks(l, s, n)
		if p != nil {
			out = append(out, d.doom(s, *p))
			continue
		}
		shots = append(shots, shot...)
		shots = append(shots, d.askOrShoot(l, s, n, tolerated)...)
		if f.proof != "" && (!f.proposed || f.repeat) {
			f.proposed, f.repeat = true, false
			out = append(out, d.doom(s, state.Proof{Kind: state.ProofFenced, Sentence: f.proof}))
		}
	}
	return out, shots
}

// WaitsOutLease reports whether the end of a silent node's lease will free groups. A new leader would have to begin
// that wait again. After two leases, something else holds the proof back.
func WaitsOutLease(view *state.State, wall time.Time) bool {
	return slices.ContainsFunc(view.NodeNames(), func(name string) bool {
		n := view.Node(name)
		return n != nil && n.Lost != nil && n.Dead == nil && !n.Forced && n.Armed != nil && n.Armed.TimeProves() &&
			wall.Sub(n.Lost.At).Abs() < 2*n.Armed.Expiry()
	})
}

// withoutFencing returns the proof that silence alone gives. There is none after a forced configuration: what the
// incarnation armed is unknown, so neither time nor the absence of an Armed fact proves anything.
func (d *Duties) withoutFencing(s lease.Subject, n *state.Node, now lease.Instant) (state.Proof, bool) {
	if n.Forced {
		return state.Proof{}, false
	}
	if n.Armed == nil {
		return state.Proof{Kind: state.ProofNeverArmed,
			Sentence: "node " + s.Node + " gave no sign of life and held no managed group"}, true
	}
	proof, _, ok := d.grantor.Expired(s, *n.Armed, now)
	if !ok {
		return state.Proof{}, false
	}
	end := fmt.Sprintf("its watchdog resets it after at most %.2f s", n.Armed.Expiry().Seconds())
	if RestsOnWaiver(n) {
		end = "it shows no sign of life, and is assumed to be dead (LOST_SERVER=assume_dead)"
	}
	return state.Proof{Kind: state.ProofTime, Time: &proof,
		Sentence: fmt.Sprintf("the lease of node %s ran out %.2f s after it could last be renewed; %s", s.Node, proof.Now.Sub(proof.T0).Seconds(), end)}, true
}

// doom stops grants to the subject and returns the proposal of a proof against it.
func (d *Duties) doom(s lease.Subject, p state.Proof) Proposal {
	d.grantor.Doom(s)
	p.Node, p.Incarnation = s.Node, s.Incarnation
	return Proposal{Command: &state.Command{Proof: &p}, Doomed: s}
}

// Answered records the known outcome of a proposal. A refused proof leaves its subject alive and eligible for grants
// again.
func (d *Duties) Answered(p Proposal, refused bool, now lease.Instant) {
	if !refused {
		return
	}
	d.plansAfter = now.Add(refusedPause)
	if p.Doomed != (lease.Subject{}) {
		d.grantor.Spare(p.Doomed)
		delete(d.disks, p.Doomed) // it may be granted again, and then takes its disks back
		d.proofsAfter = now.Add(refusedPause)
	}
}

// Unanswered records that the log did not take a proposal, or that its outcome is unknown. The subject stays doomed,
// and a proof is proposed again until the log answers, because where time proves nothing, a fence device's report is
// the only proof.
func (d *Duties) Unanswered(p Proposal) {
	if f := d.attempts[p.Doomed]; f != nil && p.Command.Proof.Kind == state.ProofFenced {
		f.repeat = true
	}
}

// Plan runs the scheduler if something has changed since the last run, or if a wall-clock deadline has passed. ok is
// false if it did not run.
func (d *Duties) Plan(view *state.State, now lease.Instant, wall time.Time) (res scheduler.Result, ok bool) {
	if now < d.plansAfter || d.planned == view.Index && !d.planner.Due(now) && (d.nextPlan.IsZero() || wall.Before(d.nextPlan)) {
		return scheduler.Result{}, false
	}
	res = d.planner.Plan(view, now, wall)
	d.planned, d.nextPlan = view.Index, res.Next
	return res, true
}

// Replan forces the next Plan to run the scheduler, after a batch of proposals has finished.
func (d *Duties) Replan() { d.planned = 0 }
