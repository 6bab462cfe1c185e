package leader

import (
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// The leader probes the fence devices periodically, so that a dead one is found before a node has to be fenced. It
// probes one at a time, and none while a node is silent, because the device may then be needed for fencing. A result
// affects only one decision: the "off" of a device that has reported a running node as off is not a proof.

const (
	firstCheck  = 10 * time.Second // into a term, so as not to compete with the election
	checkAgain  = 10 * time.Second // after a first failure, which may be one lost packet
	brokenCheck = time.Minute      // maximum for a failed device, to notice its recovery soon
	checkSpread = 2 * time.Second  // between two devices
)

// Checks tracks the probes of fence devices in one term. The zero value has probed nothing yet. It is not safe for
// concurrent use.
type Checks struct {
	plans   map[string]checkPlan // by device
	quiet   lease.Instant        // no probe before this
	probing string               // the device whose probe runs, if any

	tries  map[plug]bootTry
	asking map[string]bool // the devices with an open BootQuestion
}

// checkPlan says when a device is probed next, unless its definition changes.
type checkPlan struct {
	at     lease.Instant
	device cluster.FenceDevice
	doubt  bool // the latest probe failed, which is not reported yet
	proven bool // it has switched a node off since its order failed
}

// A Check is one probe of whether a device could fence its nodes.
type Check struct {
	Device cluster.FenceDevice
	Nodes  []string
	// By is the node that runs the probe: the leader, which would do the fencing. Another node probes for the leader
	// itself, because many machines cannot reach their own power controller and do not need to.
	By string
	// Then is the probe for the leader, if the device serves both the leader and other nodes.
	Then *Check
}

// Due returns the device to probe now, or nil. The caller must report the outcome through Record before another is
// due.
func (c *Checks) Due(view *state.State, self string, now lease.Instant) *Check {
	if c.plans == nil {
		c.plans, c.quiet = map[string]checkPlan{}, now.Add(firstCheck)
	}
	if c.probing != "" || now < c.quiet || anySilent(view) {
		return nil
	}
	d := view.Definition
	var due *Check
	var since lease.Instant
	for i := range d.FenceDevices {
		f := &d.FenceDevices[i]
		p, ok := c.plans[f.Name]
		if ok = ok && reflect.DeepEqual(p.device, *f); !ok {
			p.at = 0
		}
		// Pick the device that has waited longest, because a check may take so long that earlier devices in the list
		// are due again.
		if f.CheckEvery() == 0 || c.asking[f.Name] || ok && now < p.at || due != nil && p.at >= since {
			continue
		}
		if probe := assignProbe(view, f, self); probe != nil {
			due, since = probe, p.at
		}
	}
	if due != nil {
		c.probing = due.Device.Name
	}
	return due
}

// Doubt makes a device that failed during fencing due at once. A second failure is then reported.
func (c *Checks) Doubt(device cluster.FenceDevice) {
	if c.plans != nil {
		c.plans[device.Name] = checkPlan{device: device, doubt: true}
	}
}

// Switched makes a device due at once if its order had failed, and has now succeeded. The next probe that it passes
// ends the failure.
func (c *Checks) Switched(view *state.State, device cluster.FenceDevice) {
	if c.plans != nil && view.FenceChecks[device.Name].Cause == problem.OffFailed.Code {
		c.plans[device.Name] = checkPlan{device: device, proven: true}
	}
}

// assignProbe decides which node probes the device for which nodes. It returns nil if no node can.
func assignProbe(view *state.State, f *cluster.FenceDevice, self string) *Check {
	var aboutSelf *Check
	if other := otherNode(view, self); other != "" && slices.Contains(f.Nodes, self) {
		aboutSelf = &Check{Device: *f, Nodes: []string{self}, By: other}
	}
	others := slices.DeleteFunc(slices.Clone(f.Nodes), func(n string) bool { return n == self })
	if len(others) == 0 {
		return aboutSelf
	}
	return &Check{Device: *f, Nodes: others, By: self, Then: aboutSelf}
}

// otherNode returns a living node that could fence this one, or "".
func otherNode(view *state.State, self string) string {
	for _, name := range view.Definition.ServingNodes() {
		if name != self && view.Node(name).Alive() {
			return name
		}
	}
	return ""
}

// isSilent reports whether a node is silent but not proven dead, and so may be fenced at any moment.
func isSilent(view *state.State, node string) bool {
	n := view.Node(node)
	return n != nil && n.Lost != nil && n.Dead == nil && !view.Definition.IsWitness(node)
}

func anySilent(view *state.State) bool {
	for name := range view.Nodes {
		if isSilent(view, name) {
			return true
		}
	}
	return false
}

// Record records a probe's outcome. code and failed say why the device could not do its work, and are empty if it could.
// void means that the probe was aborted or that no node could run it, which says nothing about the device. It returns
// the command that records a change, or nil if nothing changed.
func (c *Checks) Record(view *state.State, probe *Check, code, failed string, void bool, now lease.Instant) *state.Command {
	lies := code == problem.FalseOff.Code
	name, every := probe.Device.Name, probe.Device.CheckEvery()
	old, asked := view.FenceChecks[name]
	was, plan := c.plans[name], checkPlan{at: now.Add(every), device: probe.Device}
	c.probing, c.quiet = "", now.Add(min(checkSpread, every))
	defer func() { c.plans[name] = plan }()
	plan.proven = was.proven && (void || failed != "")
	switch {
	case old.Cause == problem.OffFailed.Code && !was.proven && !lies: // an answer does not show that it can switch
		return nil
	case void:
		plan.at, plan.doubt = now.Add(min(checkAgain, every)), was.doubt
		return nil
	case failed != "" && old.Failed == "" && !was.doubt && !lies: // a false "off" is trusted until the log records it
		plan.at, plan.doubt = now.Add(min(checkAgain, every)), true
		return nil
	case failed != "":
		plan.at = now.Add(min(brokenCheck, every))
	}
	if asked && (failed == "") == (old.Failed == "") && (old.FalseOff() || !lies) {
		return nil
	}
	return &state.Command{FenceCheck: &state.FenceCheck{Device: name, Failed: failed, Cause: code}}
}
