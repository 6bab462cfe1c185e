package evidence

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// recent is how long ago a vote may have been heard. Members that do not lead hear each other only now and then.
const recent = 30 * time.Second

// A Volume is the repository volume in use.
type Volume interface {
	// LastAccess returns how long ago this node itself has read and written it.
	LastAccess() (read, wrote time.Duration, ok bool)
}

// votes shows when this node has last heard the other votes. The parts that hear them raise the concerns.
func (e *Evidence) votes(view *state.State) []api.Fact {
	f := api.Fact{Kind: api.FactVotes, Node: e.Name(), State: api.FactHolds}
	var heard []string
	note := func(name string, ago time.Duration, ok bool) {
		if !ok || ago > recent {
			f.State, f.Faults = api.FactFails, append(f.Faults, fmt.Sprintf("%s was not reached in the last %v", name, recent))
			return
		}
		heard, f.AgeSeconds = append(heard, name), max(f.AgeSeconds, ago.Seconds())
	}
	for _, server := range member.VotersOf(e.Servers()) {
		switch node := member.NodeOf(server); {
		case member.IsRepository(server) && view.Definition.IsWitness(e.Name()), node == e.Name():
		case member.IsRepository(server):
			read, wrote, ok := e.needs.Volume.LastAccess()
			note("the repository disk", max(read, wrote), ok)
		default:
			e.Detector(func(d *detector.Detector) {
				ago, ok := d.Silent(node, e.Now())
				note(node, ago, ok)
			})
		}
	}
	if len(heard)+len(f.Faults) == 0 {
		return nil
	}
	if f.Text = "reaches " + phrase.And(heard); len(heard) == 0 {
		f.Text = "reaches no other vote"
	}
	return []api.Fact{f}
}
