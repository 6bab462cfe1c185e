package daemon

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/resource/replica"
)

// Each system has executors for all kinds of resources, and only AIX has its own error log.
func TestEachSystemHasItsExecutors(t *testing.T) {
	nobody := func() (systemWorker, bool) { return nil, false }
	for name, errorLog := range map[string]bool{"linux": false, "aix": true} {
		s := systemOf(&config.Node{System: name}, &executor.Runner{}, &replica.Door{}, nobody, slog.New(slog.DiscardHandler))
		for _, kind := range []executor.Kind{executor.KindServiceIP, executor.KindPersistentIP, executor.KindVolumeGroup, executor.KindFileSystem,
			executor.KindApplication, executor.KindPromotable, executor.KindMirroredDisk} {
			if s.Executors[kind] == nil {
				t.Errorf("%s has no executor for %s", name, kind)
			}
		}
		if (s.ErrorLog != nil) != errorLog || s.WatchLinks == nil {
			t.Errorf("%s: %+v", name, s)
		}
	}
}

// Critical messages are written outside the loop, or dropped if the system has no error log.
func TestSystemLogIsWrittenOutsideLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := membertest.New(t, "n1").Member("n1")
		errorLogTeller(own, nil)("lost")
		var written string
		errorLogTeller(own, func(_ context.Context, text string) error { written = text; return nil })("node n1 resets")
		synctest.Wait()
		if written != "holdfast: node n1 resets" {
			t.Errorf("written: %q", written)
		}
	})
}
