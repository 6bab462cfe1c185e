package siteloss

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Holder is a node whose groups can start elsewhere only once its death is proven.
type Holder struct {
	Node    string
	ByTime  time.Duration // after which its silence proves that; 0 if it never does
	ByDisks bool          // taking its disks away would free its groups
	Forced  bool          // a forced configuration has left nothing known of its watchdog
}

// Proof says whether the deaths of the site's holders would be proven without an operator. within is how long that takes
// at most, or 0 if it depends on a device. failed reports the fence devices that do not answer now.
func Proof(d *cluster.Definition, site string, holders []Holder, failed func(device string) bool) (a api.SiteAnswer, within time.Duration) {
	a = api.SiteAnswer{Is: api.Yes, Sentence: "no node there holds a group"}
	byDevice := false
	for _, h := range holders {
		if within = max(within, h.ByTime); h.ByTime > 0 {
			continue
		}
		if own := withoutWatchdog(d, site, h, failed); !byDevice || own.Is.WorseThan(a.Is) {
			a = own
		}
		byDevice = true
	}
	if a.Question = api.DeathsProven; byDevice {
		return a, 0
	}
	if within > 0 {
		a.Sentence = fmt.Sprintf("the leases prove the deaths after %.0f s, without a fence device", math.Ceil(within.Seconds()))
	}
	return a, within
}

// withoutWatchdog answers for a holder whose silence proves nothing.
func withoutWatchdog(d *cluster.Definition, site string, h Holder, failed func(device string) bool) api.SiteAnswer {
	var gone, unplaced []string
	for _, level := range d.FenceLevelsOf(h.Node) {
		at := slices.IndexFunc(level, func(f *cluster.FenceDevice) bool { return f.Site == site || f.NeedsServer() || failed(f.Name) })
		if at >= 0 {
			gone = append(gone, level[at].Name)
		} else if at = slices.IndexFunc(level, func(f *cluster.FenceDevice) bool { return f.Site == "" }); at >= 0 {
			unplaced = append(unplaced, level[at].Name)
		} else {
			return api.SiteAnswer{Is: api.Yes, Sentence: "fence device " + level[0].Name + " in site " + level[0].Site + " can say that " + h.Node + " is off"}
		}
	}
	if h.Forced { // that has a warning of its own
		return api.SiteAnswer{Is: api.No, Sentence: "the death of " + h.Node + " could not be proven yet after the forced configuration",
			Advice: "To see what it needs", Command: "clmgr status"}
	}
	if len(unplaced) > 0 {
		return api.SiteAnswer{Is: api.Uncertain, Severity: api.SeverityWarning, Advice: "Say where the device stands",
			Sentence: "only fence device " + unplaced[0] + " could prove the death of " + h.Node + ", and its site is not set",
			Command:  "clmgr modify fence_device " + unplaced[0] + " SITE=NAME"}
	}
	a := api.SiteAnswer{Is: api.No, Severity: api.SeverityWarning, Sentence: "the death of " + h.Node + " could not be proven: it has no watchdog",
		Advice: "Give it a watchdog, or a fence device that outlives the site. Until then its groups wait after such a loss for clmgr confirm node_down " +
			h.Node + ". To see what it has", Command: "clmgr verify cluster"}
	if len(gone) > 0 {
		a.Sentence += ", and " + phrase.Plural(len(gone), "fence device ", "fence devices ") + phrase.And(gone) + " would not answer"
	}
	if h.ByDisks && len(d.Site(site).MirrorPools) == 0 { // half a mirror is never taken
		a.Is, a.Severity = api.Uncertain, api.SeverityInfo
		a.Sentence = "the groups of " + h.Node + " move only if all their disks can be taken, so not if one stands in the site"
		a.Advice, a.Command = "If mirror pools stand there, say so", "clmgr modify site "+site+" MIRROR_POOLS=NAME"
	}
	return a
}
