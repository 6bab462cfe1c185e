//go:build linux

package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

// A round begins with a healthy cluster, takes a few steps, may try a crash, repairs everything, and ends with a healthy cluster.
type round struct {
	*soak
	number int
	dice   *rand.Rand // for the current step, so that one step's draws do not shift the next
	target service    // the service that the steps act on

	faulty    bool      // something has failed, so a process may change without an operation
	atRisk    []service // services with damage that shows only at a takeover
	suspended []string
	plans     string  // clmgr's output since a group was suspended
	away      []*node // crashed, cut off, hanging or rebooting
	hardware  []func()
	repairs   []func() error // each is repeated until it works
	chores    []func()       // an administrator's clean-up once the services are back
}

func (s *soak) newRound(number int) *round { return &round{soak: s, number: number} }

// roll seeds the random source for the next part of the round.
func (r *round) roll(part int) {
	r.dice = rand.New(rand.NewPCG(r.seed, uint64(r.number)<<8|uint64(part)))
}

func pick[T any](dice *rand.Rand, from ...T) T { return from[dice.IntN(len(from))] }

func (r *round) play(kinds []step) {
	r.roll(0)
	r.note("round %d", r.number)
	crashBefore, crashAfter := r.dice.IntN(3) == 0, r.dice.IntN(6) == 0
	steps, target := draw(r.dice, kinds), pick(r.dice, services...)
	for i, step := range steps {
		r.roll(1 + i)
		if r.target = target; r.dice.IntN(4) == 0 {
			r.target = pick(r.dice, services...)
		}
		step.take(r)
		r.pause(pick[time.Duration](r.dice, 0, 0, 1, 3, 8) * time.Second)
	}
	r.roll(100)
	if (crashBefore || len(r.atRisk) > 0) && r.judge.Binding(r.now()+judge.Readiness) {
		r.tryCrash()
	}
	r.repair()
	if crashAfter && r.tryCrash() {
		r.repair()
	}
}

// tryCrash takes a node at its word: if it says "All is well", a node is crashed and stays off until all services
// answer.
func (r *round) tryCrash() bool {
	asked, victim := r.anyNode(), r.anyNode()
	if len(r.atRisk) > 0 {
		victim = r.holder(pick(r.dice, r.atRisk...))
	}
	// A single different answer does not end the trial, because it may be about a move in progress and not about the
	// fault.
	well, doubts := false, 0
	r.within(patience, func() bool {
		binding := r.judge.Binding(r.now())
		if well = r.saysWell(asked); !well {
			doubts++
		}
		return well && binding || doubts == 4 || !r.pause(2*time.Second)
	})
	if !well {
		return false
	}
	r.note("  %s says \"All is well\"", asked.Name)
	r.crash(victim)
	r.judge.Crashed(r.now(), victim.Name, asked.Name)
	r.awaitService()
	r.trials++
	return true
}

// repair ends all faults. It starts no group and clears no error.
func (r *round) repair() {
	if len(r.hardware)+len(r.repairs) > 0 {
		r.note("  repairs")
	}
	if n := r.fenced.Swap(nil); n != nil && !r.faulty {
		r.judge.Fenced(n.Name)
	}
	for _, repair := range r.hardware {
		repair()
	}
	r.away = nil
	// Repair in reverse order. A failing repair may depend on another, so it does not block the others.
	slices.Reverse(r.repairs)
	r.insist(func() (failed error) {
		r.restorePower()
		r.repairs = slices.DeleteFunc(r.repairs, func(repair func() error) bool {
			err := repair()
			failed = errors.Join(failed, err)
			return err == nil
		})
		return failed
	})
	r.hindered.Store(false)
	r.judge.Repaired(r.now())
	r.awaitService()
	for _, chore := range r.chores {
		chore()
	}
	r.hardware, r.chores, r.suspended, r.atRisk = nil, nil, nil, nil
	r.settle()
	r.fenced.Store(nil)
}

