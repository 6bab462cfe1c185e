package lease

import (
	"slices"
	"time"
)

// Settings are the timings and the mode that a deadman should use.
type Settings struct {
	Params Params
	Mode   Mode
}

// A Pacer brings a node's deadman to the settings that the cluster wants, also under running groups. It decides which
// Armed fact is proposed next, and when the deadman may get which settings. It does no I/O, and its zero value is ready
// for Connected. It is not safe for concurrent use.
//
// Why two nodes still cannot hold one group. A proof by time goes by the fact in the log, so that fact, and each that
// may yet enter the log, must cover what the deadman does.
//
//   - Every proposal covers all that the deadman may be doing at that moment, including settings whose outcome is not
//     known. So a shorter fact is proposed only after the deadman has confirmed the shorter settings.
//   - Longer settings are given only when the log has a fact of this Pacer that covers them, and whose number is above
//     that of every proposal that does not. The log refuses lower numbers, so no shorter fact can still land. Numbers
//     are readings of the boot's clock, and therefore also above those of earlier daemons.
//   - A device may round a timeout up. Until its answer is known, the fact allows for that.
//   - A break-glass start has no log to ask. It goes by the repository volume, so a longer lease is named there first.
type Pacer struct {
	given   Settings   // last confirmed by the deadman
	unknown []Settings // sent since but unconfirmed; it may use any, now or at its next pet

	// Known properties of the device.
	answers map[time.Duration]time.Duration // requested timeout -> timeout in force
	longest time.Duration                   // the longest timeout that it has accepted
	tooLong time.Duration                   // the shortest longer timeout that it refused, or 0

	proposed    Armed  // the newest proposal
	since, last uint64 // first and last number of consecutive proposals with that content
}

// A Deadman is the status that a deadman reports.
type Deadman struct {
	Armed   bool
	Class   Class
	Device  time.Duration // the timeout in force at the device
	Counted time.Duration // Device, or a multiple if the device may fire late
	Slack   Slack         // how long after Counted it may fire
}

// A Look is a snapshot of what a node knows.
type Look struct {
	Now     Instant
	Want    Settings
	Deadman Deadman
	Subject Subject
	Waived  bool // the definition lets a deadman of class Process give proof by time

	CaughtUp bool   // the node has read the log up to a grant to this daemon
	Logged   *Armed // the node's fact in the log, or nil
	Current  bool   // Logged refers to the deadman's current arming
	Number   uint64 // the newest number of that arming in the log

	Volume bool          // a repository volume is in use
	Named  time.Duration // the lease that this node's heartbeat there is known to show; see Pacer.Lease
}

// A Step is the next action. At most one of Propose and Give is set.
type Step struct {
	Propose *Armed
	Number  uint64    // the number of Propose
	Give    *Settings // store, then send; pass the outcome to Gave before the next call of Next
}

// An Outcome is the result of sending settings to the deadman.
type Outcome int

// The outcomes.
const (
	Taken         Outcome = iota
	DeviceRefused         // the watchdog does not support that timeout
	NotKnown
)

// Connected starts over with a deadman that was given s on connecting.
func (p *Pacer) Connected(s Settings, d Deadman) {
	*p = Pacer{given: s, answers: map[time.Duration]time.Duration{}, longest: d.Device, last: p.last}
	if d.Armed && d.Device != WholeSeconds(s.Params.Watchdog) {
		p.unknown = []Settings{s} // an armed deadman changes its timeout only at its next pet
		return
	}
	p.answers[s.Params.Watchdog] = d.Device
}

// Given returns the settings that the deadman last confirmed.
func (p *Pacer) Given() Settings { return p.given }

// Settled reports whether the deadman has want, or as much of it as its watchdog allows.
func (p *Pacer) Settled(want Settings) bool { return len(p.unknown) == 0 && p.given == p.fit(want) }

// Limited reports whether the watchdog has refused a timeout as long as that of want.
func (p *Pacer) Limited(want Settings) bool {
	return p.tooLong != 0 && want.Params.Watchdog >= p.tooLong
}

