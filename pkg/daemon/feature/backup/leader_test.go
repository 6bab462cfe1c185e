package backup

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// seed gives a node the records that the members have saved.
func (r *rig) seed(name string, kept *records) {
	r.t.Helper()
	kept.Cluster = "c"
	raw, err := json.Marshal(kept)
	if err == nil {
		err = r.nodes[name].Merge(raw)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) order(node string, f func(*Backups) (api.Reply, error)) api.Reply {
	r.t.Helper()
	reply, err := f(r.nodes[node])
	if err != nil {
		r.t.Fatal(err)
	}
	return reply
}

func (r *rig) startRun(node string) api.Reply {
	return r.order(node, func(b *Backups) (api.Reply, error) {
		return b.StartRun(r.t.Context(), api.Caller{}, api.Request{Backup: "conf"})
	})
}

func (r *rig) stopRun(node string) api.Reply {
	return r.order(node, func(b *Backups) (api.Reply, error) {
		return b.StopRun(r.t.Context(), api.Caller{}, api.Request{Backup: "conf"})
	})
}

// A leader that takes over just after an operator has stopped a run does not resume the run.
func TestNewLeaderDoesNotResumeStoppedRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.with(func() { r.takes = 10 * time.Minute })
		r.Found(definition("n1", "n2", "n3"))
		time.Sleep(10 * time.Second)
		r.startRun("n1")
		time.Sleep(5 * time.Second)
		r.stopRun("n1")
		r.Lead("n2")
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := r.states("n3"); got != "n1 stopped, n2 stopped, n3 stopped" {
			t.Error(got)
		}
		if e := r.events(); len(e) != 1 || !strings.HasPrefix(e[0], "backup_failed") || !strings.Contains(e[0], "an operator has stopped it") {
			t.Errorf("%q", e)
		}
	})
}

// A new leader does not start a second run while it is still unaware of its predecessor's runs.
func TestNewLeaderGathersBeforeStartingRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.with(func() { r.takes = 10 * time.Minute })
		r.Found(definition("n1", "n2"))
		time.Sleep(10 * time.Second)
		first := r.startRun("n1")
		time.Sleep(5 * time.Second)
		r.nodes["n2"].mu.Lock()
		r.nodes["n2"].records = newRecords("c") // it has missed everything
		r.nodes["n2"].mu.Unlock()
		r.Lead("n2")
		if reply := r.startRun("n2"); !reply.Already || reply.Run != first.Run {
			t.Errorf("%+v, not %s", reply, first.Run)
		}
	})
}

// A job that is deleted while it runs stops on all nodes.
func TestDeletingJobStopsItsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.with(func() { r.takes = 5 * time.Hour })
		d := definition("n1", "n2")
		r.Found(d)
		time.Sleep(10 * time.Second)
		r.startRun("n1")
		time.Sleep(5 * time.Second)
		d = d.Clone()
		d.Backups, d.Stores = nil, nil
		r.Commit(&state.Command{SetDefinition: &state.SetDefinition{Definition: d, Base: r.Member("n1").View().DefinitionVersion}})
		time.Sleep(time.Minute)
		synctest.Wait()
		for name, b := range r.nodes {
			b.tries.mu.Lock()
			if x := b.tries.list[0]; x.State != rules.Stopped {
				t.Errorf("%s: %+v", name, x.Part)
			}
			b.tries.mu.Unlock()
		}
	})
}

// A leader whose clock was days ahead has run the job for a future time. Once the clock is corrected, the job runs once
// at each planned time, and no node mistakes the old result for the new one.
func TestScheduleRecoversFromClockSetAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		future := time.Now().UTC().Truncate(time.Hour).Add(50 * time.Hour)
		run := rules.NewRun("conf", future, []string{"n1"}, future)
		done := rules.Part{Of: "n1", Try: 1, State: rules.Success, Node: "n1", Begun: future, Ended: future}
		run.Note(done)
		r.nodes["n1"].tries.mu.Lock()
		r.nodes["n1"].tries.list = []*try{{Part: done, Key: run.ID + " n1 1", Job: "conf", Planned: future}}
		r.nodes["n1"].tries.mu.Unlock()
		r.seed("n1", &records{Runs: map[string]rules.Run{run.ID: run}, Told: map[string]bool{run.ID: true}, Since: map[string]beginning{"conf": {"0 * * * *", future}},
			Good: map[string]good{"conf/n1": {At: future, Planned: future, Ended: future, Node: "n1"}}})
		r.Found(definition("n1"))
		time.Sleep(2*time.Hour + 30*time.Minute)
		synctest.Wait()
		if n := r.did("n1 take"); n < 2 || n > 3 {
			t.Errorf("%d backups in two and a half hours", n)
		}
		time.Sleep(50 * time.Hour)
		synctest.Wait()
		if n := r.did("n1 take"); n < 52 || n > 53 {
			t.Errorf("%d backups in 52 hours and a half", n)
		}
		if e := r.events(); strings.Contains(strings.Join(e, "\n"), "backup_overdue") {
			t.Errorf("%q", e)
		}
	})
}

// A member that still remembers a cleared alarm does not suppress the next one.
func TestOverdueAlarmIsRaisedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		now := time.Now().UTC()
		r.with(func() { r.fail["n1"] = "the share is gone" })
		r.seed("n1", &records{Overdue: map[string]time.Time{"conf/n1": now.Add(-48 * time.Hour)}, Since: map[string]beginning{"conf": {"0 * * * *", now.Add(-72 * time.Hour)}},
			Good: map[string]good{"conf/n1": {At: now, Planned: now.Add(-5 * time.Hour), Ended: now.Add(-5 * time.Hour), Node: "n1"}}})
		r.Found(definition("n1"))
		time.Sleep(5 * time.Hour)
		synctest.Wait()
		if n := strings.Count(strings.Join(r.events(), "\n"), "backup_overdue"); n != 1 {
			t.Errorf("%d alarms: %q", n, r.events())
		}
	})
}

