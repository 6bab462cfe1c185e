// Package trace keeps the last notes of a simulated run, and formats them only on demand.
package trace

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

const size = 90

// A Ring holds the last notes. The zero value is empty.
type Ring struct {
	list [size]Note
	n    int
}

// A Note records a notable event. Its arguments are formatted later, so they must not change.
type Note struct {
	At                 time.Duration
	Step               int
	Kind, Node, Format string
	Args               []any
}

func (n *Note) String() string {
	return fmt.Sprintf("%10.4f %6d  %-16s %-4s %s", n.At.Seconds(), n.Step, n.Kind, n.Node, fmt.Sprintf(n.Format, n.Args...))
}

// Add stores the note in place of the oldest.
func (r *Ring) Add(n Note) {
	r.list[r.n%size] = n
	r.n++
}

// Lines formats the notes, oldest first.
func (r *Ring) Lines() []string {
	var out []string
	for i := max(0, r.n-size); i < r.n; i++ {
		out = append(out, r.list[i%size].String())
	}
	return out
}

// Describe names what a command is about.
func Describe(c *state.Command) string {
	switch {
	case c.MoveGroup != nil:
		return c.MoveGroup.Group + " to " + c.MoveGroup.Node
	case c.OnlineGroup != nil:
		return c.OnlineGroup.Group
	case c.OfflineGroup != nil:
		return c.OfflineGroup.Group
	case c.NodeServices != nil:
		return fmt.Sprint(c.NodeServices.Nodes, c.NodeServices.Start, c.NodeServices.Stop)
	case c.SetDefinition != nil:
		s := c.SetDefinition.Definition.Settings
		return fmt.Sprint("profile ", s.Profile, ", mode ", s.DeadmanMode)
	case c.ConditionState != nil:
		return fmt.Sprint(c.ConditionState.Condition, " on ", c.ConditionState.Node, " passes: ", c.ConditionState.Passing)
	case c.Proof != nil:
		return c.Proof.Node
	}
	return ""
}
