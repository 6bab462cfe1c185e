package adoption

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

const (
	source      = "other_managers"
	rivalsEvery = 5 * time.Second
	rivalsShare = 200 // the pause is at least this multiple of the search's duration, up to a minute
)

// Start starts watching for other cluster managers.
func (a *Adoption) Start() {
	a.Go(func(ctx context.Context) {
		for pause := rivalsEvery; sleep.For(ctx, pause) == nil; {
			began := a.Now()
			if view := a.View(); view.Definition != nil {
				claims, err := findRivals(a.needs.Root, view.Definition)
				a.Concerns.Raise(source, concerns(view, a.Name(), claims, err))
			}
			pause = min(max(rivalsEvery, rivalsShare*a.Now().Sub(began)), time.Minute)
		}
	})
}

// Fits refuses a definition that adds a group of another manager while cluster services run on one of the group's nodes,
// because those would stop the service and start it again. Each node of that manager has its whole configuration.
func (a *Adoption) Fits(d *cluster.Definition) error {
	claims, _ := findRivals(a.needs.Root, d) // a concern says if they cannot be read
	return addsClaimed(a.View(), d, claims)
}

func addsClaimed(view *state.State, d *cluster.Definition, claims []Claim) error {
	for _, c := range claims {
		if c.Runs && view.Group(c.Group) == nil && slices.ContainsFunc(d.Group(c.Group).Nodes, func(n string) bool { return view.Node(n).Up() }) {
			return api.Errorf(api.CodeRefused, "nothing was changed, because %s. Adding the group now would stop that service. To take it over, "+
				"run clmgr offline cluster MANAGE=unmanage, repeat this command, and run clmgr online cluster", c.Sentence())
		}
	}
	return nil
}

// Rivals describes, for a verification, the other managers that could act on a definition's resources on this node.
func (a *Adoption) Rivals(d *cluster.Definition) []string {
	var out []string
	claims, err := findRivals(a.needs.Root, d)
	if err != nil {
		out = append(out, "cannot "+err.Error())
	}
	for _, c := range claims {
		if c.Present() {
			out = append(out, c.Sentence())
		}
	}
	if SBDRuns(a.needs.Root) {
		out = append(out, "sbd runs or starts with Corosync, and only one program can have the watchdog")
	}
	return out
}

// concerns describes the other managers that could act on the cluster's resources on a node.
func concerns(view *state.State, node string, claims []Claim, unreadable error) []concern.Concern {
	var out []concern.Concern
	if unreadable != nil {
		out = append(out, concern.Of(problem.OtherManagerUnread.About(node).OfClass("node").Because("cannot "+unreadable.Error())))
	}
	for _, c := range claims {
		if c.Present() {
			kind := problem.OtherManager
			if c.Acts() && view.Group(c.Group).Generation != 0 {
				kind = problem.OtherManagerActs
			}
			out = append(out, concern.Of(kind.About(c.Group).In(c.Group).On(node).With("claim", c.Sentence()).With("remedy", c.Remedy())))
		}
	}
	return concern.Tidy(out)
}
