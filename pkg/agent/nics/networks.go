package nics

import (
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/lease"
	"github.com/holdfast-ha/holdfast/pkg/state"
)

// testReason is the reason of a loss that a test of the cluster pretends.
const testReason = "a test pretends that it is lost"

// Networks are those that this node has lost. They are the loop's alone.
type Networks struct {
	*member.Member
	needs NetworkNeeds

	lost  map[string]string        // network -> why it is lost here
	tests map[string]lease.Instant // network -> until when a test says that it is
}

// NetworkNeeds are the parts that Networks informs.
type NetworkNeeds struct {
	Groups Groups
	Volume Volume
}

// Groups announces this node's addresses again, when a network comes back.
type Groups interface{ AnnounceSoon() }

// Volume is told how many networks this node has lost.
type Volume interface{ NetworksLost(n int) }

// NewNetworks starts with all networks up.
func NewNetworks(own *member.Member, needs NetworkNeeds) *Networks {
	return &Networks{Member: own, needs: needs, lost: map[string]string{}, tests: map[string]lease.Instant{}}
}

// Changed takes how this node stands on a network.
func (m *Networks) Changed(e Network) {
	m.Log().Info("network", "network", e.Name, "up", e.Up, "detail", e.Detail)
	if e.Up {
		delete(m.lost, e.Name)
		m.needs.Groups.AnnounceSoon()
	} else {
		m.lost[e.Name] = e.Detail
	}
	m.needs.Volume.NetworksLost(len(m.lost))
}

// Pretend makes this node say until then that it has lost a network, for a test; zero: no longer.
func (m *Networks) Pretend(network string, until lease.Instant) {
	if until == 0 {
		delete(m.tests, network)
		return
	}
	m.tests[network] = until
}

// Lost are the networks that this node has really lost, each with the reason.
func (m *Networks) Lost() map[string]string { return m.lost }

// Down is whether a network is lost here, and why. What a test says ends by itself.
func (m *Networks) Down(name string, now lease.Instant) (why string, down bool) {
	if why, down = m.lost[name]; down {
		return why, true
	}
	if until, ok := m.tests[name]; ok && now < until {
		return testReason, true
	}
	delete(m.tests, name)
	return "", false
}

// Report brings the standing of this node's networks into the log, until it shows it.
func (m *Networks) Report(view *state.State, now lease.Instant) {
	self, inc := view.Node(m.Name()), m.Incarnation(view)
	if self == nil || inc == 0 || self.Dead != nil || view.Definition == nil {
		return
	}
	for _, w := range view.Definition.Networks {
		if why, down := m.Down(w.Name, now); down != self.NetworkDown(w.Name) {
			word := "works again"
			if down {
				word = "is lost on all interfaces"
				if why != "" {
					word += " (" + why + ")"
				}
			}
			m.Once("network/"+w.Name, &state.Command{NetworkState: &state.NetworkState{Node: m.Name(), Incarnation: inc, Network: w.Name,
				Up: !down, Sentence: fmt.Sprintf("network %s of node %s %s", w.Name, m.Name(), word)}})
		}
	}
}
