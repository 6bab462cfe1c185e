package backupjob

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// listSilence is how long a store may stay silent while it is listed. Tests override it.
var listSilence = 15 * time.Second

// list lists the order's image, job or store. It gives up only if the store goes silent, however long the whole list
// takes.
func (o *task) list(ctx context.Context, r *orders.Report) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var answers atomic.Int64
	var found orders.Report
	done := make(chan error, 1)
	go func() {
		done <- o.listInto(ctx, &found, &answers)
		stop()
	}()
	if stores.AwaitSilence(ctx, listSilence, &answers, nil) {
		return fmt.Errorf("the store %s has not answered for %s", o.Store, listSilence)
	}
	err := <-done
	if r.Images, r.Exposed = found.Images, found.Exposed; err != nil && len(r.Images) > 0 {
		r.Silent, r.Cause, err = err.Error(), problem.CodeOf(err), nil
	}
	return err
}

func (o *task) listInto(ctx context.Context, r *orders.Report, answers *atomic.Int64) error {
	s, err := stores.Open(ctx, o.Address)
	if err != nil {
		return err
	}
	defer s.Close()
	answers.Add(1)
	s.CountAnswers(answers)
	if o.Image == "" {
		r.Images, err = s.List(o.Job)
		r.Exposed = s.Exposed()
		return err
	}
	ref, err := catalog.ParseRef(o.Image)
	if err == nil {
		r.Images, err = s.Find(ref)
	}
	return err
}

// onImage carries out the orders that concern existing images.
func (o *task) onImage(ctx context.Context, s stores.Store, p *archive.Progress, r *orders.Report) error {
	if o.Do == api.StoreAdopt {
		return s.Adopt()
	}
	ref, err := catalog.ParseRef(o.Image)
	if err != nil {
		return err
	}
	o.Restore.OnDamage = func(i catalog.Image) { r.Damaged = append(r.Damaged, i) }
	switch o.Do {
	case "restore":
		r.Restored, err = archive.Restore(ctx, s, ref, o.Restore)
	case "verify":
		r.Restored, err = archive.Verify(ctx, s, ref, o.Restore)
	case "check":
		var i catalog.Image
		i, err = s.Check(ctx, ref, archive.Options{Bandwidth: o.Bandwidth, Idle: idleLimit, Progress: p})
		r.Image = &i
	case "prove":
		r.Restored, err = archive.Prove(ctx, s, ref, o.Restore.To, o.Restore)
	case "view":
		var v catalog.Viewed
		v, err = archive.View(ctx, s, ref, o.Restore)
		r.Restored, r.Content, r.More = v.Restored, v.Content, v.More
	case api.ImageKeep, api.ImageUnkeep:
		_, err = s.Keep(ref, o.Do == api.ImageKeep)
	case api.ImageAccept:
		_, err = s.Accept(ref)
	case api.ImageDelete:
		err = s.Delete(ref)
	default:
		err = fmt.Errorf("unknown order %q", o.Do)
	}
	return err
}
