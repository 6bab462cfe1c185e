package iostall

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestWatchedStallHasNoLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lasts = time.Hour
		over := time.Now().Add(lasts)
		d := New(DataLimit, func() { <-time.After(time.Until(over)) }).Watched(func(context.Context) bool {
			left := time.Until(over)
			<-time.After(left)
			return left > 0
		})
		ctx, cancel := WithTimeout(With(t.Context(), d), 30*time.Second)
		defer cancel()
		<-ctx.Done()
		if late := time.Since(over); late < recovery || late > 2*recovery {
			t.Errorf("the time limit ended %v after the stall", late)
		}
	})
}
