package daemon

import (
	"context"
	"errors"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/quorum/repository"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A witness has all parts, so that it answers every call. It starts only those that a member needs, and has no means to
// change its machine.

// errNoVolume is the result of every attempt to use a repository volume on a witness.
var errNoVolume = errors.New("this node is a witness, which does not use the repository volume")

// withoutSystem takes away the executors, the interfaces and the repository volume.
func withoutSystem(opt *Options) {
	opt.Executors, opt.KeepOutputs, opt.WatchLinks = executor.NewRegistry(), nil, nil
	opt.FormatVolume = func(repository.FormatOptions) (repository.UUID, error) { return repository.UUID{}, errNoVolume }
	opt.OpenVolume = func(repository.Options) (*repository.Volume, error) { return nil, errNoVolume }
}

// startPulse starts a witness's signs of life.
func (m *member) startPulse() {
	pulse := newPulse(m.Member)
	m.Go(pulse.Run)
	m.Go(func(ctx context.Context) { m.requests.Carry(ctx, pulse) })
}

// witnessPass is a witness's nodePass. It only keeps the log's record of this boot current.
func (m *member) witnessPass(view *state.State, now lease.Instant) {
	if m.loop.node.renewing {
		return
	}
	m.introduce(view, now)
	if m.introduction.UnderWay() {
		return
	}
	m.recovery.Pass(view, m.Shared.Incarnation != 0)
	m.recovery.Leave(true)
	if n := view.Node(m.Name()); m.Incarnation(view) != 0 && n.Dead != nil {
		m.beginNewLife("the cluster had given this witness up")
	}
}
