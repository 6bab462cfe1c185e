//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/test/machines"
)

// A day is a run in which nothing is spoilt, so that every alarm outside a move is false.
type day struct {
	cluster
	logs    []*logReader
	holders map[*service]*machines.Machine

	moving                 atomic.Int64 // counts the beginnings and the ends of moves, so it is odd during one
	served, failed, checks atomic.Int64
	alarms, foreign        atomic.Int64
	declared               int // lines of the logs
	chores                 map[string]int
}

func liveEveryday(ctx context.Context, o options, services []*service) (err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	d := &day{ctx: ctx, name: "cluster", services: services, options: o,
		holders: map[*service]*machines.Machine{}, chores: map[string]int{}}
	defer func() { err = errors.Join(err, d.close()) }()
	if err := d.build(); err != nil {
		return err
	}
	var background sync.WaitGroup
	for _, m := range d.room.Machines {
		r, err := followLogs(&d.site, m)
		if err != nil {
			return err
		}
		defer r.file.Close()
		d.logs = append(d.logs, r)
	}
	say("the cluster is well")
	for _, m := range d.room.Machines {
		background.Go(func() { d.monitor(m) })
	}
	for _, v := range services {
		d.holders[v] = d.holder
		background.Go(func() { d.load(v) })
	}
	began := time.Now()
	err = d.administer(began.Add(o.length))
	stop()
	background.Wait()
	fmt.Printf("\nSeed %d: %v with %d moves, %d reloads and %d log rotations\n", o.seed,
		time.Since(began).Round(time.Second), d.chores["move"], d.chores["reload"], d.chores["rotate"])
	fmt.Printf("Requests: %d served, %d failed outside a move\n", d.served.Load(), d.failed.Load())
	fmt.Printf("False alarms: %d in %d checks\n", d.alarms.Load(), d.checks.Load())
	fmt.Printf("Foreign lines in the applications' logs: %d, besides %d of declared checks\n", d.foreign.Load(), d.declared)
	if err == nil && d.alarms.Load()+d.foreign.Load()+d.failed.Load() > 0 {
		return errMissed
	}
	return err
}

// outsideMove runs a function, and reports whether no move was under way at any time meanwhile.
func (d *day) outsideMove(do func()) bool {
	before := d.moving.Load()
	do()
	return before%2 == 0 && d.moving.Load() == before && d.ctx.Err() == nil
}

// monitor counts an alarm once, however long it lasts.
func (d *day) monitor(m *machines.Machine) {
	for alarmed := false; pause(d.ctx, time.Second); {
		var v verdict
		if !d.outsideMove(func() { v = d.check(m) }) {
			continue
		}
		d.checks.Add(1)
		if v.alarms() && !alarmed {
			d.alarms.Add(1)
			say("FALSE ALARM on %s: %v %s", m.Name, v.codes(names(d.services)), v.Text)
		}
		alarmed = v.alarms()
	}
}

func (d *day) load(v *service) {
	for pause(d.ctx, 200*time.Millisecond) {
		var err error
		steady := d.outsideMove(func() { err = d.request(v) })
		if err == nil {
			d.served.Add(1)
		} else if steady {
			d.failed.Add(1)
			say("outside a move, %v", err)
		}
	}
}

// administer does a chore every 10 to 40 s.
func (d *day) administer(end time.Time) error {
	dice := rand.New(rand.NewPCG(d.seed, 0))
	for pause(d.ctx, min(time.Duration(10+dice.IntN(31))*time.Second, time.Until(end))) {
		if err := errors.Join(d.intact(), d.readLogs(false)); err != nil || !time.Now().Before(end) {
			return err
		}
		if err := d.chore(pick(dice, []string{"move", "reload", "rotate"}), pick(dice, d.services)); err != nil {
			return err
		}
		pause(d.ctx, 3*time.Second) // the last lines of a start come after its first answer
		if err := d.readLogs(true); err != nil {
			return err
		}
	}
	return context.Cause(d.ctx)
}

func (d *day) chore(kind string, v *service) error {
	say("%s %s", kind, v.name)
	d.chores[kind]++
	holder := d.holders[v]
	other := d.room.Machines[2-holder.Index]
	switch kind {
	case "reload":
		return d.do(holder, v.reload)
	case "rotate":
		return errors.Join(d.do(holder, v.rotate, v.reopen), d.do(other, v.rotate))
	}
	d.moving.Add(1)
	defer d.moving.Add(1)
	d.holders[v] = other
	err := d.move(v.name, other)
	if err == nil {
		within(d.ctx, time.Minute, func() bool { err = d.request(v); return err == nil })
	}
	return err
}

func (d *day) readLogs(administered bool) error {
	for _, r := range d.logs {
		rows, err := r.read()
		if err != nil {
			return err
		}
		for _, row := range rows {
			if isDeclared(row) {
				d.declared++
			}
			if isForeign(row, administered) {
				d.foreign.Add(1)
				say("FOREIGN LINE on %s: %s", r.node, row)
			}
		}
	}
	return nil
}
