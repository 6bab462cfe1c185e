package member

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestSecondCopyOfAReportGetsTheFirstAnswer(t *testing.T) {
	q, served := quickReports{seen: map[reportKey]quickReport{}}, byte(0)
	for _, c := range []struct {
		key  reportKey
		at   time.Duration
		want byte
	}{{reportKey{"n1", "a"}, 0, 1}, {reportKey{"n2", "a"}, 0, 2}, {reportKey{"n1", "b"}, time.Minute, 3},
		{reportKey{"n1", "a"}, time.Minute, 1}, {reportKey{"n1", "c"}, time.Hour, 4}} {
		answer, _ := q.once(c.key, lease.Instant(c.at), func() ([]byte, error) { served++; return []byte{served}, nil })()
		if answer[0] != c.want {
			t.Errorf("%+v: answer %d", c, answer[0])
		}
	}
	if len(q.seen) != 1 {
		t.Errorf("%d reports are kept after an hour", len(q.seen))
	}
}

// deafLeader is a log whose leader answers no call.
type deafLeader struct {
	Log
	Links
}

func (deafLeader) Leader() (string, uint64) { return "n2-1", 1 }

func (deafLeader) Call(ctx context.Context, _, _ string, _ []byte) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestUnansweredReportTakesTheDetourLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		m := New(Config{Name: "n1", Logger: slog.New(slog.DiscardHandler), Machine: NewMachine(func() {}, func(string) {}),
			Detour: func(context.Context, *state.Command) (state.Result, bool, error) {
				return state.Result{Index: 7}, time.Since(began) > 2*time.Second, nil
			}})
		m.open.Store(&opened{deafLeader{}, deafLeader{}})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		r, err := m.Report(ctx, &state.Command{Report: &state.Report{Node: "n1"}})
		if err != nil || r.Index != 7 || time.Since(began) > 3*time.Second {
			t.Errorf("after %v: %+v, %v", time.Since(began), r, err)
		}
	})
}
