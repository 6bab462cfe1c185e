package postgres

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// The primary regularly asks each standby's node how its server runs, and compares that with its own view. It reports what
// would make a takeover fail or lose data: other settings, missing slots, or a foreign server under a standby's name.

const surveyEvery = 2 * time.Second

// pendingRisks are the risks that were found, and are reported only if they last.
type pendingRisks struct {
	mu    sync.Mutex
	risks []replica.Risk
	since map[string]time.Time // by subject
}

// confirm returns those of the risks that the last survey has found too. An administrator changes one node after the
// other, and a standby that connects anew has two connections for a moment.
func (s *pendingRisks) confirm(found []replica.Risk) []replica.Risk {
	s.mu.Lock()
	defer s.mu.Unlock()
	lasting := slices.DeleteFunc(slices.Clone(found), func(r replica.Risk) bool {
		return !slices.ContainsFunc(s.risks, func(old replica.Risk) bool { return old.Code == r.Code })
	})
	s.risks = found
	return lasting
}

// survey compares the primary with what the standbys' own nodes report.
func (a app) survey(ctx context.Context, s pgserver.Server) {
	own, err := s.Profile(ctx)
	if err != nil { // the application's monitor reports a server that cannot be asked
		return
	}
	v := a.view()
	var seen pgserver.Replication
	a.watch.with(func(l *standbyTracker) { seen = l.seen })
	found := slices.Concat(configurationRisk(own), addressRisk(s.Layout, true), nextAddressRisk(ctx, s.Layout, own),
		primaryProfileRisks(s.Layout, own), readOnlyRisk(a.r.Group, own))
	if err := s.FitSlots(ctx, v.Nodes, present(v)...); err != nil {
		found = append(found, replica.RiskOf(problem.SlotFailed.New().From(err)))
	}
	var forClients []replica.Risk
	for _, node := range others(v) {
		senders := seen.SendersOf(node)
		if len(senders) > 1 {
			found = append(found, impostorRisk(node, "connections from "+addresses(senders)+" use the application_name "+node))
		}
		if !slices.Contains(v.Alive, node) {
			continue
		}
		d, err := a.descriptionOf(ctx, node)
		if err != nil { // that node reports it, or is about to be called silent
			continue
		}
		if len(senders) == 1 && senders[0].Streams() {
			found = append(found, a.checkSender(node, senders[0], d.contradiction(s.Layout, senders[0]))...)
		}
		forClients = append(forClients, clientSetupRisks(node, a.clientSetup.Load(), d.ClientSetup)...)
		if d.Profile != nil {
			found = slices.Concat(found, differenceRisk(node, own, *d.Profile), slotRisks(node, foreignSlots(s.Layout, v, seen, own), own, *d.Profile))
		}
	}
	if ctx.Err() == nil {
		a.primaryRisks.set(ofSurvey, append(a.pending.confirm(found), a.pending.lasting(forClients, time.Now())...)...)
	}
}

// checkSender stops counting a node's copy as current if the node says that the primary's connection under its name is not
// its own; why says how they disagree. If this node has lost its network, that explains the disagreement, and the copy
// must stay current in order to take over.
func (a app) checkSender(node string, sender pgserver.Sender, why string) []replica.Risk {
	if why == "" || a.view().Isolated {
		return nil
	}
	a.watch.with(func(l *standbyTracker) {
		if b := l.conns[node]; b != nil && b.proven && b.sender.PID == sender.PID && exists(sender.PID) {
			b.broken = cmp.Or(b.broken, why)
		}
	})
	return []replica.Risk{impostorRisk(node, why)}
}

// impostorRisk reports that another server may be replicating under a standby's name.
func impostorRisk(node, why string) replica.Risk {
	return replica.RiskOf(problem.StandbyNamesake.New().On(node).Because(why))
}

func differenceRisk(node string, own, theirs pgserver.Profile) []replica.Risk {
	names := own.Differences(theirs)
	if len(names) == 0 {
		return nil
	}
	return []replica.Risk{replica.RiskOf(problem.SettingsDiffer.New().On(node).With("settings", strings.Join(names, ", ")))}
}

// present lists the nodes that run a standby, or try to.
func present(v replica.View) []string {
	return slices.DeleteFunc(slices.Clone(v.Alive), func(node string) bool {
		return v.Copies == nil || v.Copies.Standbys[node].State == "" || v.Copies.Standbys[node].State == copies.Stopped
	})
}

// foreignSlots lists the primary's slots that do not serve the group's own standbys.
func foreignSlots(l pgserver.Layout, v replica.View, seen pgserver.Replication, own pgserver.Profile) []pgserver.Slot {
	return slices.DeleteFunc(slices.Clone(own.Slots), func(slot pgserver.Slot) bool {
		return slices.ContainsFunc(v.Nodes, func(node string) bool {
			return slot.Name == l.SlotOf(node) || slices.ContainsFunc(seen.SendersOf(node), func(s pgserver.Sender) bool { return s.PID == slot.PID })
		})
	})
}

// slotRisks names the foreign slots that a takeover by the node would lose, and the unused ones that fill its disk.
func slotRisks(node string, foreign []pgserver.Slot, own, theirs pgserver.Profile) (out []replica.Risk) {
	var missing, left []string
	for _, slot := range foreign {
		if !theirs.HasSlot(slot.Name) {
			missing = append(missing, slot.Name)
		}
	}
	for _, slot := range theirs.Slots {
		if slot.PID == 0 && !own.HasSlot(slot.Name) {
			left = append(left, slot.Name)
		}
	}
	if len(missing) > 0 {
		out = append(out, replica.RiskOf(problem.SlotsStayBehind.New().On(node).With("slots", strings.Join(missing, ", "))))
	}
	if len(left) > 0 {
		out = append(out, replica.RiskOf(problem.SlotsLeftBehind.New().On(node).With("slots", strings.Join(left, ", ")).With("slot", left[0])))
	}
	return out
}
