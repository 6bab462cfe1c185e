// Package quality finds out whether this node's own link to a network loses packets. Loss between two machines does not
// say whose link is bad, so a node is named only if it loses packets to all that it asks, while another node does not.
//
// The package moves no service itself. It names interfaces to package interfaces, and better nodes to the planner.
//
// A target that rations all its answers cannot tell whose link is bad. The warning is then path_lossy, after about 40
// s. The less a link loses, the longer the proof takes. Between sites, a node that is alone in its room, and loses
// packets to the witness and the gateway too, counts as having a bad link itself.
package quality

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/linktable"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/prober"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// MethodProof asks a node for its Proof.
const MethodProof = "link-proof"

const (
	every      = time.Second
	gaugeEvery = 10 // rounds, while nothing is lost
)

type question struct {
	Network string `json:"network"`
	Seconds int    `json:"rounds"`
}

// NICs can avoid interfaces. *interfaces.NICs implements it.
type NICs interface {
	Avoid(network string, names []string)
}

// Needs lists this package's dependencies on the rest of the daemon. Without Traffic nothing is judged.
type Needs struct {
	Prober  *prober.Prober
	NICs    NICs
	Voters  Voters
	Traffic func(ctx context.Context, name string) (received, sent uint64, err error)
	// HostsVoter reports whether that repository voter runs on this node.
	HostsVoter func(server string) bool
	// Datagrams counts the bytes with which the cluster makes up for lost packets.
	Datagrams func() (received, sent uint64)
}

// A Watch applies the rules to this node's links.
type Watch struct {
	*member.Member
	needs    Needs
	answers  chan func()                   // of other nodes
	standsAt atomic.Pointer[lease.Instant] // see HoldsBack

	// Only Keep uses these.
	links   map[string]*Link
	handsAt lease.Instant // the next try to give the lead away
}

// New returns a Watch that answers the other members.
func New(own *member.Member, needs Needs) *Watch {
	member.Serve(own, MethodProof, func(_ context.Context, _ string, q question) (proof linktable.Tally, _ error) {
		needs.Prober.Table(func(t *linktable.Table, now lease.Instant) { proof = Proof(t, q.Network, q.Seconds, now) })
		return proof, nil
	})
	return &Watch{Member: own, needs: needs, links: map[string]*Link{}, answers: make(chan func(), 4*mostAsked)}
}

// Keep judges until the context ends.
func (w *Watch) Keep(ctx context.Context) {
	for round := 0; w.needs.Traffic != nil && sleep.For(ctx, sleep.UntilTick(every)) == nil; round++ {
		for range len(w.answers) {
			(<-w.answers)()
		}
		var networks []linktable.Network
		w.needs.Prober.Table(func(t *linktable.Table, _ lease.Instant) { networks = t.Networks })
		for _, n := range networks {
			w.judge(ctx, n, round%gaugeEvery == 0)
		}
		for name := range w.links {
			if !slices.ContainsFunc(networks, func(n linktable.Network) bool { return n.Name == name }) {
				delete(w.links, name)
				w.report(name, Findings{})
			}
		}
		w.yield()
	}
}

func (w *Watch) judge(ctx context.Context, n linktable.Network, gauge bool) {
	view := w.View()
	if view.Definition == nil {
		return
	}
	if w.links[n.Name] == nil {
		w.links[n.Name] = NewLink(w.Name(), n.Name)
	}
	l, m := w.links[n.Name], Measure{}
	w.needs.Prober.Table(func(t *linktable.Table, now lease.Instant) { m = Read(t, n, now) })
	for i := 0; i < len(n.Interfaces) && (gauge || m.lasted > 0); i++ {
		received, sent, err := w.needs.Traffic(ctx, n.Interfaces[i])
		if ownReceived, ownSent := w.needs.Datagrams(); err == nil {
			l.Count(n.Interfaces[i], Reading{w.Now(), received, sent, ownReceived, ownSent})
		} else {
			w.Log().Debug("cannot read the traffic of an interface", "interface", n.Interfaces[i], "error", err)
			l.nic(n.Interfaces[i]).gauge.known = false
		}
	}
	f := l.Judge(m, view, w.Wall())
	w.report(n.Name, f)
	for _, node := range f.Ask {
		w.Go(func(ctx context.Context) {
			ctx, cancel := context.WithTimeout(ctx, proofLasts/2)
			defer cancel()
			if proof, err := member.Ask[linktable.Tally](ctx, w.Member, node, MethodProof, question{n.Name, f.Seconds}); err == nil {
				select {
				case w.answers <- func() { l.Heard(node, proof, m.now) }:
				case <-ctx.Done():
				}
			}
		})
	}
}

func (w *Watch) report(network string, f Findings) {
	var list []concern.Concern
	for _, c := range f.Causes {
		list = append(list, concern.Of(c.On(w.Name())))
	}
	w.Concerns.Raise(concern.LinkSource(network), concern.Tidy(list))
	w.needs.NICs.Avoid(network, f.Avoid)
}