// When an administrator deletes the newest image, and then the last one, through a follower, all nodes know which
// images remain.
func TestDeletedImagesDoNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.Found(definition("n1", "n2", "n3"))
		time.Sleep(10 * time.Second)
		r.startRun("n1")
		time.Sleep(time.Minute)
		about := catalog.About{Job: "conf", Of: "n1", Node: "n1", Begun: time.Now().Add(-24 * time.Hour)}
		r.with(func() {
			r.images = []catalog.Image{{About: about, Number: 4, State: rules.Good, Written: time.Now().Add(-23 * time.Hour), Sum: catalog.Sum{Size: 77}}}
		})
		remove := func(image string) {
			if _, err := r.nodes["n2"].ChangeImage(t.Context(), api.Caller{}, api.ChangeImage{Image: image, Do: api.ImageDelete}); err != nil {
				t.Fatal(err)
			}
		}
		remove("conf/n1/5")
		r.Lead("n3")
		time.Sleep(10 * time.Second)
		if s := r.list("n1").Subjects[0]; s.Image != 4 || s.Size != 77 || s.Kept != 1 || s.Last == nil || time.Since(*s.Last) < 20*time.Hour || !s.Overdue {
			t.Errorf("%+v", s)
		}
		r.with(func() { r.images = nil })
		remove("conf/n1/4")
		if s := r.list("n1").Subjects[0]; s.Image != 0 || s.Last != nil || s.Kept != 0 {
			t.Errorf("%+v", s)
		}
		if _, why := r.nodes["n3"].Fresh("n1"); why != "" {
			t.Errorf("a backup of files covers the node: %s", why)
		}
	})
}

// An image that has not been read for a month is verified again. If it has changed, it no longer counts and an alarm is
// raised.
func TestOldImagesAreVerifiedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.Found(definition("n1"))
		image := func(number uint64, days int) catalog.Image {
			then := time.Now().Add(-time.Duration(days) * 24 * time.Hour)
			return catalog.Image{Job: "conf", Of: "n1", Node: "n1", Begun: then, Number: number, State: rules.Good, Written: then, Checked: then}
		}
		r.with(func() { r.images = []catalog.Image{image(1, 31), image(2, 40), image(3, 1)} })
		r.with(func() { r.rotten = "conf/n1/2" })
		time.Sleep(3*time.Hour + time.Minute)
		synctest.Wait()
		if r.did("check conf/n1/2") != 1 || r.did("check conf/n1/1") != 1 || r.did("check conf/n1/3") != 0 {
			t.Errorf("%q", r.done)
		}
		if e := strings.Join(r.events(), "\n"); strings.Count(e, "image_damaged: image conf/n1/2 is damaged") != 1 {
			t.Error(e)
		}
	})
}

// A cluster's first definition gets the same checks as later ones.
func TestFirstDefinitionIsChecked(t *testing.T) {
	r := &rig{t: t}
	dir := t.TempDir()
	needs := Needs{Runner: runner{r, "n1", "/"}, StateDir: dir, RunDir: dir}
	d := definition("n1", "n2")
	d.Stores[0].Directory = "/var"
	err := FitsAlone(t.Context(), needs, "n1", d, "c.yaml")
	var e *api.Error
	if !errors.As(err, &e) || len(e.Faults) != 2 || e.Faults[0].Key != "backups[0].after" || !strings.Contains(e.Faults[1].Message, "the file system of the state") || e.Faults[1].File != "c.yaml" {
		t.Errorf("%+v", err)
	}
	d.Stores, d.Backups = nil, nil
	if err := FitsAlone(t.Context(), needs, "n1", d, ""); err != nil {
		t.Error(err)
	}
}

// A store whose share is mounted late is prepared as soon as the share appears.
func TestStoreIsPreparedOnceMounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.with(func() { r.fail["n1"] = "/backup does not exist" })
		r.Found(definition("n1"))
		time.Sleep(time.Minute)
		r.mu.Lock()
		delete(r.fail, "n1")
		r.mu.Unlock()
		time.Sleep(time.Minute)
		synctest.Wait()
		b := r.nodes["n1"]
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.records.Stores["s"] != "/backup" {
			t.Errorf("%+v", b.records.Stores)
		}
	})
}

// A restarted daemon resumes the application before it reports the failure. The next try starts at once, so otherwise
// the application would be paused already, or be resumed in the middle of its backup.
func TestAfterProgramRunsBeforeNextTry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.with(func() { r.slow = 30 * time.Second })
		synctest.Wait() // the first daemon has saved its empty state
		kept := `[{"of":"n1","try":1,"state":"running","key":"conf@x n1 1","job":"conf","after_program":"/ha/after"}]`
		if err := os.WriteFile(filepath.Join(r.dirs["n1"], "backup-tries.json"), []byte(kept), 0o600); err != nil {
			t.Fatal(err)
		}
		r.start("n1")
		ask := func() rules.State {
			n, err := r.nodes["n1"].serveTry(t.Context(), "n1", question{Run: "conf@x", Job: "conf", Part: rules.Part{Of: "n1", Try: 1, State: rules.Running}})
			if err != nil {
				t.Fatal(err)
			}
			return n.State
		}
		time.Sleep(10 * time.Second)
		if s := ask(); s != rules.Running {
			t.Errorf("reported as %s while the program after it runs", s)
		}
		time.Sleep(time.Minute)
		if s := ask(); s != rules.Failed {
			t.Errorf("reported as %s", s)
		}
	})
}
