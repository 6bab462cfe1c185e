package simulate

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/siteloss"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// isSite reports whether a word of a step names a site. A node or a group of that name comes first.
func (p *parser) isSite(name string) bool {
	return p.def.Site(name) != nil && p.def.Node(name) == nil && p.def.Group(name) == nil
}

// siteVerb lets a step name a site in place of a node.
func siteVerb(ofNode, ofSite func(*world, string)) func(*parser, []string) action {
	return func(p *parser, args []string) action {
		if len(args) == 1 && p.isSite(args[0]) {
			return func(w *world) { ofSite(w, args[0]) }
		}
		return nodeVerb(ofNode)(p, args)
	}
}

// eachNode returns the step that does the same to all nodes of a site.
func eachNode(f func(*world, string)) func(*world, string) {
	return func(w *world, site string) {
		for _, node := range w.def.NodesIn(site, w.def.NodeNames()) {
			f(w, node)
		}
	}
}

// crashSite takes everything that stands in the site. Its holders are only silent if nothing would prove their deaths.
func (w *world) crashSite(site string) {
	votes := siteloss.Votes{Voters: w.voters()}
	if w.votes != nil {
		votes.Cuts = w.votes.Cuts
		w.votes.Unheard = append(w.votes.Unheard, votes.Unreached(w.s, site)...)
	}
	loss := siteloss.Of(w.s, site, votes, scheduler.LossOfSite(w.s, site, w.now, w.s.Concerns.Unready()), w.now)
	w.step.Site = loss
	if w.votes != nil && w.def.RepositorySite() == site {
		w.votes.RepositoryAnswers = false
	}
	eachNode(func(w *world, node string) {
		if loss.Answer(api.DeathsProven).Is != api.Yes && len(w.machines[node].running) > 0 {
			w.lose(node)
		} else {
			w.crash(node)
		}
	})(w, site)
}

func (w *world) joinSite(site string) {
	if w.votes != nil && w.def.RepositorySite() == site {
		w.votes.RepositoryAnswers = true
	}
	eachNode((*world).join)(w, site)
}

func (w *world) voters() (out []siteloss.Voter) {
	if w.votes == nil {
		return siteloss.PlannedVoters(w.def)
	}
	for _, node := range w.votes.Nodes {
		out = append(out, siteloss.Voter{Name: node, Answers: w.answers(node)})
	}
	if w.votes.RepositoryVotes {
		out = append(out, siteloss.Voter{Name: cluster.RepositoryVoter, Answers: w.votes.RepositoryAnswers})
	}
	return out
}

// place checks the node or site to which a step takes a group, and returns how to find the node.
func (p *parser) place(group, name string) func(*world) string {
	if !p.isSite(name) {
		p.node(name)
		return func(*world) string { return name }
	}
	if g := p.def.Group(group); g != nil && !slices.ContainsFunc(g.Nodes, func(n string) bool { return p.def.SiteOf(n) == name }) {
		p.fail("group %s has no node in site %s", group, name)
	}
	return func(w *world) string { return scheduler.NodeInSite(w.s, group, name, w.now) }
}

// tellOfSite writes the answers about the site that the step has taken.
func (s *StepReport) tellOfSite(b *bytes.Buffer, head string) {
	if s.Site == nil {
		return
	}
	for _, a := range s.Site.Answers {
		fmt.Fprintf(b, "%s%s: %s\n", head, a.Question, a.Line())
	}
}
