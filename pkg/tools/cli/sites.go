package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// siteCommands start and stop the cluster services of whole sites.
func siteCommands() commands {
	return commands{
		"online": {{Class: "site", Usage: "SITE[,SITE]", Names: grammar.NamesList, Run: startServices,
			Doc: "start cluster services on the nodes of sites", Attrs: startAttrs(), Options: startOptions}},
		"offline": {{Class: "site", Usage: "SITE[,SITE]", Names: grammar.NamesList, Run: stopServices,
			Doc: "stop cluster services on the nodes of sites. With MANAGE=move, their groups go to another site", Attrs: stopAttrs(), Options: stopOptions}},
	}
}

func knownSite(st *api.Status, name string) (*api.Site, error) {
	if site := st.Site(name); site != nil {
		return site, nil
	}
	var all []string
	for _, site := range st.Sites {
		all = append(all, site.Name)
	}
	if len(all) == 0 {
		return nil, exit.Fail(exit.NotFound, "there is no site %q, because the cluster has none. To add one: clmgr add site NAME NODES=...", name)
	}
	return nil, exit.Fail(exit.NotFound, "there is no site %q%s; use one of %s", name, cluster.DidYouMean(name, all), strings.Join(all, ", "))
}

// nodesOfSites lists the nodes of the sites that have cluster services.
func nodesOfSites(ctx context.Context, s *session.Session, names []string) (nodes []string, err error) {
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		site, err := knownSite(st, name)
		if err != nil {
			return nil, err
		}
		own := slices.DeleteFunc(slices.Clone(site.Nodes), func(node string) bool { return st.Node(node).Witness })
		if len(own) == 0 {
			return nil, exit.Fail(exit.Incorrect, "site %s has no node with cluster services; a witness has none", name)
		}
		nodes = append(nodes, own...)
	}
	return nodes, nil
}

// toSite carries out a request for groups that names a site. done is false if the command names none.
func toSite(ctx context.Context, s *session.Session, t *grammar.Target, st *api.Status, r api.Request) (done bool, err error) {
	site, _ := s.Take("SITE")
	if r.Site = strings.TrimSpace(site); r.Site == "" {
		return false, nil
	}
	if r.Node != "" {
		return true, exit.Fail(exit.Incorrect, "%s: use NODE or SITE, not both", t.What())
	}
	if _, err := knownSite(st, r.Site); err != nil {
		return true, err
	}
	for _, name := range r.Groups {
		if c := st.Group(name).Copies; c != nil && c.New {
			return true, exit.Fail(exit.Missing, "%s has never run, so name the node that has its data: clmgr online resource_group %[1]s NODE=NAME", name)
		}
	}
	session.Announce(ctx, s, r)
	return true, s.Do(ctx, t.WhatOf("")+" SITE="+r.Site, r, goal.SiteGoal(st, r.Groups, r.Site))
}
