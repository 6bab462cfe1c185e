//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/test/compat"
)

var revertCount = flag.Int("reverts", usualReverts, "TestReverts: how many in each lab; TestRevertsDuringUpgrade makes half as many, "+
	"and with more TestStandbyReverts adds its rarer cases")

const usualReverts = 2

// revertLabs are the three kinds of clusters.
var revertLabs = map[string]setup{
	"witness": {nodes: 2, witness: true},
	"disk":    {nodes: 2},
	"three":   {nodes: 3},
}

// A fate is what happens to a member that is not reverted, while the reverted ones boot.
type fate string

const (
	staysUp  fate = "up"
	isPaused fate = "paused"
	isCutOff fate = "cut off"
	isOff    fate = "off"
)

var fates = []fate{staysUp, isPaused, isCutOff, isOff}

// A change is a decision that is easy to recognize: a settling time that the cluster has never had before. No group of
// these labs is affected by that setting.
type change = time.Duration

// A machineSnapshot is the copy of a member's disks, and the newest change in it.
type machineSnapshot struct {
	path  string
	knows change
}

// A revertRun follows which member knows which change, while members are reverted.
type revertRun struct {
	*faultRun
	follows   map[change]change // the change before each change
	knows     map[string]change // by member; the repository disk counts as one
	snapshots map[string]machineSnapshot
	released  string    // the member that runs the daemon of a release, if any
	reverted  time.Time // when members were last reverted

	volumeWentBack bool // with them
	volumeReverts  int
}

// repositoryDisk is the name of the third member of two nodes.
const repositoryDisk = "repo"

// maxRenewals is how often in a day the cluster formats a restored volume anew.
const maxRenewals = 3

func beginReverts(t *testing.T, seed uint64, s setup) *revertRun {
	s.profile = "default" // a short lease, so that the reverted members have the time to start the group
	r := &revertRun{faultRun: &faultRun{world: begin(t, s), dice: rand.New(rand.NewPCG(seed, 0))},
		follows: map[change]change{}, knows: map[string]change{}, snapshots: map[string]machineSnapshot{}}
	r.whole()
	r.online(group)
	r.ask()
	return r
}

func (r *revertRun) members() []string {
	if len(r.nodes) == 2 {
		return append(slices.Clone(r.nodes), repositoryDisk)
	}
	return r.nodes
}

// node1 fails, and node2 takes over. The witness is reverted, and boots with node1 while node2 is cut off. Both believe
// that node2 has never run anything.
func TestRevertedWitnessWithFormerHolder(t *testing.T) {
	t.Parallel()
	r := beginReverts(t, 1, revertLabs["witness"])
	r.forgetTakeover(isCutOff)
	if !r.comesBack() {
		t.Error("the reverted members have not gone on without node2")
	}
}

// forgetTakeover returns once node1 serves again, and only node2 knows of its own takeover and of a change.
func (r *revertRun) forgetTakeover(node2 fate) {
	r.place("node1")
	r.snapshot("node3")
	r.crash("node1")
	r.elsewhere("node1")
	r.change("node2")
	r.revert(map[string]manner{"node3": traceless}, map[string]fate{"node1": staysUp, "node2": node2})
	r.await("node1 serves", func() string { return lacks(r.serves("node1"), "it does not") })
}

// Random members are reverted to snapshots of themselves, while the others are up, paused, cut off or off. The group
// never runs twice, the cluster comes back without an operator, and it names the decisions that it has lost.
func TestReverts(t *testing.T) {
	t.Parallel()
	long(t)
	eachRevertLab(t, func(t *testing.T, seed uint64, s setup) {
		r := beginReverts(t, seed, s)
		for range *revertCount {
			r.revertAtRandom(r.members(), fates)
		}
	})
}

