package webconsole

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
)

var reportPeriods = []period{{Name: "month", length: 30 * 24 * time.Hour}, periods[1], periods[2], {Name: "year", length: 365 * 24 * time.Hour}}

// A report is the page of clmgr view report availability.
type report struct {
	Head    string
	Period  period
	Periods []period
	Titles  []string
	Groups  []reportRow // the worst first
	Notes   []string
}

type reportRow struct {
	Name    string
	Cells   []string
	Without string // the time that its bars stand for
	Longest string // the page of that outage
	Bars    []reportBar
}

// A reportBar is one kind of time without service, in percent of the most that any group had.
type reportBar struct {
	bar
	Class string
}

func (c *console) availability(r *http.Request, o *one) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), previewWait)
	defer cancel()
	find := searchOf(r)
	out := report{Periods: slices.SortedFunc(slices.Values(reportPeriods), func(a, b period) int { return cmp.Compare(a.length, b.length) }),
		Period: reportPeriods[max(0, slices.IndexFunc(reportPeriods, func(p period) bool { return p.Name == find.Last }))]}
	all, err := c.client(o.index).Availability(ctx, api.AvailabilityQuery{Since: o.now.Add(-out.Period.length)})
	if err != nil {
		return o.still("availability").addAll("tables", []table{{Heading: "The availability is not known", Note: capital(whyUnknown(err))}})
	}
	all.Groups = slices.DeleteFunc(all.Groups, func(g api.GroupAvailability) bool { return !find.has(g.Group) })
	slices.SortStableFunc(all.Groups, func(a, b api.GroupAvailability) int { return cmp.Compare(b.UnplannedSeconds, a.UnplannedSeconds) })
	more := leftOut(len(all.Groups), mostListed)
	all.Groups = all.Groups[:min(len(all.Groups), mostListed)]
	head, rows, notes := overview.Availability(&all, o.location)
	out.Head, out.Titles, out.Notes = head, rows[0][1:], append(notes, more)
	most := 0.001
	for _, g := range all.Groups {
		most = max(most, g.UnplannedSeconds+g.PlannedSeconds+g.UnknownSeconds)
	}
	for i, g := range all.Groups {
		f, left := reportRow{Name: rows[i+1][0], Cells: rows[i+1][1:]}, 0.0
		for k, seconds := range []float64{g.UnplannedSeconds, g.PlannedSeconds, g.UnknownSeconds} {
			if seconds > 0 {
				f.Bars = append(f.Bars, reportBar{bar{fmt.Sprintf("%.2f%%", 100*left/most), fmt.Sprintf("%.2f%%", 100*seconds/most), overview.Lasting(seconds)},
					[]sign{bad, moving, unknown}[k].Class})
			}
			left += seconds
		}
		if f.Without = "none"; left > 0 {
			f.Without = overview.Lasting(left)
		}
		if g.LongestAt != nil {
			f.Longest = outagePage(g.Group, g.LongestAt.Add(time.Duration(g.LongestSeconds*float64(time.Second))/2))
		}
		out.Groups = append(out.Groups, f)
	}
	return o.still("availability").addAll("title", "Availability", "search", find.ifNeeded(len(o.status.Groups)), "report", out)
}

func outagePage(group string, at time.Time) string {
	return "outage?" + url.Values{"n": {group}, "at": {at.UTC().Format(time.RFC3339Nano)}}.Encode()
}

// outage is the page of clmgr explain outage.
func (c *console) outage(r *http.Request, o *one) (*page, error) {
	ctx, cancel := context.WithTimeout(r.Context(), previewWait)
	defer cancel()
	q := api.OutageQuery{Group: r.URL.Query().Get("n")}
	q.At, _ = time.Parse(time.RFC3339Nano, r.URL.Query().Get("at")) // without one, the newest
	shown := struct {
		Group string
		overview.Account
	}{Group: q.Group}
	if found, err := c.client(o.index).Outage(ctx, q); err != nil {
		shown.Headline = capital(err.Error())
	} else {
		shown.Account = overview.TellOutage(&found, o.location, true)
	}
	for _, s := range shown.Sections {
		for i := range s.Lines {
			s.Lines[i] = o.local(s.Lines[i])
		}
	}
	return o.still("outage of "+q.Group).addAll("outage", shown)
}

// work shows who works on what, and what is ordered for later. With a name, only for that group or node.
func (o *one) work(name string) []table {
	t := table{Heading: "Planned work"}
	works := slices.DeleteFunc(slices.Clone(o.status.Works), func(w api.Work) bool { return name != "" && name != cmp.Or(w.Group, w.Node) })
	for _, text := range overview.Works(works, o.location) {
		t.Rows = append(t.Rows, row{Sign: off, State: text})
	}
	for i := range o.status.Orders {
		x := &o.status.Orders[i]
		if name != "" && !slices.Contains(x.Groups, name) && !slices.Contains(x.Nodes, name) {
			continue
		}
		f := row{Sign: moving, State: overview.Order(x, o.location)}
		if x.Dropped != "" {
			f.Sign, f.Note = warning, "Dropped: "+x.Dropped
		}
		if by := orderOf(o.status, url.Values{"op": {"cancel"}, "n": {fmt.Sprint(x.Number)}}); !x.Begun && o.may(api.Request{Op: x.Op, Groups: x.Groups}) {
			f.Buttons = []button{{by.Title(), by.Page()}}
		}
		t.Rows = append(t.Rows, f)
	}
	return []table{t}
}
