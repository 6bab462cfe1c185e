package daemon

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Chores go through all groups to report on them or to prepare for news. No lease depends on them. They run in every
// pass that follows news, and otherwise so seldom that an idle node with hundreds of groups costs little more than one
// with a few.
type chores struct {
	due  bool // in this pass
	news bool // the mailbox had some since they last ran

	view *state.State
	at   lease.Instant
}

// Without news, chores rest for choreRest per group, and at most for longestRest.
const (
	choreRest   = 15 * time.Millisecond
	longestRest = 3 * time.Second
)

// begin decides whether they are due in this pass.
func (c *chores) begin(view *state.State, now lease.Instant) {
	c.due = c.news || view != c.view || now.Sub(c.at) >= min(time.Duration(len(view.Groups))*choreRest, longestRest)
	if c.due {
		c.news, c.view, c.at = false, view, now
	}
}
