package introduction

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/state"
)

// An upgrade replaces the daemon within one boot of the machine. The log knows this boot already, so the new daemon is
// not introduced; but the log must learn its version and what it understands, or the cluster would wait for the next
// boot of each node before it uses anything new. This frees and starts nothing: for a boot that is known, state.Apply
// takes these two facts from the message and nothing else.

// TellVersion makes the log know the version of this daemon. The loop calls it in each pass, and it works once.
func (i *Introduction) TellVersion() {
	if i.versionTold {
		return
	}
	i.versionTold = true
	i.Go(func(ctx context.Context) {
		for ctx.Err() == nil {
			if w := i.View().Node(i.Name()); w != nil && w.Version == i.needs.Version && w.Format == state.Format {
				return
			}
			if err := i.sendVersion(ctx); err != nil {
				i.Log().Debug("the log does not know the version of this daemon yet", "error", err)
			}
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
			}
		}
	})
}

func (i *Introduction) sendVersion(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	leader, h, answer, err := i.greet(ctx)
	if err != nil {
		return err
	}
	if !h.Known {
		return errors.New("this boot is not introduced yet") // its introduction says the version too
	}
	return i.answer(ctx, leader, answer)
}
