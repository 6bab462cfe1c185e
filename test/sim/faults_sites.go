package sim

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// siteFaultNames are drawn only in clusters with sites.
var siteFaultNames = []string{"a site loses its power", "a site is cut off", "two sites are cut apart"}

func siteFaults() []fault {
	return []fault{
		{siteFaultNames[0], 0, func(w *world) bool {
			lost := w.someSite()
			for _, n := range lost {
				n.offUntil = w.now + w.longer() // so they return in any order
				crash(n)
			}
			return len(lost) > 0
		}},
		{siteFaultNames[1], 0, func(w *world) bool {
			site := w.someSite()
			w.sever(site, slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return slices.Contains(site, n) }), true, w.longer())
			return len(site) > 0
		}},
		{siteFaultNames[2], 0, func(w *world) bool {
			a, b := w.someSite(), w.someSite()
			if len(a) == 0 || len(b) == 0 || a[0] == b[0] {
				return false
			}
			w.sever(a, b, true, w.longer())
			return true
		}},
	}
}

func (w *world) someSite() []*node {
	site := draw.Pick(w.fr, w.def0.SiteNames()...)
	return slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return w.def0.SiteOf(n.name) != site })
}

// distance is what the way between two sites adds to a message.
func (w *world) distance(a, b *node) time.Duration {
	if w.def0.SiteOf(a.name) == w.def0.SiteOf(b.name) {
		return 0
	}
	return 10 * time.Millisecond
}
