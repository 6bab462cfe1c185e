package define

import (
	"context"
	"sync/atomic"

	"github.com/holdfast-ha/holdfast/pkg/daemon/advice"
	"github.com/holdfast-ha/holdfast/pkg/daemon/checks/preflight"
	"github.com/holdfast-ha/holdfast/pkg/daemon/groups/adoption"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Calls between nodes.
const (
	rpcKept     = "snapshot"
	rpcFit      = "fit"
	rpcFeasible = "feasible"
)

// Definitions handles changes of the definition on this node.
type Definitions struct {
	*member.Member
	needs     Needs
	heads     snapshotHeads
	decoded   proposals
	encoded   lastEncoded
	keepable  atomic.Pointer[cluster.Definition] // the last one that fitted into a snapshot
	preflight *preflight.Preflight
}

// Needs lists this package's dependencies on the rest of the daemon.
type Needs struct {
	ClusterName string
	SnapshotDir string
	Executors   executor.Registry
	OnAIX       bool
	// KeepVolumeIDs fills in the ids of the repository volumes that a new definition takes over from the old one, and
	// refuses any other.
	KeepVolumeIDs func(old, d *cluster.Definition) error
	Look          advice.Look // may be nil
	// InUse lists what nodes have of a new definition's groups without holding them. It may be nil.
	InUse func(ctx context.Context, d *cluster.Definition, groups []string) []adoption.Use
}

// New returns a Definitions that answers other nodes' requests about snapshots and applications.
func New(own *member.Member, needs Needs) *Definitions {
	m := &Definitions{Member: own, needs: needs, preflight: preflight.New(own, needs.Executors)}
	m.decoded.view, m.decoded.onAIX = own.View, needs.OnAIX
	member.Serve(own, rpcKept, func(_ context.Context, _ string, r keptRequest) (keptReply, error) { return m.kept(r), nil })
	member.Serve(own, rpcFit, func(ctx context.Context, _ string, q fitRequest) (fitAnswer, error) {
		return lookAtFit(ctx, needs.Executors, q), nil
	})
	member.Serve(own, rpcFeasible, m.serveFeasible)
	return m
}
