package interfaces

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// testReason is the reason given for a loss that a cluster test simulates.
const testReason = "a test pretends that it is lost"

// Networks tracks the networks that this node has lost. Use it only from the loop goroutine.
type Networks struct {
	*member.Member
	needs NetworkNeeds

	lost  map[string]string        // network -> why it is lost here
	tests map[string]lease.Instant // network -> end of its simulated loss

	silent []concern.Concern // the losses that the probes found
}

// NetworkNeeds are the parts that Networks informs.
type NetworkNeeds struct {
	Groups Groups
	Volume Volume
}

// Groups announces this node's addresses again, when a network comes back.
type Groups interface{ AnnounceSoon() }

// Volume is notified of how many networks this node has lost.
type Volume interface{ NetworksLost(n int) }

// NewNetworks starts with all networks up.
func NewNetworks(own *member.Member, needs NetworkNeeds) *Networks {
	return &Networks{Member: own, needs: needs, lost: map[string]string{}, tests: map[string]lease.Instant{}}
}

// Changed records this node's state on a network.
func (n *Networks) Changed(e Network) {
	n.Log().Info("network", "network", e.Name, "up", e.Up, "detail", e.Detail)
	if e.Up {
		delete(n.lost, e.Name)
		n.needs.Groups.AnnounceSoon()
	} else {
		n.lost[e.Name] = e.Detail
	}
	n.needs.Volume.NetworksLost(len(n.lost))
	n.silent = slices.DeleteFunc(n.silent, func(c concern.Concern) bool { return c.Object == e.Name })
	if e.Silent {
		n.silent = append(n.silent, concern.Of(problem.NetworkSilent.About(e.Name).On(n.Name()).Because(e.Detail)))
	}
}

// Pretend makes this node report a network as lost until the given time, for a test. Zero ends the simulation.
func (n *Networks) Pretend(network string, until lease.Instant) {
	if until == 0 {
		delete(n.tests, network)
		return
	}
	n.tests[network] = until
}

// Lost returns the networks that this node has really lost, each with the reason.
func (n *Networks) Lost() map[string]string { return n.lost }

// Down reports whether a network is lost here, and why. A simulated loss expires by itself.
func (n *Networks) Down(name string, now lease.Instant) (why string, down bool) {
	if why, down = n.lost[name]; down {
		return why, true
	}
	if until, ok := n.tests[name]; ok && now < until {
		return testReason, true
	}
	delete(n.tests, name)
	return "", false
}

// Report sends the state of this node's networks to the log, until the log shows it.
func (n *Networks) Report(view *state.State, now lease.Instant) {
	self, inc := view.Node(n.Name()), n.Incarnation(view)
	if self == nil || inc == 0 || self.Dead != nil || view.Definition == nil {
		return
	}
	n.silent = slices.DeleteFunc(n.silent, func(c concern.Concern) bool { return view.Definition.Network(c.Object) == nil })
	n.Concerns.Raise("networks", concern.Tidy(n.silent))
	for _, w := range view.Definition.Networks {
		if why, down := n.Down(w.Name, now); down != self.NetworkDown(w.Name) {
			word := "works again"
			if down {
				word = "is lost on all interfaces"
				if why != "" {
					word += " (" + why + ")"
				}
			}
			n.Once("network/"+w.Name, &state.Command{NetworkState: &state.NetworkState{Node: n.Name(), Incarnation: inc, Network: w.Name,
				Up: !down, Sentence: fmt.Sprintf("network %s of node %s %s", w.Name, n.Name(), word)}})
		}
	}
}