// One member still runs the release. Upgraded members that were reverted follow any member that knows more and answers.
func TestRevertsDuringUpgrade(t *testing.T) {
	from := compat.Newest()
	t.Parallel()
	long(t)
	eachRevertLab(t, func(t *testing.T, seed uint64, s setup) {
		r := beginMixed(t, from, seed, s, "")
		for range (*revertCount + 1) / 2 {
			r.revertAtRandom(r.upgraded(), []fate{staysUp})
		}
		r.storesOnly(from.Format)
	})
}

func eachRevertLab(t *testing.T, run func(t *testing.T, seed uint64, s setup)) {
	for i, name := range slices.Sorted(maps.Keys(revertLabs)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, seed := revertLabs[name], *faultSeed*uint64(len(revertLabs))+uint64(i)
			s.fence = seed%2 == 0
			run(t, seed, s)
		})
	}
}

// revertAtRandom reverts some of the candidates, and chooses the fates of the others.
func (r *revertRun) revertAtRandom(candidates []string, possible []fate) {
	if r.volumeReverts == maxRenewals {
		candidates = r.upgraded()
	}
	back := map[string]manner{}
	for _, n := range r.shuffled(candidates...)[:min(len(candidates), []int{1, 1, 2, 2, 2, 3}[r.dice.IntN(6)])] {
		back[n] = manners[r.dice.IntN(len(manners))]
		if _, has := r.snapshots[n]; !has || r.dice.IntN(4) > 0 { // otherwise that of an earlier round, perhaps of a lost history
			r.snapshot(n)
		}
		if r.dice.IntN(4) == 0 {
			r.change(n)
		}
	}
	r.decideAtRandom(r.upgraded())

	others, mustKeep := map[string]fate{}, len(r.nodes) == 2 && back[repositoryDisk] == "" // the disk is always there
	for _, n := range r.nodes {
		if back[n] == "" {
			others[n] = possible[r.dice.IntN(len(possible))]
			mustKeep = mustKeep || others[n] == staysUp && slices.Contains(r.up(), n)
		}
	}
	r.revert(back, others)
	r.goOnAtRandom(back)
	if r.comesBack() && mustKeep {
		r.t.Fatal("a change is lost, although a member that knew it was up")
	}
	if back[repositoryDisk] != "" { // it has a new id, and nodes that go back to the old one need an operator
		clear(r.snapshots)
		r.volumeReverts++
	}
}

// decideAtRandom moves the group or crashes a node, which may stay down, and then changes the definition.
func (r *revertRun) decideAtRandom(mayCrash []string) {
	victim, holder := r.shuffled(mayCrash...)[0], r.online(group)
	switch r.dice.IntN(4) {
	case 0:
		r.t.Logf("%s crashes, and returns", victim)
		r.crash(victim)
		r.elsewhere(victim)
		r.mend()
	case 1:
		if slices.Contains(mayCrash, holder) {
			victim = holder
		}
		r.t.Logf("%s crashes, and stays down", victim)
		r.crash(victim)
		r.elsewhere(victim)
	default:
		to := r.shuffled(slices.DeleteFunc(slices.Clone(r.serving()), func(n string) bool { return n == holder })...)[0]
		r.t.Logf("the group moves from %s to %s", holder, to)
		r.place(to)
	}
	r.change(r.up()[0])
}

// goOnAtRandom leaves the reverted members alone for a moment, or for longer than a lease unless one of them serves.
func (r *revertRun) goOnAtRandom(back map[string]manner) {
	if r.dice.IntN(3) > 0 {
		r.waitFor(15*time.Second, func() string {
			return lacks(slices.ContainsFunc(slices.Collect(maps.Keys(back)), r.serves), "none serves")
		})
	}
	r.linger(4 * time.Second)
}

// serves reports whether the node says that it runs the group, with a leader's knowledge.
func (r *revertRun) serves(node string) bool {
	st, err := r.status(node)
	return err == nil && !st.Cluster.Stale() && st.Cluster.Leader != "" && slices.Contains(servedOn(st), node) && r.appPID(node) != ""
}

func (r *revertRun) snapshot(member string) {
	if member == repositoryDisk {
		r.snapshots[member] = machineSnapshot{path: r.copyVolume(), knows: r.knows[member]}
	} else {
		r.snapshots[member] = machineSnapshot{path: r.copyDisks(member), knows: r.knows[member]}
	}
}

