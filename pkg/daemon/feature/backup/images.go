package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// imageService is the part of Backups that answers queries about existing images.
type imageService struct {
	b *Backups
	// unread records which images could not be verified, and when, so that they do not starve the others. Guarded by
	// Backups.mu.
	unread map[string]time.Time
}

// Images lists the images of all stores, as this node sees them.
func (svc *imageService) Images(ctx context.Context, _ api.Caller, q api.ImagesQuery) (api.ImageList, error) {
	b := svc.b
	out, d := api.ImageList{Images: []api.BackupImage{}}, b.View().Definition
	if d == nil {
		return out, nil
	}
	if q.Only == api.OnlySigners {
		out.Signers = b.trustedSigners()
		return out, nil
	}
	if _, err := catalog.ParseRef(q.Image); err != nil && q.Image != "" {
		return out, api.Errorf(api.CodeInvalid, "%v", err)
	}
	reports := make([]report, len(d.Stores))
	var all sync.WaitGroup
	for i := range d.Stores {
		all.Go(func() {
			defer b.Recover()
			var err error
			if reports[i], err = b.once(ctx, order{Do: "list", Job: q.Job, Image: q.Image, Address: b.Address(&d.Stores[i])}, 0); err != nil {
				reports[i].Silent = err.Error()
			}
		})
	}
	facts := b.shareSignatures(ctx)
	all.Wait()
	surprised := false
	for n := range reports {
		s, r := &d.Stores[n], &reports[n]
		surprised = surprised || q.Image == "" && b.watch.surprising(d, s, q.Job, r)
		if r.Silent != "" {
			ensure(&out.Silent)
			out.Silent[s.Name] = r.Silent
		}
		if r.Exposed != "" {
			ensure(&out.Exposed)
			out.Exposed[s.Name] = r.Exposed
		}
		trust := func(r catalog.Ref) seal.Trust { return facts.Trust(s.Where(), r.Subject.String(), r.Number) }
		out.Images = append(out.Images, catalog.ImagesForAPI(r.Images, s.Name, s.Where(), trust)...)
	}
	if surprised {
		b.watch.askLeader(ctx)
	}
	return out, nil
}

