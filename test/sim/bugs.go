package sim

import (
	"maps"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/nodeplan"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
	"github.com/holdfast-ha/holdfast/test/sim/plant"
	"github.com/holdfast-ha/holdfast/test/sim/rest"
)

// A Bug is a fault planted in the model by removing the defence against an attack. It must be caught.
type Bug struct {
	Name   string
	Attack string
	// Faults lists the faults to inject more often, because the attack needs them.
	Faults []string
	Only   bool // inject no other faults
	// Quiet lists the checks to disable because they only restate the removed rule. The bug must be caught as a broken
	// promise.
	Quiet []string
	// Local changes the input to the node's own rule.
	Local func(*agent, *state.State, *lease.Grant, nodeplan.LocalView) (*state.State, *lease.Grant, nodeplan.LocalView)
	// Entry changes the command that is applied.
	Entry func(*state.State, *state.Command) *state.Command
	// Class is the class of all deadmans. If it is empty, the seed decides.
	Class lease.Class
	Nodes int // if 0, the seed decides
	// Define changes the run's initial definition.
	Define func(*cluster.Definition)
	// Overlook changes the definition that the planner sees.
	Overlook func(*cluster.Definition)
	// AtRest means that the bug shows only when the cluster has come to rest, so its runs are short and go on until then.
	AtRest bool
	Check  string // the check that must catch it; if empty, any may
	// Besides names a check that the bug breaks as well. Runs that end with it are passed over.
	Besides string
}

// The names under which the model checks for a bug.
const (
	BugNoProof        = "start without proof"
	BugGrantAfterDoom = "grant after doom"
	BugNoKillTimer    = "no absolute timer"
	BugFullTimeout    = "late grant, full timeout"
	BugNoHardLimit    = "no L_hard"
	BugElectionT0     = "t0 from the election"
	BugTrustLocal     = "local state trusted"
	BugStaleNonce     = "boot proof under a stale nonce"
	BugNoSubject      = "report without subject"
	BugNoTombstone    = "tombstone not durable"
	BugLateArming     = "arming after the grant"
	BugClassProcess   = "time proof for class process"
	BugVoterAge       = "voter age older than its process"
	BugNoConfirm      = "confirmation not noted with the answer"
	BugStuckLeader    = "grants by a stuck leader"
	BugSilentLocks    = "silence ends lock sessions"
	BugSettings       = "settings changed under an arming"
	BugLateFact       = "a late short fact is taken"
	BugOldHost        = "a switch is used during a migration"
	BugWitnessLeads   = "a witness keeps the lead"
	BugWitnessNeeded  = "a witness has a node's vote"
	BugReportOnce     = "a condition is reported once"

	BugNoAhead         = "no member defers to a longer log"
	BugWaitsForLostLog = "a member waits for a log that is gone"
	BugAnyVote         = "newcomers vote"
	BugAnyConfirmation = "newcomers confirm"
	BugFixedEra        = "eras are not random"
	BugBlindHost       = "any host vouches for the volume"
	BugNoMarks         = "a new era marks no node"
	BugNoWaits         = "decided starts do not wait"
	BugMerges          = "histories are merged"
	BugPlainRaft       = "no rule for restored members"
)

// lacks reports whether a rule for restored members is removed, alone or with all the others.
func (b *Bug) lacks(name string) bool { return b.is(name) || b.is(BugPlainRaft) }

func (b *Bug) reverts() bool {
	return b != nil && slices.ContainsFunc(b.Faults, func(name string) bool { return slices.Contains(revertFaults, name) })
}

func (b *Bug) is(name string) bool { return b != nil && b.Name == name }

// answered returns the same kind of run without the planted fault.
func (b *Bug) answered() *Bug {
	return &Bug{Name: "none", Faults: b.Faults, Only: b.Only, Class: b.Class, Nodes: b.Nodes, Define: b.Define, AtRest: b.AtRest}
}

// view returns the state as the planner sees it.
func (b *Bug) view(v *state.State) *state.State {
	if b == nil || b.Overlook == nil {
		return v
	}
	copied := *v
	copied.Definition = v.Definition.Clone()
	b.Overlook(copied.Definition)
	return &copied
}

// suppressed reports whether a check is disabled for the planted bug, or because decisions were lost.
func (w *world) suppressed(check string) bool {
	return w.bug != nil && slices.Contains(w.bug.Quiet, check) || len(w.histories) > 1 && slices.Contains(afterParting, check)
}

