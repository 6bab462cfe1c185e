package cluster

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A trouble is something that happens to a cluster, or that its operator does. "The holder" is the node that has the
// first group at that moment, or had it last. "The standby" is the next node that is on, and "the third" the last other
// member.
type trouble struct {
	key, words string
	in         func(*setup) bool // nil for all
	// costs is what the manual adds to a takeover while the trouble lasts.
	costs time.Duration
	// unfolds is how long its consequences may take to begin, if that is longer than a takeover.
	unfolds time.Duration
	// harmless means that it is no reason to stop a healthy group, if nothing else is wrong.
	harmless bool
	// begin causes it, and returns its repair, or nil if it does not last.
	begin func(*storm) (repair func())
}

const (
	// An agent's monitor runs every 10 s, and its application is restarted three times before the group moves.
	monitorInterval = 10 * time.Second
	restarts        = 3                                  // each begins with a stop
	hungActions     = 2*actionTimeout + 4*monitorTimeout // a start or stop that times out, and the clean-up after it
	fenceCheck      = 15 * time.Second                   // between two checks of the device
	spaceCounts     = 32 * time.Second                   // after a full disk has got it
	hungDiskShows   = 3 * time.Second
	hungDiskEnds    = 65 * time.Second
	raisedTolerance = 60 * time.Second
	// An agent that routes an address is asked once a minute. Its group moves on after three failures and two pauses.
	routeCheck   = time.Minute
	routeGivenUp = 3*apiTimeout + 10*time.Second
)

func withDisk(c *setup) bool  { return c.hasDisk() }
func withThird(c *setup) bool { return !c.hasDisk() }
func withFence(c *setup) bool { return c.fence }
func withRows(c *setup) bool  { return c.database }
func withRoute(c *setup) bool { return c.routed }
func withRooms(c *setup) bool { return c.rooms != nil }

