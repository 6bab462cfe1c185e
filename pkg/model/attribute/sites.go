package attribute

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func siteClass() Class {
	type S = cluster.Site
	return newClass(Class{Name: "site", Aliases: []string{"st"}, Doc: "a room that can be lost as a whole"},
		func(d *cluster.Definition) *[]S { return &d.Sites }, func(s *S) *string { return &s.Name },
		field[S]{Attribute{Name: "NODES", Kind: KindNames, Refers: "node", Doc: "the nodes and witnesses that stand there; they leave their former site"},
			func(d *cluster.Definition, s *S) string { return strings.Join(d.NodesIn(s.Name, d.NodeNames()), ",") }, setSiteNodes},
		names(Attribute{Name: "MIRROR_POOLS", Aliases: []string{"MIRROR_POOL"}, Kind: KindList, Doc: "AIX: the mirror pools whose disks stand there"},
			func(s *S) *[]string { return &s.MirrorPools }),
	)
}

func setSiteNodes(d *cluster.Definition, s *cluster.Site, v string) error {
	list := cluster.SplitList(v)
	for _, name := range list {
		if d.Node(name) == nil {
			return fmt.Errorf("no node %q is defined%s", cluster.Shortened(name), cluster.DidYouMean(name, d.NodeNames()))
		}
	}
	for i := range d.Nodes {
		if n := &d.Nodes[i]; slices.Contains(list, n.Name) {
			n.Site = s.Name
		} else if n.Site == s.Name {
			n.Site = ""
		}
	}
	return nil
}

// nodeSite is any text until the cluster has sites.
func nodeSite() field[cluster.Node] {
	f := text(Attribute{Name: "SITE", Doc: "its site; only a note while no site is defined"}, func(n *cluster.Node) *string { return &n.Site })
	f.write = func(d *cluster.Definition, n *cluster.Node, v string) error {
		if len(d.Sites) > 0 && v != "" && v != n.Site && d.Site(v) == nil {
			return fmt.Errorf("no such site is defined%s; use one of %s, or first run clmgr add site NAME", cluster.DidYouMean(v, d.SiteNames()),
				strings.Join(d.SiteNames(), ", "))
		}
		n.Site = v
		return nil
	}
	return f
}

func inSite[T any](doc string, at func(*T) *string) field[T] {
	return text(Attribute{Name: "SITE", Kind: KindName, Refers: "site", Doc: doc}, at)
}

// clusterType follows from the sites. PowerHA's scripts name SC before they add any.
func clusterType() field[cluster.Definition] {
	return field[cluster.Definition]{Attribute{Name: "TYPE", Kind: KindEnum, Values: []string{"NSC", "SC"}, Default: "NSC",
		Doc: "SC, a stretched cluster, once it has a site; otherwise NSC"},
		func(d, _ *cluster.Definition) string {
			return map[bool]string{true: "SC", false: "NSC"}[len(d.Sites) > 0]
		},
		func(d, _ *cluster.Definition, v string) error {
			switch strings.ToUpper(v) {
			case "", "SC", "STRETCHED":
			case "NSC", "STANDARD":
				if len(d.Sites) > 0 {
					return errors.New("the cluster has sites; first run clmgr delete site " + strings.Join(d.SiteNames(), ","))
				}
			default:
				return errors.New("use NSC (standard) or SC (stretched); there are no linked clusters")
			}
			return nil
		}}
}

var siteFailures = []string{cluster.SiteFailureFallover, cluster.SiteFailureNotify}

func siteFailure() field[cluster.Definition] {
	return enum(Attribute{Name: "SITE_POLICY_FAILURE_ACTION", Values: siteFailures, Default: cluster.SiteFailureFallover,
		Doc: "what a group does when no node of its site can run it: it starts in another site (fallover), or waits for your command (notify)"},
		func(d *cluster.Definition) *string { return &d.Settings.SiteFailure }, nil)
}

// siteFieldsOfGroup returns the attributes of a group that need sites.
func siteFieldsOfGroup() []field[cluster.ResourceGroup] {
	type G = cluster.ResourceGroup
	return []field[G]{
		enum(Attribute{Name: "SITE_POLICY", Values: []string{"ignore", "primary", "either", "both"}, Default: "ignore",
			Doc: "when it returns to another site: as FALLBACK says (ignore), always to that of its home node (primary), or never (either); both is for OAAN"},
			func(g *G) *cluster.SitePolicy { return &g.SitePolicy }, map[string]string{"ignore": ""}),
		{Attribute{Name: "SECONDARYNODES", Kind: KindNames, Refers: "node", Doc: "those of NODES outside the site of its home node; setting it adds them to the end of NODES"},
			func(d *cluster.Definition, g *G) string {
				if len(g.Nodes) == 0 {
					return ""
				}
				return strings.Join(d.NodesOutside(d.SiteOf(g.Nodes[0]), g.Nodes), ",")
			},
			func(d *cluster.Definition, g *G, v string) error {
				if list := cluster.SplitList(v); len(list) > 0 && len(g.Nodes) > 0 {
					old := d.NodesOutside(d.SiteOf(g.Nodes[0]), g.Nodes)
					if !slices.Equal(list, old) {
						g.Nodes = append(slices.DeleteFunc(g.Nodes, func(n string) bool { return slices.Contains(list, n) || slices.Contains(old, n) }), list...)
					}
				}
				return nil
			}},
		enum(Attribute{Name: "SITE_POLICY_FAILURE_ACTION", Values: append([]string{"default"}, siteFailures...), Default: "default",
			Doc: "what it does when no node of its site can run it; default: as the cluster's attribute of this name says"},
			func(g *G) *string { return &g.SiteFailure }, map[string]string{"default": ""}),
		enum(Attribute{Name: "WRITES_REACH", Values: []string{cluster.WritesReachAny, cluster.WritesReachOtherSite}, Default: cluster.WritesReachAny,
			Doc: "with replicated data: which standby must have a write before it is confirmed, as long as one follows. " +
				"A group that comes to span sites gets other_site"},
			func(g *G) *string { return &g.WritesReach }, nil),
	}
}

// SitePolicyWords returns a site policy as PowerHA's status tools print it.
func SitePolicyWords(policy string) string {
	return cmp.Or(map[string]string{"primary": "Prefer Primary Site", "either": "Online On Either Site", "both": "Online On Both Sites"}[policy], "ignore")
}