// Bugs lists all planted bugs.
var Bugs = []*Bug{
	{Name: BugNoProof, Attack: "P2", Faults: []string{"cut node", "isolate and stop"}, Quiet: []string{"proof", "held"}, Entry: plant.LostIsDead},
	{Name: BugGrantAfterDoom, Attack: "A9", Faults: []string{"cut at armed", "operator moves", "operator moves"}, Only: true, Quiet: []string{"doom"}, Nodes: 3,
		Class: lease.Independent},
	{Name: BugNoKillTimer, Attack: "A3", Faults: []string{"stop in the pet"}, Only: true, Nodes: 3, Define: roaming(), Class: lease.Independent,
		Quiet: []string{"pet"}},
	{Name: BugFullTimeout, Attack: "A3", Faults: []string{"hang under late grants"}, Only: true, Quiet: []string{"pet", "armed"}, Nodes: 3, Class: lease.Independent},
	{Name: BugNoHardLimit, Attack: "P7", Faults: []string{"cut node"}},
	{Name: BugElectionT0, Attack: "A11", Faults: []string{"vote, then cut"}, Only: true, Quiet: []string{"progress"}, Nodes: 3, Class: lease.Independent},
	{Name: BugTrustLocal, Attack: "A1", Faults: []string{"crash and lag"}, Quiet: []string{"list", "start"}, Local: trustLocal},
	{Name: BugStaleNonce, Attack: "A6", Faults: []string{"boot repeated", "operator moves"}, Only: true, Nodes: 3, Define: roaming(),
		Quiet: []string{"boot", "held"}, Entry: plant.AnyBoot},
	{Name: BugNoSubject, Attack: "A9", Faults: []string{"report repeated", "operator moves"}, Only: true, Nodes: 3, Define: roaming(),
		Quiet: []string{"proof", "subject"}, Entry: plant.AnyReport},
	{Name: BugNoTombstone, Attack: "A7", Faults: []string{"report held back", "operator moves"}, Quiet: []string{"tombstone"}},
	{Name: BugLateArming, Attack: "A5", Faults: []string{"stop at an unarmed start", "operator moves"}, Quiet: []string{"start", "calm"}, Local: pretendArmed, Class: lease.Independent},
	{Name: BugClassProcess, Attack: "A4", Faults: []string{"isolate and stop"}, Quiet: []string{"class"}, Class: lease.Process},
	{Name: BugVoterAge, Attack: "C4", Faults: []string{"pair, restart, isolate"}, Nodes: 3},
	{Name: BugNoConfirm, Attack: "A11", Faults: []string{"pair, restart, isolate"}, Nodes: 3},
	{Name: BugSettings, Attack: "A4", Faults: []string{"definition and restart"}, Only: true, Quiet: []string{"armed", "pet"},
		Class: lease.Independent, Define: unswitched},
	{Name: BugSilentLocks, Attack: "M06", Faults: []string{"cut node"}, Entry: plant.SilenceEndsLocks},
	{Name: BugStuckLeader, Attack: "B6", Faults: []string{"loop of the leader"}},
	{Name: BugLateFact, Attack: "A4", Faults: []string{"late short fact"}, Only: true, Quiet: []string{"armed", "pet"}, Class: lease.Independent,
		Define: unswitched, Entry: plant.AnyFact},
	{Name: BugOldHost, Attack: "P1", Faults: []string{"migration"}, Only: true, Class: lease.Independent, Define: switched},
	{Name: BugWitnessLeads, Faults: []string{"newest entry on the witness"}, Only: true, Nodes: 2, Define: witnessed(false), Check: checkWitness},
	{Name: "the log takes a witness for a node", Faults: []string{"crash of a holder"}, Only: true, Nodes: 2, Define: witnessed(false),
		Entry: plant.NoWitness, AtRest: true, Check: checkWitness},
	{Name: BugWitnessNeeded, Faults: []string{"condition fails"}, Only: true, Nodes: 2, Define: witnessed(false), AtRest: true, Check: checkHarmless},
	{Name: BugReportOnce, Faults: []string{"common cause", "loss", "cut leader"}, Only: true, Nodes: 2, Define: witnessed(true), AtRest: true,
		Check: rest.Required},
	{Name: "conditions are overlooked", Faults: []string{"condition fails"}, Only: true, Nodes: 2, Define: witnessed(false), AtRest: true,
		Overlook: func(d *cluster.Definition) { d.Conditions = nil }, Check: rest.Passing},
	{Name: "required is overlooked", Faults: []string{"common cause"}, Only: true, Nodes: 2, Define: witnessed(true), AtRest: true,
		Overlook: func(d *cluster.Definition) { d.Conditions[0].Required = false }, Check: rest.Required},
	{Name: "apart is overlooked", Faults: []string{"crash of a holder"}, Only: true, Nodes: 2, Define: witnessed(false), AtRest: true,
		Overlook: func(d *cluster.Definition) { d.Dependencies = nil }, Check: rest.Apart},

	{Name: BugPlainRaft, Faults: []string{"forget a takeover"}, Only: true, Nodes: 2, Define: roaming(draw.Witness), Quiet: []string{"leaders"},
		Check: checkTwice, Besides: checkFork},
	{Name: BugPlainRaft, Faults: []string{"forget a move"}, Only: true, Nodes: 2, Define: roaming(draw.Witness), Quiet: []string{"leaders"},
		Check: checkFork, Besides: checkTwice},
	{Name: BugNoAhead, Faults: []string{"revert"}, Only: true, Nodes: 3, Define: roaming(), Check: checkKept},
	{Name: BugWaitsForLostLog, Faults: []string{"revert one by one"}, Only: true, Nodes: 3, Define: roaming(), AtRest: true, Check: checkLive},
	{Name: BugAnyVote, Faults: []string{"forget a takeover", "revert and cut"}, Only: true, Nodes: 3, Define: roaming(), Check: checkLeaders},
	{Name: BugAnyConfirmation, Faults: []string{"revert behind a leader"}, Only: true, Nodes: 3, Define: roaming(), Check: checkTwice},
	{Name: BugFixedEra, Faults: []string{"revert and cut"}, Only: true, Nodes: 3, Define: roaming(), Quiet: []string{"leaders"}, Check: checkFork,
		Besides: checkTwice},
	{Name: BugBlindHost, Faults: []string{"revert behind a pause"}, Only: true, Nodes: 2, Define: roaming(), Quiet: []string{"leaders"},
		Check: checkTwice, Besides: checkFork},
	{Name: BugNoMarks, Faults: []string{"forget a move, and cut"}, Only: true, Nodes: 2, Define: roaming(), Check: checkTwice},
	{Name: BugNoWaits, Faults: []string{"revert behind a start"}, Only: true, Nodes: 2, Define: roaming(draw.Witness), Check: checkTwice},
	{Name: BugMerges, Faults: []string{"forget a move"}, Only: true, Nodes: 2, Define: roaming(draw.Witness), Check: checkFork},
}

