package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/leader"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/fencing/fenceagent"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Fencing: only a leader fences, and only the incarnation that a committed entry names, and only while that incarnation
// is still the one to fence. That is asked at three places:
//
//   - before the intent is committed, and once more just before the agent is started, after a round that confirmed the term: the
//     log still has this incarnation as its newest, silent and not dead; no newer boot or life of the node has said its hello to
//     this leader; and this leader has not itself just heard the node that an earlier leader had called silent;
//   - while the agent runs: each of these calls the fencing off, and the agent is killed. The hello of a newer boot is answered only
//     when the agent has ended, so that the boot holds nothing yet if the order had gone through after all;
//   - between two devices and two rounds, because each attempt begins anew with the first.
//
// None of it makes anything free: a fencing that was called off is no proof, whatever the device did, and a proof
// counts only for the incarnation that it names (attack A9). So a mistake here costs an outage, never a second owner.
// What is left: an order that the device had taken before its agent was killed, and carries out later; a leader whose
// process is stopped between the check and the start of the agent, and goes on after the next leader was elected; and a
// new boot that has not been able to say anything yet. All three may switch a boot off that nobody meant. None can be
// closed from here, for a device takes no incarnations.

// returnPatience is how long a newer boot that is in contact, but not yet introduced, keeps its predecessor from being
// fenced.
const returnPatience = 15 * time.Second

// An attempt is one run of a fence agent.
type attempt struct {
	subject lease.Subject
	key     string // bootKey of the target incarnation
	cancel  context.CancelCauseFunc
	called  lease.Instant // when it was cancelled; 0 if it was not
	powerOn bool          // a device must switch the node on again
}

// A newBoot is the hello of a boot or life that the log does not know yet.
type newBoot struct {
	key   string
	since lease.Instant
}

// fenced is the result of one attempt.
type fenced struct {
	led   *Lead
	aim   leader.Shot
	proof string
	err   error
}

// Fence starts switching the silent incarnation off. Only a leader does this, after the intent is in the log and its
// term has been confirmed again just before the fencing.
func (fe *Fencing) Fence(led *Lead, view *state.State, aim leader.Shot, now lease.Instant) {
	if aim.Ask != nil {
		fe.askSwitches(led, aim)
		return
	}
	s, key := aim.Subject, attemptKey(aim)
	ctx, cancel := context.WithCancelCause(led.Context)
	n := view.Node(s.Node)
	led.Mu.Lock()
	defer led.Mu.Unlock()
	if fe.whyNot(led, view, s) != "" || led.attempts[key] != nil { // an attempt against an older incarnation is still running
		cancel(nil)
		led.duties.Of(aim).Held(s, now)
		return
	}
	led.attempts[key] = &attempt{subject: s, key: member.BootKey(n.BootID, n.Life), cancel: cancel,
		powerOn: slices.ContainsFunc(aim.Devices, func(d cluster.FenceDevice) bool { return d.PowerOn })}
	led.duties.Of(aim).Fired(s)
	fe.Go(func(context.Context) {
		proof, err := fe.switchOff(ctx, led, aim)
		if cause := context.Cause(ctx); cause != nil && err != nil {
			err = cause
		}
		cancel(nil)
		led.Mu.Lock()
		delete(led.attempts, key)
		led.Mu.Unlock()
		fe.OnLoop(func() { fe.finishFence(fenced{led: led, aim: aim, proof: proof, err: err}) })
	})
}

// attemptKey returns the key of a fencing in progress. Disk fencing has its own key, so that it does not wait for power
// fencing of the same node.
func attemptKey(aim leader.Shot) string {
	if aim.Disks {
		return aim.Subject.Node + disksKey
	}
	return aim.Subject.Node
}

const disksKey = "/disks" // node names contain no slash

