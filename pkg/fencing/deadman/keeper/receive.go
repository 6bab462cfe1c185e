package keeper

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/wire"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Connected records a new agent connection. The deadman serves only the newest connection. Requests made over older
// ones become void, because a grant relayed by a replaced agent may arrive late (attack A3).
func (k *Keeper) Connected(conn uint64) {
	k.conn = conn
	k.outN = 0
	if k.rules.has(RuleVoid) {
		k.voidNonces()
	}
	k.askNow = true
	k.info()
	if k.armed && k.fig.Granted != 0 { // a new agent must know when the lease ends, to stop its groups in time
		k.send(wire.Message{Kind: wire.Status, Figures: k.fig})
	}
}

// Disconnected records that a connection has closed. An armed deadman keeps counting down.
func (k *Keeper) Disconnected(conn uint64) {
	if conn == k.conn {
		k.conn, k.outN = 0, 0
		if k.rules.has(RuleVoid) {
			k.voidNonces()
		}
	}
}

// Receive handles one frame from the connection. Frames from any connection but the newest are ignored.
func (k *Keeper) Receive(r Reading, conn uint64, m *wire.Message) {
	if conn != k.conn || conn == 0 {
		return
	}
	k.watch(r)
	if k.doomed != wire.NoReason {
		k.ack(m.Seq, wire.Resetting)
		return
	}
	switch m.Kind {
	case wire.Hello:
		k.hello(r, m)
	case wire.Renew:
		k.askNow = true
	case wire.Grant:
		k.grant(r.Boot, m)
	case wire.Arm:
		k.arm(r, m)
	case wire.Disarm:
		k.disarm()
		k.info()
		k.ack(m.Seq, wire.OK)
	case wire.Holds:
		k.holds(m)
	case wire.Reset:
		if k.set.ModeEvent { // a human decides
			k.event(wire.Asked, r.Boot)
			k.ack(m.Seq, wire.OK)
			return
		}
		k.ack(m.Seq, wire.Resetting)
		k.doom(wire.Asked, r.Boot)
	default:
		k.ack(m.Seq, wire.NotAgent)
	}
}

// fits reports whether the timings are feasible. pkg/model/lease validates them for the cluster; this checks only the
// deadman's own needs.
func fits(s *wire.Settings) bool {
	return s.Watchdog > 0 && s.Hard > 0 && s.MaxAge > 0 && s.Margin > 0 && s.Renew > 0 &&
		s.MaxAge+s.Margin < s.Watchdog && s.Hard <= s.Watchdog && s.Renew < s.Hard
}

// hello accepts settings. Settings that need a different device timeout wait until it is set: immediately outside a
// lease, and with the next pet under a lease, because setting a timeout pets.
func (k *Keeper) hello(r Reading, m *wire.Message) {
	s := m.Settings
	switch {
	case !fits(&s):
		k.ack(m.Seq, wire.BadSettings)
	case k.leavesEventLate(r.Boot, &s):
		k.ack(m.Seq, wire.LeaseRanOut)
	// A device may begin with a timeout that it rounds when asked for it. That must show before the first Armed fact,
	// because the keeper asks for it again after each shorter one.
	case !k.sameTimeout(s.Watchdog), !k.wasSet && !k.armed:
		if k.armed && !k.configured { // after a take-over, no grant can be accepted and no timeout set until some settings are in force
			first := s
			if k.watchdog > 0 { // a backend without a device has no timeout until it is given one
				first.Hard = min(first.Hard, k.watchdog)
			}
			k.settle(first)
		}
		k.staged, k.isStaged, k.stagedSeq, k.stagedConn = s, true, m.Seq, k.conn
		if k.enforces() {
			k.ack(m.Seq, wire.Pending)
		}
	case s.Hard > k.watchdog:
		k.ack(m.Seq, wire.ShortWatchdog)
	default:
		k.isStaged = false
		k.settle(s)
		k.info()
		k.ack(m.Seq, wire.OK)
	}
}

// leavesEventLate reports whether s switches from mode e to mode a after the lease has expired, which would reset the
// node immediately.
func (k *Keeper) leavesEventLate(now lease.Instant, s *wire.Settings) bool {
	return k.armed && k.configured && k.set.ModeEvent && !s.ModeEvent && now >= k.base.Add(s.Hard)
}

