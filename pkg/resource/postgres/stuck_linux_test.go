package postgres

import (
	"testing"
	"time"
)

func TestCopiesInVainAreMadeEverMoreRarely(t *testing.T) {
	f := &follower{app: newApp(t, &holder{})}
	for _, c := range []struct {
		copies int
		ago    time.Duration
		waits  bool
	}{{1, 0, false}, {2, 4 * time.Minute, true}, {2, 6 * time.Minute, false}, {3, 6 * time.Minute, true}, {99, 5 * time.Hour, true}, {99, 6 * time.Hour, false}} {
		f.tried = attempts{copies: c.copies, copied: time.Now().Add(-c.ago)}
		if err := f.futile(t.Context(), f.view(), f.server()); (err != nil) != c.waits {
			t.Errorf("%v after copy %d: %v", c.ago, c.copies, err)
		}
	}
}
