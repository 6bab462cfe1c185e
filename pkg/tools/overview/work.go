package overview

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
)

const withZone = "2006-01-02 15:04 MST"

// work shows who works on what, and what is ordered for later.
func (s Screen) work(st *api.Status) (out []health.Line) {
	// One command for many groups makes one line.
	alike := func(a, b api.Work) bool {
		return a.Kind == b.Kind && a.By == b.By && a.Until.Equal(b.Until) && (a.Kind != "moved" || a.Node == b.Node) && a.Since.Sub(b.Since).Abs() < time.Minute
	}
	works := slices.Clone(st.Works)
	for shown := 0; len(works) > 0; shown++ {
		if shown == mostEntries && !s.All {
			out = append(out, s.labelled("Work:", fmt.Sprintf("%d more; see clmgr status -v", len(works)))...)
			break
		}
		w := works[0]
		var names []string
		works = slices.DeleteFunc(works, func(x api.Work) bool {
			if alike(w, x) {
				names = append(names, cmp.Or(x.Group, x.Node))
			}
			return alike(w, x)
		})
		text := health.Some(names) + " " + w.Kind
		if w.Group != "" && w.Node != "" {
			text += " to " + w.Node
		}
		if text += " since " + w.Since.In(s.Place).Format(withZone); !w.Until.IsZero() {
			text += ", until " + w.Until.In(s.Place).Format(withZone)
		}
		out = append(out, s.labelled("Work:", text+", by "+w.By)...)
	}
	waiting := slices.DeleteFunc(slices.Clone(st.Orders), func(o api.Order) bool { return o.Dropped != "" }) // those are problems
	for i, o := range waiting {
		if i == mostEntries && !s.All {
			return append(out, s.labelled("Later:", fmt.Sprintf("%d more; see clmgr query order", len(waiting)-i))...)
		}
		out = append(out, s.labelled("Later:", fmt.Sprintf("%s: %s (order %d), by %s", o.Due.In(s.Place).Format(withZone), o.What, o.Number, o.By))...)
	}
	return out
}