// stateOf returns the state that the member has applied, or nil if it has none yet.
func (w *world) stateOf(node string) *state.State {
	if _, err := w.status(node); err != nil {
		return nil
	}
	raw, err := w.clients[node].StateUpTo(w.ctx(), state.Format)
	if err != nil {
		return nil
	}
	s, err := state.Decode(raw.Encoded)
	check(w.t, err)
	if s.Definition == nil {
		return nil
	}
	return s
}

// agreeOn waits until the members have a leader and the same definition, and returns its newest change.
func (r *revertRun) agreeOn(members []string) (newest change) {
	r.await(strings.Join(members, " ")+" have the same definition", func() string {
		var first *state.State
		for _, n := range members {
			st, err := r.status(n)
			s := r.stateOf(n)
			switch {
			case err != nil || s == nil || st.Cluster.Stale() || st.Cluster.Leader == "":
				return n + " has no leader"
			case first == nil:
				first, newest = s, s.Definition.Settings.SettlingTime
			case !reflect.DeepEqual(first.Definition, s.Definition):
				return fmt.Sprintf("%s has change %v, and %s has %v", members[0], newest, n, s.Definition.Settings.SettlingTime)
			}
		}
		return ""
	})
	for _, n := range members {
		r.knows[n] = newest
	}
	if len(r.nodes) == 2 {
		r.knows[repositoryDisk] = newest
	}
	return newest
}

// change makes a change through a node, and returns when all members that are up have stored that it is confirmed.
func (r *revertRun) change(through string) {
	if !slices.Contains(r.serving(), through) {
		through = r.up()[0]
	}
	next := change(len(r.follows)+1) * time.Second
	r.follows[next] = r.agreeOn(r.up())
	r.await("the change is confirmed", func() string {
		result := r.run(through, "clmgr", "modify", "cluster", fmt.Sprint("SETTLING_TIME=", next.Seconds()))
		return lacks(result.Code == 0, result.Stderr)
	})
	r.await("all members have the change", func() string { return lacks(r.agreeOn(r.up()) == next, "they have an older one") })
	// The log notes its commits only in empty entries, and the first may have been written before the commit.
	for _, n := range r.up() {
		r.await(n+" has two empty entries after its last command", func() string {
			entries := r.metric(n, "holdfast_raft_applied_index")
			st, err := r.status(n)
			if err != nil {
				return err.Error()
			}
			last := st.Cluster.AppliedIndex
			return lacks(entries >= float64(last+2), fmt.Sprintf("its log ends at %v, its last command is %d", entries, last))
		})
	}
	r.t.Logf("change %v is confirmed", next)
}

// revert puts the members' snapshots back, and boots them once the others have met their fates. Another member that is
// down boots too, if its fate is to be up.
func (r *revertRun) revert(back map[string]manner, others map[string]fate) {
	r.t.Logf("%s: reverted are %v; the others are %v; up are %v", time.Now().Format("15:04:05.000"), back, others, r.up())
	r.reverted, r.volumeWentBack = time.Now(), back[repositoryDisk] != ""
	var boots []string
	for _, n := range r.nodes {
		up := slices.Contains(r.up(), n)
		switch {
		case back[n] != "" || !up && others[n] == staysUp:
			boots = append(boots, n)
		case up && others[n] == isCutOff:
			check(r.t, r.Cut(r.ctx(), n, "", ""))
		}
		if up && (back[n] != "" || others[n] == isOff) {
			r.crash(n)
		}
	}
	for n, how := range back {
		if r.knows[n] = r.snapshots[n].knows; n == repositoryDisk {
			r.putVolumeBack(r.snapshots[n].path)
		} else {
			r.putBack(n, r.snapshots[n].path, how)
		}
	}
	for _, n := range r.up() {
		if others[n] == isPaused {
			check(r.t, r.Pause(r.ctx(), n, "agent"))
		}
	}
	for _, n := range r.shuffled(boots...) {
		r.boot(n)
	}
}