// settle waits for the services, and then until all nodes say "All is well". It helps as an operator would, by clearing
// the failures that the cluster remembers, but only while the services answer.
func (s *soak) settle() {
	s.judge.Repaired(s.now())
	allWell := func() bool {
		return !slices.ContainsFunc(s.nodes, func(n *node) bool { return !s.saysWell(n) })
	}
	steady := func() bool { return allWell() && s.pause(2*time.Second) && allWell() || !s.pause(time.Second) }
	settled := s.within(patience, func() bool {
		s.awaitService()
		well := s.within(20*time.Second, steady)
		s.judge.Repaired(s.now())
		s.awaitService()
		if !well {
			s.note("  the services answer, but not all is well: clear the groups")
			s.endQuarantines()
			s.trustSwitchAgain()
			s.try(s.nodes[0], "clmgr check; for group in web db shop; do clmgr --timeout 60 clear resource_group $group; done")
			// Groups that an operator has moved together stay so, unless the cluster's advice is followed.
			s.try(s.nodes[0], "clmgr check | grep -o 'clmgr unset priority [a-z,]*' | sh")
		}
		return well
	})
	if !settled {
		s.fail(fmt.Errorf("everything is repaired and cleared, but after %v not all nodes say \"All is well\"", patience))
	}
}

// awaitService waits until all services answer. If that takes too long, the judge ends the soak.
func (s *soak) awaitService() {
	for !s.judge.Served() && s.pause(100*time.Millisecond) {
	}
}

// fault records that something has failed, which the cluster must notice within the given time.
func (r *round) fault(grace time.Duration) {
	r.faulty = true
	r.judge.Disturbed(r.now(), grace)
}

// lose records that a node is gone.
func (r *round) lose(n *node) {
	r.hindered.Store(true)
	r.away = append(r.away, n)
	r.fault(judge.Notice)
}

// undo adds a command as a repair.
func (r *round) undo(n *node, command string) {
	r.repairs = append(r.repairs, func() error {
		_, err := r.shell(n, command)
		return err
	})
}

// present picks a node that is not away, other than except. If there is none, it picks any node.
func (r *round) present(except *node) *node {
	first := r.dice.IntN(len(r.nodes))
	for i := range r.nodes {
		if n := r.nodes[(first+i)%len(r.nodes)]; n != except && !slices.Contains(r.away, n) {
			return n
		}
	}
	return r.nodes[first]
}

func (r *round) anyNode() *node { return r.present(nil) }

// holder returns the node on which the service's application runs, or else any node.
func (r *round) holder(v service) *node {
	fallback := r.anyNode()
	return cmp.Or(r.machine(r.pids()[v.name].node), fallback)
}

func (r *round) standby(v service) *node { return r.present(r.holder(v)) }

// judged runs an action, and has the judge compare the applications' processes with the plan that it printed.
func (r *round) judged(what string, untouchable []string, watch time.Duration, do func() string) {
	if r.faulty {
		do()
		return
	}
	before := r.processNames()
	output := do()
	r.pause(watch)
	r.judge.Operated(judge.Operation{What: what, Output: output, Before: before, After: r.processNames(), Untouchable: untouchable})
	r.operations++
	if !r.faulty {
		r.judge.Expect(r.now(), fmt.Sprintf("%q", what))
		r.awaitService()
	}
}

// afterOperation is how long the processes are watched after a command has finished.
const afterOperation = 4 * time.Second

// operate runs clmgr, and has the judge check what it does.
func (r *round) operate(arguments string, untouchable ...string) (ok bool) {
	r.judged("clmgr "+arguments, untouchable, afterOperation, func() (output string) {
		output, ok = r.clmgr(arguments)
		return output
	})
	return ok
}

// clmgr runs clmgr on a terminal, so that it shows its plan. Its input is not the terminal, so it does not prompt.
func (r *round) clmgr(arguments string) (output string, ok bool) {
	n := r.anyNode()
	r.note("  %s# clmgr %s", n.Name, arguments)
	output, err := r.shell(n, `TERM=dumb script -qec "stty cols 500 rows 50; clmgr --yes --timeout 60 `+arguments+` </dev/null" /dev/null`)
	r.plans += output
	if err != nil {
		r.note("    (it has failed or was refused)")
	}
	return output, err == nil
}
