package scheduler

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// This file predicts whether and when a node's death will be proven. It is for display only; the proof in the log
// decides.

// whenProven says when the silent node's death will be proven. certain is false if time alone does not prove it.
func whenProven(v *state.State, n *state.Node, inst *state.Instance, now time.Time) (when string, certain bool) {
	confirm := "if you know that it is off, clmgr confirm node_down " + n.Name
	devices := len(v.Definition.FenceLevelsOf(n.Name)) > 0
	switch {
	case freedByDisks(v, n, inst) && fenceFailure(v, n) == "":
		return "its disks are taken away once its lease has run out, unless a fence device is quicker; " + confirm, false
	case inst.Outside || n.Forced || n.Armed == nil || !n.Armed.TimeProves() || n.Armed.Class == lease.Process && !v.Definition.Settings.WaiveTimeProof:
		if failure := fenceFailure(v, n); failure != "" {
			return failure + "; " + confirm, false
		}
		if devices {
			return "a fence device is told to switch it off; " + confirm, false
		}
		return "switch it off; " + confirm, false
	}
	for _, c := range v.Concerns {
		if c.Code == problem.NodeMayRun.Code && c.Object == n.Name {
			return c.Why + ", so switch it off; " + confirm, false
		}
	}
	if n.Armed.Class == lease.Process { // whether it shows a sign of life is not known before its lease ends
		return "it is assumed to be dead when its lease has run out and it shows no sign of life; " + confirm, false
	}
	end := "when " + n.Name + "'s lease has run out"
	left := n.Lost.At.Add(n.Armed.Expiry()).Sub(now)
	if left < -proofIsLate {
		return "it has been silent for longer than its lease, but that has proven nothing so far; " + confirm, false
	}
	if left <= 0 {
		return "at once: " + n.Name + "'s lease has run out", true
	}
	return fmt.Sprintf("in at most %d s, %s", int(math.Ceil(left.Seconds())), end), true
}

// proofIsLate is how long after the end of a lease its proof is no longer promised. The node may still renew the lease on
// another path, or a new leader may have begun to count anew.
const proofIsLate = 3 * time.Second

// freedByDisks reports whether taking the node's disks would free the instance, as far as is known.
func freedByDisks(v *state.State, n *state.Node, inst *state.Instance) bool {
	return slices.ContainsFunc(Takeable(v, n.Name), func(g string) bool { return v.Instance(g, n.Name).Generation == inst.Generation })
}

// Takeable lists the node's groups that taking its disks would free, without those whose standby knows of an obstacle.
func Takeable(v *state.State, node string) []string {
	return slices.DeleteFunc(v.FreedByDisks(node), func(g string) bool {
		return slices.ContainsFunc(v.Concerns, func(c concern.Raised) bool {
			return c.Code == problem.DisksUntried.Code || c.Code == problem.DisksNotTakeable.Code && c.Object == g
		})
	})
}

// fenceFailure returns the latest failure to fence a silent node, or "" if there was none since it fell silent.
func fenceFailure(v *state.State, n *state.Node) string {
	if all := fenceFailures(v, n); len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

// fenceAtWork reports whether a silent node is being fenced by a level that has not failed at this yet. The levels take
// turns, so any later attempt only repeats one that has failed.
func fenceAtWork(v *state.State, n *state.Node) bool {
	running := n.Fencing != nil && n.Fencing.Running && n.Fencing.Incarnation == n.Incarnation
	return running && len(fenceFailures(v, n)) < max(1, len(v.Definition.FenceLevelsOf(n.Name)))
}

// fenceFailures lists the recent failures to fence a node since it fell silent, the oldest first.
func fenceFailures(v *state.State, n *state.Node) (all []string) {
	const recent = 64 // bounded, because this runs for each group and failed fencing repeats
	for _, e := range v.Events(max(v.LastEvent(), recent) - recent) {
		if e.Name == state.EventNodeFenceFailed && e.Node == n.Name && e.Index > n.Lost.Index {
			all = append(all, e.Sentence)
		}
	}
	return all
}

// provenUnaided reports whether the death of the node that holds the instance would be proven without an operator.
func provenUnaided(v *state.State, n *state.Node, inst *state.Instance) bool {
	if !inst.Outside && !n.Forced && n.Armed != nil && n.Armed.TimeProves() || freedByDisks(v, n, inst) {
		return true
	}
	return slices.ContainsFunc(v.Definition.FenceLevelsOf(n.Name), func(level []*cluster.FenceDevice) bool {
		return !slices.ContainsFunc(level, func(d *cluster.FenceDevice) bool { return v.FenceChecks[d.Name].Failed != "" })
	})
}

// Unproven says why a group would wait for an operator after a crash of the node that holds it, or returns "".
func Unproven(v *state.State, group, node string) string {
	if inst := v.Group(group).Instances[node]; inst == nil || !inst.Held || provenUnaided(v, v.Node(node), inst) {
		return ""
	}
	return "the cluster could not be sure that " + node + " is off, because its watchdog does not guarantee that and no fence device for it answers"
}

// proofCaveat returns the clause that qualifies the promise of a takeover from the node, or "" if none is needed.
func proofCaveat(v *state.State, n *state.Node, inst *state.Instance) string {
	if provenUnaided(v, n, inst) {
		return ""
	}
	return ", but only once an operator confirms that " + n.Name + " is off"
}