// apply applies an entry as a replica does. Only here can a planted bug change the meaning of the log.
func (w *world) apply(before *state.State, e *entry) (*state.State, state.Result) {
	c := e.cmd
	if w.bug != nil && w.bug.Entry != nil {
		if c = w.bug.Entry(before, c); c == nil {
			return before, state.Result{Index: e.index, Refused: "left out"}
		}
	}
	after, r := state.Apply(before, state.Entry{Index: e.index, Term: e.term, Command: c})
	if w.bug == nil {
		w.follow(e, after)
	}
	return after, r
}

// trustLocal acts if there is a lease and the node's own state says that a group is ours. It ignores the grant's list,
// and any entries that the node's state has not seen yet.
func trustLocal(a *agent, v *state.State, g *lease.Grant, l nodeplan.LocalView) (*state.State, *lease.Grant, nodeplan.LocalView) {
	n := v.Node(a.name)
	if n == nil || n.Incarnation == 0 || g == nil || n.Dead != nil {
		return v, g, l
	}
	copied, node := *v, *n
	node.BootID, node.Life = a.m.bootID, a.life
	if l.Armed && l.Arming != "" {
		node.Arming = l.Arming
		if node.Armed == nil {
			node.Armed = &lease.Armed{}
		}
	}
	copied.Nodes = map[string]*state.Node{}
	maps.Copy(copied.Nodes, v.Nodes)
	copied.Nodes[a.name] = &node
	l.Incarnation = node.Incarnation
	trusted := *g
	trusted.Incarnation, trusted.Applied, trusted.Hold = node.Incarnation, v.Index, copied.Holds(a.name, node.Incarnation)
	return &copied, &trusted, l
}

// pretendArmed starts under any grant, and arms only when it starts.
func pretendArmed(a *agent, v *state.State, g *lease.Grant, l nodeplan.LocalView) (*state.State, *lease.Grant, nodeplan.LocalView) {
	n := v.Node(a.name)
	starts := false
	for _, name := range v.GroupNames() {
		starts = starts || v.Instance(name, a.name).State == state.Acquiring
	}
	if n == nil || l.Armed || !starts {
		return v, g, l
	}
	copied, node := *v, *n
	node.Arming, node.Armed = "later", &lease.Armed{}
	copied.Nodes = map[string]*state.Node{}
	maps.Copy(copied.Nodes, v.Nodes)
	copied.Nodes[a.name] = &node
	l.Armed, l.Arming, l.GrantArming = true, "later", "later"
	return &copied, g, l
}

func unswitched(d *cluster.Definition) { d.Settings.Profile, d.FenceDevices = "default", nil }

func switched(d *cluster.Definition) {
	unswitched(d)
	for i := range d.Nodes {
		d.FenceDevices = append(d.FenceDevices, draw.Switch(d.Nodes[i].Name))
	}
}

func witnessed(required bool) func(*cluster.Definition) {
	return func(d *cluster.Definition) { unswitched(d); draw.Witness(d); draw.Pair(d, required) }
}

// roaming gives a cluster two groups that can run on every node, and stay where they are.
func roaming(more ...func(*cluster.Definition)) func(*cluster.Definition) {
	return func(d *cluster.Definition) {
		unswitched(d)
		for _, change := range more {
			change(d)
		}
		draw.Pair(d, false)
		d.Conditions, d.ResourceGroups[0].Conditions, d.Dependencies = nil, nil, nil
	}
}

func withoutMigrations(v *state.State) *state.State {
	copied := *v
	copied.Nodes = map[string]*state.Node{}
	for name, n := range v.Nodes {
		node := *n
		node.Migration, copied.Nodes[name] = nil, &node
	}
	return &copied
}
