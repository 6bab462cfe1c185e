package main

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/lastword"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

func TestResetLeavesItsReason(t *testing.T) { steady(t, checkResetLeavesItsReason) }

func checkResetLeavesItsReason(t testing.TB) {
	path := resetWithScribe(t, func(string) error { return nil })
	if w, err := lastword.Read(path); err != nil || w.BootID != "b1" || !strings.Contains(w.Why, "its daemon hung") {
		t.Errorf("%+v, %v", w, err)
	}
}

// Nobody reads the pipe, so the scribe waits in its open for ever, as on a disk that hangs.
func TestStuckScribeDoesNotDelayTheReset(t *testing.T) { steady(t, checkStuckScribe) }

func checkStuckScribe(t testing.TB) {
	path := resetWithScribe(t, func(path string) error { return syscall.Mkfifo(path, 0o600) })
	if _, err := lastword.Read(path); err != nil { // this lets it end
		t.Error(err)
	}
}

// resetWithScribe lets a lease run out while the agent stays connected, and returns the path of the last word.
func resetWithScribe(t testing.TB, prepare func(path string) error) string {
	n := newNode(t)
	path := filepath.Join(n.dir, "word")
	if err := lastword.Direct(n.socket, path, "b1"); err != nil || prepare(path) != nil {
		t.Fatal("cannot prepare the file: ", err)
	}
	n.hold()
	n.start(program)
	granted := n.armed(n.connect(lease.ModeReset)).stop()
	end, how := n.end()
	if p := timings(t); end.Sub(granted) > p.Hard+p.Margin {
		t.Errorf("%s came %v after the last grant, and L_hard is %v", how, end.Sub(granted), p.Hard)
	}
	return path
}
