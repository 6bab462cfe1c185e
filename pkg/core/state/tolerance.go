package state

import (
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// Tolerance returns how long the node's silence is tolerated. An empty name stands for any node that is not migrating.
// The result is 0 in profiles without a tolerance.
func Tolerance(s *State, node string) time.Duration {
	if Migrating(s, node) {
		return max(timingChoice(s).Tolerance, lease.MigrationTolerance)
	}
	return timingChoice(s).Tolerance
}

// Migrating reports whether a live migration of the node was announced and has not ended.
func Migrating(s *State, node string) bool {
	return s.Nodes[node] != nil && s.Nodes[node].Migration != nil
}

// Timings returns the timings that the node should use. An empty name stands for any node that is not migrating. The
// node's watchdog may allow less, and the node may not know of them yet, so a proof relies on Node.Armed alone.
func Timings(s *State, node string) lease.Params {
	p, err := timingChoice(s).Params()
	if err != nil { // a definition is validated before it is committed
		p, _ = lease.Profile("")
	}
	if Migrating(s, node) {
		return p.Migrating()
	}
	return p
}

// InForce returns Timings as far as the node's Armed fact confirms them. It is for display only.
func InForce(s *State, node string) lease.Params {
	if n := s.Nodes[node]; n != nil && n.Armed != nil {
		return Timings(s, node).Fit(n.Armed.Watchdog)
	}
	return Timings(s, node)
}

func timingChoice(s *State) lease.Choice {
	if s.Definition == nil {
		return lease.Choice{}
	}
	return cluster.TimingChoice(s.Definition)
}

// SessionSoft returns the longest time that a node keeps the lock session without a grant.
func SessionSoft(s *State, x *LockSession) time.Duration {
	if x.Soft != 0 {
		return x.Soft
	}
	c := timingChoice(s)
	c.Tolerance = 0
	p, _ := c.Params() // its L_soft is right even if it fits only with the tolerance
	return p.Soft
}

// A Migration is an announced live migration of a node. It also ends with the node's death.
type Migration struct {
	Since time.Time `json:"since"` // of the newest announcement
	By    string    `json:"by,omitempty"`
}

// Migrate announces a migration, repeatedly if necessary, or ends it. Both are refused for a silent node: it would not
// learn of the start, and after the end its power switch might report it off while it runs on another host.
type Migrate struct {
	Node string `json:"node"`
	End  string `json:"end,omitempty"` // why it ends; empty when it starts
}

// Events of migrations.
const (
	EventMigration         = "node_migration"
	EventMigrationComplete = "node_migration_complete"
)

func applyMigrate(t *tx, c *Migrate) {
	switch n := t.s.Nodes[c.Node]; {
	case n == nil:
		t.refuse("there is no node %s in the definition", c.Node)
	case c.End != "" && n.Migration == nil:
	case !n.Alive():
		t.refuse("node %s does not answer", c.Node)
	case c.End != "":
		t.node(c.Node).Migration = nil
		t.event(EventMigrationComplete, c.Node, "", "the migration of node %s is over: %s", c.Node, c.End)
	default:
		t.node(c.Node).Migration = &Migration{Since: t.at(), By: t.e.Command.By}
		t.node(c.Node).SeenOnBy = nil
		t.event(EventMigration, c.Node, "", "%s has announced a live migration of node %s", t.by(), c.Node)
	}
}