var troubles = []*trouble{
	{key: "standby-start-fails", words: "every start fails on the standby", harmless: true,
		begin: func(s *storm) func() { return s.fails(s.standby(), opStart) }},
	{key: "standby-start-hangs", words: "every start hangs on the standby", harmless: true, costs: hungActions,
		begin: func(s *storm) func() { return s.hangs(s.standby(), opStart) }},
	{key: "standby-stop-fails", words: "every stop fails on the standby", harmless: true,
		begin: func(s *storm) func() { return s.fails(s.standby(), opStop) }},
	{key: "standby-monitor-fails", words: "the standby's monitor fails", harmless: true, unfolds: standbyFaultShows,
		begin: func(s *storm) func() { return s.fails(s.standby(), opMonitor) }},
	{key: "standby-monitor-hangs", words: "the standby's monitor hangs", harmless: true, costs: hungActions, unfolds: standbyFaultShows,
		begin: func(s *storm) func() { return s.hangs(s.standby(), opMonitor) }},
	{key: "holder-start-fails", words: "every start fails on the holder", harmless: true,
		begin: func(s *storm) func() { return s.fails(s.holder(), opStart) }},
	{key: "holder-stop-fails", words: "every stop fails on the holder", harmless: true,
		begin: func(s *storm) func() { return s.fails(s.holder(), opStop) }},
	{key: "holder-monitor-fails", words: "the holder's monitor fails", unfolds: 2 * monitorInterval,
		begin: func(s *storm) func() { return s.fails(s.holder(), opMonitor) }},
	{key: "holder-hangs", words: "the holder's stop and monitor hang", costs: hungActions + restarts*actionTimeout, unfolds: 2 * monitorInterval,
		begin: func(s *storm) func() { return s.hangs(s.holder(), opStop, opMonitor) }},
	{key: "application-crashes", words: "the application crashes", begin: (*storm).crashApplication},
	{key: "standby-runs-it-too", words: "somebody starts a second instance on the standby", harmless: true, in: withAgent,
		unfolds: standbyFaultShows + 2*monitorInterval, begin: (*storm).startByHand},

	{key: "holder-disk-full", words: "the holder's state disk is full",
		begin: func(s *storm) func() { return s.fillDisk(s.holder()) }},
	{key: "holder-disk-hangs", words: "the holder's state disk hangs", costs: hungDiskEnds, unfolds: hungDiskEnds + 10*time.Second,
		begin: func(s *storm) func() { return s.hangStateDisk(s.holder()) }},
	{key: "standby-disk-hangs", words: "the standby's state disk hangs", harmless: true,
		begin: func(s *storm) func() { return s.hangStateDisk(s.standby()) }},
	{key: "repository-silent", words: "the repository disk is silent", harmless: true, in: withDisk,
		begin: func(s *storm) func() { return s.silenceRepository(s.names...) }},
	{key: "holder-without-repository", words: "the holder loses its path to the repository disk", harmless: true, in: withDisk,
		begin: func(s *storm) func() { return s.silenceRepository(s.holder()) }},
	{key: "fence-away", words: "the fence device is away", harmless: true, in: withFence, costs: longLease - shortLease, begin: (*storm).takeFenceAway},
	{key: "fence-lies", words: "the fence device calls running nodes off", in: withFence, costs: longLease - shortLease,
		unfolds: 3 * fenceCheck, begin: (*storm).letFenceLie},
	{key: "holder-returns-elsewhere", words: "the holder is restarted on another host, whose old one calls it off", in: withFence,
		costs: longLease - shortLease, begin: (*storm).returnElsewhere},
	{key: "standby-disk-swapped", words: "the standby's name for the shared disk leads to another disk", harmless: true, in: withSharedDisk,
		begin: func(s *storm) func() { return s.swapDisk(s.standby()) }},
	{key: "holder-disk-swapped", words: "the holder's name for the shared disk leads to another disk", harmless: true, in: withSharedDisk,
		begin: func(s *storm) func() { return s.swapDisk(s.holder()) }},
	{key: "api-away", words: "the platform's API is away", harmless: true, in: withRoute, costs: routeGivenUp, unfolds: routeCheck + apiTimeout,
		begin: func(s *storm) func() {
			return all(s.lasting(apiAway, s.platform.away.Store, ""), func() { s.apiBack = time.Now() })
		}},
	{key: "api-late", words: "the platform's API acts late, also for a caller that is gone", harmless: true, in: withRoute, costs: 2*apiLate + routeCheck,
		begin: func(s *storm) func() { return s.lasting(apiActsLate, s.platform.late.Store, "") }},

	{key: "holder-cut", words: "the holder is cut off",
		begin: func(s *storm) func() { return s.cutOff(s.holder()) }},
	{key: "holder-cut-standby-boots", words: "the holder is cut off while the standby boots", in: withDisk, begin: func(s *storm) func() {
		boot := s.keepOff(s.standby())
		s.pass(shortLease + leeway)
		defer boot()
		defer s.pass(time.Second)
		return s.cutOff(s.holder())
	}},
	{key: "standby-boots-into-cut", words: "the standby boots, and is cut off for a while just then", in: withDisk, begin: func(s *storm) func() {
		standby := s.standby()
		s.machines[standby].crash()
		s.passUntil(leeway, s.machines[standby].isOn)
		s.pass(time.Duration(s.random(400)) * time.Millisecond)
		defer s.cutOff(standby)()
		s.pass(2 * shortLease)
		return nil
	}},
	{key: "link-cut", words: "the link between the holder and the standby, or between the rooms, is cut", begin: (*storm).cutLink},
	{key: "holder-lossy", words: "the holder's link loses a fifth of its packets", costs: shortLease,
		begin: func(s *storm) func() { return s.losePackets(s.holder(), 0.2) }},

	{key: "holder-off", words: "the holder stays off",
		begin: func(s *storm) func() { return s.keepOff(s.holder()) }},
	{key: "standby-off", words: "the standby stays off", harmless: true,
		begin: func(s *storm) func() { return s.keepOff(s.standby()) }},
	{key: "third-off", words: "the third member stays off", harmless: true, in: withThird,
		begin: func(s *storm) func() { return s.keepOff(s.third()) }},
	{key: "room-off", words: "the holder's room stays off", in: withRooms,
		begin: func(s *storm) func() { return s.keepOff(s.setup.roomOf(s.holder())...) }},
	{key: "rooms-in-turn", words: "the other room is off for a while, and returns just as the holder's goes off", in: withRooms, begin: func(s *storm) func() {
		here := s.setup.roomOf(s.holder())
		defer s.keepOff(slices.DeleteFunc(s.setup.servingNodes(), func(n string) bool { return slices.Contains(here, n) })...)()
		s.pass(3 * shortLease)
		s.facts.note(votesHaveMoved, "")
		return s.keepOff(here...)
	}},
	{key: "daemons-restart", words: "all daemons restart", harmless: true, begin: onEach((*machine).kill9)},
	{key: "power-cut", words: "all lose power", begin: onEach((*machine).crash)},

	{key: "holder-reverted", words: "the holder is reverted", begin: func(s *storm) func() {
		s.revert(s.holder())
		return nil
	}},
	{key: "others-reverted", words: "the others are reverted", begin: func(s *storm) func() {
		s.revert(s.others(s.holder())...)
		return nil
	}},
	{key: "others-reverted-cut", words: "the others are reverted during a short cut", begin: func(s *storm) func() {
		holder := s.holder()
		heal := s.cutOff(holder)
		s.revert(s.others(holder)...)
		s.pass(3 * time.Second) // they elect a leader meanwhile
		heal()
		return nil
	}},
	{key: "others-reverted-off", words: "the others are reverted while the holder stays off", begin: func(s *storm) func() {
		holder := s.holder()
		defer s.revert(s.others(holder)...)
		return s.keepOff(holder)
	}},
	{key: "standby-reverted-briefly", words: "all lose power, and the standby comes back a little older", in: withRows,
		begin: (*storm).revertBriefly},
	{key: "copy-put-back", words: "the standby gets a copy with rows of its own, and again after its discard", in: withRows, begin: (*storm).putCopyBack},
	{key: "repository-reverted", words: "the holder loses all its paths, and gets the repository disk back as an older copy", in: withDisk,
		begin: (*storm).revertRepository},
	{key: "clock-wrong", words: "the holder's clock is two hours ahead", harmless: true,
		begin: func(s *storm) func() { return s.setClock(s.holder(), 2*time.Hour) }},

	{key: "move", words: "the operator moves the group to the standby", begin: func(s *storm) func() {
		s.request(api.Request{Op: api.OpMove, Groups: s.setup.groups()[:1], Node: s.standby(), RestartChildren: true})
		return nil
	}},
	{key: "move-into-cut", words: "the standby is cut off in the middle of a move to it", in: withDisk, begin: func(s *storm) func() {
		standby := s.standby()
		defer s.snag(&snag{node: s.holder(), op: opStop, resource: s.setup.application(), delay: 2 * stormStep}, 1)()
		s.request(api.Request{Op: api.OpMove, Groups: s.setup.groups()[:1], Node: standby, RestartChildren: true})
		return s.cutOff(standby)
	}},
	{key: "manage-into-cut", words: "the holder is cut off just as the operator manages its groups again", in: withRooms, begin: (*storm).manageIntoCut},
	{key: "unmanage", words: "the operator stops the holder's services, and leaves its groups unmanaged", harmless: true,
		begin: func(s *storm) func() { return s.stopServices(s.holder(), api.ManageUnmanage) }},
	{key: "stop-node", words: "the operator stops the holder's services, and moves its groups",
		begin: func(s *storm) func() { return s.stopServices(s.holder(), api.ManageMove) }},
	{key: "add-address", words: "the operator gives the group another address", harmless: true, begin: (*storm).addAddress},
	{key: "raise-tolerance", words: "the operator raises the tolerance to a minute", harmless: true, costs: raisedTolerance, begin: (*storm).raiseTolerance},
	{key: "replace-standby", words: "the operator replaces the standby by an empty machine", harmless: true,
		begin: func(s *storm) func() { return s.replace(s.standby()) }},
	{key: "unmanage-group", words: "the operator unmanages the group alone", harmless: true, begin: (*storm).unmanageGroup},
	{key: "turn-holder", words: "the holder is patched, if it gets a turn",
		begin: func(s *storm) func() { return s.patch(s.holder()) }},
	{key: "turn-other", words: "the last other member is patched, if it gets a turn", harmless: true,
		begin: func(s *storm) func() { others := s.others(s.holder()); return s.patch(others[len(others)-1]) }},

	{key: "leader-restarts", words: "the leader's daemon is killed three times after an idle time", harmless: true, begin: (*storm).restartLeaders},
	{key: "leader-cut", words: "the leader is cut off", in: withThird,
		begin: func(s *storm) func() { return s.cutOff(s.leader()) }},
	{key: "holder-paused", words: "the hypervisor pauses the holder", begin: (*storm).pauseHolder},
	{key: "holder-deaf", words: "the holder can send, but hears nothing", begin: func(s *storm) func() {
		holder := s.holder()
		return all(s.facts.hold(deaf, holder), s.cutOff(holder))
	}},
	{key: "gateway-silent", words: "the gateway stops answering", harmless: true, in: withDisk, unfolds: 20 * time.Second, begin: func(s *storm) func() {
		defer s.rewire()
		return all(s.facts.hold(gatewaySilent, ""), s.rewire)
	}},
	{key: "route-stolen", words: "somebody routes the address to the standby", harmless: true, in: withRoute, costs: routeCheck, begin: func(s *storm) func() {
		s.platform.set("g1_ip", s.standby())
		s.facts.note(routeWasStolen, "")
		return nil
	}},
	{key: "idle-standby-older", words: "the holder stays off, and the standby comes back 12 to 23 idle seconds older", in: withRows,
		begin: (*storm).revertIdle},
	{key: "order-later", words: "the operator orders a move for 25 seconds later", begin: (*storm).orderForLater},
}

