package fencing

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A device with POWER_ON switches a node back on after it has switched it off.
//
// Two nodes still cannot hold one group. The order is sent only after the incarnation's death is in the log, so it
// cannot disturb that proof. The incarnation has lost power, and the node boots as a new one, which holds nothing until
// the log gives it something, just as when a person presses the button. A later fencing takes precedence, and the end
// of the term kills the agent, so that our "on" never overlaps the "off" of a newer proof.
//
// A node that the device found already off stays off: someone may have switched it off to work on it, or a hypervisor
// may have saved it together with its memory. Only the leader that fenced knows the difference, so it puts that into
// the log for its successors. If that fails, it reports a node that stays off.

const (
	eventPowerOn       = "node_power_on"
	eventPowerOnFailed = "node_power_on_failed"

	offFor       = 5 * time.Second // a power supply bridges a shorter gap
	powerOnTries = 3
	powerOnPause = 10 * time.Second // between attempts

	// powerOnLimit is how long after the fencing a node may be switched on. Later, someone may be working on it.
	powerOnLimit = time.Hour
	recordLimit  = time.Second      // for the entry in the log, which the proof of death waits for
	leadAgain    = 15 * time.Second // how long a former leader waits to lead again before it gives up

	// This limits how often a node that fails after every boot is switched on.
	maxPowerOns   = 3
	powerOnWindow = 24 * time.Hour
)

// switchedOff records which devices with POWER_ON have switched an incarnation off. It outlasts the term.
type switchedOff struct {
	devices []string
	since   time.Time     // when the last one did
	at      lease.Instant // when this node learnt of that
	logged  bool          // the log has all of this
	busy    bool          // the node is being switched on
	ended   chan struct{} // closed when the record is dropped
}

// noteSwitchedOff records that the device must switch the node on again. It waits for the log.
func (fe *Fencing) noteSwitchedOff(led *Lead, s lease.Subject, device string) {
	logged := fe.logPowerOn(led, s, device)
	fe.OnLoop(func() {
		off := fe.switched[s]
		if off == nil {
			off = fe.owe(s)
		}
		off.since, off.at, off.logged = fe.Wall(), fe.Now(), off.logged && logged
		if !slices.Contains(off.devices, device) {
			off.devices = append(off.devices, device)
		}
	})
}

// logPowerOn commits a state.PowerOn, and reports whether the log took it.
func (fe *Fencing) logPowerOn(led *Lead, s lease.Subject, device string) bool {
	c := &state.Command{Term: led.Number, PowerOn: &state.PowerOn{Node: s.Node, Incarnation: s.Incarnation, Device: device}}
	ctx, cancel := context.WithTimeout(led.Context, recordLimit)
	defer cancel()
	r, err := fe.Commit(ctx, c)
	return err == nil && r.Refused == ""
}

// owe creates the record for an incarnation, which lasts until it is settled or another node has taken the lead.
func (fe *Fencing) owe(s lease.Subject) *switchedOff {
	off := &switchedOff{logged: true, ended: make(chan struct{})}
	fe.switched[s] = off
	fe.Go(func(ctx context.Context) {
		for {
			select {
			case <-time.After(leadAgain):
				fe.OnLoop(func() { fe.leaveToSuccessor(s) })
			case <-off.ended:
				return
			case <-ctx.Done():
				return
			}
		}
	})
	return off
}

func (fe *Fencing) forgetSwitchedOff(s lease.Subject) {
	close(fe.switched[s].ended)
	delete(fe.switched, s)
}

// leaveToSuccessor drops the record if another node leads.
func (fe *Fencing) leaveToSuccessor(s lease.Subject) {
	off, leader := fe.switched[s], fe.Leader()
	if off == nil || off.busy || leader == "" || leader == fe.Name() {
		return
	}
	fe.forgetSwitchedOff(s)
	if n := fe.View().Node(s.Node); !off.logged && n != nil && n.Incarnation == s.Incarnation && !n.Alive() {
		fe.staysOff(s.Node, "the leader changed after the fencing")
	}
}

