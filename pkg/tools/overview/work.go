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

// Works says who works on what. One command for many groups makes one sentence.
func Works(list []api.Work, place *time.Location) (out []string) {
	alike := func(a, b api.Work) bool {
		return a.Kind == b.Kind && a.By == b.By && a.Until.Equal(b.Until) && (a.Kind != "moved" || a.Node == b.Node) && a.Since.Sub(b.Since).Abs() < time.Minute
	}
	for works := slices.Clone(list); len(works) > 0; {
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
		if text += " since " + w.Since.In(place).Format(withZone); !w.Until.IsZero() {
			text += ", until " + w.Until.In(place).Format(withZone)
		}
		out = append(out, text+", by "+w.By)
	}
	return out
}

// Order says when an order is due, and what it does.
func Order(o *api.Order, place *time.Location) string {
	return fmt.Sprintf("%s: %s (order %d), by %s", o.Due.In(place).Format(withZone), o.What, o.Number, o.By)
}

// work shows who works on what, and what is ordered for later.
func (s Screen) work(st *api.Status) []health.Line {
	var orders []string
	for i := range st.Orders {
		if o := &st.Orders[i]; o.Dropped == "" { // the others are problems
			orders = append(orders, Order(o, s.Place))
		}
	}
	return append(s.few("Work:", Works(st.Works, s.Place), "clmgr status -v"), s.few("Later:", orders, "clmgr query order")...)
}

func (s Screen) few(label string, texts []string, forAll string) (out []health.Line) {
	for i, text := range texts {
		if i == mostEntries && !s.All {
			return append(out, s.labelled(label, fmt.Sprintf("%d more; see %s", len(texts)-i, forAll))...)
		}
		out = append(out, s.labelled(label, text)...)
	}
	return out
}
