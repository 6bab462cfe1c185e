//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

// unwellFile makes the condition of web fail on a machine.
const unwellFile = "/etc/web.unwell"

func (r *round) breakCheck(n *node) {
	r.note("  %s# touch %s", n.Name, unwellFile)
	r.try(n, "touch "+unwellFile)
	r.undo(n, "rm -f "+unwellFile)
}

// checkFails lets web's condition fail on its node. If nothing else is wrong, web must leave that node.
func (r *round) checkFails() {
	n := r.holder(web)
	mustMove := !r.faulty && !r.hindered.Load() && len(r.atRisk) == 0
	r.breakCheck(n)
	r.fault(judge.Notice)
	r.atRisk = append(r.atRisk, web)
	moved := func() bool {
		p, runs := r.pids()[web.name]
		return runs && p.node != n.Name
	}
	if mustMove && !r.within(judge.Takeover, moved) {
		r.fail(fmt.Errorf("the condition of web has failed on %s for %v, but web runs on no other node", n.Name, judge.Takeover))
	}
}

// checkFailsEverywhere must stop nothing. The standbys fail first and recover last, so that web never has a better node.
func (r *round) checkFailsEverywhere() {
	holder := r.holder(web)
	r.judged("a condition that fails on all nodes", nil, afterOperation, func() string {
		for _, n := range r.nodes {
			if n != holder {
				r.breakCheck(n)
				r.awaitCheck(n, "fails")
			}
		}
		r.breakCheck(holder)
		r.awaitCheck(holder, "fails")
		r.pause(2 * afterOperation)
		r.try(holder, "rm "+unwellFile)
		r.awaitCheck(holder, "passes")
		return ""
	})
	r.fault(judge.Notice)
}

// awaitCheck waits until the cluster shows this state for web's condition on a node.
func (r *round) awaitCheck(n *node, state string) {
	type result struct{ Node, State string }
	r.insist(func() error {
		var status struct {
			Conditions []struct {
				Name  string
				Nodes []result
			}
		}
		if err := json.NewDecoder(strings.NewReader(r.query(n, "clmgr", "-o", "json", "query", "status"))).Decode(&status); err != nil {
			return fmt.Errorf("read the status of %s: %w", n.Name, err)
		}
		for _, c := range status.Conditions {
			if c.Name == "well" && slices.Contains(c.Nodes, result{n.Name, state}) {
				return nil
			}
		}
		return fmt.Errorf("the status does not show that the condition of web %s on %s", state, n.Name)
	})
}

// loseWitness crashes the witness or cuts it off. That alone must stop nothing, even after a whole lease.
func (r *round) loseWitness() {
	crashes := r.dice.IntN(2) == 0
	r.judged("the loss of the witness", nil, judge.Lease+time.Second, func() string {
		if crashes {
			r.crash(r.witness)
		} else {
			r.cutOff(r.witness)
		}
		return ""
	})
}
