package sleep

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestForEndsWithTheTimeOrTheContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("stopped")
		ctx, cancel := context.WithTimeoutCause(t.Context(), 3*time.Second, cause)
		defer cancel()
		start := time.Now()
		for _, step := range []struct {
			wait, elapsed time.Duration
			err           error
		}{{0, 0, nil}, {time.Second, time.Second, nil}, {time.Hour, 3 * time.Second, cause}, {0, 3 * time.Second, cause}} {
			if err := For(ctx, step.wait); !errors.Is(err, step.err) || time.Since(start) != step.elapsed {
				t.Errorf("%+v: returned %v after %v", step, err, time.Since(start))
			}
		}
	})
}