// Next returns the next action. A proposal may be lost or late, so Next repeats it until the log shows it.
func (p *Pacer) Next(l Look) Step {
	if !l.CaughtUp || l.Deadman.Armed && (l.Logged == nil || !l.Current) {
		return Step{} // wait for the arming's first fact
	}
	if p.Settled(l.Want) {
		if !l.Deadman.Armed {
			return Step{}
		}
		return p.tell(l)
	}
	want := p.fit(l.Want)
	next := factOf(l, want, p.expect(l, want))
	longer := !factOf(l, p.given, l.Deadman.Device).Covers(next)
	switch {
	case longer && p.Unnamed(l):
		return Step{}
	case !l.Deadman.Armed && longer && l.Logged != nil:
		return Step{} // a replaced deadman is disarmed, but groups may still run under the previous fact
	case !l.Deadman.Armed:
		return p.give(want)
	}
	need := Widest(*l.Logged, Widest(p.Fact(l), next))
	if need != *l.Logged || longer && !p.isNewest(l, need) {
		return p.propose(l, need)
	}
	return p.give(want)
}

// Lease returns the lease that the node advertises on the repository volume: how long its groups may outlive its last
// grant, under both the current settings and those that it is about to give.
func (p *Pacer) Lease(l Look) time.Duration {
	want := p.fit(l.Want)
	return Widest(p.Fact(l), factOf(l, want, p.expect(l, want))).Expiry()
}

// Unnamed reports whether the repository volume does not show the node's lease yet.
func (p *Pacer) Unnamed(l Look) bool { return l.Volume && l.Named < p.Lease(l) }

// isNewest reports whether the log has overtaken all proposals that do not cover the fact.
func (p *Pacer) isNewest(l Look, fact Armed) bool {
	return p.since != 0 && l.Number >= p.since && p.proposed.Covers(fact)
}

// tell brings the log into line with the deadman's actual settings.
func (p *Pacer) tell(l Look) Step {
	fact := p.Fact(l)
	shorter := fact.Earlier(*l.Logged)
	if shorter && l.Number == 0 {
		fact = Widest(*l.Logged, fact) // the first number of an arming shortens nothing
	}
	if fact == *l.Logged && !shorter {
		return Step{}
	}
	return p.propose(l, fact)
}

func (p *Pacer) propose(l Look, fact Armed) Step {
	p.last = max(uint64(l.Now), l.Number+1, p.last+1)
	if fact != p.proposed || p.since == 0 {
		p.proposed, p.since = fact, p.last
	}
	return Step{Propose: &fact, Number: p.last}
}

func (p *Pacer) give(s Settings) Step {
	if !slices.Contains(p.unknown, s) {
		p.unknown = append(p.unknown, s)
	}
	return Step{Give: &s}
}

// Gave records the outcome of a Step's settings, and the device's current timeout.
func (p *Pacer) Gave(s Settings, o Outcome, device time.Duration) {
	p.longest = max(p.longest, device)
	switch w := s.Params.Watchdog; {
	case o == Taken:
		p.given, p.unknown, p.answers[w] = s, nil, device
	case o == DeviceRefused && w > p.longest:
		p.tooLong = w
	}
}

// Fact returns an arming's first fact, which covers all settings that the deadman may be using.
func (p *Pacer) Fact(l Look) Armed {
	fact := factOf(l, p.given, l.Deadman.Device)
	for _, s := range p.unknown {
		fact = Widest(fact, factOf(l, s, p.expect(l, s)))
	}
	return fact
}

// fit shortens the settings for a device that has refused a timeout. Devices do not report their limit, so it is found
// by bisecting between accepted and refused timeouts.
func (p *Pacer) fit(s Settings) Settings {
	if !p.Limited(s) {
		return s
	}
	s.Params = s.Params.Fit(p.longest + max(0, (p.tooLong-p.longest)/2).Truncate(time.Second))
	if s.Params.Watchdog >= p.tooLong {
		s.Params = p.given.Params // no valid timings are that short
	}
	return s
}

// expect returns the longest timeout that the device may have after it was given s. Drivers round up to a power of two,
// or to whole minutes.
func (p *Pacer) expect(l Look, s Settings) time.Duration {
	w := WholeSeconds(s.Params.Watchdog)
	switch answer, known := p.answers[s.Params.Watchdog]; {
	case known:
		return answer
	case w <= l.Deadman.Device:
		return l.Deadman.Device
	}
	return w + max(w, time.Minute)
}

// factOf returns the fact for a deadman with these settings and this device timeout.
func factOf(l Look, s Settings, device time.Duration) Armed {
	d := l.Deadman
	if d.Device > 0 {
		device *= d.Counted / d.Device
	}
	return Armed{Node: l.Subject.Node, Incarnation: l.Subject.Incarnation, Class: d.Class, Mode: s.Mode, Watchdog: device,
		MaxAge: s.Params.MaxAge, Residue: s.Params.Residue + d.Slack.Of(device), Margin: s.Params.Margin,
		Waived: l.Waived && d.Class == Process}
}
