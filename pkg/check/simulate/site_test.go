package simulate

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/test/sim/draw"
)

// Random clusters with sites keep all promises of the others. Besides, what is foretold of the loss of a site comes
// true, and a crash takes no group that waits for an operator to another site.
func TestRandomClustersWithSites(t *testing.T) {
	first, _ := strconv.Atoi(os.Getenv("HOLDFAST_FIRST"))
	worlds, err := strconv.Atoi(os.Getenv("HOLDFAST_WORLDS"))
	if err != nil {
		worlds = map[bool]int{true: 100, false: 600}[testing.Short()]
	}
	foretold := 0
	for seed := first; seed < first+worlds; seed++ {
		r := rand.New(rand.NewPCG(uint64(seed), 5))
		d := draw.WithSites(r, randomCluster(r))
		w, rep := newWorld(d, time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)), &Report{OK: true}
		for i := range 40 {
			do := randomStep(r, d)
			if i == 0 {
				do = "online cluster"
			} else if r.IntN(4) == 0 {
				do = pick(r, "crash ", "join ", "join ") + pick(r, "east", "west")
			}
			a, err := (&parser{def: d}).parse(do)
			if err != nil {
				t.Fatalf("seed %d: %s: %v", seed, do, err)
			}
			s, before, quiet := &StepReport{Step: i + 1, Do: do}, w.s, w.nothingFails()
			w.play(s, a)
			s.Failed = append(s.Failed, properties(w, before, s)...)
			if s.Site != nil && quiet && s.Site.Answer(api.DeathsProven).Is == api.Yes {
				foretold += len(s.Site.Groups)
				s.Failed = append(s.Failed, brokenAtSiteLoss(w, before, s.Site)...)
			}
			if rep.add(s); !rep.OK {
				var b strings.Builder
				_ = rep.Text(&b)
				t.Fatalf("seed %d:\n%s%s\n%s", seed, describe(d), describeSites(d), shrink(b.String(), 60))
			}
		}
	}
	if t.Logf("%d fates were foretold", foretold); foretold < worlds/2 {
		t.Error("hardly any group has lost its site")
	}
}

// nothingFails reports whether the world holds no surprise that a forecast could not know.
func (w *world) nothingFails() bool {
	return len(w.acquireFails)+len(w.releaseFails) == 0 && !slices.ContainsFunc(w.def.NodeNames(), func(n string) bool { return w.machines[n].silent })
}

func brokenAtSiteLoss(w *world, before *state.State, loss *api.SiteLoss) (bad []string) {
	for _, fate := range loss.Groups {
		on := whereIs(w.s, fate.Group, true)
		if !slices.Equal(on, fate.To) && !w.s.Group(fate.Group).Suspended {
			bad = append(bad, fmt.Sprintf("%s was to run on %v (%s), and runs on %v", fate.Group, fate.To, fate.Why, on))
		}
		placed := slices.ContainsFunc(w.def.MovesWith(fate.Group), func(g string) bool { return before.Group(g).Override != nil })
		if len(on) > 0 && w.def.WaitsAtSiteFailure(fate.Group) && w.def.SameSiteSet(fate.Group) == nil && !placed &&
			w.def.SiteOf(on[0]) != w.def.SiteOf(fate.Node) {
			bad = append(bad, fate.Group+" has left its site without a command")
		}
	}
	return bad
}

func describeSites(d *cluster.Definition) (text string) {
	for _, site := range d.SiteNames() {
		text += fmt.Sprintln("site", site, d.NodesIn(site, d.NodeNames()))
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		text += fmt.Sprintln("group", g.Name, g.SitePolicy, g.SiteFailure, d.SameSiteSet(g.Name))
	}
	return text
}
