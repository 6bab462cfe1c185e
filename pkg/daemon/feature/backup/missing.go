package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Images can disappear from a store without the cluster's knowledge. The records list each subject's images as of its
// last backup, and the leader compares them with the store. Other members only ask the leader to check, because their
// records may be out of date.

// rpcWatch asks the leader to check the stores now.
const rpcWatch = "backup-watch"

// A loss describes which of a subject's images are missing from a store.
type loss struct {
	Newest bool `json:"newest,omitempty"` // the newest good image
	Older  int  `json:"older,omitempty"`  // at least this many others
	Copies int  `json:"copies,omitempty"` // of the newest good image, in a member store
}

// sentence describes the loss; newest is the number of the newest good image.
func (l loss) sentence(subject string, newest uint64) string {
	switch {
	case l.Newest && l.Older > 0:
		return fmt.Sprintf("image %s/%d and at least %d before it are no longer in the store", subject, newest, l.Older)
	case l.Newest:
		return fmt.Sprintf("image %s/%d is no longer in the store", subject, newest)
	case l.Older == 0:
		return fmt.Sprintf("image %s/%d lacks %d of the copies that COPIES asks for", subject, newest, l.Copies)
	}
	return fmt.Sprintf("the store no longer has at least %d of the images before %s/%d", l.Older, subject, newest)
}

// A deletion is announced before an operator's command deletes an image, and stays in effect until the records have the
// new count.
type deletion struct {
	At    time.Time `json:"at"`
	Image string    `json:"image"`
	Over  bool      `json:"over,omitempty"`
}

// A holding describes the images that a store should have for a subject.
type holding struct {
	good    good
	keep    int
	copies  int
	lastRun string // together with good, detects a later backup to the store
}

// holdings lists the store's expected contents. It skips subjects with a backup in progress, because a backup prunes
// images, and subjects whose newest image is in another store. The caller holds the lock.
func (w *storeWatch) holdings(d *cluster.Definition, s *cluster.Store) map[catalog.Subject]holding {
	records, made := w.b.records, w.b.signed.Facts()
	out := map[catalog.Subject]holding{}
	for _, x := range sharesOf(d, s) {
		h := holding{good: records.Good[x.String()], keep: x.Keep, copies: d.Backup(x.Job).Copies}
		busy := false
		for _, r := range records.of(x.Job) {
			h.lastRun = r.ID
			busy = busy || slices.ContainsFunc(r.Parts, func(p rules.Part) bool { return p.Of == x.Of && !p.Done() })
		}
		if !busy && made.HasMade(s.Where(), x.String(), h.good.Image) {
			out[x.Subject] = h
		}
	}
	return out
}

// lossOf compares a holding with a complete list of the store. The caller holds the lock.
func (w *storeWatch) lossOf(subject catalog.Subject, h holding, images []catalog.Image) loss {
	present, replaced := map[uint64]int{}, false // number of copies of each image
	for _, i := range images {
		if i.Subject == subject && i.State != rules.Incomplete && !i.Gone() {
			present[i.Number]++
			replaced = replaced || i.Number > h.good.Image && i.State.Counts()
		}
	}
	for _, x := range w.b.records.Deletions {
		if ref, err := catalog.ParseRef(x.Image); err == nil && !x.Over && ref.Subject == subject {
			present[ref.Number] = max(1, h.copies)
		}
	}
	// Another job that needs room may delete images in excess of KEEP, but no others.
	l := loss{Newest: present[h.good.Image] == 0 && !replaced}
	if copies := present[h.good.Image]; copies > 0 && !replaced {
		l.Copies = max(0, h.copies-copies)
	}
	lacking := min(h.good.Kept, h.keep) - len(present)
	if l.Newest {
		lacking--
	}
	l.Older = max(0, lacking)
	return l
}

// count lists a store and records which images have disappeared or returned. If the listing may be incomplete, nothing
// changes and unread gives the reason.
func (w *storeWatch) count(ctx context.Context, d *cluster.Definition, s *cluster.Store) (unread string) {
	b := w.b
	b.mu.Lock()
	before := w.holdings(d, s)
	b.mu.Unlock()
	if len(before) == 0 {
		return ""
	}
	r, err := b.once(ctx, order{Do: "list", Address: b.Address(s)}, 0)
	if err != nil {
		return err.Error()
	}
	if r.Silent != "" || ctx.Err() != nil {
		return r.Silent
	}
	changed := false
	b.mu.Lock()
	for subject, h := range w.holdings(d, s) {
		g, now := h.good, w.lossOf(subject, h, r.Images)
		if h != before[subject] || now == g.Lost {
			continue
		}
		if now.Newest && !g.Lost.Newest || now.Older > g.Lost.Older || now.Copies > g.Lost.Copies {
			b.Note(state.Note{Event: eventDamaged, Node: b.Name(), Sentence: "store " + s.Name + ": " + now.sentence(subject.String(), g.Image)})
		}
		g.At, g.Lost, changed = b.Wall(), now, true
		b.records.Good[subject.String()] = g
	}
	b.mu.Unlock()
	if changed {
		b.raise(d, b.Wall())
		b.keep(ctx)
	}
	return ""
}

// surprising reports whether a listing of the store, or of one job in it, differs from this node's records.
func (w *storeWatch) surprising(d *cluster.Definition, s *cluster.Store, job string, r *report) bool {
	if r.Silent != "" {
		return r.Cause == problem.NoStore.Code
	}
	w.b.mu.Lock()
	defer w.b.mu.Unlock()
	for subject, h := range w.holdings(d, s) {
		if (job == "" || job == subject.Job) && w.lossOf(subject, h, r.Images) != h.good.Lost {
			return true
		}
	}
	return false
}

// askLeader asks the leader to check the stores, and waits briefly so that the next command shows the result.
func (w *storeWatch) askLeader(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	_, _, _ = member.AskLeader[struct{}](ctx, w.b.Member, rpcWatch, struct{}{}) // the leader checks every few minutes anyway
}

// serveWatch answers once a check that started after the request has finished.
func (w *storeWatch) serveWatch(ctx context.Context, _ string, _ struct{}) (struct{}, error) {
	w.b.mu.Lock()
	if w.at = (time.Time{}); w.awaited == nil {
		w.awaited = make(chan struct{})
	}
	looked := w.awaited
	w.b.mu.Unlock()
	w.b.Wake()
	select {
	case <-looked:
	case <-ctx.Done():
	case <-time.After(askLimit):
	}
	return struct{}{}, nil
}

// announce notifies all members that an image is about to be deleted, so that the leader does not report it as lost.
// The returned function ends the announcement.
func (w *storeWatch) announce(ctx context.Context, image catalog.Ref) (over func()) {
	b, id := w.b, member.NewID()
	note := func(over bool) {
		b.mu.Lock()
		b.records.forgetDeletions(b.Wall())
		b.records.Deletions[id] = deletion{At: b.Wall(), Image: image.String(), Over: over}
		b.mu.Unlock()
		b.keep(context.WithoutCancel(ctx))
	}
	note(false)
	return func() { note(true) }
}
