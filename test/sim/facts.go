package sim

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// once sends one of this node's facts to the leader, unless the same fact is already in flight (pkg/daemon/member
// fact.go).
func (a *agent) once(key string, c *state.Command) {
	if a.reporting[key] {
		return
	}
	a.reporting[key] = true
	if r := c.Report; r != nil {
		a.w.truth.reports(a.m, r)
		a.w.trapReport(a.n, r)
	}
	a.report(c, 2*time.Second, func(res state.Result, ok bool) {
		again := func(d time.Duration) {
			a.w.post(a.p, d, "reported", func() { a.mail(func() { delete(a.reporting, key) }) })
		}
		switch {
		case !ok:
			again(50 * time.Millisecond)
		case res.Refused != "":
			again(300 * time.Millisecond)
		default:
			a.await(res.Index, a.w.now+2*time.Second, func() { again(0) })
		}
	})
}

// await waits until this node has caught up with a committed index (pkg/daemon/member member.go).
func (a *agent) await(index uint64, limit time.Duration, f func()) {
	if a.view().Index >= index || a.w.now >= limit {
		f()
		return
	}
	a.w.post(a.p, 2*time.Millisecond, "await", func() { a.await(index, limit, f) })
}

type reportReply struct {
	res state.Result
	err bool
}

// report adds one of this node's facts to the log through the leader (pkg/daemon/member propose.go).
func (a *agent) report(c *state.Command, limit time.Duration, done func(state.Result, bool)) {
	c.By, c.At = a.name, a.w.wall(a.n)
	to := a.s.leader
	if to == "" {
		a.w.post(a.p, a.w.soon(), "no leader", func() { done(state.Result{}, false) })
		return
	}
	call(a, to, "report", limit, func(dst *agent, reply func(reportReply)) {
		dst.commit(c, func(r state.Result, err error) { reply(reportReply{r, err != nil}) })
	}, func(r reportReply, ok bool) { done(r.res, ok && !r.err) })
}

// commit proposes a command and waits for its result (pkg/daemon/member propose.go).
func (a *agent) commit(c *state.Command, done func(state.Result, error)) {
	if c.At.IsZero() {
		c.At = a.w.wall(a.n)
	}
	if p := c.Proof; p != nil && p.Kind == state.ProofOperator && p.Incarnation == 0 {
		if n := a.view().Node(p.Node); n != nil {
			copied := *p
			copied.Incarnation = n.Incarnation
			again := *c
			again.Proof = &copied
			c = &again
		}
	}
	a.w.post(a.p, a.w.soon(), "propose", func() { a.s.propose(c, done) })
}

func (a *agent) reportNetworks(v *state.State) {
	n := v.Node(a.name)
	if n == nil || a.incarnation == 0 || n.Incarnation != a.incarnation || n.Dead != nil {
		return
	}
	for _, net := range sortedKeys(a.n.netDown) {
		if down := a.n.netDown[net]; down != n.NetworkDown(net) && v.Definition.Network(net) != nil {
			a.once("network/"+net+fmt.Sprint(down), &state.Command{NetworkState: &state.NetworkState{Node: a.name, Incarnation: a.incarnation,
				Network: net, Up: !down, Sentence: "its interfaces"}})
		}
	}
}

func (a *agent) ownMeasures() {
	if a.tick%97 != 5 || a.incarnation == 0 {
		return
	}
	cpu, mem := float64(a.w.r.IntN(100)), float64(a.w.r.IntN(4096))
	a.once("measure", &state.Command{Measure: &state.Measure{Node: a.name, Incarnation: a.incarnation, Measures: state.Measures{CPU: &cpu, Memory: &mem}}})
}
