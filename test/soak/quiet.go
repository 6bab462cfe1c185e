//go:build linux

package main

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

// The quiet mode does only what administrators and their tools do every day. None of it may cost a process or a node.

// routineSteps each run one of their commands on a node.
var routineSteps = []step{
	routine("network", 5, "restart-network 0.05", "restart-network 0.3", "restart-network 1", "restart-network 2", "renew-address", "renew-address"),
	routine("firewall", 2, "reload-firewall 0", "reload-firewall 0.3", "reload-firewall 1"),
	routine("dbus", 2, "systemctl restart dbus", "systemctl reload-or-restart dbus"),
	routine("journal", 2, "systemctl restart systemd-journald", "journalctl --rotate"),
	routine("systemd", 2, "systemctl daemon-reload", "systemctl daemon-reexec"),
	routine("daemons", 4, "systemctl restart holdfast", "systemctl restart holdfast-deadman", "systemctl restart holdfast-deadman holdfast",
		"restart-beside-docker"),
	routine("upgrade", 2, "upgrade"),
	routine("full-link", 1, "fill-link 100ms", "fill-link 500ms"),
	routine("busy-processors", 1, "load-processors"),
	routine("busy-disk", 1, "load-disk"),
}

func routine(name string, weight int, commands ...string) step {
	return step{name: name, weight: weight, take: func(r *round) {
		n, command := r.anyNode(), pick(r.dice, commands...)
		r.note("  %s# %s", n.Name, command)
		r.must(n, fmt.Sprintf("ADDRESS=%s CLIENT=%s /opt/soak/routine %s", n.Address(), r.address(254), command))
	}}
}

// aftermath is how long the processes are watched after the last operation. It outlasts a lease.
const aftermath = 15 * time.Second

// playQuietly runs one operation in each round. The next begins as soon as the cluster says that all is well. The
// processes are always compared with the first ones, so harm that comes late is found too.
func (s *soak) playQuietly(kinds []step, end time.Time) {
	first := s.processNames()
	unharmed := func() bool {
		var reset []string
		for _, n := range s.machines {
			if n.Resets() > 0 || n.boots.Load() > 1 {
				reset = append(reset, n.Name)
			}
		}
		s.judge.LeftAlone(first, s.processNames(), reset)
		return s.judge.Finding() == nil
	}
	for number := s.from; s.ctx.Err() == nil && unharmed() && time.Now().Before(end) && (s.limit == 0 || s.operations < s.limit); number++ {
		r := s.newRound(number)
		r.roll(0)
		r.note("round %d", number)
		s.judge.Disturbed(s.now(), judge.Notice)
		draw(r.dice, kinds)[0].take(r)
		s.rounds++
		s.operations++
		s.judge.Expect(s.now(), "routine")
		if !s.within(patience, func() bool {
			return !unharmed() || s.judge.Served() && !slices.ContainsFunc(s.nodes, func(n *node) bool { return !s.saysWell(n) })
		}) {
			s.fail(fmt.Errorf("%v after routine work, not all nodes say \"All is well\"", patience))
		}
	}
	s.within(aftermath, func() bool { return !unharmed() })
	unharmed() // a command that has failed may have lost its machine
}
