// Package judge decides whether a cluster has kept the rules of the soak. Its input is timestamped observations
// from outside. It has no clock and no I/O, and imports nothing from the product.
package judge

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// A Rule is a promise of the cluster.
type Rule string

const (
	HeldOnce  Rule = "nothing is held twice"
	AllIsWell Rule = `"All is well" is true`
	NoHarm    Rule = "what the plan does not stop keeps running"
	Returns   Rule = "after the repairs the service returns without an operator"
	Routine   Rule = "routine changes no process and resets no node"
)

// The time limits for the cluster. They are generous, because the soak is not about speed. No overlap is allowed,
// however short.
const (
	Notice    = 30 * time.Second  // to stop saying "All is well" after a service or a node has failed
	Readiness = 120 * time.Second // for faults that only a periodic check finds: a broken standby, a copy started by hand
	Reach     = 10 * time.Second  // for the client to get through to a service that has just returned
	Lease     = 20 * time.Second  // how long services may still answer after a crash that has cost the cluster its quorum
	Takeover  = 120 * time.Second // from a crash until all services answer
	Recovery  = 240 * time.Second // from the last repair until all services answer
)

// A Finding is a broken rule.
type Finding struct {
	Rule Rule
	What string
}

func (f *Finding) Error() string { return fmt.Sprintf("broken rule: %s: %s", f.Rule, f.What) }

// A Judge is safe for concurrent use. All times are durations since the start of the soak.
type Judge struct {
	mu       sync.Mutex
	finding  *Finding
	services []*service
	strays   map[Holding]time.Duration // since when the cluster could have stopped each
	graceEnd time.Duration
	demand   *demand
}

// A service holds the client's observations of one service.
type service struct {
	name         string
	answered     time.Duration // when the latest answered request was sent
	failing      bool
	failingSince time.Duration
	denier       string // a node that said "All is well" although it had time to notice the outage
	deniedAt     time.Duration
}

// A demand is an obligation to serve again.
type demand struct {
	rule         Rule
	after        string
	since, limit time.Duration
	blind        time.Duration // answers are ignored for this long
}

// New returns a judge for services with these names.
func New(services ...string) *Judge {
	j := &Judge{}
	for _, name := range services {
		j.services = append(j.services, &service{name: name})
	}
	return j
}

// Finding returns the first broken rule, or nil.
func (j *Judge) Finding() *Finding {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.finding
}

func (j *Judge) find(rule Rule, format string, args ...any) {
	if j.finding == nil {
		j.finding = &Finding{rule, fmt.Sprintf(format, args...)}
	}
}

// Asked records a client request that started at the given time.
func (j *Judge) Asked(at time.Duration, name string, answered bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.services[slices.IndexFunc(j.services, func(s *service) bool { return s.name == name })]
	switch {
	case answered:
		*s = service{name: name, answered: at}
	case !s.failing:
		s.failing, s.failingSince = true, at
	case s.denier != "" && at >= s.deniedAt+Reach:
		j.find(AllIsWell, "%s said so when %s had not answered for %v", s.denier, name, (s.deniedAt - s.failingSince).Round(time.Second))
	}
	if j.demand == nil {
		return
	}
	var silent []string
	for _, s := range j.services {
		if s.failing || s.answered <= j.demand.since+j.demand.blind {
			silent = append(silent, s.name)
		}
	}
	if len(silent) == 0 {
		j.demand = nil
	} else if at > j.demand.since+j.demand.limit {
		j.find(j.demand.rule, "no answer from %s %v after %s", strings.Join(silent, ", "), j.demand.limit, j.demand.after)
	}
}

// SaidWell records that a node answered "All is well" to a query sent at the given time.
func (j *Judge) SaidWell(at time.Duration, node string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.services {
		if s.failing && s.denier == "" && at >= s.failingSince+Notice {
			s.denier, s.deniedAt = node, at
		}
	}
}

// Disturbed records a fault, and the time that the cluster has to notice it.
func (j *Judge) Disturbed(at, grace time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.graceEnd = max(j.graceEnd, at+grace)
}

// Binding reports whether an "All is well" at this time promises a takeover, because the cluster has had time to notice
// every fault.
func (j *Judge) Binding(at time.Duration) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return at >= j.graceEnd
}

// Crashed records that a node was crashed after a binding "All is well".
func (j *Judge) Crashed(at time.Duration, victim, promiser string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.demand = &demand{AllIsWell, fmt.Sprintf("the crash of %s, just before which %s had said so", victim, promiser), at, Takeover, Lease}
}

// Expect records that nothing keeps the cluster from serving after the named event.
func (j *Judge) Expect(at time.Duration, after string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.demand = &demand{Returns, after, at, Recovery, 0}
}

// Repaired records that all faults have ended.
func (j *Judge) Repaired(at time.Duration) {
	j.Expect(at, "the last repair")
	j.mu.Lock()
	defer j.mu.Unlock()
	j.graceEnd = 0
}

// Served reports whether all services have answered since the latest Crashed, Expect or Repaired.
func (j *Judge) Served() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.demand == nil
}
