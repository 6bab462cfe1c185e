package daemon

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/record"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups"
	"github.com/holdfast-ha/holdfast/pkg/daemon/metrics"
	"github.com/holdfast-ha/holdfast/pkg/daemon/node/startup"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// openBoard wires up package status.
func (m *member) openBoard() (err error) {
	m.shown, err = status.New(m.Member, status.Needs{ClusterUUID: m.id.ClusterUUID, ClusterName: m.id.ClusterName,
		Instance: m.opt.instance, Version: m.opt.Version, OnAIX: m.opt.Node.OnAIX(), LogDir: m.opt.Node.LogDir, Metrics: m.opt.Metrics,
		Log: &m.raft, Links: &m.links, Keys: m.keys, Rings: &m.rings, Watchdog: m.watchdog,
		Volume: &m.volume, Spares: m.volume.Spares, Recovery: m.recovery})
	return err
}

// openRecorder wires up package record.
func (m *member) openRecorder() {
	m.recorder = record.New(m.Member, record.Needs{ClusterUUID: m.id.ClusterUUID, LogDir: m.opt.Node.LogDir, Board: m.shown,
		RanUntil: m.watchdog.RanUntil(), Audit: m.inspection.Audit, Reached: func(ctx context.Context) (yes, asked bool) {
			return slices.Contains(slices.Collect(maps.Values(m.nics.CheckTargets(ctx))), ""), m.nics.HasTargets()
		}, Forsaken: func(view *state.State) lease.Instant { return m.nics.Forsaken(view) }})
}

// sample returns the data for a scrape of the metrics.
func (m *member) sample() metrics.Sample {
	return m.shown.Sample(m.features.Waiting(m.View().Definition), m.factSamples())
}

// publish passes the loop's own state to the status, the metrics and the logs.
func (m *member) publish(view *state.State, now lease.Instant) {
	m.recovery.Survey()
	m.shown.WriteHistory(view, m.loop.caughtUp)
	m.volume.Publish(view)
	contact := lastNews(m, view, now)
	m.shown.NoteSurvived(contact)
	loc, troubles := m.localNow(now, contact)
	m.Concerns.Raise(status.OwnTroubles, troubles)
	m.Shared.Disarmed.Store(!loc.Armed)
	m.shown.Publish(view, loc, m.Shared.StatusVersion(), now.Sub(contact) > m.StaleAfter())
}

// lastNews returns when this node last knew its view to be current, or 0 if it never did. That requires both a grant,
// which only a leader with a majority gives, and the log, which may be stuck while grants arrive.
//
// A daemon that has just started gets grants and heartbeats before it has replayed the log. Its view is empty or old
// until then.
func lastNews(m *member, view *state.State, now lease.Instant) lease.Instant {
	if g, _, _ := m.watchdog.Lease(); g != nil && view.Index >= g.Applied {
		m.loop.caughtUp = true
	}
	ago, heard := m.LastContact()
	if !heard || !m.loop.caughtUp {
		return 0
	}
	return min(m.watchdog.Contact(), now.Add(-ago))
}

// deadmanRestart is how long the deadman may be away without an alarm, because its restart is routine.
const deadmanRestart = 2 * time.Second

// localNow returns the state that only this node knows. troubles is the part of it without which another node would
// wrongly say "All is well".
func (m *member) localNow(now, contact lease.Instant) (loc *status.Local, troubles []concern.Concern) {
	info, _, warnings, connected := m.watchdog.Seen()
	loc = &status.Local{Armed: m.watchdog.Armed(), Apps: map[string]status.App{}, Warnings: slices.Clone(warnings), CutOff: m.watchdog.CutOff(),
		LeaderMissed: m.heartbeats.LeaderMissed(), Timings: m.watchdog.Timings().InForce, LostNetworks: slices.Sorted(maps.Keys(m.networks.Lost()))}
	wall := m.Wall()
	if contact != 0 {
		loc.Contact = wall.Add(-now.Sub(contact))
	}
	if _, requested, _ := m.watchdog.Lease(); requested != 0 {
		loc.LeaseAt = wall.Add(-now.Sub(requested))
	}
	if connected {
		loc.Class, loc.Backend = string(info.Class), m.opt.Node.Deadman.Backend
		m.loop.deadmanDue = now.Add(deadmanRestart)
	} else if !m.opt.Node.Witness && now >= m.loop.deadmanDue {
		loc.Warnings = append(loc.Warnings, "this node cannot run groups, because the daemon cannot reach the deadman. Check that it runs and that the machine has a watchdog: "+startup.DeadmanHint())
		troubles = append(troubles, concern.Of(problem.DeadmanGone.About(m.Name()).With("command", startup.DeadmanStart())))
	}
	if m.watchdog.CutOff() {
		loc.Warnings = append(loc.Warnings,
			"no network reaches this node. It renews its lease through the repository volume, and hands over its groups")
	} else if m.volume.Bears() {
		text := "this node hears no other node. It renews its lease through the repository volume"
		if len(m.groups.Held()) > 0 {
			text += ", and keeps its groups for now"
		}
		loc.Warnings = append(loc.Warnings, text)
	}
	loc.Warnings = append(loc.Warnings, m.space.Warnings(m.View())...)
	if why := m.fencing.Trouble(); why != "" {
		loc.Warnings = append(loc.Warnings, "this node starts no groups, because it is not registered with its disks: "+why)
		troubles = append(troubles, concern.Of(problem.NotRegistered.About(m.Name())))
	}
	wrong := m.groups.Losses.Found()
	for _, f := range wrong {
		loc.Wrong = append(loc.Wrong, status.Wrong{Resource: f.R, Gone: f.Is == groups.IsGone, State: f.Is.Word(), Why: f.Why})
		if f.Is == groups.IsTaken {
			loc.Repeated = append(loc.Repeated, groups.TakenSentence(f, m.Name()))
			continue
		}
		troubles = append(troubles, concern.Of(problem.ResourceLost.About(f.R.Name).OfClass(string(f.R.Kind)).In(f.R.Group).On(m.Name()).
			With("resource", groups.SayResource(f.R)).With("state", f.Is.Word())))
		if f.R.Group == "" && f.Is == groups.IsGone {
			loc.Warnings = append(loc.Warnings, fmt.Sprintf("node %s has lost %s: %s", m.Name(), groups.SayResource(f.R), f.Why))
		}
	}
	if !m.loop.chores.due {
		loc.Apps = m.shown.Local().Apps
		return loc, troubles
	}
	apps := map[string]groups.AppStatus{}
	m.groups.Applications(apps)
	for name, a := range apps {
		loc.Apps[name] = status.App{Group: a.Group, State: a.State, Reason: a.Reason, Restarts: a.Restarts, FailedAt: a.FailedAt, WellAt: a.WellAt}
	}
	return loc, troubles
}

// machineID returns the machine's id, or "" if it has none.
func machineID() string { return host.Here().MachineID() }