// sameTimeout reports whether asking the device for d would change nothing. Devices count in whole seconds and round up.
func (k *Keeper) sameTimeout(d time.Duration) bool {
	const s = time.Second
	return d == k.watchdog || d == k.asked || (d+s-1)/s*s == k.watchdog
}

// arm arms the keeper. Open requests predate the arming and must not count as made under it (attack A5), so they are
// voided and a new one is sent immediately. Arming twice changes nothing.
func (k *Keeper) arm(r Reading, m *wire.Message) {
	if !k.configured {
		k.ack(m.Seq, wire.NoSettings)
		return
	}
	if !k.armed {
		k.armed, k.armedAt, k.base = true, r.Boot, r.Boot
		k.holding, k.spoke = false, false
		k.suspended = upper(r)
		k.leader, k.losses = [16]byte{}, 0
		if k.pet.due {
			k.ack(k.pet.seq, wire.TooOld)
			k.pet = pending{}
		}
		if k.rules.has(RuleArm) {
			k.voidNonces()
		}
		k.askNow = true
	}
	k.info()
	k.ack(m.Seq, wire.OK)
}

// holds records whether the node has started something during this arming. The agent may start its first resource only
// after the answer, because until then the deadman may disarm itself.
func (k *Keeper) holds(m *wire.Message) {
	if !k.armed {
		k.ack(m.Seq, wire.NotArmed)
		return
	}
	k.holding = m.Started
	k.ack(m.Seq, wire.OK)
}

// grant accepts a leader's answer if it matches an open request of this connection and is not too old by our own
// clock.
func (k *Keeper) grant(now lease.Instant, m *wire.Message) {
	req, ok := k.take(m.Nonce)
	late, usable := k.lateness(req, now)
	switch {
	case !ok:
		k.fig.Refused++
		k.ack(m.Seq, wire.UnknownNonce)
		return
	case !usable, req < k.fig.Granted:
		k.fig.Late++
		k.ack(m.Seq, wire.TooOld)
		return
	}
	if k.keepsLosingTime(now, m) {
		k.doom(wire.ClockLost, now)
		k.ack(m.Seq, wire.Resetting)
		return
	}
	k.leader, k.leaderTime, k.leaderReq = m.Boot, m.Time, req
	k.askNext = 0
	if m.Next > 0 {
		k.askNext = now.Add(m.Next)
	}
	k.fig.Granted = req
	k.fig.Taken++
	k.spoke = false
	if k.armed {
		k.base = req
	}
	if k.pet.due { // the pet for an older grant is still due; the newer grant's pet covers both
		k.ack(k.pet.seq, wire.OK)
	}
	k.pet = pending{due: true, seq: m.Seq, kill: req.Add(k.set.MaxAge + late + k.set.Margin), late: late}
}

// take finds the open request and closes it.
func (k *Keeper) take(n lease.Nonce) (req lease.Instant, ok bool) {
	for i := range openNonces { // the newest first
		if o := &k.nonces[(k.place+openNonces-1-i)%openNonces]; o.at != 0 && o.nonce == n {
			req = o.at
			*o = open{}
			return req, true
		}
	}
	return 0, false
}

// lossesInARow is how many grants in a row must show lost time before the node is reset.
const lossesInARow = 3

// keepsLosingTime compares our clock with the leader's. Ours has lost time if the leader's advanced by more than p
// beyond what ours can explain, given that the first reading was taken after t_req of the first grant and the second
// before the second grant was received. A single pause is only reported, because the grant shows that no other node has
// taken over. A clock that loses time repeatedly is slower than all time-based proofs assume.
func (k *Keeper) keepsLosingTime(now lease.Instant, m *wire.Message) bool {
	if !k.enforces() || !k.rules.has(RuleLeader) || k.leader != m.Boot || m.Boot == ([16]byte{}) {
		return false
	}
	ours := now.Sub(k.leaderReq)
	theirs := m.Time.Sub(k.leaderTime)
	if theirs <= ours+time.Duration(float64(ours)*2*lease.Rho)+k.set.Margin {
		k.losses = 0
		return false
	}
	if k.losses++; k.losses < lossesInARow {
		k.event(wire.ClockLost, now)
	}
	return k.losses >= lossesInARow
}
