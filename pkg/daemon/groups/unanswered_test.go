package groups

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

func TestOnlyLastingSilenceIsAConcern(t *testing.T) {
	var u unanswered
	r := executor.Resource{Name: "vg", Group: "rg", Kind: executor.KindAllFileSystems}
	check := func(second time.Duration, status executor.Status, want int) {
		t.Helper()
		u.record(r, executor.Result{Status: status, Err: errors.New("lsvg fails")}, lease.Instant(second*time.Second))
		if got := u.concerns("a"); len(got) != want || want > 0 && !strings.Contains(fmt.Sprint(got), "lsvg fails") {
			t.Errorf("at second %d: %v, want %d with the cause", int64(second), got, want)
		}
	}
	check(100, executor.Unknown, 0)
	check(120, executor.Running, 0)
	check(140, executor.Unknown, 0)
	check(160, executor.Unknown, 0)
	check(180, executor.Unknown, 1)
	check(200, executor.Stopped, 0)
	check(220, executor.Unknown, 0)
	check(260, executor.Unknown, 1)
	u.forget(func(executor.Resource) bool { return true })
	check(280, executor.Unknown, 0)
}
