package keeper

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A grant that is k seconds late pets with a timeout that is k seconds shorter; package lease says why that is safe.
//
// Setting a timeout pets, so a device that rounds it up must be known before the first late grant. The keeper therefore
// tries two shorter timeouts at a moment when it may pet with the full one, and then restores that.

// A timeoutSearch finds out which shorter timeouts the device keeps exactly.
type timeoutSearch struct {
	step     trialStep
	shortest time.Duration // the device takes every whole second from here to the full timeout; 0 if it takes none

	stepBegan lease.Instant
	slowest   time.Duration // of the steps so far
}

type trialStep uint8

const (
	tryOneLess trialStep = iota // shows that the device counts single seconds
	tryShortest
	restoreFull
	trialOver
)

// trialTimeout returns the timeout of the trial's next step, or 0 if there is none now.
func (k *Keeper) trialTimeout(now lease.Instant) time.Duration {
	// A pet that outlasts its kill time resets the node, so a slow device gets only one step from a grant.
	needed := k.set.MaxAge * 3 / 4
	if k.trial.step == restoreFull { // until then the node tolerates less silence than it should
		needed = min(needed, k.set.MaxAge/4+2*k.trial.slowest)
	}
	hurried := k.enforces() && k.trialKill.Sub(now) < k.set.Margin+needed
	if !k.configured || k.isStaged || hurried || k.timelyOnly || k.watchdog < 2*time.Second {
		return 0
	}
	switch k.trial.step {
	case tryOneLess:
		return k.watchdog - time.Second
	case tryShortest:
		return max(time.Second, k.watchdog-lease.Lateness(k.oldestGrant(), k.set.MaxAge))
	case restoreFull:
		return k.asked
	}
	return 0
}

// record takes the device's answer to one step. inForce is 0 if it refused.
func (t *timeoutSearch) record(now lease.Instant, asked, inForce time.Duration) {
	t.slowest = max(t.slowest, now.Sub(t.stepBegan))
	switch {
	case t.step == tryOneLess && inForce == asked:
		t.shortest = inForce
	case t.step == tryOneLess:
		t.step = tryShortest // which is skipped
	case t.step == tryShortest && inForce != 0:
		t.shortest = min(t.shortest, inForce)
	}
	t.step++
}

func (k *Keeper) oldestGrant() time.Duration { return lease.OldestGrant(k.set.Hard, k.set.MaxAge) }

// lateness returns by how much a grant for a request made at req shortens the timeout. ok is false if it is too old.
func (k *Keeper) lateness(req, now lease.Instant) (late time.Duration, ok bool) {
	late = lease.Lateness(now.Sub(req), k.set.MaxAge)
	switch timeout := k.watchdog - late; {
	case late == 0 || !k.rules.has(RuleAge):
		return 0, true
	case now.Sub(req) >= k.oldestGrant():
		return 0, false
	case !k.enforces():
		return late, true
	case k.rules.has(RuleTrial) && (k.trial.shortest == 0 || timeout < k.trial.shortest):
		return 0, false
	default: // rounding to seconds must not bring the reset forward
		return late, now.Add(timeout) >= k.fig.PettedAt.Add(k.device)
	}
}

// petTimeout returns the timeout to set with a pet that is late by so much, or 0 if the device has it already.
func (k *Keeper) petTimeout(late time.Duration) time.Duration {
	switch {
	case late == 0 && k.isStaged: // setting a timeout pets, so new settings need a grant that came in time
		return k.staged.Watchdog
	case k.device == k.watchdog-late, late != 0 && !k.rules.has(RuleShorter):
		return 0
	case late == 0:
		return k.asked
	}
	return k.watchdog - late
}

// firesInTime reports whether the device has a timeout that is short enough for a pet that was late by so much.
func (k *Keeper) firesInTime(late time.Duration) bool {
	return late == 0 || k.device != 0 && k.device <= k.watchdog-late || !k.rules.has(RuleShorter)
}
