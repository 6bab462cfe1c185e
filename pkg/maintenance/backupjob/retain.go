package backupjob

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/stores"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker/orders"
	rules "github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// waysToMakeRoom returns the steps to try in turn while the store is full. Each reports whether it deleted anything.
// Images that cannot be listed or deleted stay, and the backup then fails for lack of space.
func (o *task) waysToMakeRoom(s stores.Store) []func() bool {
	own := orders.Share{Subject: o.About.Subject, Keep: o.Keep}
	others := slices.DeleteFunc(slices.Clone(o.Shares), func(x orders.Share) bool { return x.Subject == own.Subject })
	prune := func(x orders.Share) bool {
		deleted, _, _ := s.Prune(x.Subject, x.Keep)
		return len(deleted) > 0
	}
	// squeeze deletes the dispensable images that are in a chosen state.
	squeeze := func(chosen func(rules.ImageState) bool) func(orders.Share) bool {
		return func(x orders.Share) (freed bool) {
			images, _ := s.List(x.Job)
			facts := catalog.Facts(images, x.Subject)
			deletable := rules.MakeRoom(facts, x.Keep)
			for _, i := range facts {
				if chosen(i.State) && slices.Contains(deletable, i.Number) {
					freed = s.Delete(catalog.Ref{Subject: x.Subject, Number: i.Number}) == nil || freed
				}
			}
			return freed
		}
	}
	leftovers := squeeze(func(state rules.ImageState) bool { return state == rules.Incomplete })
	extras := squeeze(func(state rules.ImageState) bool { return state != rules.Incomplete })
	each := func(do func(orders.Share) bool, list ...orders.Share) func() bool {
		return func() (freed bool) {
			for _, x := range list {
				freed = do(x) || freed
			}
			return freed
		}
	}
	// The incomplete images of other subjects may still be being written.
	return []func() bool{each(leftovers, own), each(prune, append([]orders.Share{own}, others...)...), each(extras, own), each(extras, others...)}
}

// judge reports what is wrong with a new image, given the earlier ones. note is a remark on an image that passes.
func judge(before []catalog.Image, image catalog.Image) (note string, err error) {
	review := rules.Judge(catalog.Facts(append(slices.Clip(before), image), image.Subject))
	if why := review.Doubt(image.Number); why != "" {
		return "", finalError{fmt.Errorf("image %s does not count, and older ones are kept: %s. Check the data and its mounts. "+
			"If all is as it should be, run clmgr modify image %s ACCEPT=yes; if the job does this regularly, lower its GUARD", image, why, image)}
	}
	if review.Next.Changed == image.Number {
		note = "half of the files are gone or changed since the image before, which stays until the next backup shows whether that is usual"
	}
	return note, nil
}
