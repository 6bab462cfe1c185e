package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/resource/postgres/pgserver"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

const (
	// trySlotEvery lets a sound standby connect first, because each try leaves an error in the primary's log.
	trySlotEvery = 5 * time.Second
	// promptCopies are made without a pause. The pause before the next begins with copyPause, and doubles.
	promptCopies, copyPause = 2, 5 * time.Minute
)

// attempts are what a follower has tried since its standby last followed the primary.
type attempts struct {
	slotTried time.Time
	refusal   error // of the slot
	copies    int
	copied    time.Time
}

// slotRefusal returns the primary's last refusal of a stuck standby's slot, or nil.
func (f *follower) slotRefusal(ctx context.Context, s pgserver.Server) error {
	t := &f.tried
	if (t.refusal != nil || time.Since(f.stuckSince) >= trySlotEvery) && time.Since(t.slotTried) >= trySlotEvery {
		t.slotTried, t.refusal = time.Now(), s.TrySlot(ctx)
	}
	return t.refusal
}

// futile says why a new copy would not help one that has fallen behind the primary's WAL, or returns nil. A standby that
// cannot connect falls behind again after each copy. The pause covers the causes that the cluster cannot try itself.
func (f *follower) futile(ctx context.Context, v replica.View, s pgserver.Server) error {
	switch err := s.TrySlot(ctx); {
	case err != nil && s.SlotOf(v.Self) != "" && time.Since(f.stuckSince) < 5*surveyEvery:
		return fmt.Errorf("%w to replace its replication slot", errAwaitsHolder)
	case err != nil:
		return fmt.Errorf("it gets a new copy once it can follow the primary: %w", err)
	}
	t := f.tried
	if t.copies < promptCopies {
		return nil
	}
	if next := t.copied.Add(copyPause << min(t.copies-promptCopies, maxStretch)); time.Now().Before(next) {
		return fmt.Errorf("it has not followed the primary after %d copies%s. Correct that, or raise wal_keep_size. The next copy waits until %s, "+
			"or until you restart cluster services on %s", t.copies, lastError(s), next.UTC().Format(time.RFC3339), v.Self)
	}
	return nil
}
