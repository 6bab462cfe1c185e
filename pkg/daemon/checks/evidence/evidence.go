package evidence

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/tcpconn"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/monitor"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	source = "evidence"

	oldAfter = time.Minute
	askLimit = 20 * time.Second // the first description reads the group's programs
)

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	Executors executor.Registry
	Runner    Runner
	Census    Census
	Proofs    *monitor.Proofs // may be nil
	// Looker is nil if this node is to look at nothing but the votes. Trouble says why it has lately failed, and may be nil.
	Looker  drift.Looker
	Trouble func() error
	// Released reports whether this node has given a run up, which its log may not show yet. It may be nil.
	Released func(group string, generation uint64) bool
	// CheckScript says whether an assistant is safe to run.
	CheckScript func(path string) error
	// Processes is nil, and Ports has no listeners, on a system that does not show them.
	Processes Processes
	Ports     tcpconn.System
	// CommandLines lists the processes where Processes is nil, as host.Processes does. It may be nil.
	CommandLines func(ctx context.Context, pid int) ([]host.Process, error)
	// Addresses lists this node's addresses. It may be nil.
	Addresses func() []netip.Prefix
	// Firewall is false on a system without nftables.
	Firewall bool
	Volume   Volume
	Holders  Holders
	// Key is the key of the digests, and the same on all nodes.
	Key, StateDir string
	// Member says that the node belonged to the cluster before this daemon started.
	Member bool
}

// Holders makes the holder of a group announce its addresses, and look for another machine that has them.
type Holders interface{ DoubtAddresses(group string) }

// A Runner describes an application whose executor cannot. *executor.Runner implements it.
type Runner interface {
	Describe(executor.Scope) executor.Makeup
}

// A Census lists the processes of a condition. *monitor.Census implements it.
type Census interface {
	PIDs(names []string, since time.Time) ([]int, error)
}

// Processes says whether a process lives, and whether a signal or a debugger has stopped it.
type Processes interface {
	State(pid int) (alive, stopped bool)
}

// Evidence is the part of the daemon that looks. The holder's looks, those at its storage and the standby's each have a
// goroutine.
type Evidence struct {
	*member.Member
	needs       Needs
	acceptance  *acceptance
	holder      holder
	environment environment
	touched     touches
	// cleared has the groups whose ports each goroutine has yet to forget.
	clearedPorts, clearedReach sync.Map
	// stopTurn is held during a look before a stop.
	stopTurn    chan struct{}
	wakeStandby chan struct{}
	lateAnswers atomic.Int32 // see LastWords

	mu       sync.Mutex
	facts    map[key]*fact
	lanes    []*lane
	compared chan struct{} // see compareNow; nil if nobody waits for the next round
}

// New begins to answer the other nodes. It looks at nothing before Start.
func New(own *member.Member, needs Needs) *Evidence {
	e := &Evidence{needs: needs, facts: map[key]*fact{}, holder: holder{turn: make(chan struct{}, 1), groups: map[string]*holding{}},
		stopTurn: make(chan struct{}, 1), wakeStandby: make(chan struct{}, 1)}
	e.Member = own.Isolate(supervisor{own})
	e.acceptance = newAcceptance(e.Member, needs.StateDir)
	member.Serve(e.Member, rpcFacts, e.serveFacts)
	member.Serve(e.Member, rpcClear, e.serveClear)
	member.Serve(e.Member, rpcDescribe, e.serveDescribe)
	member.Serve(e.Member, rpcKnock, e.serveKnock)
	member.Serve(e.Member, rpcRules, e.serveRules)
	member.Serve(e.Member, rpcLosses, e.serveLosses)
	member.Serve(e.Member, rpcDoubts, e.serveDoubts)
	member.Serve(e.Member, rpcDifferences, e.serveDifferences)
	member.Serve(e.Member, rpcTexts, e.serveTexts)
	member.Serve(e.Member, rpcAccept, e.serveAccept)
	return e
}

type supervisor struct{ *member.Member }

func (s supervisor) Failed(err error) error {
	s.Concerns.Raise(source, concern.Only(problem.EvidenceOld.New().On(s.Name()).Because(err.Error()+"; restart the daemon")))
	return errors.New("its checks have stopped: " + err.Error())
}

// Start starts the looks.
func (e *Evidence) Start() {
	if e.needs.Looker == nil {
		return
	}
	e.acceptance.open(e.needs.Member)
	s := &standby{Evidence: e, groups: map[string]*watched{}, shut: map[string]map[uint16]drift.Treatment{}}
	rounds := []round{e.holderRound, s.round, e.storageRound}
	e.lanes = []*lane{{every: holderEvery}, {every: compareEvery, wake: e.wakeStandby}, {every: storageEvery}}
	for i, round := range rounds {
		go e.repeat(e.Context(), e.lanes[i], round) // a daemon that stops does not wait for a disk that hangs
	}
	e.Go(func(ctx context.Context) {
		for sleep.For(ctx, sleep.UntilTick(oldAfter/4)) == nil {
			e.raise()
		}
	})
}

// atRest reports whether a group runs on a node, and neither the cluster nor an administrator is at work on it.
func atRest(view *state.State, group, node string) bool {
	i, n := view.Instance(group, node), view.Node(node)
	for _, a := range i.Apps {
		if a.Trouble != state.TroubleUnwatched {
			return false
		}
	}
	return i.Held && i.State == state.Online && !i.Failed && i.Restart == nil && len(i.Changes) == 0 &&
		!view.Group(group).Suspended && n != nil && n.Lost == nil
}

// raise passes on the findings that have lasted.
func (e *Evidence) raise() {
	view := e.View()
	if view.Definition == nil || e.Context().Err() != nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	var list []concern.Concern
	for k, f := range e.facts {
		list = append(list, f.concerns(view, k.group, e.Name(), e.Wall())...)
	}
	if err := e.trouble(); err != nil {
		list = append(list, concern.Of(problem.ComparisonBroken.New().On(e.Name()).Because(err.Error())))
	} else if why := e.overdue(); why != "" {
		list = append(list, concern.Of(problem.EvidenceOld.New().On(e.Name()).Because(why)))
	}
	// Until everything was looked at, the earlier daemon's concerns stand.
	if len(list) > 0 || !slices.ContainsFunc(e.lanes, func(l *lane) bool { return !l.ended.Load() }) {
		e.Concerns.Raise(source, concern.Tidy(list))
	}
}

func (e *Evidence) trouble() error {
	if e.needs.Trouble == nil {
		return nil
	}
	return e.needs.Trouble()
}

// overdue says why a fact is missing or old, or returns "". The caller holds the lock.
func (e *Evidence) overdue() string {
	for _, l := range e.lanes {
		if began := l.began.Load(); began != nil && time.Since(*began) > oldAfter {
			return "its look at its own files, disks and processes does not end"
		}
	}
	var groups []string
	for k, f := range e.facts {
		if !f.failing.IsZero() && time.Since(f.failing) > oldAfter {
			groups = append(groups, k.group)
		}
	}
	if len(groups) == 0 {
		return ""
	}
	slices.Sort(groups)
	return "its checks of " + strings.Join(slices.Compact(groups), ", ") + " keep failing"
}
