package webconsole

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

// A grid shows which group is on which node. Few groups have a row each. Many stand in the columns of their nodes, where
// 200 fit on a screen.
type grid struct {
	Nodes   []row
	Rows    []gridRow
	Columns []column
	Note    string // about a search
}

type gridRow struct {
	Group row
	Cells []cell
}

// A cell is one group on one node. It is empty if the node is not in the group's list.
type cell struct {
	Class, Word string
	Log         string // the address of the log of a failed start
}

// A column is a node with its groups, those in trouble first. The last one may stand for no node.
type column struct {
	Node   row
	Groups []row
	Count  int
	More   string // about those that are left out
}

const (
	manyGroups = 4  // the first screen of a phone has room for no more
	mostRows   = 12 // nor that of a desktop
)

var worstFirst = []sign{bad, unknown, moving, warning, well, off}

func compareSigns(a, b sign) int {
	return cmp.Compare(slices.Index(worstFirst, a), slices.Index(worstFirst, b))
}

// A found is a group with its row.
type found struct {
	*api.Group
	row row
}

func (o *one) find(s search) (all []found) {
	for i := range o.status.Groups {
		if f := (found{&o.status.Groups[i], o.groupRow(&o.status.Groups[i])}); s.finds(f.Group, &f.row) {
			all = append(all, f)
		}
	}
	return all
}

func (o *one) grid(s search) (out grid) {
	groups := o.find(s)
	if s.Text != "" || s.Troubled {
		out.Note = fmt.Sprintf("%d of %d groups match.", len(groups), len(o.status.Groups))
	}
	if len(groups) > mostRows {
		out.Columns = o.columns(groups)
		for i := range out.Columns {
			c := &out.Columns[i]
			c.Groups, c.More = c.Groups[:min(c.Count, mostListed)], leftOut(c.Count, mostListed)
		}
		worst := func(c column) sign {
			if c.Count == 0 || compareSigns(c.Groups[0].Sign, well) > 0 {
				return well
			}
			return c.Groups[0].Sign
		}
		slices.SortStableFunc(out.Columns, func(a, b column) int { return compareSigns(worst(a), worst(b)) })
		return out
	}
	nodes := o.status.ServingNodes()
	for _, n := range nodes {
		out.Nodes = append(out.Nodes, o.nodeRow(n))
	}
	for _, f := range groups {
		g := f.Group
		r, standbys := gridRow{Group: f.row}, health.Standbys(o.status, g)
		for _, n := range nodes {
			r.Cells = append(r.Cells, o.cell(g, r.Group.Sign, n.Name, slices.Contains(standbys, n.Name)))
		}
		out.Rows = append(out.Rows, r)
	}
	if len(out.Rows) > manyGroups {
		slices.SortStableFunc(out.Rows, func(a, b gridRow) int { return compareSigns(a.Group.Sign, b.Group.Sign) })
	}
	return out
}

var cellWords = map[string]string{api.GroupOnline: "runs", api.GroupAcquiring: "starts", api.GroupReleasing: "stops",
	api.GroupUnmanaged: "unmanaged", api.GroupError: "error", api.GroupTempError: "error"}

func (o *one) cell(g *api.Group, s sign, node string, standsBy bool) cell {
	in := g.On(node)
	switch {
	case in == nil:
		return cell{}
	case o.old && cmp.Or(in.Was, in.State) == api.GroupOffline:
		return cell{Class: "off", Word: "?"}
	case o.old || in.State == api.Unknown:
		return cell{Class: "here unknown", Word: "?"}
	case in.Failure != "" && (in.State == api.GroupOffline || in.State == api.GroupError):
		return cell{Class: "bad", Word: "failed", Log: logPage(g.Name, node)}
	case in.State == api.GroupError:
		return cell{Class: "here bad", Word: "error", Log: logPage(g.Name, node)}
	case in.State != api.GroupOffline:
		return cell{Class: "here " + s.Class, Word: cellWords[in.State]}
	case g.Queued != nil && g.Queued.Node == node:
		return cell{Class: "moving", Word: "next"}
	case len(g.OnlineOn()) == 0:
		return cell{Class: "off", Word: "–"}
	case standsBy && !g.Suspended:
		return cell{Class: "ok", Word: "standby"}
	}
	return cell{Class: "off", Word: "not ready"}
}

func (o *one) columns(groups []found) []column {
	var out []column
	at := map[string]int{}
	for _, n := range o.status.ServingNodes() {
		at[n.Name], out = len(out), append(out, column{Node: o.nodeRow(n)})
	}
	nowhere := column{Node: row{Sign: off, Name: "On no node"}}
	for _, g := range groups {
		stands, placed := health.StandingOf(o.status, g.Group), false
		for _, node := range stands.Nodes {
			if k, ok := at[node]; ok && stands.State != health.Waiting && (stands.State != api.GroupError || g.On(node).Stuck) {
				out[k].Groups, placed = append(out[k].Groups, g.row), true
			}
		}
		if !placed {
			nowhere.Groups = append(nowhere.Groups, g.row)
		}
	}
	if len(nowhere.Groups) > 0 {
		out = append(out, nowhere)
	}
	for i := range out {
		c := &out[i]
		c.Count = len(c.Groups)
		slices.SortStableFunc(c.Groups, func(a, b row) int { return compareSigns(a.Sign, b.Sign) })
	}
	return out
}

// wallColumns returns the columns with as many groups as can be read from across a room.
func (o *one) wallColumns() []column {
	const manyNodes = 6
	all, room := o.columns(o.find(search{})), 6
	if len(all) > manyNodes {
		room = 1
	}
	for i := range all {
		c := &all[i]
		if len(c.Groups) <= room {
			continue
		}
		troubled := len(slices.DeleteFunc(slices.Clone(c.Groups), func(r row) bool { return r.Sign == well }))
		shown := min(troubled, room-1)
		switch online := len(c.Groups) - troubled; {
		case online == 0:
			c.More = fmt.Sprintf("and %d more", troubled-shown)
		case troubled > shown:
			c.More = fmt.Sprintf("%d more in trouble, %d online", troubled-shown, online)
		default:
			c.More = fmt.Sprintf("%d online", online)
		}
		c.Groups = c.Groups[:shown]
	}
	return all
}
