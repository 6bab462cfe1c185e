//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

func (r *round) move() {
	r.operate("move resource_group " + r.target.name + " NODE=" + r.standby(r.target).Name)
}

// suspend takes a group out of the cluster's control, often to change it. The group is resumed at once, or with the
// repairs.
func (r *round) suspend() {
	name := r.target.name
	r.hindered.Store(true)
	if r.operate("suspend resource_group " + name) {
		r.suspended = append(r.suspended, name)
	}
	r.undo(r.anyNode(), "clmgr --no-wait resume resource_group "+name)
	r.plans = ""
	if r.dice.IntN(3) > 0 {
		r.changes()
	}
	if r.dice.IntN(2) == 0 {
		r.judge.Disturbed(r.now(), judge.Notice)
		r.atRisk = append(r.atRisk, r.target)
		return
	}
	r.suspended = nil
	r.judged("clmgr resume resource_group "+name, nil, afterOperation, func() string {
		r.clmgr("resume resource_group " + name)
		return r.plans // includes the plans of changes that waited for the resume
	})
}

func (r *round) maintenance() {
	n := r.anyNode()
	r.hindered.Store(true)
	if len(r.suspended) > 0 {
		r.faulty = true // a suspended group may be stopped without being started elsewhere
	}
	r.operate("offline node " + n.Name + " MANAGE=move")
	r.judge.Disturbed(r.now(), judge.Notice)
	r.atRisk = append(r.atRisk, r.target)
	r.undo(n, "clmgr --no-wait online node "+n.Name)
}

func (r *round) reboot() {
	n := r.anyNode()
	r.note("  %s# systemctl reboot", n.Name)
	r.lose(n)
	boots := n.boots.Load()
	r.try(n, "systemctl --no-block reboot")
	rebooted := func() error {
		if n.boots.Load() == boots {
			return fmt.Errorf("%s has not come to the end of its shutdown", n.Name)
		}
		return n.Booted(r.ctx)
	}
	r.within(pick(r.dice, 0, 20*time.Second), func() bool { return n.boots.Load() > boots })
	r.repairs = append(r.repairs, rebooted)
}

func (r *round) unit() string { return strings.TrimPrefix(r.value(web, "AGENT"), "systemd:") }

// startByHand starts web's unit on a standby, as a package's script might. The cluster must stop that copy, and nothing
// else.
func (r *round) startByHand() {
	n := r.standby(web)
	command := "systemctl start " + r.unit()
	r.note("  %s# %s", n.Name, command)
	r.judged(command+" on "+n.Name, nil, 2*time.Second, func() string {
		r.try(n, "systemctl start web-by-hand; "+command) // the cluster may stop it before the start is complete
		r.within(patience, func() bool {
			return !slices.ContainsFunc(processes(r.room.Shared), func(p process) bool { return p.byHand && p.node == n.Name })
		})
		return ""
	})
}

// enable enables web's unit on the standbys, as installing a package does.
func (r *round) enable() {
	r.atRisk = append(r.atRisk, web)
	for _, n := range r.standbys(web) {
		r.note("  %s# systemctl enable %s", n.Name, r.unit())
		r.try(n, "systemctl enable "+r.unit())
		r.undo(n, "systemctl disable "+r.unit())
	}
	r.judge.Disturbed(r.now(), judge.Readiness)
}

// standbys returns one or all of the nodes that do not run a service.
func (r *round) standbys(v service) []*node {
	holder := r.holder(v)
	if one := r.present(holder); r.dice.IntN(3) == 0 {
		return []*node{one}
	}
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return n == holder })
}

func (r *round) goodUpdate() {
	r.update(pick(r.dice, "true", "sleep 5", "systemctl restart holdfast", "exit 100"))
}

// badUpdate installs a patch that fails, or that breaks an application. The service must come back while the patched
// nodes are still broken, so the update must have left a good node.
func (r *round) badUpdate() {
	breaks := "touch " + r.target.brokenFile()
	r.update(pick(r.dice, breaks, breaks, breaks+"; exit 1"))
	for _, n := range r.nodes {
		r.undo(n, "rm -f "+r.target.brokenFile())
	}
	r.fault(never)
}

func (r *round) update(patch string) {
	n := r.anyNode()
	r.note("  %s# clmgr update cluster, with the patch %q", n.Name, patch)
	r.faulty = true
	r.setPatch(patch)
	if !r.try(n, "clmgr --no-wait update cluster COMMAND=/opt/soak/patch SOAK=2") {
		r.note("    (it was refused)")
		return
	}
	state := r.awaitUpdate()
	r.judge.Expect(r.now(), "the end of the update")
	r.awaitService()
	if state == "success" {
		return
	}
	r.chores = append(r.chores, func() {
		r.note("  %s# clmgr start update, with a good patch", n.Name)
		r.setPatch("true")
		r.insist(func() error {
			_, err := r.shell(n, "for group in web db shop; do clmgr --timeout 60 clear resource_group $group; done; clmgr --no-wait start update")
			return err
		})
		r.awaitUpdate()
	})
}

func (r *round) setPatch(text string) {
	if err := os.WriteFile(filepath.Join(r.room.Shared, "patch"), []byte(text+"\n"), 0o644); err != nil {
		r.fail(err)
	}
}

// awaitUpdate waits for the update and returns its final state. The services must keep coming back meanwhile.
func (r *round) awaitUpdate() string {
	var update struct{ State, Waits string }
	// All nodes must agree, because one may still show the end of the previous update.
	goesOn := func(n *node) bool {
		update.State = ""
		err := json.NewDecoder(strings.NewReader(r.query(n, "clmgr", "-o", "json", "query", "update"))).Decode(&update)
		return err != nil || !slices.Contains([]string{"success", "failed", "stopped"}, update.State)
	}
	ended := r.within(3*patience, func() bool {
		r.judge.Expect(r.now(), "a step of the update")
		r.awaitService()
		r.pause(2 * time.Second)
		r.endQuarantines()
		return !slices.ContainsFunc(r.nodes, goesOn)
	})
	if !ended {
		r.fail(fmt.Errorf("the update does not end: it is %s, and waits for: %s", update.State, update.Waits))
	}
	r.note("    (the update has ended: %s)", update.State)
	return update.State
}
