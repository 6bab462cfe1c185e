//go:build linux

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// Three nodes are updated and rebooted one after another, the leader last. A group's client notices no more than it
// would from planned moves.
func TestUpdate(t *testing.T) {
	t.Parallel()
	w := begin(t, setup{})
	home := w.online(group)
	w.ask()
	w.place(w.other(home)) // a planned move, for comparison
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", `printf '#!/bin/sh\nhostname >>/shared/updated\necho a reboot is needed\nexit 100\n' >/run/patch; chmod 755 /run/patch; install -m 777 /run/patch /run/open`)
	}
	w.refused("node1", 1, []string{"cannot run the program", "/run/open"}, "update", "cluster", "COMMAND=/run/open")
	w.refused("node1", 1, []string{"cannot run the program", "/run/none"}, "update", "cluster", "COMMAND=/run/none")
	leader := w.leader()
	if out := w.clmgr("node1", "update", "cluster", "COMMAND=/run/patch", "DRY_RUN=yes"); !strings.Contains(out, ", "+leader+"\n") {
		t.Errorf("the leader %s is not the last: %s", leader, out)
	}
	w.clmgr("node1", "--no-wait", "update", "cluster", "COMMAND=/run/patch", "SOAK=1")
	began := time.Now()
	var u api.Update
	w.await("all nodes are updated", func() string {
		for _, n := range w.up() {
			if _, err := w.status(n); err != nil {
				continue
			}
			if now, err := w.clients[n].Update(w.ctx()); err == nil && !now.Copy {
				u = now
				break
			}
		}
		if u.State == "success" || u.State == "failed" {
			return ""
		}
		return fmt.Sprintf("%+v", u)
	})
	t.Logf("the update took %.1f s", time.Since(began).Seconds())
	order := strings.Fields(w.must("node1", "cat", "/shared/updated"))
	if u.State != "success" || len(order) != 3 || order[2] != leader {
		t.Errorf("updated %v, the leader was %s: %+v", order, leader, u)
	}
	all := w.outages()
	for _, o := range all {
		if o.Asked > all[0].Asked+asksPerSecond {
			t.Errorf("%d requests got no answer; a planned move costs %d", o.Asked, all[0].Asked)
		}
	}
}

// The update breaks the application's start. The last node to run the group is not updated, and gets the group back.
func TestUpdateSparesLastGoodNode(t *testing.T) {
	start := "test ! -e /run/broken && exec " + program("cllab") + " app start --data /app/data --listen " + target
	w := begin(t, setup{nodes: 2, start: []string{"/bin/sh", "/shared/start.sh"}, share: map[string]string{"start.sh": start}})
	w.online(group)
	last := w.leader()
	first := w.other(last)
	w.place(last)
	for _, n := range w.nodes {
		w.must(n, "sh", "-ec", `printf '#!/bin/sh\ntouch /run/broken\n' >/run/patch; chmod 755 /run/patch`)
	}
	w.refused(last, 1, []string{"failed on the updated node " + first, "did not run on node " + last},
		"update", "cluster", "COMMAND=/run/patch", "SOAK=1")
	w.onlineOn(group, last)
	w.must(last, "test", "!", "-e", "/run/broken")
	warns := func(want bool) func() string {
		return func() string {
			if out := w.run(first, "clmgr", "check", "-v").Stdout; strings.Contains(out, "update has failed") != want {
				return out
			}
			return ""
		}
	}
	w.await("the other node warns of the update", warns(true))
	w.clmgr(first, "stop", "update")
	w.await("the warning ends", warns(false))
}
