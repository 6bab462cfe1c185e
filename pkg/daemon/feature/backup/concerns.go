package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Sources of concerns. They are separate because a new leader knows the runs at once, but must first check the stores.
const (
	sourceBackups = "backups"
	sourceStores  = "stores"
	sourceAfter   = "backup programs" // per node
)

// raise raises concerns for subjects whose last backup failed, or that have no recent backup. Both cases have their own
// events.
func (b *Backups) raise(d *cluster.Definition, now time.Time) {
	b.raiseAfter(d)
	b.mu.Lock()
	defer b.mu.Unlock()
	var list []concern.Concern
	for i := range d.Backups {
		j := &d.Backups[i]
		runs := b.records.of(j.Name)
		for _, of := range subjects(d, j) {
			c := problem.BackupFailed.About(j.Name).With("subject", of)
			good := b.records.Good[j.Name+"/"+of]
			failure := lastFailure(runs, of, good)
			switch _, overdue := b.overdue(j, of, now); {
			case overdue:
				why := "there is no good one yet"
				if !good.Ended.IsZero() {
					why = "the newest good one is of " + moment(good.Ended)
				}
				if failure != "" {
					why += ", and the last try failed: " + failure
				}
				c = c.OfKind(problem.BackupOverdue).Because(why)
			case failure != "":
				c = c.Because(failure)
			case good.Lost != loss{}:
				c = c.OfKind(problem.ImageMissing).Because(good.Lost.sentence(j.Name+"/"+of, good.Image))
			case good.Damaged != 0:
				c = c.OfKind(problem.NewestImageDamaged).With("number", fmt.Sprint(good.Damaged))
			default:
				continue
			}
			list = append(list, concern.Of(c))
		}
	}
	b.Concerns.RaiseForCluster(sourceBackups, list)
}

// raiseAfter raises concerns for jobs whose post-backup program failed on this node. The image may be good, but that
// program resumes the application.
func (b *Backups) raiseAfter(d *cluster.Definition) {
	newest := map[string]try{} // by JOB/OF
	b.tries.mu.Lock()
	for _, x := range b.tries.list {
		if x.After == "" {
			newest[x.Job+"/"+x.Of] = *x
		}
	}
	b.tries.mu.Unlock()
	b.mu.Lock()
	defer b.mu.Unlock()
	var list []concern.Concern
	for key, x := range newest {
		j := d.Backup(x.Job)
		if x.AfterFailed == "" || j == nil || j.After == "" || b.records.Good[key].Planned.After(x.Planned) {
			continue
		}
		list = append(list, concern.Of(problem.BackupAfterFailed.About(x.Job).On(b.Name()).Because(x.AfterFailed)))
	}
	b.Concerns.Raise(sourceAfter, list)
}

// lastFailure returns the reason why a subject's latest finished backup failed, or "" if it did not fail. A backup that
// an operator stopped counts as neither success nor failure.
func lastFailure(runs []rules.Run, of string, newest good) string {
	for _, r := range slices.Backward(runs) {
		i := slices.IndexFunc(r.Parts, func(p rules.Part) bool { return p.Of == of })
		switch {
		case !newest.Ended.IsZero() && !r.Planned.After(newest.Planned):
			return ""
		case i < 0 || !r.Parts[i].Done() || r.Parts[i].State == rules.Stopped:
		case r.Parts[i].State == rules.Success:
			return ""
		default:
			return r.Parts[i].Reason
		}
	}
	return ""
}

// How often the leader checks the stores. Healthy stores are checked rarely, because each check needs a login or a
// mount.
const (
	probeEvery   = 5 * time.Minute
	probeFailing = 30 * time.Second
	probeLimit   = 3 * time.Minute
)

// A storeWatch monitors the stores from the leader. Its fields are guarded by Backups.mu.
type storeWatch struct {
	b             *Backups
	busy          bool
	failing       bool
	at            time.Time // if zero, check at once
	term, version uint64
	awaited       chan struct{} // closed after the next check; nil if nobody waits
	unread        []string      // stores whose last listing missed a keeper that is up
}

// reconcile starts a check of all stores if one is due. Without it, only the next backup would notice a full, emptied
// or missing store, and the store would appear broken until the backup after that.
func (w *storeWatch) reconcile(ctx context.Context, term, version uint64, d *cluster.Definition, now time.Time) {
	b := w.b
	b.mu.Lock()
	defer b.mu.Unlock()
	pause := probeEvery
	if w.failing {
		pause = probeFailing
	}
	if w.busy || w.term == term && w.version == version && !now.Before(w.at) && now.Sub(w.at) < pause {
		return
	}
	w.busy, w.at, w.term, w.version = true, now, term, version
	awaited, unreadBefore := w.awaited, w.unread
	w.awaited = nil
	b.Go(func(context.Context) {
		list, unread := w.checkAll(ctx, d, unreadBefore)
		b.mu.Lock()
		defer b.mu.Unlock()
		w.busy, w.failing, w.unread = false, len(list)+len(unread) > 0, unread
		if ctx.Err() == nil {
			b.Concerns.RaiseForCluster(sourceStores, list)
		}
		if awaited != nil {
			close(awaited)
		}
		if w.awaited != nil {
			b.Wake()
		}
	})
}

// checkAll checks each store. A member store works as long as one keeper does, so failures of the others show only in
// its listing. A keeper that is up but does not answer is reported only on the second consecutive check, because on the
// first it may have just crashed.
func (w *storeWatch) checkAll(ctx context.Context, d *cluster.Definition, unreadBefore []string) (list []concern.Concern, unread []string) {
	down := func(node string) bool { return !w.b.View().Node(node).Alive() }
	for i := range d.Stores {
		s := &d.Stores[i]
		found := w.probe(ctx, d, s)
		list = append(list, found...)
		why := w.count(ctx, d, s)
		if why == "" || len(found) > 0 || len(s.Nodes) == 0 || slices.ContainsFunc(s.Nodes, down) {
			continue
		}
		if unread = append(unread, s.Name); slices.Contains(unreadBefore, s.Name) {
			list = append(list, concern.Of(problem.StorePartUnreachable.About(s.Name).Because(short(why))))
		}
	}
	return list, unread
}

// probe finds out whether the store answers, and has room for the next image of each subject.
func (w *storeWatch) probe(ctx context.Context, d *cluster.Definition, s *cluster.Store) []concern.Concern {
	b := w.b
	o := order{Do: "room", State: b.needs.StateDir, Address: b.Address(s)}
	for _, x := range sharesOf(d, s) {
		o.Subjects = append(o.Subjects, x.Subject)
	}
	b.mu.Lock()
	err := b.unprepared[s.Name] // the root cause; the process would only report "not a store"
	b.mu.Unlock()
	var r report
	if err == nil {
		r, err = b.once(ctx, o, probeLimit)
	}
	switch {
	case err == nil:
		return nil
	case r.Full: // the error includes the free space, which keeps changing
		return concern.Only(problem.StoreFull.About(s.Name).With("place", s.Where()))
	}
	return concern.Only(problem.StoreUnreachable.About(s.Name).On(b.Name()).Because(short(err.Error())))
}
