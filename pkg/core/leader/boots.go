package leader

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Until a power switch has reported a node's boot as on, a crash of that node waits for the lease (state.SeenOn). So
// this question does not wait for the regular check. All devices are asked at once, each about one node at a time.

// bootAgain is the first pause before a question is repeated. It doubles up to brokenCheck.
const bootAgain = 500 * time.Millisecond

// A BootQuestion asks a power switch whether a node that runs is on.
type BootQuestion struct {
	Check
	// IfOn is the command that records the answer "on".
	IfOn *state.Command
}

type plug struct{ device, node string }

// A bootTry is the last question about a plug. Any other question is asked without a pause.
type bootTry struct {
	about state.SeenOn
	by    string
	pause time.Duration
	again lease.Instant
}

// Boots returns the questions to ask now. The caller must end each with BootAnswered.
func (c *Checks) Boots(view *state.State, self string, now lease.Instant) (out []BootQuestion) {
	for i := range view.Definition.FenceDevices {
		f := &view.Definition.FenceDevices[i]
		if c.asking[f.Name] || c.probing == f.Name || slices.ContainsFunc(f.Nodes, func(node string) bool { return isSilent(view, node) }) {
			continue
		}
		if q, due := c.nextBoot(view, f, self, now); due {
			out = append(out, q)
		}
	}
	return out
}

func (c *Checks) nextBoot(view *state.State, f *cluster.FenceDevice, self string, now lease.Instant) (BootQuestion, bool) {
	for _, node := range f.Nodes {
		on := view.NewSeenOn(f, node)
		if on == nil || !view.Node(node).Alive() {
			continue
		}
		by := self
		if other := otherNode(view, self); node == self && other != "" {
			by = other
		}
		try := c.tries[plug{f.Name, node}]
		if try.about != *on.SeenOn || try.by != by {
			try = bootTry{about: *on.SeenOn, by: by}
		}
		if now < try.again {
			continue
		}
		if c.tries == nil {
			c.tries, c.asking = map[plug]bootTry{}, map[string]bool{}
		}
		c.tries[plug{f.Name, node}], c.asking[f.Name] = try, true
		return BootQuestion{Check{Device: *f, Nodes: []string{node}, By: by}, on}, true
	}
	return BootQuestion{}, false
}

// BootAnswered ends a question, whatever came of it. It is repeated for as long as the log lacks the answer "on".
func (c *Checks) BootAnswered(q *BootQuestion, now lease.Instant) {
	at := plug{q.Device.Name, q.Nodes[0]}
	try := c.tries[at]
	try.pause = min(max(2*try.pause, bootAgain), brokenCheck)
	try.again = now.Add(try.pause)
	c.tries[at] = try
	delete(c.asking, at.device)
}
