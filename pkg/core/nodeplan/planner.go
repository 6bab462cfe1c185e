package nodeplan

import (
	"reflect"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// A Planner returns what Local would. It spares the walk through all groups when the last one found nothing to do, and
// nothing that it read has changed. Nobody may change an argument after the call. The zero value is ready for use.
type Planner struct {
	settled *state.State // the last one that waited for no account

	idle *inputs // of the last plan, if that had no action and waited for no time
	hold []lease.Held
}

// inputs are compared whole, so that a new field cannot be forgotten. That is quick while LocalView.Groups is the same
// map.
type inputs struct {
	state   *state.State
	node    string
	granted bool
	grant   lease.Grant // without its list, and without what differs in each renewal
	local   LocalView   // without the time
}

// Local is like the function Local.
func (p *Planner) Local(v *state.State, node string, grant *lease.Grant, local LocalView) []LocalAction {
	in, hold := &inputs{state: v, node: node, granted: grant != nil, local: local}, []lease.Held(nil)
	if in.local.Now = 0; grant != nil {
		in.grant, hold = *grant, grant.Hold
		in.grant.Hold, in.grant.Nonce, in.grant.LeaderTime, in.grant.Next = nil, lease.Nonce{}, 0, 0
	}
	if p.idle != nil && p.idle.state == v && slices.Equal(p.hold, hold) && reflect.DeepEqual(p.idle, in) {
		return nil
	}
	l := planLocal(v, node, grant, local)
	if p.idle, p.hold = nil, hold; len(l.out) == 0 && !l.timed {
		p.idle = in
	}
	return l.out
}

// Account is like the function Account. Give it the same node each time.
func (p *Planner) Account(v *state.State, node string, grant *lease.Grant, asked uint64, local LocalView) *state.Account {
	if asked == 0 && (v == p.settled || !awaited(v, node)) {
		p.settled = v
		return nil
	}
	return Account(v, node, grant, asked, local)
}
