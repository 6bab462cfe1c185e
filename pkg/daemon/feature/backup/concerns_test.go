package backup

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// shows checks the codes of the leader's concerns.
func (r *rig) shows(leader string, want ...string) {
	r.t.Helper()
	synctest.Wait()
	var got, texts []string
	for _, c := range r.Member(leader).Concerns.All(r.Member(leader).View()) {
		got, texts = append(got, c.Code), append(texts, c.Sentence())
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("%s shows %v, want %v: %s", leader, got, want, strings.Join(texts, "; "))
	}
}

func TestFailedBackupIsConcernUntilNextSuccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2", "n3")
		r.with(func() { r.fail["n3"] = "tar is missing" })
		r.Found(definition("n1", "n2", "n3"))
		time.Sleep(time.Minute)
		r.shows("n1")
		r.startRun("n1")
		time.Sleep(5 * time.Minute)
		r.shows("n1", "backup_failed")
		r.Lead("n2")
		r.shows("n2", "backup_failed")
		time.Sleep(3 * time.Hour)
		r.shows("n2", "backup_overdue")
		r.with(func() { clear(r.fail) })
		r.startRun("n2")
		time.Sleep(time.Minute)
		r.shows("n2")
		r.Lead("n1")
		r.shows("n1")
	})
}

func TestUnusableStoreIsConcern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1", "n2")
		r.with(func() { r.fail["n1"] = "permission denied" }) // it cannot even be prepared
		r.Found(definition("n1", "n2"))
		time.Sleep(time.Minute)
		r.shows("n1", "store_unreachable")
		r.with(func() { clear(r.fail) })
		time.Sleep(time.Minute)
		r.shows("n1")
		r.with(func() { r.full = true })
		time.Sleep(probeEvery + time.Minute)
		r.shows("n1", "store_full")
		r.Lead("n2")
		time.Sleep(10 * time.Second)
		r.shows("n2", "store_full")
		r.with(func() { r.full = false })
		time.Sleep(time.Minute)
		r.shows("n2")
	})
}

func TestFailedAfterProgramIsConcern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, "n1")
		r.with(func() { r.broken = "/ha/after" })
		r.Found(definition("n1"))
		time.Sleep(time.Minute)
		r.startRun("n1")
		time.Sleep(time.Minute)
		r.shows("n1", "backup_after_failed")
		b := r.nodes["n1"]
		b.mu.Lock()
		run, good := b.records.of("conf")[0], b.records.Good["conf/n1"]
		b.mu.Unlock()
		if run.State() != "failed" || !strings.Contains(run.Parts[0].Reason, "AFTER") || good.Image != 1 || r.did("n1 take") != 1 {
			t.Errorf("the run must fail, keep its image, and not be repeated: %+v, %+v", run, good)
		}
		r.with(func() { r.broken = "" })
		r.startRun("n1")
		time.Sleep(time.Minute)
		r.shows("n1")
	})
}
