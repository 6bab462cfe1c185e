package health

import "github.com/holdfast-ha/holdfast/pkg/api"

// inSites gives each node a site of its own: a, b and c.
func inSites(st *api.Status) {
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.Site = string(rune('a' + i))
		st.Sites = append(st.Sites, api.Site{Name: n.Site, State: api.Up, Nodes: []string{n.Name}})
	}
}

var siteScenarios = []scenario{
	{"sites", inSites, api.SeverityOK, "", "All is well", ""},
	{"a node without a site", func(st *api.Status) { inSites(st); st.Nodes[1].Site = "" },
		api.SeverityWarning, "site_unset", "node2 is in no site", "clmgr modify node node2 SITE=NAME"},
	{"a site is down", func(st *api.Status) { inSites(st); st.Nodes[2].State, st.Sites[2].State = api.NodeDead, api.Down },
		api.SeverityWarning, "site_down", "site c is down", "clmgr query site c"},
	{"a site has the majority", func(st *api.Status) {
		inSites(st)
		st.Sites[0].Loss = &api.SiteLoss{Survived: api.No, Answers: []api.SiteAnswer{
			{Question: api.MajorityLeft, Is: api.No, Severity: api.SeverityWarning, Sentence: "too few", Command: "clmgr add node HOST WITNESS=true"}}}
	}, api.SeverityWarning, "site_majority", "the cluster would stop if site a were lost", "clmgr add node HOST WITNESS=true"},
	{"a group waits for its operator", func(st *api.Status) {
		inSites(st)
		st.Groups[0].Instances[0].State, st.Groups[0].AwaitsSite = api.GroupOffline, "b"
	}, api.SeverityError, "site_awaited", "clmgr online resource_group app_rg SITE=b", "clmgr online resource_group app_rg SITE=b"},
}
