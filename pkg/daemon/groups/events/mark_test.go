package events

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func TestCommandsWaitForMarkWithoutBlockingLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := eventDefinition(cluster.EventCommands{Name: "node_up", Pre: []string{"/p"}})
		r, now, disk := newEventRig(t), time.Now(), make(chan struct{})
		r.Save("events", func() { <-disk }) // an earlier write of the mark hangs
		synctest.Wait()
		r.Take(t.Context(), history(t, d, now, "node_down"), true)
		r.Take(t.Context(), history(t, d, now, "node_down", "node_up"), true)
		synctest.Wait()
		if _, err := os.Stat(r.mark); err == nil || r.Noted() != "" {
			t.Errorf("during the stall: the mark: %v, commands: %q", err, r.Noted())
		}
		close(disk)
		if synctest.Wait(); r.Noted() != "node_up/pre:p" {
			t.Errorf("after the stall: %s", r.Noted())
		}
	})
}
