//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"
)

// A spoiler is one run. Benches try the changes of the deck, and clusters play those that the quota admits. The seed
// decides the rounds and their numbers; timing decides only which cluster plays a round.
type spoiler struct {
	options
	services []*service
	ctx      context.Context // ends with a signal or an error
	fail     context.CancelCauseFunc
	open     context.Context // also ends when no more rounds may begin
	enough   context.CancelFunc

	jobs     chan job
	rounds   chan round
	building chan struct{} // limits the clusters that are built at once, so that the first ones can begin soon

	mu    sync.Mutex
	tally tally
}

// A job asks a bench for a trial.
type job struct {
	change change
	done   chan startResult
}

// maxRebuilds is how often a bench or a cluster may be replaced in a row.
const maxRebuilds = 3

func spoil(ctx context.Context, o options, services []*service) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	began := time.Now()
	s := &spoiler{options: o, services: services, jobs: make(chan job), rounds: make(chan round, o.clusters),
		building: make(chan struct{}, 2)}
	s.ctx, s.fail = context.WithCancelCause(ctx)
	defer s.fail(nil)
	s.open, s.enough = context.WithTimeout(s.ctx, o.length)
	defer s.enough()

	var helpers, clusters sync.WaitGroup
	surveyed, tried := make(chan survey, 1), make(chan job, 4*o.benches)
	for i := range o.benches {
		helpers.Go(func() { s.runBench(i+1, surveyed) })
	}
	helpers.Go(func() { s.feed(surveyed, only, tried) })
	helpers.Go(func() { s.choose(tried) })
	for i := range o.clusters {
		clusters.Go(func() { s.runCluster(i + 1) })
	}
	clusters.Wait()
	s.enough()
	helpers.Wait()

	fmt.Printf("\nSeed %d: %s", o.seed, s.tally.report(time.Since(began)))
	switch {
	case s.ctx.Err() != nil:
		return context.Cause(s.ctx)
	case len(s.tally.results) == 0:
		return errors.New("no round was played")
	case !s.tally.passed():
		return errMissed
	}
	return nil
}

// closeSite removes a site's machines, and ends the run if that fails.
func (s *spoiler) closeSite(site *site) {
	if err := site.close(); err != nil {
		say("%s was not removed: %v", site.name, err)
		s.fail(err)
	}
}

// rebuild builds a bench or a cluster, and reports whether the run goes on.
func (s *spoiler) rebuild(site *site, build func() error) bool {
	var err error
	for range maxRebuilds {
		if err = build(); err == nil || site.ctx.Err() != nil {
			return site.ctx.Err() == nil
		}
		say("%s could not be built: %v", site.name, err)
	}
	s.fail(err)
	return false
}

// runBench makes trial starts. The first bench makes the survey too.
func (s *spoiler) runBench(number int, surveyed chan<- survey) {
	b := &bench{ctx: s.open, name: fmt.Sprintf("bench %d", number), services: s.services}
	defer s.closeSite(&b.site)
	if !s.rebuild(&b.site, b.build) {
		return
	}
	if number == 1 {
		found, err := b.survey()
		if err != nil && s.open.Err() == nil {
			s.fail(err)
		}
		surveyed <- found
	}
	for j, ok := receive(s.open, s.jobs); ok; j, ok = receive(s.open, s.jobs) {
		t := b.try(j.change)
		j.done <- t
		if t.err != nil && !errors.Is(t.err, errUnfit) && !s.rebuild(&b.site, b.build) {
			return
		}
	}
}

// feed hands the deck to the benches, and to choose in the same order.
func (s *spoiler) feed(surveyed <-chan survey, only *regexp.Regexp, tried chan<- job) {
	defer close(tried)
	found, ok := receive(s.open, surveyed)
	if !ok {
		return
	}
	deck := slices.DeleteFunc(deal(s.seed, found), func(c change) bool { return !only.MatchString(c.String()) })
	say("the starts use %d local files, links and directories; %d changes are possible", len(found.targets), len(deck))
	for _, t := range found.targets {
		if s.verbose {
			say("  %s %v", t.path, names(t.services))
		}
	}
	for _, c := range deck {
		j := job{c, make(chan startResult, 1)}
		if c.needsCrash {
			j.done <- startResult{}
		} else if !send(s.open, s.jobs, j) {
			return
		}
		if !send(s.open, tried, j) {
			return
		}
	}
}

// choose turns trials into rounds.
func (s *spoiler) choose(tried <-chan job) {
	defer close(s.rounds)
	var q quota
	number := 0
	for j, ok := receive(s.open, tried); ok; j, ok = receive(s.open, tried) {
		t, ok := receive(s.open, j.done)
		switch {
		case !ok:
			return
		case t.err != nil:
			say("no trial of %v: %v", j.change, t.err)
		case s.verbose || j.change.harmless && t.broken != nil:
			say("trial of %v: breaks: %t %s", j.change, t.broken != nil, t.symptom)
		}
		if q.admits(j.change, t) || s.only != "" && t.err == nil && !j.change.harmless {
			number++
			send(s.open, s.rounds, round{number, j.change, t})
		}
	}
}

func (s *spoiler) runCluster(number int) {
	c := &cluster{ctx: s.ctx, name: fmt.Sprintf("cluster %d", number), services: s.services,
		options: s.options}
	defer s.closeSite(&c.site)
	build := func() bool {
		if !send(s.open, s.building, struct{}{}) {
			return false
		}
		defer func() { <-s.building }()
		return s.open.Err() == nil && s.rebuild(&c.site, c.build)
	}
	if !build() {
		return
	}
	say("%s is well", c.name)
	for r, ok := receive(s.open, s.rounds); ok; r, ok = receive(s.open, s.rounds) {
		s.mu.Lock()
		s.tally.begun++
		s.mu.Unlock()
		err := c.play(r, s.record)
		if err == nil || s.ctx.Err() != nil {
			continue
		}
		say("round %d, %v: %s has a problem: %v", r.number, r.change, c.name, err)
		if (!errors.Is(err, errUnfit) || c.settle() != nil) && !build() {
			return
		}
	}
}

func (s *spoiler) record(r result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tally.results = append(s.tally.results, r)
	say("[%d of %d named] %v", s.tally.count(named), s.tally.breaking(), r)
	if s.tally.breaking() >= s.breaking {
		s.enough()
	}
}