func nameDevices(aim leader.Shot) string {
	if aim.Groups != nil {
		return "taking its disks"
	}
	var names []string
	for _, d := range aim.Devices {
		names = append(names, d.Name)
	}
	if aim.Disks {
		return strings.Join(names, " and ") + " (its disks are taken from it)"
	}
	return strings.Join(names, " and ")
}

// switchOff commits the intent, and then uses the devices of one level.
//
// A node's disks are taken away by every device that can do so, and only by a node that is registered with its own
// disks: the agent requires that, and disks without any registration accept writes from anyone.
func (fe *Fencing) switchOff(ctx context.Context, led *Lead, aim leader.Shot) (string, error) {
	s := aim.Subject
	interrupted := wasInterrupted(fe.View().Node(s.Node))
	r, err := fe.Commit(ctx, &state.Command{Term: led.Number, Fence: &state.Fence{Node: s.Node, Incarnation: s.Incarnation, Device: nameDevices(aim)}})
	if err != nil { // a stalled log is not the devices' failure, so they keep their turn
		return "", calledOff("the intent could not be committed: " + err.Error())
	}
	if r.Refused != "" {
		return "", errors.New(r.Refused)
	}
	if aim.Disks && aim.Groups == nil {
		if err := fe.mayFenceDisks(ctx); err != nil {
			return "", err
		}
	}
	still := func() error {
		if err := led.Confirm(ctx); err != nil {
			return err
		}
		led.Mu.Lock()
		defer led.Mu.Unlock()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if why := fe.whyNot(led, fe.View(), s); why != "" {
			return calledOff(why)
		}
		return nil
	}
	if aim.Groups != nil {
		return fe.takeDisks(ctx, led.Number, aim, still)
	}
	return fe.useLevel(ctx, fe.View().Definition, aim.Devices, s.Node, func(d *cluster.FenceDevice) (string, error) {
		fe.needs.Metrics.ExecutorRun("fence")
		proof, err := fe.Off(ctx, d, s.Node, still)
		if _, off := errors.AsType[calledOff](err); err != nil && !off && ctx.Err() == nil {
			fe.needs.Metrics.ExecutorFailed("fence")
		}
		if err == nil || errors.Is(err, fenceagent.ErrUnknown) && ctx.Err() == nil { // other errors come before the order
			fe.noteOff(led, *d, s.Node, proof, err)
		}
		switch {
		case err != nil || !d.PowerOn:
		case !fenceagent.FoundOff(proof):
			fe.noteSwitchedOff(led, s, d.Name)
		case interrupted:
			fe.OnLoop(func() { fe.foundOffAfterInterruption(s) })
		}
		return proof, err
	})
}

// calledOff is the reason why a fencing was not started, or was cancelled. It is not a device failure.
type calledOff string

func (c calledOff) Error() string { return string(c) }

// whyNot returns the reason why the incarnation must not, or must no longer, be fenced, or "" if it must be. Any
// goroutine may call it, with led.Mu held.
func (fe *Fencing) whyNot(led *Lead, view *state.State, s lease.Subject) string {
	n := view.Node(s.Node)
	switch {
	case n == nil:
		return "node " + s.Node + " is no longer in the definition"
	case n.Incarnation != s.Incarnation:
		return fmt.Sprintf("node %s has booted again: the request is about incarnation %d, but the newest is %d", s.Node, s.Incarnation, n.Incarnation)
	case n.Dead != nil:
		return fmt.Sprintf("incarnation %d of node %s is dead already: %s", s.Incarnation, s.Node, n.Dead)
	case n.Lost == nil:
		return "node " + s.Node + " sends heartbeats again"
	}
	now := fe.Now()
	var verdict detector.State
	heard := false
	fe.Detector(func(d *detector.Detector) {
		verdict = d.Verdict(s.Node, now)
		silent, ok := d.Silent(s.Node, now)
		heard = ok && silent < fe.Params().Silence
	})
	if c := led.newBoots[s.Node]; c != nil && c.key != member.BootKey(n.BootID, n.Life) && heard && now.Sub(c.since) < returnPatience {
		return "node " + s.Node + " has come back and is joining again"
	}
	if fe.handsOver(led, view, s, now) {
		return "node " + s.Node + " is isolated and is handing over its groups"
	}
	if heard && verdict != detector.Lost && verdict != detector.Isolated {
		return "node " + s.Node + " sends heartbeats again"
	}
	return ""
}

