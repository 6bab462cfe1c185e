package webconsole

import (
	"cmp"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

var secondarySigns = map[string]sign{api.GroupOnline: well, api.GroupAcquiring: moving, api.GroupError: bad}

// copiesOf lists a group's replicated data on each of its nodes. It has no rows for other groups.
func (o *one) copiesOf(g *api.Group) table {
	t := table{Heading: "Copies"}
	if g.Copies == nil {
		return t
	}
	for i := range g.Copies.Nodes {
		f := o.copyRow(g, &g.Copies.Nodes[i])
		f.Page, f.Name = "node", g.Copies.Nodes[i].Node
		t.Rows = append(t.Rows, f)
	}
	if !g.Copies.Synchronous {
		t.Note = capital(health.Asynchronous) + "."
	}
	return t
}

func (o *one) copyRow(g *api.Group, c *api.Copy) row {
	in := g.On(c.Node)
	f := row{Sign: cmp.Or(secondarySigns[in.Secondary], warning), State: instanceState(in), Note: capital(o.local(health.CopyIs(o.status, g, c.Node)))}
	switch {
	case c.State == api.CopyUnknown:
		f.Sign, f.State = unknown, "not known"
	case in.State == api.GroupOnline && c.State == api.CopyCurrent:
		f.Sign, f.State = well, "primary"
	case in.State == api.GroupAcquiring, in.State == api.GroupReleasing:
		f.Sign = moving
	case in.State == api.Unknown:
		f.Sign = unknown
	case in.State == api.GroupOffline && in.Secondary == "":
		f.State = "offline"
	}
	return o.aged(f)
}

// readyStandbys names the nodes that could take a running group over without a loss, for the group's row.
func readyStandbys(g *api.Group) string {
	if g.Copies == nil || len(g.OnlineOn()) == 0 || len(g.Copies.Where(api.CopyUnknown)) > 0 {
		return ""
	}
	var nodes []string
	for i := range g.Instances {
		if g.Instances[i].Secondary == api.GroupOnline {
			nodes = append(nodes, g.Instances[i].Node)
		}
	}
	if len(nodes) == 0 {
		return "no standby is ready"
	}
	return "standby on " + strings.Join(nodes, ", ")
}
