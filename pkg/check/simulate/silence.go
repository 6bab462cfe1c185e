package simulate

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// proofOf says how and when the leader would prove a silent node dead. kind is empty if only an operator could.
func (w *world) proofOf(node string) (kind state.ProofKind, at time.Time) {
	n, since := w.s.Nodes[node], w.machines[node].silentSince
	tolerated := since.Add(state.Tolerance(w.s, node) + state.Timings(w.s, node).Silence)
	switched := slices.ContainsFunc(w.def.FenceLevelsOf(node), func(level []*cluster.FenceDevice) bool {
		return !slices.ContainsFunc(level, func(d *cluster.FenceDevice) bool { return !d.Switches() || w.s.FenceChecks[d.Name].Failed != "" })
	})
	switch {
	case switched:
		return state.ProofFenced, tolerated
	case n.Forced:
	case n.Armed == nil:
		return state.ProofTime, tolerated
	case n.Armed.TimeProves() && w.def.Settings.DeadmanMode != string(lease.ModeEvent):
		return state.ProofTime, since.Add(n.Armed.Expiry())
	}
	return "", time.Time{}
}

// proveSilent ends the silent nodes whose time has come, and returns when the next one's will.
func (w *world) proveSilent() (next time.Time) {
	for _, node := range w.def.NodeNames() {
		if m := w.machines[node]; !w.proves || !m.alive || !m.silent || w.lack() != "" {
			continue
		}
		switch kind, at := w.proofOf(node); {
		case kind == "":
		case !at.After(w.now):
			w.dies(node, kind, "")
		case next.IsZero() || at.Before(next):
			next = at
		}
	}
	return next
}

// silences says for each silent node with groups which step leads to their takeover.
func (w *world) silences() []string {
	var out []string
	for _, node := range w.def.NodeNames() {
		if m := w.machines[node]; !m.silent || len(m.running) == 0 || w.lack() != "" {
			continue
		}
		kind, at := w.proofOf(node)
		until := fmt.Sprintf("an operator confirms that it is down; to see that, add the step 'prove %s'", node)
		switch {
		case kind != "" && w.proves:
			until = fmt.Sprintf("its death is proven; to see that, add the step 'wait %s'", wholeSeconds(max(0, at.Sub(w.now))))
		case kind != "":
			until = fmt.Sprintf("its death is proven. A real cluster does that by itself; a scenario needs the step 'prove %s'", node)
		}
		out = append(out, "the groups of "+node+" wait until "+until)
	}
	return out
}

func wholeSeconds(d time.Duration) time.Duration { return (d + time.Second - 1).Truncate(time.Second) }
