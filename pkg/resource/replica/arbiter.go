package replica

import (
	"context"
	"encoding/json"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A Describer is a Replicator whose standbys speak for themselves.
type Describer interface {
	// Describe returns what this node's standby has now, in the executor's own form. It leaves the copy alone.
	// behind is the holder's finding that the standby does not receive what the primary writes.
	Describe(ctx context.Context, r executor.Resource, behind bool) (json.RawMessage, error)
	// StandbyRisks is like Warner.Risks, for the findings of Follow.
	StandbyRisks(r executor.Resource) []Risk
}

// A Keeper is a Cluster for a Replicator that tells its own copy from others.
type Keeper interface {
	Cluster
	// Keep returns nil once View shows that this node's copy is kept, until an operator discards it.
	Keep(ctx context.Context, group, why string) error
}

// An Arbiter is a Keeper for a Replicator that compares the copies itself.
type Arbiter interface {
	Keeper
	// Description calls Describe on another node. Only the group's holder may ask.
	Description(ctx context.Context, group, node string, behind bool) (json.RawMessage, error)
	// Flush returns nil once the log has the attributes that this node has written.
	Flush(ctx context.Context, group string) error
}

func (d *Door) arbiter() Arbiter {
	if c := d.to.Load(); c != nil {
		a, _ := (*c).(Arbiter)
		return a
	}
	return nil
}

// Description implements Arbiter.
func (d *Door) Description(ctx context.Context, group, node string, behind bool) (json.RawMessage, error) {
	if a := d.arbiter(); a != nil {
		return a.Description(ctx, group, node, behind)
	}
	return nil, errNoCluster
}

// Flush implements Arbiter.
func (d *Door) Flush(ctx context.Context, group string) error {
	if a := d.arbiter(); a != nil {
		return a.Flush(ctx, group)
	}
	return errNoCluster
}

// Keep implements Arbiter.
func (d *Door) Keep(ctx context.Context, group, why string) error {
	if a := d.arbiter(); a != nil {
		return a.Keep(ctx, group, why)
	}
	return errNoCluster
}
