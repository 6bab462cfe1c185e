package backup

import (
	"context"
	"maps"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/archive/catalog"
	rules "github.com/holdfast-ha/holdfast/pkg/backup"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
)

// A disk may lose what was good when it was written. So the leader reads each image again from time to time, one after another.
const (
	checkEvery = time.Hour           // how often it looks for one
	checkAge   = 30 * 24 * time.Hour // since the image was read last
	checkAgain = 24 * time.Hour      // after a check that has failed
	checkSpeed = 20 << 20            // bytes a second, because nobody waits for it
)

// checkImages begins to read the image that nobody has read for the longest time, if that is long enough, and nothing else is being read.
func (b *Backups) checkImages(ctx context.Context, d *cluster.Definition, now time.Time) {
	b.reconcileSignatures(now)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.checking || !b.checked.IsZero() && now.Sub(b.checked) < checkEvery && !b.checked.After(now) {
		return
	}
	first := b.checked.IsZero()
	if b.checked = now; first {
		return // a leader that has just begun has other worries
	}
	b.checking = true
	b.Go(func(context.Context) {
		b.checkOldest(ctx, d, now)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.checking = false
	})
}

func (b *Backups) checkOldest(ctx context.Context, d *cluster.Definition, now time.Time) {
	b.mu.Lock()
	ensure(&b.unread)
	maps.DeleteFunc(b.unread, func(_ string, at time.Time) bool { return now.Sub(at).Abs() > checkAgain })
	unread := maps.Clone(b.unread)
	b.mu.Unlock()
	var oldest catalog.Image
	o := order{Do: "check", Bandwidth: checkSpeed}
	for i := range d.Stores {
		r, err := b.once(ctx, order{Do: "list", Address: b.Address(&d.Stores[i])}, 0)
		if err != nil {
			continue // the look at the stores raises that
		}
		for _, image := range r.Images {
			due := image.State.Counts() && now.Sub(image.Checked) > checkAge || image.State == rules.Unknown
			if _, tried := unread[image.String()]; due && !tried && (o.Image == "" || image.Checked.Before(oldest.Checked)) {
				oldest, o.Address = image, b.Address(&d.Stores[i])
				o.Image = image.Ref().String()
			}
		}
	}
	if o.Image == "" {
		return
	}
	r, err := b.once(ctx, o, 0)
	switch {
	case err == nil:
		return
	case r.Image == nil || r.Image.State != rules.Damaged:
		b.Log().Warn("an image could not be read again", "image", o.Image, "error", err)
	default:
		b.damaged(ctx, r.Image)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.unread[o.Image] = now
}