// hiccups are over within seconds, so they matter only in the middle of something else. The longer stories have them.
var hiccups = []*trouble{
	{key: "holder-mute", words: "all that the holder sends is lost for ten seconds", begin: func(s *storm) func() {
		s.mute(s.holder(), 10*time.Second)
		return nil
	}},
	{key: "holder-flaps", words: "the holder's link goes down and up five times", begin: func(s *storm) func() {
		holder := s.holder()
		for range 5 {
			heal := s.cutOff(holder)
			s.pass(time.Duration(1+s.random(1200)) * time.Millisecond)
			heal()
			s.pass(time.Duration(1+s.random(1200)) * time.Millisecond)
		}
		return nil
	}},
	{key: "switch-reboots", words: "the switch is away for up to five seconds, and the holder's port stays down", begin: func(s *storm) func() {
		holder := s.holder()
		for _, n := range s.others(holder) {
			defer s.cutOff(n)()
		}
		heal := s.cutOff(holder)
		s.pass(time.Duration(1000+s.random(4000)) * time.Millisecond)
		return heal
	}},
	{key: "holder-freezes", words: "the holder's daemon stands still for up to seven seconds", begin: func(s *storm) func() {
		s.freeze(s.holder(), time.Duration(1+s.random(7000))*time.Millisecond)
		return nil
	}},
	{key: "deadman-killed", words: "the holder's deadman is killed", begin: func(s *storm) func() {
		s.machines[s.holder()].replaceDeadman(time.Duration(s.random(300)) * time.Millisecond)
		return nil
	}},
}

