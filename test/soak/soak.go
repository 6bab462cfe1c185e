//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
	"github.com/holdfast-ha/holdfast/test/soak/judge"
)

// patience is the timeout for steps that the soak needs but does not judge: a boot, a command, a repair.
const patience = 5 * time.Minute

// A soak is one run. The first finding or error cancels its context. From then on commands fail and waits return at
// once, so steps need not check for errors.
type soak struct {
	options
	ctx      context.Context
	fail     context.CancelCauseFunc
	room     *machines.Room
	machines []*node // the nodes and the witness
	nodes    []*node
	witness  *node // or nil
	judge    *judge.Judge

	clock    atomic.Int64 // see now
	hindered atomic.Bool  // a node is missing or a group is suspended

	switchSilent atomic.Bool          // the power switch does not answer
	offMissed    atomic.Bool          // it has not answered its last order to switch off
	fenced       atomic.Pointer[node] // the last node that was switched off in this round

	// Accessed only from the goroutine that runs the steps.
	settings                   map[string]int // which value each attribute has; see change
	rounds, operations, trials int

	mu         sync.Mutex
	history    []string        // the steps
	transcript strings.Builder // the steps, and all command output
}

type node struct {
	*machines.Machine
	keptOff atomic.Bool // it has crashed and is not repaired yet
	boots   atomic.Int64
	resets  resetLog
	outlet  outlet
}

func newSoak(ctx context.Context, o options, room *machines.Room) *soak {
	s := &soak{options: o, room: room, settings: map[string]int{}}
	s.ctx, s.fail = context.WithCancelCause(ctx)
	for _, m := range room.Machines {
		s.machines = append(s.machines, &node{Machine: m})
	}
	s.nodes = slices.Clip(s.machines[:o.nodes])
	if o.withWitness {
		s.witness = s.machines[o.nodes]
	}
	var names []string
	for _, v := range services {
		names = append(names, v.name)
	}
	s.judge = judge.New(names...)
	return s
}

func (s *soak) run(kinds []step) error {
	var background sync.WaitGroup
	defer background.Wait()
	defer s.fail(nil)
	if err := s.install(); err != nil {
		return err
	}
	background.Go(s.watchHoldings)
	background.Go(s.servePower)
	for _, n := range s.machines {
		background.Go(func() { s.firmware(n) })
	}
	if err := s.found(); err != nil {
		return err
	}
	background.Go(s.watchVerdicts)
	for _, v := range services {
		background.Go(func() { s.client(v) })
	}
	s.settle()
	end := time.Now().Add(s.length)
	if s.quiet {
		s.playQuietly(kinds, end)
	}
	for number := s.from; !s.quiet && s.ctx.Err() == nil && time.Now().Before(end); number++ {
		s.newRound(number).play(kinds)
		s.rounds++
	}
	if f := s.judge.Finding(); f != nil {
		return f
	}
	return context.Cause(s.ctx)
}

// now returns the time by which the cluster is judged. That clock stops while the host is too busy to run the soak.
func (s *soak) now() time.Duration { return time.Duration(s.clock.Load()) }

// pause waits for d, and reports whether the soak is still running.
func (s *soak) pause(d time.Duration) bool {
	select {
	case <-s.ctx.Done():
	case <-time.After(d):
	}
	return s.ctx.Err() == nil
}

// within reports whether a condition becomes true in time.
func (s *soak) within(limit time.Duration, condition func() bool) bool {
	for end := s.now() + limit; s.ctx.Err() == nil; s.pause(500 * time.Millisecond) {
		if condition() {
			return true
		}
		if s.now() > end {
			break
		}
	}
	return false
}

// insist retries a function until it succeeds, and ends the soak if it never does.
func (s *soak) insist(do func() error) {
	var err error
	if !s.within(patience, func() bool { err = do(); return err == nil || !s.pause(time.Second) }) && err != nil {
		s.fail(err)
	}
}

// shell runs a command on a node, and keeps its output for the report.
func (s *soak) shell(n *node, command string) (string, error) {
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	out, err := n.Run(ctx, "sh", "-c", command)
	out = strings.NewReplacer("\r\x1b[K", "\n", "\r", "").Replace(out) // put each state of a progress line on its own line
	if s.ctx.Err() == nil {
		s.record(false, fmt.Sprintf("    %s# %s\n      %s", n.Name, command, strings.ReplaceAll(strings.TrimSpace(out), "\n", "\n      ")))
	}
	if err != nil {
		err = fmt.Errorf("%s# %s: %w: %s", n.Name, command, err, out)
	}
	return out, err
}

func (s *soak) must(n *node, command string) string {
	out, err := s.shell(n, command)
	if err != nil {
		s.fail(err)
	}
	return out
}

// try runs a command that may fail, because the cluster refuses it or the node has just gone.
func (s *soak) try(n *node, command string) bool {
	_, err := s.shell(n, command)
	return err == nil
}

// note records a step.
func (s *soak) note(format string, args ...any) {
	if s.ctx.Err() == nil {
		s.record(true, fmt.Sprintf(format, args...))
	}
}

func (s *soak) record(isStep bool, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := time.Now().UTC().Format("15:04:05.0 ") + strings.TrimRight(text, " \n")
	_, _ = io.WriteString(&s.transcript, line+"\n")
	if isStep {
		s.history = append(s.history, line)
	}
	if isStep || s.printCommands {
		fmt.Println(line)
	}
}

// firmware boots a machine that is off, unless it has no power, or has crashed and is not repaired yet.
func (s *soak) firmware(n *node) {
	for resets := 0; s.pause(time.Second); {
		if n.keptOff.Load() {
			continue
		}
		if n.Resets() > resets {
			resets = n.Resets()
			n.resets.add(time.Now())
			s.note("  (%s was reset by its watchdog or deadman)", n.Name)
		}
		started, err := n.startIfPowered()
		if err != nil {
			s.fail(err)
			return
		}
		if !started {
			if !s.hindered.Load() { // no repair is due that would switch it on
				s.restorePower()
			}
			continue
		}
		n.boots.Add(1)
		select {
		case <-n.Gone():
		case <-s.ctx.Done():
		}
	}
}
