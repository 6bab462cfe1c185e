// Package overview shows a cluster on one screen, for clmgr status and clstat: the verdict, the groups, the nodes, the
// votes, the fencing, and what is wrong. It also words what clmgr and the console both show: planned work, outages and
// availability.
package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// A Screen says how an overview is shown.
type Screen struct {
	Width int
	All   bool // leave no group and no problem out
	Place *time.Location
	Now   time.Time
}

const mostEntries = 4

// Lines returns the overview. The problems come last, where they stay in sight if the rest scrolls away.
func (s Screen) Lines(st *api.Status, v *health.Verdict) []health.Line {
	out := health.Fold(s.heading(st, v), "", "  ", s.Width, v.Severity)
	if len(st.Groups) > 0 {
		out = slices.Concat(out, blank, s.groups(st))
	}
	if len(st.Nodes) > 0 {
		out = slices.Concat(out, blank, s.nodes(st), s.sites(st), blank, s.labelled("Votes:", votes(st)), s.labelled("Fencing:", fencing(st)), s.work(st))
	}
	var alarms []health.Entry
	notes := 0
	for _, e := range v.Entries() {
		if e.Severity != api.SeverityInfo || s.All {
			alarms = append(alarms, e)
		} else if notes++; notes <= mostEntries && len(alarms) == 0 || e.Root.Code == problem.TurnTaken.Code { // a turn explains alarms
			out = append(out, s.note(&e.Root)...)
		}
	}
	for i, e := range alarms {
		if i == mostEntries && !s.All {
			return append(out, health.Line{}, health.Line{Text: fmt.Sprintf("For the other %d: clmgr status -v", len(alarms)-i)})
		}
		out = slices.Concat(out, blank, e.Lines(s.Width, s.Place, s.Now))
	}
	return out
}

var blank = []health.Line{{}}

func (s Screen) heading(st *api.Status, v *health.Verdict) string {
	text := cmp.Or(st.Cluster.Name, "Holdfast") + ": " + string(v.Summary)
	switch {
	case len(st.Nodes) == 0:
		return text
	case v.Severity == api.SeverityUnknown:
		if own := health.OwnGroups(st); own != "" {
			text = cmp.Or(st.Cluster.Name, "Holdfast") + ": " + own + ". " + string(v.Summary)
		}
		return text + ". The tables show what " + st.Cluster.LocalNode + " knew last"
	}
	if down := health.Outages(st); len(down) > 0 && v.Severity != api.SeverityOK {
		text += ": " + strings.Join(down, "; ")
	}
	return text + " (seen by " + st.Cluster.LocalNode + ", " + st.Time.In(s.Place).Format("15:04:05 MST") + ")"
}

// note shows what needs no action. A stopped group or a turn may have been forgotten, so it gets its command.
func (s Screen) note(p *api.Problem) []health.Line {
	text := health.LocalTimes(p.What, s.Place, s.Now)
	if p.Code == problem.GroupOffline.Code || p.Code == problem.TurnTaken.Code {
		text += ". " + health.Next(p)
	}
	return s.labelled("Note:", text)
}

func (s Screen) labelled(label, text string) []health.Line {
	const column = "         "
	return health.Fold(text, label+column[len(label):], column, s.Width, "")
}

// table lines up the rows. The last column is cut to the screen.
func (s Screen) table(rows [][]string) []health.Line {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	var out []health.Line
	for _, row := range rows {
		line, last := "", len(row)-1
		for i, cell := range row[:last] {
			line += fmt.Sprintf("%-*s  ", widths[i], cell)
		}
		if !s.All {
			row[last] = fit(row[last], s.Width-utf8.RuneCountInString(line))
		}
		out = append(out, health.Line{Text: strings.TrimRight(api.Printable(line+row[last]), " ")})
	}
	return out
}

