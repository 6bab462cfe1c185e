package daemon

import (
	"github.com/holdfast-ha/holdfast/pkg/check/siteloss"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
)

// reportUnreachable warns of the groups that run here, but have no address for this site.
func reportUnreachable(m *member, view *state.State) {
	var list []concern.Concern
	for _, c := range siteloss.UnreachableOn(view, m.Name(), m.Wall()) {
		list = append(list, concern.Of(c))
	}
	m.Concerns.Raise("site-addresses", concern.Tidy(list))
}
