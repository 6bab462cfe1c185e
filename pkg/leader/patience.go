package leader

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// Evidence of death counts at once; mere silence is borne for the node's tolerance. Meanwhile the leader only asks the
// node's power switches for their status. If all switches of a level say "off", that level gets its order early, and the
// proof is the same as after any other order. So patience only delays proofs, and an answer alone frees nothing.

// askPause is the least pause between two questions to one level. A power controller serves few sessions.
const askPause = 250 * time.Millisecond

// A question is the asking of one fence level during one silence.
type question struct {
	running bool
	again   lease.Instant // not before
}

// bears reports whether the silence of a node is still to be borne.
func (d *Duties) bears(l Look, s lease.Subject, n *state.Node) bool {
	tolerance := state.Tolerance(l.View, s.Node)
	if tolerance == 0 || n.Resetting != "" || d.doomed(s) {
		return false
	}
	// Silence on top: a node that comes back at the last moment must connect again before it is heard.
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

// silence is how much of a node's silence counts. After a blackout the ports come back one by one, so what lies before
// this term does not count, unless it is only the election that the node's own silence caused.
func (d *Duties) silence(l Look, node string) time.Duration {
	quiet, term := l.Detector.Quiet(node, l.Now), l.Now.Sub(d.began)
	if election := max(l.Params.ElectionP99, l.Params.HostTimeout+l.Params.Silence); quiet > term+election {
		return term
	}
	return quiet
}

// mayUseSwitches reports whether the node's power switches may be used at all. After a live migration the old host calls
// the machine off while it runs elsewhere, so their word counts only when the node's lease is over anyway. The log
// lets no migration end while its node is silent.
func (d *Duties) mayUseSwitches(l Look, s lease.Subject, n *state.Node) bool {
	return !state.Migrating(l.View, s.Node) || n.Armed == nil || d.leaseOver(l, s, n.Armed.Expiry())
}

// askOrShoot lists what is sent to the power switches of a silent node now.
func (d *Duties) askOrShoot(l Look, s lease.Subject, n *state.Node, borne bool) []Shot {
	f, levels := d.attempts.at(s), l.View.Definition.FenceLevelsOf(s.Node)
	switch {
	case !d.mayUseSwitches(l, s, n):
		return nil
	case !borne && !f.running:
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

// questions asks all levels side by side: a controller that has lost its power with the node never answers, and must not
// hold up the power strip behind it.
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

// A Question makes a shot a mere question for the status.
type Question struct {
	level   int
	silence uint64
}

// Told takes the answer to a question. off says that all its devices called the node off.
func (d *Duties) Told(shot Shot, off bool, now lease.Instant) {
	f := d.attempts[shot.Subject]
	if f == nil || f.silence != shot.Ask.silence {
		return // the node was heard meanwhile
	}
	// Long silences are asked about more rarely.
	f.asked[shot.Ask.level] = question{again: now.Add(max(askPause, now.Sub(f.since)/10))}
	if off && !f.running {
		f.saidOff = shot.Ask.level + 1
	}
}
