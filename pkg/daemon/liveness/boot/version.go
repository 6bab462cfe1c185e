package boot

import (
	"context"
	"errors"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
)

// An upgrade replaces the daemon within one boot of the machine. The log already knows this boot, so the new daemon is
// not introduced. But the log must learn its version and format, or the cluster would wait for each node's next boot
// before using anything new. This frees and starts nothing: for a known boot, state.Apply takes only these two facts
// from the message.

// TellVersion reports this daemon's version to the log. The loop calls it on every pass, but it acts only once.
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
		return errors.New("this boot is not introduced yet") // the introduction reports the version too
	}
	return i.answer(ctx, leader, answer)
}