// foundOffAfterInterruption handles a node that was already off when an unfinished fencing was repeated.
func (fe *Fencing) foundOffAfterInterruption(s lease.Subject) {
	if fe.switched[s] == nil {
		fe.staysOff(s.Node, "its first fencing was interrupted, so it is not known whether the device or a person switched it off")
	}
}

// noteInterrupted is for switches that say "off" and are not believed. Call it from the loop, with led.Mu held.
func (fe *Fencing) noteInterrupted(led *Lead, aim leader.Shot) {
	n := fe.View().Node(aim.Subject.Node)
	if wasInterrupted(n) && led.attempts[n.Name] == nil && slices.ContainsFunc(aim.Devices, func(d cluster.FenceDevice) bool { return d.PowerOn }) {
		fe.foundOffAfterInterruption(lease.Subject{Node: n.Name, Incarnation: n.Incarnation})
	}
}

// wasInterrupted reports whether the log has an order to switch the node off, and no outcome.
func wasInterrupted(n *state.Node) bool {
	return n != nil && n.Fencing != nil && n.Fencing.Running && n.SwitchedOff == nil
}

func (fe *Fencing) staysOff(node, why string) {
	fe.Note(state.Note{Event: eventPowerOnFailed, Node: node, Sentence: "node " + node + " stays off, because " + why})
}

// provenDead reports whether the incarnation is the node's newest, and the cluster itself has proven its death. If an
// operator confirmed the death, the node is left to the operator.
func provenDead(view *state.State, s lease.Subject) bool {
	n := view.Node(s.Node)
	return n != nil && n.Incarnation == s.Incarnation && n.Dead != nil && n.Dead.Kind != state.ProofOperator
}

// PowerOn switches fenced nodes on when they are due. Call it only from the leader's loop goroutine.
func (fe *Fencing) PowerOn(led *Lead, view *state.State, now lease.Instant) {
	for name, n := range view.Nodes {
		if s := (lease.Subject{Node: name, Incarnation: n.Incarnation}); n.SwitchedOff != nil && fe.switched[s] == nil {
			off := fe.owe(s)
			off.devices, off.since, off.at = slices.Clone(n.SwitchedOff.Devices), n.SwitchedOff.At, now
		}
	}
	led.Mu.Lock()
	defer led.Mu.Unlock()
	for s, off := range fe.switched {
		n := view.Node(s.Node)
		current := n != nil && n.Incarnation == s.Incarnation
		switch {
		case off.busy || led.attempts[s.Node] != nil || now.Sub(off.at) < offFor:
		case !current || off.logged && n.SwitchedOff == nil: // it has booted, or another leader has seen to it
			fe.forgetSwitchedOff(s)
		case n.Lost == nil || n.Dead != nil:
			fe.settle(led, view, s, off)
		}
	}
}

// settle switches the node on unless it must stay as it is, and then drops the record. If the term ends first, the next
// leader repeats the order, which does nothing to a node that is on.
func (fe *Fencing) settle(led *Lead, view *state.State, s lease.Subject, off *switchedOff) {
	on := provenDead(view, s)
	again := on && slices.ContainsFunc(view.Events(0), func(e state.Event) bool {
		return e.Name == eventPowerOn && e.Node == s.Node && e.Index > view.Node(s.Node).Dead.Index
	})
	why := ""
	switch {
	case !on:
	case fe.Wall().Sub(off.since) > powerOnLimit:
		why = "it was fenced more than an hour ago, and someone may be working on it"
	case again:
	case fe.recentPowerOns(view, s.Node) >= maxPowerOns:
		why = fmt.Sprintf("it was fenced and switched on again %d times in the last 24 hours", maxPowerOns)
	}
	off.busy = true
	devices := slices.Clone(off.devices)
	fe.Go(func(context.Context) {
		var err error
		if on && why == "" {
			err = fe.switchOn(led, s, devices, again)
		}
		if err != nil && (led.Context.Err() != nil || errors.Is(err, errNotBegun)) {
			fe.OnLoop(func() { off.busy = false })
			return
		}
		if why != "" {
			fe.staysOff(s.Node, why)
		} else if err != nil {
			fe.Note(state.Note{Event: eventPowerOnFailed, Node: s.Node,
				Sentence: redact.ForLog(phrase.OneLine(fmt.Sprintf("node %s was not switched on again: %v", s.Node, err)))})
		}
		if n := fe.View().Node(s.Node); n != nil && n.SwitchedOff != nil {
			fe.logPowerOn(led, s, "") // if this fails, a later pass finds the record again
		}
		fe.OnLoop(func() { fe.forgetSwitchedOff(s) })
	})
}

