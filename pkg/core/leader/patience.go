package leader

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Evidence of death counts at once, but mere silence is tolerated for the node's tolerance. Meanwhile the leader only
// queries the status of the node's power switches. If all switches of a level report "off", that level gets its order
// early, and the proof is the same as after any other order. So the tolerance only delays proofs, and a status answer
// alone frees nothing.

// askPause is the minimum pause between two status queries to one level, because a power controller supports few
// sessions.
const askPause = 250 * time.Millisecond

// A question tracks the status queries to one fence level during one silence.
type question struct {
	running bool
	again   lease.Instant // not before this
	on      bool          // the last answer
}

// saysOn reports whether the last answer of some level was "on".
func (f *fencing) saysOn() bool {
	return slices.ContainsFunc(f.asked, func(q question) bool { return q.on })
}

// tolerates reports whether a node's silence is still tolerated.
func (d *Duties) tolerates(l Look, s lease.Subject, n *state.Node) bool {
	tolerance := state.Tolerance(l.View, s.Node)
	if tolerance == 0 || n.Resetting != "" || d.doomed(s) || l.sitsOnGroups(s) {
		return false
	}
	// Add Silence, because a node that returns at the last moment must reconnect before it is heard.
	limit := tolerance + l.Params.Silence
	// Once its lease is over the node has stopped its groups, and waiting saves nothing. This also ends the wait for a
	// daemon that answers and never asks for its lease.
	if n.Armed != nil && d.leaseOver(l, s, n.Armed.Expiry()) {
		return false
	}
	if n.Armed == nil && l.Now.Sub(d.attempts.at(s).since) >= limit+state.Timings(l.View, s.Node).Hard {
		return false
	}
	return d.silence(l, s.Node) < limit
}

func (d *Duties) leaseOver(l Look, s lease.Subject, length time.Duration) bool {
	t0 := d.grantor.T0(s)
	return t0 != 0 && l.Now.Sub(t0) >= length
}

// silence returns how much of a node's silence counts. After a blackout the ports come back one by one, so time before
// this term does not count, unless it is only the election that the node's own silence caused.
func (d *Duties) silence(l Look, node string) time.Duration {
	quiet, term := l.Detector.Quiet(node, l.Now), l.Now.Sub(d.began)
	if election := max(l.Params.ElectionP99, l.Params.HostTimeout+l.Params.Silence); quiet > term+election {
		return term
	}
	return quiet
}

// mayUseSwitches reports whether the node's power switches may be used at all. After a live migration the old host
// reports the machine off while it runs elsewhere, so the switches count only once the node's lease is over anyway. The
// log does not let a migration end while its node is silent.
func (d *Duties) mayUseSwitches(l Look, s lease.Subject, n *state.Node) bool {
	return !state.Migrating(l.View, s.Node) || n.Armed == nil || d.leaseOver(l, s, n.Armed.Expiry())
}

// askOrShoot returns the queries or orders to send to a silent node's power switches now.
func (d *Duties) askOrShoot(l Look, s lease.Subject, n *state.Node, tolerated bool) []Shot {
	f, levels := d.attempts.at(s), l.View.Definition.FenceLevelsOf(s.Node)
	switch {
	case l.View.Definition.IsWitness(s.Node), !d.mayUseSwitches(l, s, n):
		return nil
	case n.Unaccounted != nil && !d.absentButOn(s.Node): // the order would only fail; absences asks meanwhile
		return nil
	case !tolerated && !f.running:
		f.saidOff = 0
		if devices := f.aim(levels, l.Now); devices != nil {
			return []Shot{{Subject: s, Devices: devices}}
		}
		return nil
	case f.running || f.proof != "" || l.Now < f.retry:
		return nil
	case f.saidOff > 0 && f.saidOff <= len(levels):
		return []Shot{{Subject: s, Devices: copies(levels[f.saidOff-1])}}
	}
	return f.questions(s, levels, l.Now)
}

// questions queries all levels concurrently, because a controller that lost power together with the node never answers
// and must not hold up the power strip behind it.
func (f *fencing) questions(s lease.Subject, levels [][]*cluster.FenceDevice, now lease.Instant) (out []Shot) {
	for len(f.asked) < len(levels) {
		f.asked = append(f.asked, question{})
	}
	for i, level := range levels {
		var switches []cluster.FenceDevice
		for _, device := range level {
			if device.Switches() {
				switches = append(switches, *device)
			}
		}
		if q := &f.asked[i]; switches != nil && !q.running && now >= q.again {
			q.running = true
			out = append(out, Shot{Subject: s, Devices: switches, Ask: &Question{level: i, silence: f.silence}})
		}
	}
	return out
}

// A Question turns a shot into a status query.
type Question struct {
	level   int
	silence uint64
	absence bool // it is about an unaccounted node, and not about an incarnation
}

// Told records the answer to a status query. off means that all its devices reported the node off, and are
// believed.
func (d *Duties) Told(shot Shot, off bool, now lease.Instant) { d.told(shot, off, false, now) }

// ToldOn is Told for a query that a device has answered with "on".
func (d *Duties) ToldOn(shot Shot, now lease.Instant) { d.told(shot, false, true, now) }

func (d *Duties) told(shot Shot, off, on bool, now lease.Instant) {
	f := d.attempts[shot.Subject]
	if shot.Ask.absence {
		f = d.absent[shot.Subject]
	}
	if f == nil || f.silence != shot.Ask.silence {
		return // the node was heard meanwhile
	}
	// Query less often as the silence grows.
	f.asked[shot.Ask.level] = question{again: now.Add(max(askPause, now.Sub(f.since)/10)), on: on}
	if off && !f.running {
		f.saidOff = shot.Ask.level + 1
	}
}
