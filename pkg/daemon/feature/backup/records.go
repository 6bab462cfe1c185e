package backup

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// records is the content of the ledger: the cluster's knowledge of its backups. Copies can be merged in any order, so
// the next leader loses nothing.
type records struct {
	Cluster string               `json:"cluster"` // cluster ID; other clusters' records are ignored
	Runs    map[string]rules.Run `json:"runs,omitempty"`
	Good    map[string]good      `json:"good,omitempty"`    // the newest good image, by JOB/OF
	Since   map[string]beginning `json:"since,omitempty"`   // by job
	Told    map[string]bool      `json:"told,omitempty"`    // runs whose end is in the history
	Overdue map[string]time.Time `json:"overdue,omitempty"` // JOB/OF -> missed deadline that was reported
	Stores  map[string]string    `json:"stores,omitempty"`  // stores that are ready, with their directories

	Deletions map[string]deletion `json:"deletions,omitempty"` // by deletion ID
}

// good describes the newest good image of a subject. If Ended is zero, an administrator has deleted all of them.
type good struct {
	At      time.Time `json:"at"`      // when this was determined; the newest answer wins
	Planned time.Time `json:"planned"` // of the run
	Ended   time.Time `json:"ended"`
	Node    string    `json:"node"`
	Image   uint64    `json:"image,omitempty"`
	Size    int64     `json:"size,omitempty"`
	Kept    int       `json:"kept,omitempty"`
	Damaged uint64    `json:"damaged,omitempty"` // a newer image, which was found damaged
	Lost    loss      `json:"lost,omitzero"`     // images missing at the last listing
}

// beginning records when a job got its schedule. Runs planned before then are not made up.
type beginning struct {
	At    string    `json:"at"`
	Since time.Time `json:"since"`
}

// runsKept is how many finished runs of a job are remembered.
const runsKept = 5

func newRecords(cluster string) *records {
	b := &records{Cluster: cluster}
	b.fill()
	return b
}

// fill creates the maps that decoding left nil.
func (rec *records) fill() {
	ensure(&rec.Runs)
	ensure(&rec.Good)
	ensure(&rec.Since)
	ensure(&rec.Told)
	ensure(&rec.Overdue)
	ensure(&rec.Stores)
	ensure(&rec.Deletions)
}

func ensure[V any](m *map[string]V) {
	if *m == nil {
		*m = map[string]V{}
	}
}

// mend corrects timestamps from a clock that was days ahead. Otherwise no job would be due, and no result would count,
// until that time arrived.
func (rec *records) mend(now time.Time) {
	future := func(t time.Time) bool { return t.After(now.Add(rules.ClockError)) }
	for id, r := range rec.Runs {
		if r.Done() && future(r.Planned) {
			delete(rec.Runs, id)
		}
	}
	for key, g := range rec.Good {
		for _, t := range []*time.Time{&g.At, &g.Planned, &g.Ended} {
			if future(*t) {
				*t = now
			}
		}
		rec.Good[key] = g
	}
	for job, s := range rec.Since {
		if future(s.Since) {
			rec.Since[job] = beginning{s.At, now}
		}
	}
}

// mend drops tries for a planned time in the future, which a leader with a wrong clock may have requested. Otherwise
// the real try for that time would get the old answer.
func (t *tries) mend(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.list = slices.DeleteFunc(t.list, func(x *try) bool {
		return x.State != rules.Running && x.After == "" && x.Planned.After(now.Add(rules.ClockError))
	})
}

// merge merges in another copy, and reports whether anything changed.
func (rec *records) merge(o *records) bool {
	if o == nil || o.Cluster != rec.Cluster {
		return false
	}
	changed := false
	for id, run := range o.Runs {
		mine, known := rec.Runs[id]
		if !known {
			mine = run
		}
		if !known || mine.Merge(run) {
			rec.Runs[id], changed = mine, true
		}
	}
	for key, g := range o.Good {
		if g.At.After(rec.Good[key].At) {
			rec.Good[key], changed = g, true
		}
	}
	for job, s := range o.Since {
		if s.Since.After(rec.Since[job].Since) {
			rec.Since[job], changed = s, true
		}
	}
	for id := range o.Told {
		changed = changed || !rec.Told[id]
		rec.Told[id] = true
	}
	for key, limit := range o.Overdue {
		if limit.After(rec.Overdue[key]) {
			rec.Overdue[key], changed = limit, true
		}
	}
	for name, dir := range o.Stores {
		changed = changed || rec.Stores[name] != dir
		rec.Stores[name] = dir
	}
	for id, x := range o.Deletions {
		if mine, known := rec.Deletions[id]; !known || x.Over && !mine.Over {
			rec.Deletions[id], changed = x, true
		}
	}
	return changed
}

// lastGood returns the planned time of the newest good backup, or else the time when the job got its schedule.
func (rec *records) lastGood(j *cluster.Backup, of string) time.Time {
	if g := rec.Good[j.Name+"/"+of]; !g.Ended.IsZero() {
		return g.Planned
	}
	return rec.Since[j.Name].Since
}

// of lists the runs of a job, oldest first.
func (rec *records) of(job string) []rules.Run {
	var out []rules.Run
	for _, r := range rec.Runs {
		if r.Job == job {
			out = append(out, r)
		}
	}
	slices.SortFunc(out, func(x, y rules.Run) int {
		if c := x.Planned.Compare(y.Planned); c != 0 {
			return c
		}
		return strings.Compare(x.ID, y.ID)
	})
	return out
}

// active returns the job's unfinished run, or nil if there is none.
func (rec *records) active(job string) *rules.Run {
	for _, r := range rec.of(job) {
		if !r.Done() {
			return &r
		}
	}
	return nil
}

// forget drops old runs, and the records of deleted jobs once their runs have ended. Images stay in the stores.
func (rec *records) forget(jobs []string) {
	for _, job := range jobs {
		ended := slices.DeleteFunc(rec.of(job), func(r rules.Run) bool { return !r.Done() || !rec.Told[r.ID] })
		for _, r := range ended[:max(0, len(ended)-runsKept)] {
			delete(rec.Runs, r.ID)
		}
	}
	maps.DeleteFunc(rec.Runs, func(id string, r rules.Run) bool { return !slices.Contains(jobs, r.Job) && r.Done() && rec.Told[id] })
	maps.DeleteFunc(rec.Told, func(id string, _ bool) bool { _, known := rec.Runs[id]; return !known })
	maps.DeleteFunc(rec.Since, func(job string, _ beginning) bool { return !slices.Contains(jobs, job) })
	gone := func(key string) bool { job, _, _ := strings.Cut(key, "/"); return !slices.Contains(jobs, job) }
	maps.DeleteFunc(rec.Good, func(key string, _ good) bool { return gone(key) })
	maps.DeleteFunc(rec.Overdue, func(key string, _ time.Time) bool { return gone(key) })
}

// forgetDeletions drops deletions that ended long ago, or that a later count includes.
func (rec *records) forgetDeletions(now time.Time) {
	maps.DeleteFunc(rec.Deletions, func(_ string, x deletion) bool {
		g, known := rec.Good[path.Dir(x.Image)]
		late := x.At.Add(time.Hour)
		return now.After(late) && (x.Over || !known || g.Ended.After(late))
	})
}
