package backup

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// withImages runs a test on two nodes. n1 leads and has images 3 to 5; the older ones were pruned.
func withImages(t *testing.T, test func(r *rig, d *cluster.Definition)) {
	synctest.Test(t, func(t *testing.T) {
		r, d := newRig(t, "n1", "n2"), definition("n1", "n2")
		d.Backups = []cluster.Backup{{Name: "conf", Files: []string{"/etc"}, Nodes: []string{"n1"}, Keep: 3}}
		r.Found(d)
		for range 5 {
			time.Sleep(time.Minute)
			r.startRun("n1")
		}
		time.Sleep(2 * probeEvery)
		r.shows("n1")
		r.alarms(0)
		test(r, d)
	})
}

func (r *rig) alarms(want int) {
	r.t.Helper()
	synctest.Wait()
	if all := strings.Join(r.events(), "\n"); strings.Count(all, eventDamaged) != want {
		r.t.Errorf("want %d alarms in:\n%s", want, all)
	}
}

func (r *rig) redefine(d *cluster.Definition) {
	r.Commit(&state.Command{SetDefinition: &state.SetDefinition{Definition: d, Base: r.Member("n1").View().DefinitionVersion}})
}

func (r *rig) listImages(node string) {
	r.t.Helper()
	if _, err := r.nodes[node].Images(r.t.Context(), api.Caller{}, api.ImagesQuery{}); err != nil {
		r.t.Fatal(err)
	}
}

func TestListReportsMissingImagesAtOnce(t *testing.T) {
	for want, gone := range map[string][]string{
		"image conf/n1/5 is no longer":              {"conf/n1/5"},
		"at least 1 of the images before conf/n1/5": {"conf/n1/3"},
		"conf/n1/5 and at least 2 before it":        {"conf/n1/3", "conf/n1/4", "conf/n1/5"},
	} {
		withImages(t, func(r *rig, _ *cluster.Definition) {
			r.remove(gone...)
			r.listImages("n2")
			r.shows("n1", "image_missing")
			if got := r.list("n2").Subjects[0].Sentence; !strings.Contains(got, want) {
				r.t.Errorf("%q lacks %q", got, want)
			}
			r.startRun("n1")
			time.Sleep(time.Minute)
			r.shows("n1")
			time.Sleep(2 * probeEvery)
			r.shows("n1")
			r.alarms(1)
		})
	}
}

func TestEmptiedStoreIsNoticedInBackground(t *testing.T) {
	withImages(t, func(r *rig, _ *cluster.Definition) {
		var images []catalog.Image
		r.with(func() { images, r.images = r.images, nil })
		time.Sleep(probeEvery + time.Minute)
		r.shows("n1", "image_missing")
		r.Lead("n2")
		r.with(func() { r.silent = "n3 is down" })
		time.Sleep(2 * probeEvery)
		r.shows("n2", "image_missing")
		r.with(func() { r.images, r.silent = images, "" }) // the right disk is mounted again
		time.Sleep(probeEvery + time.Minute)
		r.shows("n2")
		r.alarms(1)
	})
}

func TestListReportsEmptyMountPointAtOnce(t *testing.T) {
	withImages(t, func(r *rig, _ *cluster.Definition) {
		r.with(func() { r.fail["n1"], r.fail["n2"] = catalog.ErrNoStore.Error(), catalog.ErrNoStore.Error() })
		r.listImages("n2")
		r.shows("n1", "store_unreachable")
		r.alarms(0)
	})
}

func TestExpectedAbsenceIsNotReportedAsLoss(t *testing.T) {
	for name, happen := range map[string]func(*rig, *cluster.Definition){
		"a keeper does not answer": func(r *rig, _ *cluster.Definition) {
			r.with(func() { r.images, r.silent = nil, "n3 is down" })
		},
		"the records cannot be read": func(r *rig, _ *cluster.Definition) {
			r.with(func() {
				for i := range r.images {
					r.images[i].State = rules.Unknown
				}
			})
		},
		"the leader looks during a slow deletion": func(r *rig, _ *cluster.Definition) {
			r.with(func() { r.slow = 2 * probeEvery })
			for _, image := range []string{"conf/n1/5", "conf/n1/3", "conf/n1/4"} {
				if _, err := r.nodes["n2"].ChangeImage(r.t.Context(), api.Caller{}, api.ChangeImage{Do: api.ImageDelete, Image: image}); err != nil {
					r.t.Fatal(err)
				}
			}
		},
		"a long backup makes room": func(r *rig, _ *cluster.Definition) {
			r.with(func() { r.takes = 2 * probeEvery })
			r.startRun("n1")
			r.remove("conf/n1/3")
		},
		"another job prunes after KEEP was lowered": func(r *rig, d *cluster.Definition) {
			d.Backups[0].Keep = 1
			r.redefine(d)
			r.remove("conf/n1/3", "conf/n1/4")
		},
		"the job gets another store": func(r *rig, d *cluster.Definition) {
			d.Stores[0].Directory = "/new"
			r.redefine(d)
			r.with(func() { r.images = nil })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withImages(t, func(r *rig, d *cluster.Definition) {
				happen(r, d)
				r.listImages("n2")
				time.Sleep(4 * probeEvery)
				r.shows("n1")
				r.alarms(0)
			})
		})
	}
}

// withKeepers is withImages for a store on both nodes' own disks.
func withKeepers(t *testing.T, test func(r *rig, d *cluster.Definition)) {
	withImages(t, func(r *rig, d *cluster.Definition) {
		d.Stores[0].Nodes = []string{"n1", "n2"}
		r.redefine(d)
		r.startRun("n1")
		time.Sleep(2 * probeEvery)
		r.shows("n1")
		test(r, d)
	})
}

func TestKeeperWithoutDiskIsReported(t *testing.T) {
	withKeepers(t, func(r *rig, _ *cluster.Definition) {
		r.with(func() { r.silent = "n2: /vault is on the root file system" })
		time.Sleep(probeEvery + 2*probeFailing)
		r.shows("n1", "store_unreachable")
		r.with(func() { r.silent = "" })
		time.Sleep(2 * probeFailing)
		r.shows("n1")
	})
}

func TestLostCopyIsReported(t *testing.T) {
	subject := catalog.Subject{Job: "conf", Of: "n1"}
	whole := catalog.Image{Subject: subject, Number: 5, State: rules.Good, SHA256: "digest"}
	gone := catalog.Image{About: whole.About, Number: 5, State: rules.Damaged}
	w, h := &storeWatch{b: &Backups{records: &records{}}}, holding{good: good{Image: 5, Kept: 1}, keep: 1, copies: 2}
	for name, c := range map[string]struct {
		images []catalog.Image
		want   loss
	}{
		"both are there":      {[]catalog.Image{whole, whole}, loss{}},
		"one is gone":         {[]catalog.Image{whole}, loss{Copies: 1}},
		"one has no archive":  {[]catalog.Image{whole, gone}, loss{Copies: 1}},
		"none has an archive": {[]catalog.Image{gone, gone}, loss{Newest: true}},
	} {
		if got := w.lossOf(subject, h, c.images); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