// recentPowerOns counts a node's recent power-ons from both the history, which survives a change of leader, and this
// daemon's memory, which survives a flood of events.
func (fe *Fencing) recentPowerOns(view *state.State, node string) int {
	old := func(at time.Time) bool { return fe.Wall().Sub(at) >= powerOnWindow }
	fe.poweredOn[node] = slices.DeleteFunc(fe.poweredOn[node], old)
	count := 0
	for _, e := range view.Events(0) {
		if e.Name == eventPowerOn && e.Node == node && !old(e.At) {
			count++
		}
	}
	return max(count, len(fe.poweredOn[node]))
}

// errNotBegun means that no order was sent, because this node may no longer lead.
var errNotBegun = errors.New("the term could not be confirmed")

// switchOn shows first that this node is still the leader. The event does that, and also counts the attempt, so an
// attempt that is made again only has its term confirmed.
func (fe *Fencing) switchOn(led *Lead, s lease.Subject, devices []string, again bool) error {
	if again {
		if err := led.Confirm(led.Context); err != nil {
			return errNotBegun
		}
	} else {
		r, err := fe.Commit(led.Context, &state.Command{Term: led.Number, Note: &state.Note{Event: eventPowerOn, Node: s.Node,
			Sentence: "node " + s.Node + " is being switched on again by " + strings.Join(devices, " and ")}})
		if err != nil || r.Refused != "" {
			return errNotBegun
		}
		fe.OnLoop(func() { fe.poweredOn[s.Node] = append(fe.poweredOn[s.Node], fe.Wall()) })
	}
	var errs []error
	for _, name := range devices {
		errs = append(errs, fe.switchOnBy(led.Context, name, s.Node))
	}
	return errors.Join(errs...)
}

func (fe *Fencing) switchOnBy(ctx context.Context, device, node string) error {
	for try := 1; ; try++ {
		view := fe.View()
		d, n := view.Definition.FenceDevice(device), view.Node(node)
		switch {
		case d == nil || n == nil || !d.PowerOn || !slices.Contains(d.Nodes, node):
			return fmt.Errorf("fence device %s has changed", device)
		case n.Lost != nil && n.Dead == nil:
			return errors.New("it is silent again")
		}
		err := fe.orderOn(ctx, d, node)
		if err == nil || try == powerOnTries {
			return err
		}
		if sleep.For(ctx, powerOnPause) != nil {
			return err
		}
	}
}

// orderOn sends one power-on order and checks its effect.
func (fe *Fencing) orderOn(ctx context.Context, d *cluster.FenceDevice, node string) error {
	f, ok := fe.needs.Fencer.(registrar)
	if !ok {
		return errors.New("this daemon cannot switch nodes on")
	}
	ctx, end := fe.looks.begin(ctx)
	defer end()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := f.On(ctx, d, node); err != nil {
		return err
	}
	power, err := f.Check(ctx, d, node)
	if err == nil && power != fenceagent.On {
		err = fmt.Errorf("fence device %s still reports it as off", d.Name)
	}
	return err
}
