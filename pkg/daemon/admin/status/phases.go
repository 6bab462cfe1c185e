package status

import (
	"cmp"
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
)

// The leader times each takeover. All nodes keep the result with their timeline, because the next to fail may be that leader.

const (
	rpcTookOver  = "took-over"
	maxTakeovers = 20
)

// TookOver records a takeover on all nodes that answer. The others get it when they fill their timeline. It does not wait.
func (bd *Board) TookOver(t api.Takeover) {
	if len(t.Waiting) == 0 {
		bd.Log().Info("a takeover has ended", "node", t.Node, "phases", t.Phases, "online", len(t.Groups), "offline", len(t.Left))
	}
	bd.keepTakeover(t)
	bd.Go(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, fillLimit)
		defer cancel()
		member.AskAll[struct{}](ctx, bd.Member, bd.livingOthers(), rpcTookOver, t)
	})
}

func (bd *Board) keepTakeover(t api.Takeover) {
	bd.recorder.mu.Lock()
	defer bd.recorder.mu.Unlock()
	bd.recorder.record.addTakeovers([]api.Takeover{t})
	bd.recorder.tookOver.Store(true)
}

// addTakeovers adds those that the record lacks, and keeps the newest.
func (r *record) addTakeovers(more []api.Takeover) {
	list := slices.Concat(r.Takeovers, more)
	slices.SortFunc(list, func(a, b api.Takeover) int { // of two reports of one takeover, the later one stays
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Node, b.Node), cmp.Compare(len(a.Waiting), len(b.Waiting)))
	})
	list = slices.CompactFunc(list, func(a, b api.Takeover) bool { return a.Node == b.Node && a.At.Equal(b.At) })
	r.Takeovers = list[max(0, len(list)-maxTakeovers):]
}