// handsOver reports whether a silent node should be left to hand its groups over by itself. Call it with led.Mu held.
func (fe *Fencing) handsOver(led *Lead, view *state.State, s lease.Subject, now lease.Instant) (yes bool) {
	fe.Detector(func(d *detector.Detector) {
		yes = led.duties.HandsOver(leader.Look{Now: now, View: view, Detector: d, Params: fe.Params()}, s)
	})
	return yes
}

// ComesBack handles the hello of a boot or life that the log does not know, which shows that its predecessor is no
// longer there to be fenced. It reports whether a fencing is still in progress, in which case the hello is answered
// later. On a platform that may run a second copy of a node, the hello does not show this, because the first copy may
// still be running.
func (fe *Fencing) ComesBack(led *Lead, view *state.State, node, bootID, life string) (wait bool) {
	n := view.Node(node)
	if n == nil || n.Incarnation == 0 {
		return false
	}
	if d := view.Definition.Node(node); d != nil && d.PlatformRestart && bootID != n.BootID {
		return false
	}
	key, now := member.BootKey(bootID, life), fe.Now()
	led.Mu.Lock()
	defer led.Mu.Unlock()
	if c := led.newBoots[node]; c == nil || c.key != key {
		led.newBoots[node] = &newBoot{key: key, since: now}
	}
	for _, t := range []*attempt{led.attempts[node], led.attempts[node+disksKey]} {
		if t != nil && t.key != key {
			fe.cancelAttempt(t, "node "+node+" has booted again by itself")
			wait = wait || now.Sub(t.called) < returnPatience // do not wait for an agent that cannot be killed
		}
	}
	return wait
}

// cancelAttempt cancels a fencing. Call it with led.Mu held.
func (fe *Fencing) cancelAttempt(t *attempt, why string) {
	if t.called == 0 {
		t.called = fe.Now()
		t.cancel(calledOff(why))
	}
}

// CallOff cancels the fencings that are no longer needed.
func (fe *Fencing) CallOff(led *Lead, view *state.State) {
	led.Mu.Lock()
	defer led.Mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(led.attempts)) {
		t := led.attempts[name]
		if t.called != 0 {
			continue
		}
		if t.powerOn && provenDead(view, t.subject) {
			continue // the lease ran out first; only the agent's answer shows whether to switch the node on
		}
		if why := fe.whyNot(led, view, t.subject); why != "" {
			fe.cancelAttempt(t, why)
		}
	}
}

func (fe *Fencing) finishFence(e fenced) {
	s, device := e.aim.Subject, nameDevices(e.aim)
	end := leader.FenceOff
	if _, off := errors.AsType[calledOff](e.err); off {
		end = leader.FenceCalledOff
		fe.Log().Info("fencing cancelled", "node", s.Node, "device", device, "why", e.err)
		e.err = fmt.Errorf("%w. An order that the device had already taken may still be carried out", e.err)
	} else if e.err != nil {
		end = leader.FenceFailed
		fe.Log().Error("fencing failed", "node", s.Node, "device", device, "error", e.err)
		for _, d := range e.aim.Devices {
			e.led.checks.Doubt(d)
		}
	}
	e.led.Mu.Lock()
	e.led.duties.Of(e.aim).Fenced(s, end, e.proof, fe.Now())
	e.led.Mu.Unlock()
	if e.err != nil && e.led.Context.Err() == nil {
		fe.Submit(&state.Command{Fence: &state.Fence{Node: s.Node, Incarnation: s.Incarnation, Device: device, Failed: e.err.Error()}})
	}
}
