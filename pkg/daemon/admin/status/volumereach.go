package status

import (
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// withoutVolume returns a report about each living node that cannot use the repository volume. A node's own report
// wins, because it has the cause.
func withoutVolume(view *state.State, all []concern.Raised) map[string]concern.Raised {
	out := map[string]concern.Raised{}
	for _, r := range all {
		if _, known := out[r.Object]; r.Code == problem.VolumeUnreached.Code && view.Node(r.Object).Alive() && (!known || r.Node == r.Object) {
			out[r.Object] = r
		}
	}
	return out
}

// volumeBridge returns the node whose failure would also cost the volume's vote, and with it the quorum, because no
// other node can use the volume. lack is the report about one of the others.
func volumeBridge(view *state.State, all []concern.Raised, q *api.Quorum) (node string, lack concern.Raised) {
	lacking := withoutVolume(view, all)
	if len(lacking) == 0 || q.Alive-q.Needed != 1 {
		return "", lack
	}
	alive := slices.DeleteFunc(slices.Clone(view.Definition.ServingNodes()), func(n string) bool { return !view.Node(n).Alive() })
	for _, lost := range alive {
		left := slices.DeleteFunc(slices.Clone(alive), func(n string) bool { return n == lost })
		if len(left) > 0 && !slices.ContainsFunc(left, func(n string) bool { return lacking[n].Code == "" }) {
			return lost, lacking[left[0]]
		}
	}
	return "", lack
}

// volumeAnswers reports whether the repository volume votes and answers.
func (bd *Board) volumeAnswers(view *state.State) bool {
	server := member.RepositoryServer(view.Definition)
	return member.Votes(bd.Servers(), server) && bd.needs.Volume.Alive(server)
}

// withoutRepeats drops the reports about the volume that the quorum's risk covers, and all but one about each node. A
// full state disk has its own warning.
func withoutRepeats(view *state.State, all []concern.Raised, q *api.Quorum) []concern.Raised {
	lacking := withoutVolume(view, all)
	return slices.DeleteFunc(all, func(r concern.Raised) bool {
		return r.Code == problem.StateDiskFull.Code || r.Code == problem.VolumeUnreached.Code && (q.Risk != "" || lacking[r.Object].Node != r.Node)
	})
}