// fit leaves out the end of a list, but not its first element, until it has this length.
func fit(list string, room int) string {
	all := strings.Split(list, ", ")
	for n := len(all) - 1; len(list) > room && n > 0; n-- {
		list = fmt.Sprintf("%s +%d", strings.Join(all[:n], ", "), len(all)-n)
	}
	return list
}

func (s Screen) nodes(st *api.Status) []health.Line {
	rows := [][]string{{"NODE", "STATE", "ADDRESS", "NOTES"}}
	for i := range st.Nodes {
		n := &st.Nodes[i]
		address := "-"
		if at := slices.IndexFunc(n.Addresses, func(a api.Address) bool { return a.Kind == api.AddressBoot }); at >= 0 {
			address = n.Addresses[at].Address
		}
		var notes []string
		for _, w := range n.Networks {
			if w.State == api.Down {
				notes = append(notes, w.Name+" is DOWN")
			}
		}
		if n.Witness {
			notes = append(notes, "witness")
		}
		if n.Leader {
			notes = append(notes, "leader")
		}
		if !n.Voter {
			notes = append(notes, "no vote")
		}
		rows = append(rows, []string{n.Name, cmp.Or(n.State, api.Unknown), address, strings.Join(notes, ", ")})
	}
	return s.table(rows)
}

// sites says what the loss of each would do.
func (s Screen) sites(st *api.Status) []health.Line {
	if len(st.Sites) == 0 {
		return nil
	}
	name, nodes := len("SITE"), len("NODES")
	members := func(site api.Site) string { return fit(strings.Join(site.Nodes, ", "), 20) }
	for _, site := range st.Sites {
		name, nodes = max(name, len(site.Name)), max(nodes, len(members(site)))
	}
	start := func(a, b string) string { return fmt.Sprintf("%-*s  %-*s  ", name, a, nodes, b) }
	out := []health.Line{{}, {Text: start("SITE", "NODES") + "IF IT IS LOST"}}
	for _, site := range st.Sites {
		text := "not known"
		if site.State == api.Down {
			text = "it is DOWN"
		} else if site.Loss != nil {
			text = site.Loss.Sentence()
		}
		out = append(out, health.Fold(text, start(site.Name, members(site)), start("", ""), s.Width, "")...)
	}
	return out
}

func votes(st *api.Status) string {
	q := &st.Cluster.Quorum
	if st.Cluster.Stale() {
		return fmt.Sprintf("%d of %d are needed; it is not known how many answer", q.Needed, q.Voters)
	}
	text := fmt.Sprintf("%d of %d", q.Alive, q.Voters)
	if r := st.Cluster.Repository; r != nil && r.Voter && r.Alive {
		text += ", with disk " + r.Name
	} else if r != nil && r.Voter {
		text += ", without disk " + r.Name
	}
	return strings.TrimSuffix(text+"; "+q.Sentence, "; ")
}

// fencing says what would prove the death of a node. A deadman is armed only while its node has a group.
func fencing(st *api.Status) string {
	by := map[string][]string{}
	for _, n := range st.ServingNodes() {
		if n.Lease != nil && n.Lease.Armed {
			by[n.Lease.Class] = append(by[n.Lease.Class], n.Name)
		}
	}
	var parts []string
	if len(by) == 0 {
		parts = append(parts, "no deadman armed")
	}
	for _, f := range st.Fences {
		by[f.State] = append(by[f.State], f.Name)
	}
	for _, p := range [][2]string{{"independent", "watchdog armed on "}, {"process", "deadman without a watchdog on "},
		{api.FenceDown, "DOWN: "}, {api.FenceAnswers, "ok at last check: "}, {api.FenceUnknown, "not asked yet: "}} {
		if names := by[p[0]]; len(names) > 0 {
			parts = append(parts, p[1]+fit(strings.Join(names, ", "), 40))
		}
	}
	if len(st.Fences) == 0 {
		parts = append(parts, "no fence device")
	}
	return strings.Join(parts, "; ")
}
