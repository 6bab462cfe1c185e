// Package siteloss answers what the loss of a site would do: is a majority left, can the deaths be proven, is a current
// copy left, and does each group find a node? The status, the verification and the simulation all ask here. It only
// predicts, and decides nothing.
package siteloss

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/scheduler"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Of answers for a cluster as it is now. fates is what scheduler.LossOfSite says.
func Of(v *state.State, site string, votes Votes, fates []scheduler.Fate, now time.Time) *api.SiteLoss {
	d := v.Definition
	loss := &api.SiteLoss{Survived: api.Yes}
	for _, f := range fates {
		l := api.Loss{Node: f.From, Group: f.Group, Why: f.Why}
		if f.To != "" {
			l.To = []string{f.To}
		}
		loss.Groups = append(loss.Groups, l)
	}
	proven, within := Proof(d, site, holders(v, site), func(device string) bool { return v.FenceChecks[device].Failed != "" })
	loss.Seconds = math.Ceil(within.Seconds())
	majority, restart := majorityNow(v, site, votes), takeover(v, site, fates, loss.Seconds, now)
	if majority.Is == api.No && restart.Is != api.No {
		restart = api.SiteAnswer{Question: api.GroupsRestart, Is: api.No, Sentence: "without a majority nothing is taken over, and the other groups stop"}
	} else if proven.Is == api.No && restart.Is == api.Yes {
		restart.Sentence += ", once the deaths are confirmed"
	}
	loss.Answers = []api.SiteAnswer{majority, proven, Data(d, site, copiesOf(v)), restart}
	for i := range loss.Answers {
		a := &loss.Answers[i]
		if a.Is.WorseThan(loss.Survived) {
			loss.Survived = a.Is
		}
		if a.Severity == api.SeverityWarning && waived(d, Check(a.Question), "site "+site, now) {
			a.Severity = api.SeverityInfo
		}
	}
	return loss
}

// Check returns the number of the verification's check for a question, which a waiver names. It is "" if there is none.
func Check(q api.SiteQuestion) string {
	return map[api.SiteQuestion]string{api.MajorityLeft: problem.CheckSiteMajority, api.DeathsProven: problem.CheckSiteProof, api.CopyLeft: problem.CheckSiteCopy}[q]
}

// holders describes the nodes of the site that hold a group which could run outside it.
func holders(v *state.State, site string) (out []Holder) {
	d := v.Definition
	for _, node := range d.NodesIn(site, d.ServingNodes()) {
		n := v.Node(node)
		if n == nil || n.Dead != nil {
			continue
		}
		held := slices.DeleteFunc(v.Holds(node, n.Incarnation), func(h lease.Held) bool {
			g := d.Group(h.Group)
			return g.Concurrent() || len(d.NodesIn(site, g.Nodes)) == len(g.Nodes)
		})
		if len(held) == 0 || n.Armed == nil && !n.Forced { // what has never armed has started nothing
			continue
		}
		h := Holder{Node: node, Forced: n.Forced, ByDisks: len(scheduler.Takeable(v, node)) >= len(held)}
		if !n.Forced && n.Armed.TimeProves() {
			h.ByTime = n.Armed.Expiry()
		}
		out = append(out, h)
	}
	return out
}

// copiesOf describes the data of the groups that are held.
func copiesOf(v *state.State) (out []Copies) {
	for i := range v.Definition.ResourceGroups {
		def := &v.Definition.ResourceGroups[i]
		g := v.Group(def.Name)
		if holder, _ := g.Holder(); holder != "" {
			out = append(out, Copies{Group: def, Primary: holder, Current: slices.DeleteFunc(slices.Clone(def.Nodes), func(node string) bool {
				return !g.Copies.IsUsable(node) || v.Node(node).Dead != nil
			})})
		}
	}
	return out
}

func waived(d *cluster.Definition, check, object string, now time.Time) bool {
	return slices.ContainsFunc(d.Waivers, func(w cluster.Waiver) bool { return w.Covers(check, "", object) && !w.Expired(now) })
}

// some names a few groups, and counts the rest.
func some(groups []string) string {
	const few = 3
	if len(groups) > few+1 {
		groups = append(groups[:few:few], fmt.Sprintf("%d more groups", len(groups)-few))
	}
	return phrase.And(groups)
}