func troublesOf(c *setup) []*trouble {
	return slices.DeleteFunc(slices.Clone(troubles), func(t *trouble) bool { return t.in != nil && !t.in(c) })
}

func troublesAndHiccupsOf(c *setup) []*trouble { return append(troublesOf(c), hiccups...) }

// The operations of an application, as snags name them.
const (
	opStart   = "start"
	opStop    = "stop"
	opMonitor = "probe"
)

func (s *storm) fails(node string, ops ...string) (repair func()) {
	return s.spoil(node, ops, func(string) *snag { return &snag{err: errExit1} })
}

func (s *storm) hangs(node string, ops ...string) (repair func()) {
	return s.spoil(node, ops, func(op string) *snag {
		if op == opMonitor {
			return &snag{delay: monitorTimeout, err: executor.ErrTimeout}
		}
		return &snag{delay: actionTimeout, err: executor.ErrTimeout}
	})
}

func (s *storm) spoil(node string, ops []string, how func(op string) *snag) (repair func()) {
	var repairs []func()
	for _, op := range ops {
		if op == opMonitor && !s.facts.has(node, opMonitor) {
			s.sickSince[node] = time.Now()
		}
		n := how(op)
		n.node, n.op, n.resource = node, op, s.setup.application()
		repairs = append(repairs, s.snag(n, 0), s.facts.hold(defect(op), node))
	}
	return all(repairs...)
}

func all(funcs ...func()) func() {
	return func() {
		for _, f := range funcs {
			f()
		}
	}
}

func onEach(do func(*machine)) func(*storm) func() {
	return func(s *storm) func() {
		for _, n := range s.names {
			do(s.machines[n])
		}
		return nil
	}
}
