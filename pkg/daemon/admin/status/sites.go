package status

import (
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/siteloss"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/network/quality"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// sites returns the sites with their states, and without the answers.
func sites(view *state.State) (out []api.Site) {
	d := view.Definition
	for _, name := range d.SiteNames() {
		s := api.Site{Name: name, State: api.Unknown, Nodes: append([]string{}, d.NodesIn(name, d.NodeNames())...)}
		switch {
		case slices.ContainsFunc(s.Nodes, func(n string) bool { return view.Node(n).Alive() }):
			s.State = api.Up
		case len(s.Nodes) > 0 && !slices.ContainsFunc(s.Nodes, func(n string) bool { return view.Node(n) == nil || view.Node(n).Dead == nil }):
			s.State = api.Down
		}
		out = append(out, s)
	}
	return out
}

// lossesOfSites returns the fates of the groups for each site.
func lossesOfSites(view *state.State, now time.Time, unfit scheduler.Unfit) map[string][]scheduler.Fate {
	fates := map[string][]scheduler.Fate{}
	for _, name := range view.Definition.SiteNames() {
		fates[name] = scheduler.LossOfSite(view, name, now, unfit)
	}
	return fates
}

// answerForSites says for each site what its loss would do, and returns the end of the sentence on the next failure.
func (bd *Board) answerForSites(s *api.Status, view *state.State, fates map[string][]scheduler.Fate) string {
	if len(s.Sites) == 0 || !s.Cluster.Quorum.Have {
		return ""
	}
	var voters []siteloss.Voter
	for _, id := range member.VotersOf(bd.Servers()) {
		if member.IsRepository(id) {
			voters = append(voters, siteloss.Voter{Name: cluster.RepositoryVoter, Answers: bd.needs.Volume.Alive(id)})
		} else {
			node := member.NodeOf(id)
			voters = append(voters, siteloss.Voter{Name: node, Answers: view.Node(node).Alive() && !bd.lacksLog(view, node)})
		}
	}
	broken, _ := quality.SeparatePaths(view, bd.Concerns.All(view))
	votes := siteloss.Votes{Voters: voters, Cuts: broken.Cuts()}
	showCuts(s, votes.Cuts)
	worst, with := api.Yes, map[api.Certainty][]string{}
	for i := range s.Sites {
		site := &s.Sites[i]
		if site.State == api.Down {
			continue
		}
		site.Loss = siteloss.Of(view, site.Name, votes, fates[site.Name], s.Time)
		if with[site.Loss.Survived] = append(with[site.Loss.Survived], site.Name); site.Loss.Survived.WorseThan(worst) {
			worst = site.Loss.Survived
		}
	}
	at := strings.Join(with[worst], " or ")
	return map[api.Certainty]string{api.Yes: ", also of a whole site", api.No: ", but not the loss of site " + at,
		api.OnCommand: "; a change of site waits for you", api.Uncertain: "; for the loss of site " + at + " that is not known"}[worst]
}

func showCuts(s *api.Status, cuts [][2]string) {
	for _, cut := range cuts {
		if site := s.Site(s.SiteOf(cut[0])); site != nil {
			if site.CutFrom == nil {
				site.CutFrom = map[string][]string{}
			}
			site.CutFrom[cut[0]] = append(site.CutFrom[cut[0]], cut[1])
		}
	}
}
