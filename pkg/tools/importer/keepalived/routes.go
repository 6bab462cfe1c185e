package keepalived

import (
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/importer"
)

// routes turns the group's virtual routes and rules into an application that calls ip.
func (t *translation) routes(g *group) {
	r := t.of(g.name)
	add, remove := map[*node][]string{}, map[*node][]command{}
	var entries []*statement
	for _, i := range g.blocks() {
		for _, kind := range []struct{ list, object, verb string }{
			{"virtual_routes", "route", "prepend"}, // Unlike replace, it keeps a route of the node's own to that target.
			{"virtual_rules", "rule", "add"},
		} {
			for _, s := range i.listed(kind.list) {
				ip, spec, problem := ipArguments(s, i)
				if problem != "" {
					r.refuse(s.as(kind.list), "%s", problem)
					continue
				}
				del := slices.Concat(ip, command{kind.object, "del"}, spec)
				put := slices.Concat(ip, command{kind.object, kind.verb}, spec)
				add[i.node] = append(add[i.node], del.quoted()+" 2>/dev/null; "+put.quoted()+" || exit 1")
				remove[i.node] = append(remove[i.node], del)
				entries = append(entries, s.as(kind.list))
			}
		}
	}
	if len(entries) == 0 {
		return
	}
	a := cluster.ApplicationController{Name: t.NewName("application_controller", g.name+"_routes")}
	into := importer.Object{Class: "application_controller", Name: a.Name}
	start, differs := g.forNodes(func(n *node) command {
		if len(add[n]) == 0 {
			return nil
		}
		return inShell(strings.Join(add[n], "; "))
	})
	stop, _ := g.forNodes(func(n *node) command {
		own := slices.Clone(remove[n])
		slices.Reverse(own)
		return inTurn(own)
	})
	a.StartScript, a.StartArgs = t.program(into, start)
	a.StopScript, a.StopArgs = t.program(into, stop)
	t.Def.ApplicationControllers = append(t.Def.ApplicationControllers, a)
	g.result.Applications = append(g.result.Applications, a.Name)
	remarks := []string{"ip adds it when the group starts, which fails if ip does; nothing watches it afterwards"}
	if differs {
		remarks = append(remarks, differsRemark)
	}
	for _, s := range entries {
		r.outcome(s, into, remarks...)
	}
}

// ipArguments translates a route or rule into the words of ip, whose syntax keepalived follows with few exceptions.
func ipArguments(s *statement, i instance) (ip, spec command, problem string) {
	ip = command{"ip"}
	virtual := i.ownDevices()[1:]
	for k, word := range s.words {
		if p, ok := parseAddress(word); ok && p.Addr().Is6() || word == "inet6" || word == "default6" {
			ip = command{"ip", "-6"}
		}
		switch {
		case word == "or":
			return nil, nil, "ip does not know the word or; write the gateways with nexthop"
		case strings.ContainsAny(word, "{$<"):
			return nil, nil, "it has the placeholder of a template; import the files that it makes for the nodes"
		case word == "no_track", k == 0 && (word == "inet" || word == "inet6"):
		case word == "gw":
			spec = append(spec, "via")
		case word == "default6":
			spec = append(spec, "default")
		case k > 0 && s.words[k-1] == "dev" && i.device() != "" && slices.Contains(virtual, word):
			spec = append(spec, i.device())
		default:
			spec = append(spec, word)
		}
	}
	return ip, spec, ""
}
