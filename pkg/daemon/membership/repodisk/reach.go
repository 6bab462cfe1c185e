package repodisk

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// The volume's vote answers as long as one node reaches the device, but the node that survives needs the device itself.
// So each node must show that it does. It knows of its own reads and writes, and the others see its heartbeat on the
// volume. That needs no report from the node, so it also covers a node that writes to a copy of the
// disk.

const (
	reachSource = "volume"
	// reachPatience is how many looks in a row may lack evidence. A new node first needs its place on the volume, and
	// a restarted daemon waits for the voter of its predecessor. Looks are counted instead of time, so that a pause of
	// this node accuses nobody.
	reachPatience = 10
)

// A reachWatch finds the nodes that could not use the volume's vote alone.
type reachWatch struct {
	*Volume
	uuid   string
	misses map[string]int    // looks in a row without evidence, by node
	why    map[string]string // kept once reported, because each change would be written to the log
}

func (vo *Volume) watchReach(ctx context.Context) {
	w := reachWatch{Volume: vo}
	for sleep.For(ctx, sleep.UntilTick(Rest)) == nil {
		view := vo.View()
		var voting *cluster.Repository
		if d := view.Definition; d != nil && member.Votes(vo.Servers(), member.RepositoryServer(d)) {
			voting = d.Repository()
		}
		vo.Concerns.Raise(reachSource, w.look(view, voting))
	}
}

// look returns the concerns about a volume that votes. Without one there are none.
func (w *reachWatch) look(view *state.State, voting *cluster.Repository) (list []concern.Concern) {
	misses, told := w.misses, w.why
	w.misses, w.why = map[string]int{}, map[string]string{}
	if voting == nil {
		return nil
	}
	if w.uuid != voting.UUID {
		w.uuid, misses, told = voting.UUID, nil, nil
	}
	own := w.ownLack(voting.UUID)
	for _, node := range view.Definition.ServingNodes() {
		why := own
		if node != w.Name() {
			if own != "" || w.Leader() == "" || !view.Node(node).Alive() || reportsItself(view, node) || w.sawLately(node) {
				continue
			}
			why = w.Name() + " does not see its heartbeat there, so the device may be missing or read-only on " + node + ", or be a copy"
		}
		if why == "" {
			continue
		}
		kind := problem.VoteAwaited
		if w.misses[node] = misses[node] + 1; w.misses[node] >= reachPatience {
			if told[node] != "" {
				why = told[node]
			}
			kind, w.why[node] = problem.VolumeUnreached, why
		}
		list = append(list, concern.Of(kind.About(node).With("vote", "the repository volume "+voting.Name).
			With("volume", voting.Name).With("device", voting.Device).Because(w.why[node])))
	}
	return list
}

// fresh is how long an access counts as evidence. It allows for a slow disk, and for the pauses of writer and reader.
func (w *reachWatch) fresh() time.Duration { return 4*Rest + w.Params().Silence }

// ownLack says why this node could not host the volume's voter, or returns "".
func (w *reachWatch) ownLack(uuid string) string {
	read, wrote, ok := w.LastAccess()
	if !ok || max(read, wrote) > w.fresh() {
		if why := w.disk.trouble.Load(); why != nil {
			return *why
		}
		return "it has not read and written the volume lately"
	}
	switch rep := w.repo.reportOf(uuid); {
	case rep != nil:
		return rep.Text
	case w.repo.lastEnd(uuid).Text != "":
		return "its voter ended: " + w.repo.lastEnd(uuid).Text
	}
	return "its voter does not run"
}

func (w *reachWatch) sawLately(node string) bool {
	b, ok := w.disk.beatOf(node)
	return ok && w.Now().Sub(b.at) <= w.fresh()
}

// reportsItself reports whether the log has a node's own word that it lacks the volume, which names the cause.
func reportsItself(view *state.State, node string) bool {
	return slices.ContainsFunc(view.Concerns.From(node, reachSource), func(c concern.Concern) bool {
		return c.Code == problem.VolumeUnreached.Code && c.Object == node
	})
}
