//go:build linux

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/machines"
)

// powerDir is where the agent fence_soak leaves its requests.
const powerDir = "power"

// The exit statuses of a fence agent.
const (
	agentSuccess = 0
	agentFailure = 1
	agentSaysOff = 2
)

// An outlet is a machine's connection to the power switch.
type outlet struct {
	mu       sync.Mutex // held while the machine starts, so that "off" is never said of a machine that is starting
	switched bool       // the cluster has switched it off
	dead     bool       // the machine has lost its power, which the switch sees
}

// servePower is the power switch. Like a real one it takes a while, and only a machine with a working cable reaches it.
func (s *soak) servePower() {
	var calls sync.WaitGroup
	defer calls.Wait()
	for s.pause(100 * time.Millisecond) {
		requests, _ := filepath.Glob(filepath.Join(s.room.Shared, powerDir, "*.request"))
		for _, request := range requests {
			text, _ := os.ReadFile(request)
			var from, action, plug string
			if _, err := fmt.Sscan(string(text), &from, &action, &plug); err != nil || os.Remove(request) != nil {
				s.fail(fmt.Errorf("the power switch cannot read the request %s: %q", request, text))
				return
			}
			if s.switchSilent.Load() || s.machine(from).Cable() != machines.Connected {
				if action == "off" {
					s.offMissed.Store(true)
				}
				continue
			}
			calls.Go(func() {
				s.pause(500 * time.Millisecond)
				status := s.switchPower(from, action, s.machine(plug))
				if err := os.WriteFile(strings.TrimSuffix(request, ".request")+".answer", fmt.Appendln(nil, status), 0o644); err != nil {
					s.fail(err)
				}
			})
		}
	}
}

// machine returns the machine of that name, or nil.
func (s *soak) machine(name string) *node {
	if i := slices.IndexFunc(s.machines, func(n *node) bool { return n.Name == name }); i >= 0 {
		return s.machines[i]
	}
	return nil
}

func (s *soak) switchPower(from, action string, n *node) int {
	if action == "monitor" {
		return agentSuccess
	}
	if n == nil {
		return agentFailure
	}
	n.outlet.mu.Lock()
	defer n.outlet.mu.Unlock()
	switch action {
	case "status":
		if n.outlet.switched || n.outlet.dead {
			return agentSaysOff
		}
	case "off":
		s.note("  (%s switches %s off)", from, n.Name)
		s.fenced.Store(n)
		s.offMissed.Store(false)
		n.outlet.switched = true
		n.Off()
	case "on":
		n.outlet.switched = false
	default:
		return agentFailure
	}
	return agentSuccess
}

// trustSwitchAgain ends the warning about a missed order in the way that it advises. If the switch returns just after
// such an order, the cluster cannot tell it from one that only answers queries. Without a missed order, the warning
// stays and fails the soak.
func (s *soak) trustSwitchAgain() {
	n := s.nodes[0]
	var status api.Status
	if !s.offMissed.Load() || json.Unmarshal([]byte(s.query(n, "clmgr", "-o", "json", "query", "status")), &status) != nil ||
		!slices.ContainsFunc(status.Fences, func(f api.FenceDevice) bool { return f.OffFailed }) {
		return
	}
	s.note("  %s# clmgr modify fence_device power, which has missed an order", n.Name)
	if s.try(n, "clmgr modify fence_device power CHECK_INTERVAL=21 && clmgr modify fence_device power CHECK_INTERVAL=20") {
		s.offMissed.Store(false)
	}
}

// startIfPowered starts a machine, unless it has no power.
func (n *node) startIfPowered() (bool, error) {
	n.outlet.mu.Lock()
	defer n.outlet.mu.Unlock()
	if n.outlet.switched || n.outlet.dead {
		return false, nil
	}
	return true, n.Start()
}

func (n *node) losePower() {
	n.outlet.mu.Lock()
	defer n.outlet.mu.Unlock()
	n.outlet.dead = true
	n.Off()
}

// restorePower gives all machines their power back, as an operator would.
func (s *soak) restorePower() {
	for _, n := range s.machines {
		n.outlet.mu.Lock()
		n.outlet.switched, n.outlet.dead = false, false
		n.outlet.mu.Unlock()
	}
}

// loseSwitch silences the power switch. That alone must stop nothing, and the watchdog must still allow a takeover.
func (r *round) loseSwitch() {
	r.note("  the power switch stops answering")
	r.judged("the loss of the power switch", nil, pick[time.Duration](r.dice, 1, 30)*time.Second, func() string {
		r.switchSilent.Store(true)
		return ""
	})
	r.hardware = append(r.hardware, func() { r.switchSilent.Store(false) })
	if r.dice.IntN(2) == 0 {
		r.crash(r.holder(r.target))
		r.linger()
	}
}
