package state

import (
	"maps"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
)

// A Rebuild tracks the restore of a node's system from an image. The node's rescue system requests each step, and the
// log records the steps taken, so any leader can answer it and no step is taken twice.
type Rebuild struct {
	// Key is the hash of the secret that the rescue system generated. It is also the hash of the token with which the
	// node joins afterwards.
	Key      string      `json:"key"`
	Image    string      `json:"image"`          // JOB/NODE/NUMBER
	Disk     string      `json:"disk,omitempty"` // the serial number or WWN of a new disk that an administrator has named
	Step     RebuildStep `json:"step"`
	Sentence string      `json:"sentence,omitempty"` // why it has failed
	By       string      `json:"by,omitempty"`
	Begun    time.Time   `json:"begun"`
	Changed  time.Time   `json:"changed"`
}

// A RebuildStep is the progress of a rebuild.
type RebuildStep string

// The steps, in order. A rebuild can fail until it is restored.
const (
	RebuildAdmitted  RebuildStep = "admitted"  // an administrator has compared the code of the rescue system
	RebuildRestoring RebuildStep = "restoring" // the disks were chosen, and the image is on its way
	RebuildRestored  RebuildStep = "restored"  // the node boots from its disk next
	RebuildJoined    RebuildStep = "joined"    // the node is a member again
	RebuildFailed    RebuildStep = "failed"
)

// follows reports whether a step can come after another.
func (s RebuildStep) follows(before RebuildStep) bool {
	switch s {
	case RebuildRestoring:
		return before == RebuildAdmitted
	case RebuildRestored:
		return before == RebuildRestoring
	case RebuildFailed:
		return before == RebuildAdmitted || before == RebuildRestoring
	}
	return false // only an administrator admits, and only a token joins
}

// RebuildNode admits the rescue system of a node, and its key becomes a join token for the node. It is refused if the
// node may still be alive.
type RebuildNode struct {
	Node    string    `json:"node"`
	Key     string    `json:"key"`
	Image   string    `json:"image"`
	Disk    string    `json:"disk,omitempty"`
	Expires time.Time `json:"expires"` // when the token expires
}

// RebuildNews is the next step of a rebuild, as the rescue system reports it.
type RebuildNews struct {
	Node     string      `json:"node"`
	Key      string      `json:"key"`
	Step     RebuildStep `json:"step"`
	Sentence string      `json:"sentence,omitempty"`
}

// RefusesRebuild returns why a node's system cannot be overwritten, or "" if it can.
func (s *State) RefusesRebuild(node string) string {
	n := s.Nodes[node]
	switch {
	case n == nil:
		return "there is no node " + node + " in the definition"
	case n.Incarnation == 0: // it was never seen
	case n.Alive():
		return "node " + node + " is up: only a node that is down can be rebuilt"
	case n.Dead == nil || len(n.Former) > 0:
		return "it is not certain that node " + node + " is down. If you are sure: clmgr confirm node_down " + node
	}
	return s.noJoinNow()
}

func (t *tx) rebuildNode(c *RebuildNode) {
	if was := t.s.Rebuilds[c.Node]; was != nil && was.Key == c.Key {
		return // it was admitted already
	}
	if why := t.s.RefusesRebuild(c.Node); why != "" {
		t.refuse("%s", why)
		return
	}
	if t.tokenAdd(&TokenAdd{Hash: c.Key, Node: c.Node, Expires: c.Expires, Sole: true}); t.res.Refused != "" {
		return
	}
	setRebuild(t, c.Node, &Rebuild{Key: c.Key, Image: c.Image, Disk: c.Disk, Step: RebuildAdmitted, By: t.e.Command.By, Begun: t.at(), Changed: t.at()})
	t.event(EventRebuild, c.Node, "", "the system of node %s will be restored from image %s", c.Node, c.Image)
	distrustCopies(t, c.Node, copies.Replaced)
}

func (t *tx) rebuildNews(c *RebuildNews) {
	was := t.s.Rebuilds[c.Node]
	switch {
	case was == nil || was.Key != c.Key:
		t.refuse("the cluster does not know this rebuild of node %s", c.Node)
		return
	case was.Step == c.Step:
		return
	case !c.Step.follows(was.Step):
		t.refuse("the rebuild of node %s is %s, and cannot become %s", c.Node, was.Step, c.Step)
		return
	}
	stepRebuild(t, c.Node, c.Step, bounded(c.Sentence))
	switch c.Step {
	case RebuildRestored:
		t.event(EventRebuild, c.Node, "", "the system of node %s was restored from image %s", c.Node, was.Image)
	case RebuildFailed:
		if tok := t.s.Tokens[c.Key]; tok != nil && tok.UsedBy == "" {
			delete(t.tokens(), c.Key)
		}
		t.event(EventRebuildFailed, c.Node, "", "the system of node %s was not restored: %s", c.Node, c.Sentence)
	}
}

// joinsAgain reports whether a used token admits its node once more. The leader may have failed before answering, and a
// node that rebuilds itself is unattended.
func (s *State) joinsAgain(node, token string) bool {
	r := s.Rebuilds[node]
	return r != nil && r.Key == token && r.Step == RebuildRestored
}

// joinedAnew completes the rebuild of a node whose daemon has started after it was admitted.
func joinedAnew(t *tx, node string) {
	r := t.s.Rebuilds[node]
	if r == nil || r.Step != RebuildRestored {
		return
	}
	if tok := t.s.Tokens[r.Key]; tok != nil && tok.UsedBy == node {
		stepRebuild(t, node, RebuildJoined, "")
		t.event(EventRebuild, node, "", "node %s is a member again", node)
	}
}

func stepRebuild(t *tx, node string, step RebuildStep, sentence string) {
	next := *t.s.Rebuilds[node]
	next.Step, next.Sentence, next.Changed = step, sentence, t.at()
	setRebuild(t, node, &next)
}

// setRebuild sets a node's rebuild without modifying the map of an older state.
func setRebuild(t *tx, node string, r *Rebuild) {
	now := maps.Clone(t.s.Rebuilds)
	if now == nil {
		now = map[string]*Rebuild{}
	}
	now[node] = r
	t.s.Rebuilds = now
}

// fitRebuilds forgets the nodes that are no longer in the definition.
func fitRebuilds(t *tx) {
	for node := range t.s.Rebuilds {
		if t.s.Nodes[node] == nil {
			now := maps.Clone(t.s.Rebuilds)
			maps.DeleteFunc(now, func(name string, _ *Rebuild) bool { return t.s.Nodes[name] == nil })
			t.s.Rebuilds = now
			return
		}
	}
}