// Restore restores files of an image on a node.
func (svc *imageService) Restore(ctx context.Context, _ api.Caller, q api.RestoreImage) (api.ImageRestored, error) {
	b := svc.b
	d := b.View().Definition
	if q.Node == "" {
		q.Node = b.Name()
	}
	if d == nil || d.Node(q.Node) == nil {
		return api.ImageRestored{}, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", q.Node, phrase.ListOr(b.View().NodeNames(), "none"))
	}
	if err := member.RefuseWitness(d, "restores no files", q.Node); err != nil {
		return api.ImageRestored{}, err
	}
	if _, err := catalog.ParseRef(q.Image); err != nil {
		return api.ImageRestored{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	if _, err := catalog.ParseSigners(q.Signers); err != nil {
		return api.ImageRestored{}, err
	}
	out, err := member.AskLong[restored](ctx, b.Member, q.Node, rpcRestore, q)
	if err != nil {
		return out.ImageRestored, api.Errorf(api.CodeUnavailable, "%s", member.PlainCause(err))
	}
	if out.Error != "" {
		return out.ImageRestored, api.Errorf(cmp.Or(out.Code, api.CodeRefused), "%s", out.Error)
	}
	return out.ImageRestored, nil
}

// restored is a node's answer.
type restored struct {
	api.ImageRestored
	Error string   `json:"error,omitempty"`
	Code  api.Code `json:"code,omitempty"`
}

func (svc *imageService) serveRestore(ctx context.Context, _ string, q api.RestoreImage) (restored, error) {
	b := svc.b
	out, err := b.restoreHere(ctx, q)
	if err != nil {
		return restored{Error: err.Error(), Code: codeOf(err)}, nil
	}
	return restored{ImageRestored: out}, nil
}

// codeOf distinguishes "not found" from all other failures of an image operation.
func codeOf(err error) api.Code {
	if api.CodeOf(err) == api.CodeNotFound {
		return api.CodeNotFound
	}
	return api.CodeRefused
}

func (svc *imageService) restoreHere(ctx context.Context, q api.RestoreImage) (api.ImageRestored, error) {
	b := svc.b
	d := b.View().Definition
	if d == nil {
		return api.ImageRestored{}, fmt.Errorf("node %s has no definition yet", b.Name())
	}
	o := order{Do: "restore", Image: q.Image}
	switch {
	case q.List:
		o.Do = "view"
	case q.Verify:
		o.Do = "verify"
	case q.Test:
		o.Do = "prove"
	}
	facts := b.shareSignatures(ctx)
	ref, err := catalog.ParseRef(q.Image)
	if err != nil {
		return api.ImageRestored{}, err
	}
	search := imageSearch{b: b, d: d, facts: facts, ref: ref, named: q.Store}
	r, err := search.with(ctx, func(s *cluster.Store) (_ report, err error) {
		if o.Restore, err = catalog.RestoringOf(&q, facts.Trust(s.Where(), ref.Subject.String(), ref.Number)); err != nil {
			return report{}, err
		}
		o.Address, o.Restore.Node = b.Address(s), b.Name()
		return b.once(ctx, o, 0)
	})
	if search.warning != "" {
		r.Restored.Warnings = append(r.Restored.Warnings, search.warning)
	}
	b.mu.Lock()
	repaired := err == nil && b.records.Good[ref.Subject.String()].Damaged == ref.Number
	b.mu.Unlock()
	if repaired {
		b.recount(ctx, ref.Subject)
	}
	return catalog.RestoredForAPI(b.Name(), catalog.Viewed{Restored: r.Restored, Content: r.Content, More: r.More}), err
}

func storeNamed(d *cluster.Definition, name string) (*cluster.Store, error) {
	names := d.StoreNames()
	if i := slices.Index(names, name); i >= 0 {
		return &d.Stores[i], nil
	}
	return nil, api.Errorf(api.CodeNotFound, "no store %q%s; there are: %s", name, cluster.DidYouMean(name, names), phrase.ListOr(names, "none"))
}

// ChangeImage keeps, accepts or deletes an image, or adopts a store. It runs locally, because all nodes share the same
// stores.
func (svc *imageService) ChangeImage(ctx context.Context, _ api.Caller, q api.ChangeImage) (api.Reply, error) {
	b := svc.b
	view := b.View()
	if view.Definition == nil {
		return api.Reply{}, api.Errorf(api.CodeNotConfigured, "the cluster has no definition yet")
	}
	if q.Do == api.StoreAdopt {
		return api.Reply{Index: view.Index}, b.adoptStore(ctx, view.Definition, q)
	}
	ref, err := catalog.ParseRef(q.Image)
	if err != nil {
		return api.Reply{}, api.Errorf(api.CodeInvalid, "%v", err)
	}
	if !slices.Contains([]string{api.ImageKeep, api.ImageUnkeep, api.ImageAccept, api.ImageDelete}, q.Do) {
		return api.Reply{}, api.Errorf(api.CodeInvalid, "an image can be changed with keep, unkeep, accept or delete")
	}
	over := func() {}
	if q.Do == api.ImageDelete {
		over = b.watch.announce(ctx, ref)
	}
	search := imageSearch{b: b, d: view.Definition, facts: b.signed.Facts(), ref: ref, named: q.Store, strict: q.Do != api.ImageKeep}
	tried := false
	_, err = search.with(ctx, func(s *cluster.Store) (report, error) {
		tried = true
		return b.once(ctx, order{Do: q.Do, Image: q.Image, Address: b.Address(s)}, 0)
	})
	if err != nil {
		if !tried || codeOf(err) == api.CodeNotFound { // after any other error, the image may still have been deleted
			over()
		}
		return api.Reply{}, api.Errorf(codeOf(err), "%v", err)
	}
	if (q.Do == api.ImageDelete || q.Do == api.ImageAccept) && b.recount(ctx, ref.Subject) {
		over()
	}
	return api.Reply{Index: view.Index}, nil
}

// adoptStore lets this cluster write to the store of a lost cluster. It can be repeated to add signers.
func (svc *imageService) adoptStore(ctx context.Context, d *cluster.Definition, q api.ChangeImage) error {
	b := svc.b
	s, err := storeNamed(d, q.Store)
	if err != nil {
		return err
	}
	signers, err := catalog.ParseSigners(strings.FieldsFunc(q.Signers, func(r rune) bool { return r == ',' }))
	if err != nil {
		return err
	}
	if _, err := b.once(ctx, order{Do: q.Do, Address: b.Address(s)}, 0); err != nil {
		return api.Errorf(api.CodeRefused, "%v", err)
	}
	b.remember(SignedFacts{Signers: signers, Stores: map[string]signedStore{s.Where(): {Adopted: true, Pinned: len(signers) > 0}}})
	b.shareSignatures(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.watch.at = time.Time{}
	return nil
}

// damaged raises the alarm for an image that was just found to be damaged, regardless of who found it.
func (svc *imageService) damaged(ctx context.Context, i *catalog.Image) {
	b := svc.b
	name := i.String()
	if len(i.Keepers) > 0 {
		name += " on " + i.Keepers[0]
	}
	b.Note(state.Note{Event: eventDamaged, Node: b.Name(), Sentence: "image " + name + " is damaged, and does not count any more: " + short(i.Reason)})
	b.recount(ctx, i.Subject)
}

// recount determines a subject's newest good image after an image has changed, and notifies all members. It reports
// whether it succeeded.
func (svc *imageService) recount(ctx context.Context, subject catalog.Subject) bool {
	b := svc.b
	d := b.View().Definition
	j := d.Backup(subject.Job)
	if j == nil || d.Store(j.Store) == nil {
		return false
	}
	r, err := b.once(ctx, order{Do: "list", Job: subject.Job, Address: b.Address(d.Store(j.Store))}, 0)
	if err != nil {
		b.Log().Warn("the images that are left are not known", "backup", subject.Job, "error", err)
		return false
	}
	now := good{At: b.Wall()}
	for _, i := range orders.GoodImages(r.Images, subject) {
		now.Planned, now.Ended, now.Node, now.Image, now.Size = i.Begun, i.Written, i.Node, i.Number, i.Sum.Size
		now.Kept++
	}
	for _, i := range r.Images {
		if i.Subject == subject && i.State == rules.Damaged && i.Number > now.Image {
			now.Damaged = i.Number
		}
	}
	b.mu.Lock()
	b.records.Good[subject.String()] = now
	b.mu.Unlock()
	b.keep(ctx)
	return true
}
