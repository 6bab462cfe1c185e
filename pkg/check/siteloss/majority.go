package siteloss

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/voting"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Voter is a node, or cluster.RepositoryVoter, that has a vote.
type Voter struct {
	Name    string
	Answers bool
}

// Votes are the votes of a running cluster.
type Votes struct {
	Voters []Voter
	Cuts   voting.Cuts
}

// Unreached lists the voters outside the site that answer now, but that the best leader would not reach without it.
func (votes Votes) Unreached(v *state.State, site string) []string {
	d := v.Definition
	left := slices.DeleteFunc(slices.Clone(d.NodeNames()), func(node string) bool { return d.SiteOf(node) == site || !v.Node(node).Alive() })
	var voters []string
	for _, voter := range votes.Voters {
		if voter.Answers && slices.Contains(left, voter.Name) {
			voters = append(voters, voter.Name)
		}
	}
	var fewest []string
	for i, leader := range slices.DeleteFunc(slices.Clone(voters), d.IsWitness) {
		reached := votes.Cuts.Reached(leader, left)
		if missed := slices.DeleteFunc(slices.Clone(voters), func(n string) bool { return slices.Contains(reached, n) }); i == 0 || len(missed) < len(fewest) {
			fewest = missed
		}
	}
	return fewest
}

// majorityNow is like Majority, and knows of the paths that are broken. These have a warning of their own.
func majorityNow(v *state.State, site string, votes Votes) api.SiteAnswer {
	a, unreached := Majority(v.Definition, site, votes.Voters), votes.Unreached(v, site)
	if left, _ := count(v.Definition, site, votes.Voters); a.Is != api.No && left-len(unreached) <= len(votes.Voters)/2 {
		return api.SiteAnswer{Question: api.MajorityLeft, Is: api.No, Advice: "Repair the paths that the verification names", Command: "clmgr verify cluster",
			Sentence: "too few votes would reach each other, because the connection to " + phrase.And(unreached) + " leads only through this site"}
	}
	return a
}

func siteOf(d *cluster.Definition, voter string) string {
	if voter == cluster.RepositoryVoter {
		return d.RepositorySite()
	}
	return d.SiteOf(voter)
}

// PlannedVoters returns those that vote while all members of the definition are up.
func PlannedVoters(d *cluster.Definition) (out []Voter) {
	var members []voting.Member
	for rank, n := range d.Nodes {
		founder := !n.Witness && n.Name == d.ServingNodes()[0]
		members = append(members, voting.Member{ID: n.Name, Rank: rank, Voter: founder, Leader: founder, Alive: true, CaughtUp: true,
			Witness: n.Witness, Site: d.SiteOf(n.Name)})
	}
	if slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return !r.Lost }) {
		members = append(members, voting.Member{ID: cluster.RepositoryVoter, Repository: true, Alive: true, CaughtUp: true, Site: d.RepositorySite()})
	}
	for range d.Nodes { // a round makes all changes that are due, so this is only a bound
		for _, c := range voting.PlanVoters(members, len(d.ServingNodes())) {
			members[slices.IndexFunc(members, func(m voting.Member) bool { return m.ID == c.ID })].Voter = c.Op == voting.Promote
		}
	}
	for _, m := range members {
		if m.Voter {
			out = append(out, Voter{Name: m.ID, Answers: true})
		}
	}
	return out
}

// count returns how many of the voters answer from outside the site, and those among them whose site is not known.
func count(d *cluster.Definition, site string, voters []Voter) (left int, unplaced []string) {
	for _, v := range voters {
		if at := siteOf(d, v.Name); v.Answers && at != site {
			if left++; at == "" {
				unplaced = append(unplaced, v.Name)
			}
		}
	}
	return left, unplaced
}

// Majority says whether the voters outside the site could go on deciding.
func Majority(d *cluster.Definition, site string, voters []Voter) api.SiteAnswer {
	left, unplaced := count(d, site, voters)
	needed := len(voters)/2 + 1
	a := api.SiteAnswer{Question: api.MajorityLeft, Is: api.Yes, Sentence: fmt.Sprintf("%d of %d votes would be left", left, len(voters))}
	switch {
	case left-len(unplaced) >= needed:
	case left >= needed:
		a.Is, a.Advice, a.Command = api.Uncertain, "Say where it stands", "clmgr modify node "+unplaced[0]+" SITE=NAME"
		if a.Sentence = "the site of " + unplaced[0] + ", which votes, is not set"; unplaced[0] == cluster.RepositoryVoter {
			a.Sentence, a.Command = "the site of the repository volume, which votes, is not set", "clmgr modify repository "+repositoryName(d)+" SITE=NAME"
		}
	default:
		a.Is, a.Sentence = api.No, fmt.Sprintf("only %s, but %d %s needed", a.Sentence, needed, phrase.Plural(needed, "is", "are"))
		a.Advice, a.Command = "Bring back the members that are missing. To see them", "clmgr status"
		if lacksThirdPlace(d) {
			a.Severity = api.SeverityWarning
			a.Advice, a.Command = thirdPlace(d)
		}
	}
	return a
}

// lacksThirdPlace reports whether one site has a majority even when all members are up. Which one may depend on who leads.
func lacksThirdPlace(d *cluster.Definition) bool {
	voters := PlannedVoters(d)
	return slices.ContainsFunc(d.Sites, func(s cluster.Site) bool {
		left, _ := count(d, s.Name, voters)
		return left <= len(voters)/2
	})
}

// thirdPlace says how the cluster gets a vote outside the sites that serve.
func thirdPlace(d *cluster.Definition) (advice, command string) {
	serves := func(site string) bool { return site != "" && len(d.NodesIn(site, d.ServingNodes())) > 0 }
	for _, n := range d.Nodes {
		if n.Witness && serves(d.SiteOf(n.Name)) {
			return "Move the witness " + n.Name + " to a third place, and then say so", "clmgr add site NAME NODES=" + n.Name
		}
	}
	if serves(d.RepositorySite()) {
		return "The repository volume stands in site " + d.RepositorySite() + ". Add a witness in a third place, and give it a site",
			"clmgr add node HOST WITNESS=true"
	}
	return "Add a witness in a third place, and give it a site", "clmgr add node HOST WITNESS=true"
}

func repositoryName(d *cluster.Definition) string {
	if r := d.Repository(); r != nil {
		return r.Name
	}
	return "NAME"
}
