//go:build linux

package e2e

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/pgclient"
)

var siteFaultCount = flag.Int("site-faults", 2*len(siteFaults), "TestSiteFaults: how many faults; each lab gets each kind once")

var siteFaults = []standbyFault{
	{"the primary's room loses its power", func(r *faultRun) { r.crashSite(r.room()); r.writes() }},
	{"the other room loses its power", func(r *faultRun) { r.staysDuring(func() { r.crashSite(otherRoom(r.room())) }) }},
	{"the link between the rooms is cut", func(r *faultRun) { r.cutSite(roomA, roomB); r.linger(10 * time.Second); r.writes() }},
	{"the primary's room is cut off", func(r *faultRun) { r.cutSite(r.room(), ""); r.writes() }},
	{"the other room is cut off", func(r *faultRun) { r.staysDuring(func() { r.cutSite(otherRoom(r.room()), "") }) }},
	{"the witness's place loses its power", func(r *faultRun) { r.staysDuring(func() { r.crashSite(thirdPlace) }) }},
	{"the witness's place is cut off", func(r *faultRun) { r.staysDuring(func() { r.cutSite(thirdPlace, "") }) }},
	{"the primary's room is lost soon after the link", func(r *faultRun) { r.cutSite(roomA, roomB); r.linger(8 * time.Second); r.crashSite(r.room()) }},
	{"all links are cut, one by one", func(r *faultRun) {
		for _, site := range r.shuffled(roomA, roomB, thirdPlace)[:2] {
			r.cutSite(site, "")
			r.linger(10 * time.Second)
		}
	}},
	{"all places lose their power, one by one", func(r *faultRun) {
		for _, site := range r.shuffled(roomA, roomB, thirdPlace) {
			r.crashSite(site)
			r.linger(4 * time.Second)
		}
	}},
}

// PostgreSQL in two rooms, with one or two nodes in each, suffers seeded faults of whole sites. These return in any
// order. There are never two primaries, and no confirmed row is lost.
func TestSiteFaults(t *testing.T) {
	t.Parallel()
	long(t)
	kinds := chosenFaults(t, siteFaults)
	for done, seed := 0, *faultSeed; done < *siteFaultCount; done, seed = done+len(siteFaults), seed+1 {
		nodes := 2 + 2*int(seed%2)
		t.Run(fmt.Sprint("seed=", seed, ",nodes=", nodes), func(t *testing.T) {
			t.Parallel()
			r := beginSiteFaults(t, seed, setup{nodes: nodes, profile: "default"})
			for _, k := range r.dice.Perm(len(siteFaults))[:min(len(siteFaults), *siteFaultCount-done)] {
				f, began := kinds[k%len(kinds)], time.Now()
				r.primary = r.online(group)
				t.Logf("%s: %s, with the primary on %s", began.Format("15:04:05.000"), f.name, r.primary)
				f.inflict(r)
				r.recoverSites()
				r.judgeRows()
				t.Logf("survived %s in %.0f s; writes paused for %.1f s", f.name, time.Since(began).Seconds(),
					pgclient.LongestGap(r.record.Confirmed("outside"), began).Seconds())
			}
			t.Logf("%d rows were confirmed, and none is missing", len(r.record.Confirmed("")))
		})
	}
}

func beginSiteFaults(t *testing.T, seed uint64, s setup) *faultRun {
	s.witness, s.rooms = true, true
	r := &faultRun{standbyLab: beginStandbys(t, "pgsql", s), dice: rand.New(rand.NewPCG(seed, 0)), record: &pgclient.Record{}, clientBoots: map[string]int{}}
	r.sql(pgclient.Table)
	r.startClient(lab.ClientNode, service, "outside")
	r.recoverSites()
	return r
}

// room returns the site in which the primary was when the fault began.
func (r *faultRun) room() string { return r.siteOf(r.primary) }

func (r *faultRun) crashSite(site string) { check(r.t, r.CrashSite(r.ctx(), site)) }

func (r *faultRun) cutSite(site, other string) { check(r.t, r.CutSite(r.ctx(), site, other)) }

// staysDuring requires that the same server still takes the writes once the cluster has found the fault.
func (r *faultRun) staysDuring(fault func()) {
	const started = "select pg_postmaster_start_time()"
	before := r.sql(started)
	fault()
	r.await("a site is down", func() string {
		st, err := r.status(r.primary)
		for i := 0; err == nil && i < len(st.Sites); i++ {
			if st.Sites[i].State == api.Down {
				return ""
			}
		}
		return fmt.Sprint("none is; ", err)
	})
	if r.writes(); r.sql(started) != before {
		r.t.Errorf("the primary on %s was stopped", r.primary)
	}
}

// recoverSites lets the sites return in any order, and waits until the status says that the loss of each is survived.
func (r *faultRun) recoverSites() {
	for _, site := range r.shuffled(roomA, roomB, thirdPlace) {
		check(r.t, r.Heal(r.ctx(), site))
		check(r.t, r.Boot(r.ctx(), site))
		r.linger(2 * time.Second)
	}
	r.whole()
	r.writes()
	r.survivesEachSite()
	r.startLocalClients()
}
