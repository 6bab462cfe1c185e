package webconsole

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// dependencies shows which groups need which. Each set of groups that are tied by an order is one drawing, in which a
// group stands to the right of those that it depends on. Rules about nodes have no direction, and are listed.
type dependencies struct {
	Drawings []drawing
	Legend   string
	Rules    []effect
	Folded   bool // there are so many that they would push the rest of the page away
}

type drawing struct {
	Width, Height int
	Boxes         []box
	Arrows        []arrow
}

type box struct {
	Group       row
	Place       string
	X, Y, Width int
}

type arrow struct {
	Kind       api.DependencyKind
	Path, Says string
}

// The sizes of a drawing, in pixels. The letters have one width.
const (
	letterWidth = 8
	boxHeight   = 42 // as in the template
	rowHeight   = 54
	arrowLength = 30
)

var (
	orderWords = map[api.DependencyKind]string{api.DependsOnParent: "needs", api.StartsAfter: "starts after", api.StopsAfter: "stops after"}
	lineWords  = map[api.DependencyKind]string{api.DependsOnParent: "a solid arrow leads from a parent to its child",
		api.StartsAfter: "a dashed arrow leads to the group that starts later", api.StopsAfter: "a dotted arrow leads to the group that stops later"}
	ruleWords = map[api.DependencyKind]string{api.OnSameNode: "On one node", api.OnOtherNodes: "On different nodes",
		api.InSameSite: "In one site", api.ApartIfPossible: "Apart, if there are enough nodes"}
)

// dependencies returns those that concern a group, or all if the name is empty.
func (o *one) dependencies(group string) (out dependencies) {
	var orders []api.Dependency
	for _, d := range o.status.Dependencies {
		known := !slices.ContainsFunc(d.Groups, func(name string) bool { return o.status.Group(name) == nil })
		switch {
		case known && orderWords[d.Kind] != "" && len(d.Groups) == 2:
			orders = append(orders, d)
		case ruleWords[d.Kind] != "" && (group == "" || slices.Contains(d.Groups, group)):
			out.Rules = append(out.Rules, effect{Text: ruleWords[d.Kind], Groups: d.Groups})
		}
	}
	var legend []string
	boxes := 0
	for len(orders) > 0 {
		var names []string
		var tied []api.Dependency
		if names, tied, orders = firstSet(orders); group != "" && !slices.Contains(names, group) {
			continue
		}
		out.Drawings, boxes = append(out.Drawings, o.draw(names, tied)), boxes+len(names)
		for _, d := range tied {
			if !slices.Contains(legend, lineWords[d.Kind]) {
				legend = append(legend, lineWords[d.Kind])
			}
		}
	}
	out.Legend, out.Folded = capital(strings.Join(legend, "; ")), boxes+len(out.Rules) > 2*mostRows
	return out
}

// firstSet takes out the orders that are tied to the first one, directly or through others.
func firstSet(orders []api.Dependency) (names []string, tied, rest []api.Dependency) {
	names, rest = []string{orders[0].Groups[0]}, orders
	for at := 0; at < len(names); at++ {
		rest = slices.DeleteFunc(rest, func(d api.Dependency) bool {
			if !slices.Contains(d.Groups, names[at]) {
				return false
			}
			tied = append(tied, d)
			for _, name := range d.Groups {
				if !slices.Contains(names, name) {
					names = append(names, name)
				}
			}
			return true
		})
	}
	return names, tied, rest
}

// depths returns the column of each group. A group may start after another and stop before it, so orders of stops count
// only for the groups that have no other.
func depths(names []string, orders []api.Dependency) map[string]int {
	starts, out := map[string]bool{}, map[string]int{}
	for _, d := range orders {
		for _, name := range d.Groups {
			starts[name] = starts[name] || d.Kind != api.StopsAfter
		}
	}
	for range names { // no chain is longer
		for _, d := range orders {
			if from, to := d.Groups[0], d.Groups[1]; d.Kind != api.StopsAfter || !starts[to] {
				out[to] = max(out[to], out[from]+1)
			}
		}
	}
	return out
}

func (o *one) draw(names []string, orders []api.Dependency) (out drawing) {
	depth, width, rows := depths(names, orders), 0, map[int]int{}
	for _, name := range names {
		g := o.status.Group(name)
		b := box{Group: o.groupRow(g), Place: placeOf(g), Y: 2 + rows[depth[name]]*rowHeight}
		rows[depth[name]]++
		width = max(width, (utf8.RuneCountInString(name)+4)*letterWidth, (utf8.RuneCountInString(b.Place)+2)*letterWidth)
		out.Boxes = append(out.Boxes, b)
	}
	for i := range out.Boxes {
		b := &out.Boxes[i]
		b.X, b.Width = 2+depth[names[i]]*(width+arrowLength), width
		out.Width, out.Height = max(out.Width, b.X+width+2), max(out.Height, b.Y+rowHeight)
	}
	for _, d := range orders {
		from, to := &out.Boxes[slices.Index(names, d.Groups[0])], &out.Boxes[slices.Index(names, d.Groups[1])]
		out.Arrows = append(out.Arrows, arrow{d.Kind, route(from, to), d.Groups[1] + " " + orderWords[d.Kind] + " " + d.Groups[0]})
	}
	return out
}

// route returns an arrow as a path of SVG. One that passes other boxes runs in the gap below their row.
func route(from, to *box) string {
	if to.X-from.X == from.Width+arrowLength {
		x, y := from.X+from.Width, from.Y+boxHeight/2
		return fmt.Sprintf("M%d %dC%d %[2]d %[1]d %[4]d %[5]d %[4]dH%[6]dm-6 -4l6 4l-6 4", x, y, x+arrowLength/2, to.Y+boxHeight/2, to.X-8, to.X)
	}
	const below = (rowHeight + boxHeight) / 2
	return fmt.Sprintf("M%d %dV%dH%dV%dH%dm-6 -4l6 4l-6 4", from.X+from.Width-letterWidth, from.Y+boxHeight, from.Y+below,
		to.X-letterWidth-2, to.Y+boxHeight-letterWidth, to.X)
}

func placeOf(g *api.Group) string {
	var nodes []string
	for _, in := range g.Instances {
		if in.State != api.GroupOffline && in.State != api.GroupError {
			nodes = append(nodes, in.Node)
		}
	}
	switch len(nodes) {
	case 0:
		return "offline"
	case 1:
		return nodes[0]
	}
	return fmt.Sprintf("%d nodes", len(nodes))
}
