// Package replica is the contract between the daemon and the executors of replicated resources. Such a resource runs as
// the primary on the node that holds its group, and as a standby on the group's other nodes.
package replica

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/model/objection"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Replicator is the Executor of a replicated resource. Start promotes it, and Stop demotes it. To Probe, a primary is
// running and a standby is stopped. The methods below are called beside those, so a Replicator orders its own actions.
type Replicator interface {
	executor.Executor
	// Follow keeps the standby up until ctx ends, and calls report with each change of its state. It runs while cluster
	// services run and this node does not hold the group, and has returned before Start is called. It leaves the standby
	// running when it returns, and never touches a primary. It is called again when the definition changes r.
	// While a primary serves, the report of a running standby has a sentence only if it cannot follow.
	Follow(ctx context.Context, r executor.Resource, report func(copies.Standby))
	// Rest stops the standby, and succeeds only if nothing of the resource is left. It is called after Follow has
	// returned, also after the Stop that follows a failed promotion. It fails if it finds a primary, and leaves that alone.
	Rest(ctx context.Context, r executor.Resource) error
	// Lead watches the other copies until ctx ends, and calls Cluster.Stale before the primary goes on without one. It
	// runs while this node holds the group: from before Start, or from an adoption, until after Stop.
	Lead(ctx context.Context, r executor.Resource)
	// Peer looks at a copy that is not current, from the primary. It is called about once a second, and may take long.
	// A Stale cancels ctx.
	Peer(ctx context.Context, r executor.Resource, node string) Progress
}

// ErrLastCopy means that Cluster.Stale was called for the only current copy.
var ErrLastCopy = errors.New("it is the only current copy")

// Progress says how far a copy has caught up.
type Progress struct {
	// Current means that the copy has every confirmed write, and that from now on the primary confirms none that it
	// lacks without calling Cluster.Stale first. With asynchronous replication it only means that the copy follows.
	Current bool
	// Sentence says what is missing, such as "12 % to go".
	Sentence string
	// Idle means that the copy is known to receive nothing, so waiting does not help.
	Idle bool
}

// A Listener is a Replicator whose standbys take part in a promotion.
type Listener interface {
	Hear(ctx context.Context, r executor.Resource, n Notice) error
}

// A Warner is a Replicator whose Lead can find that a working primary is at risk.
type Warner interface {
	// Risks returns the last findings. It never waits, and does not call the Cluster.
	Risks(r executor.Resource) []Risk
}

// A Risk is a fault that neither a restart nor a move would mend.
type Risk struct {
	Code    string
	What    string // follows the group's name, such as "can lose confirmed writes"
	Why     string
	Advice  string
	Command string
	// Critical means that writes are lost or held up. Blocks means that no group should be moved to this standby.
	Critical, Blocks bool
	// Check and Subject are what a waiver names to accept the risk. Without them it cannot be waived.
	Check, Subject string
}

// Waivable returns the risk as one that a waiver can accept.
func (r Risk) Waivable(check, subject string) Risk {
	r.Check, r.Subject = check, subject
	return r
}

// RiskOf returns a cause in the form that executors report.
func RiskOf(c problem.Cause) Risk {
	return Risk{Code: c.Kind.Code, What: c.What(), Why: c.Why(), Advice: c.Advice(), Command: c.Command(),
		Critical: c.Kind.Severity == problem.Error, Blocks: objection.IsFact(c.Kind)}
}

// A Notice tells a standby about a promotion.
type Notice struct {
	Generation uint64 `json:"generation"`
	Done       bool   `json:"done,omitempty"` // after the promotion, not before it
	// Lists names nodes by their part in the promotion, in the words of the resource's agent.
	Lists map[string][]string `json:"lists,omitempty"`
}

// Cluster is what the daemon does for a Replicator. It is safe for concurrent use, and its methods fail or return the
// zero View while the node belongs to no cluster.
type Cluster interface {
	// View returns what this node knows of the group. It may be out of date.
	View(group string) View
	// Stale returns once the log has taken the node out of the current copies, and keeps trying until ctx ends. The
	// caller may then let the primary go on without that copy, and calls done when that has taken effect or cannot happen
	// any more. No copy is looked at or made current in between. It fails early only with ErrLastCopy, or if this node
	// does not hold the group.
	Stale(ctx context.Context, group, node, why string) (done func(), err error)
	// Overwrite returns nil once the log has allowed this node to overwrite its own copy from the primary. Nothing may be
	// discarded without it, because a View can be out of date. empty says that this node has no data.
	Overwrite(ctx context.Context, group string, empty bool) (primary string, err error)
	// Attribute reads an agent's attribute, including this node's writes that are not committed yet. It never waits.
	Attribute(group, node, name string) (value string, ok bool)
	// SetAttribute writes an attribute, or deletes it if value is nil. It never waits; writes are committed in order.
	// It fails only for a name or value that the log would refuse.
	SetAttribute(group, node, name string, value *copies.Value) error
	// Tell calls Hear on the nodes in parallel. It returns those that succeeded, once the attributes that they wrote can
	// be read here.
	Tell(ctx context.Context, group string, nodes []string, n Notice) (answered []string)
}

// A View is one node's knowledge of a replicated group.
type View struct {
	Self  string
	Nodes []string // the group's list
	// Alive lists those of Nodes that are neither silent nor dead.
	Alive []string
	// Awaited lists the nodes of which a primary here should wait for one, whenever one follows. It is nil if any will do.
	Awaited []string
	// Holder holds the group under Generation; it is empty if no node does. Online means that its start has completed.
	Holder     string
	Generation uint64
	Online     bool
	// HandsOff means that the group is suspended or unmanaged. Lead then only keeps the writes going.
	HandsOff bool
	// Planned means that the holder is releasing the group although nothing has failed.
	Planned bool
	// Isolated means that the holder has lost a network of the group that a node with a current copy still has.
	Isolated bool
	Copies   *copies.Set
	// Changed is closed when any of the above has changed.
	Changed <-chan struct{}
}
