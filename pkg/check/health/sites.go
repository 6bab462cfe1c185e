package health

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// siteAwaited names one command for all the groups that wait for the same site.
func siteAwaited(j *judge) {
	waiting := map[string][]string{}
	for i := range j.st.Groups {
		if g := &j.st.Groups[i]; g.AwaitsSite != "" {
			waiting[g.AwaitsSite] = append(waiting[g.AwaitsSite], g.Name)
		}
	}
	j.eachGroup(func(g *api.Group) {
		if g.AwaitsSite != "" {
			j.add(problem.SiteAwaited.About(g.Name).With("site", g.AwaitsSite).With("groups", strings.Join(waiting[g.AwaitsSite], ",")))
		}
	})
}

// siteDown leaves out a site that has only a witness, which has a problem of its own.
func siteDown(j *judge) {
	for _, s := range j.st.Sites {
		if s.State == api.Down && slices.ContainsFunc(s.Nodes, func(name string) bool { return !j.st.Node(name).Witness }) {
			c := problem.SiteDown.About(s.Name)
			if at := slices.IndexFunc(s.Nodes, func(name string) bool { return j.st.Node(name).LeftOut }); at >= 0 {
				c = c.OfKind(problem.SiteLeftOut).With("first", s.Nodes[at])
			}
			j.add(c)
		}
	}
}

func siteUnset(j *judge) {
	if len(j.st.Sites) == 0 {
		return
	}
	j.eachNode(func(n *api.Node) {
		if j.st.SiteOf(n.Name) == "" {
			j.add(problem.SiteUnset.About(n.Name))
		}
	})
	if r := j.st.Cluster.Repository; r != nil && r.Voter && r.Site == "" {
		j.add(problem.SiteUnset.About(r.Name).OfClass("repository")).Command = "clmgr modify repository " + r.Name + " SITE=NAME"
	}
}

// siteLoss names what would keep the services from surviving the loss of a site.
func siteLoss(j *judge) {
	kinds := map[api.SiteQuestion]*problem.Kind{api.MajorityLeft: problem.SiteHasMajority, api.DeathsProven: problem.SiteUnprovable,
		api.CopyLeft: problem.SiteHasCopies, api.GroupsRestart: problem.SiteWithoutTakeover}
	for _, s := range j.st.Sites {
		if s.Loss == nil {
			continue
		}
		for _, a := range s.Loss.Answers {
			if kind := kinds[a.Question]; kind != nil && a.Severity != "" {
				p := j.add(kind.About(s.Name).Because(a.Sentence))
				p.Severity, p.Advice, p.Command = a.Severity, cmp.Or(a.Advice, p.Advice), cmp.Or(a.Command, p.Command)
			}
		}
	}
}

// followsFromSite reports whether a problem follows from a site that is down.
func followsFromSite(st *api.Status, site string, p *api.Problem) bool {
	switch p.Code {
	case problem.NodeDown.Code, problem.WitnessDown.Code:
		return st.SiteOf(p.Object) == site
	case problem.FenceDown.Code:
		return slices.ContainsFunc(st.Fences, func(f api.FenceDevice) bool { return f.Name == p.Object && f.Site == site })
	case problem.SiteAwaited.Code, problem.SiteHasCopies.Code:
		return true
	}
	return false
}