// mend undoes all faults, and waits until every node takes part. It boots those that are fenced meanwhile.
func (r *revertRun) mend() {
	check(r.t, r.Heal(r.ctx(), ""))
	for _, n := range r.up() {
		_ = r.Resume(r.ctx(), n, "agent") // its watchdog may just have reset it
	}
	r.await("all nodes take part", func() string {
		for _, n := range r.shuffled(r.nodes...) {
			r.boot(n)
		}
		st := r.view()
		if st == nil {
			return "no node knows a leader"
		}
		not := r.unheard(st.Cluster.LocalNode)
		for _, n := range st.Nodes {
			if n.State != api.NodeNormal && n.State != api.NodeQuarantined {
				not = append(not, fmt.Sprintf("%s is %s (%s)", n.Name, n.State, n.Reason))
			}
		}
		return strings.Join(not, "; ")
	})
}

// comesBack mends all faults, and checks what the cluster owes after a revert. It reports whether a change is lost that
// a member had known.
func (r *revertRun) comesBack() (lost bool) {
	knew := maps.Clone(r.knows)
	r.mend()
	newest := r.agreeOn(r.nodes)
	for _, known := range knew {
		lost = lost || !r.includes(newest, known)
	}
	if lost {
		r.namesLoss()
	}
	if r.volumeWentBack {
		r.awaitVolume()
	}
	r.whole()
	holder := r.online(group)
	r.answersFrom(holder)
	r.takeNote()
	r.t.Logf("back after %.0f s on %s, with change %v; the members knew %v; lost: %v", time.Since(r.reverted).Seconds(), holder, newest, knew, lost)
	return lost
}

// awaitVolume waits until the volume has been in service for longer than the nodes need to notice an older state.
func (r *revertRun) awaitVolume() {
	since := time.Now()
	r.await("the volume is in service", func() string {
		for _, n := range r.nodes {
			st, err := r.status(n)
			if err != nil || st.Cluster.Repository == nil || !st.Cluster.Repository.Alive ||
				slices.ContainsFunc(st.Problems, func(p api.Problem) bool { return p.Code == problem.VolumeRestored.Code }) {
				since = time.Now()
				return fmt.Sprintf("%s says %+v (%v)", n, st, err)
			}
		}
		return lacks(time.Since(since) > 5*time.Second, "not for long enough")
	})
}

// includes reports whether the history that ends with the newest change has the other one.
func (r *revertRun) includes(newest, other change) bool {
	for newest > other {
		newest = r.follows[newest]
	}
	return newest == other
}

// namesLoss waits for the warning.
func (r *revertRun) namesLoss() {
	r.await("the cluster names the lost decisions", func() string {
		st := r.seen()
		return lacks(len(r.knewBetter(st)) > 0, fmt.Sprintf("its problems are %+v", st.Problems))
	})
	r.await("clmgr check names them", func() string {
		result := r.run("node1", "clmgr", "check", "-v")
		return lacks(result.Code != 0 && strings.Contains(result.Stdout, "clmgr clear node"), result.Stdout+result.Stderr)
	})
	r.t.Log(r.run("node1", "clmgr", "check").Stdout)
}

// knewBetter lists the nodes that have reported lost decisions since the last revert.
func (r *revertRun) knewBetter(st *api.Status) (nodes []string) {
	for _, p := range st.Problems {
		if p.Code == problem.DecisionsLost.Code && p.Since != nil && p.Since.After(r.reverted) {
			nodes = append(nodes, p.Object)
		}
	}
	return nodes
}

// takeNote ends the warnings of lost decisions, as an operator would.
func (r *revertRun) takeNote() {
	for _, n := range r.knewBetter(r.seen()) {
		r.clmgr("node1", "clear", "node", n)
		r.await("the warning ends", func() string { return lacks(!slices.Contains(r.knewBetter(r.seen()), n), n+" is still named") })
	}
}
