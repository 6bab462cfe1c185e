package monitor

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// A stop that had run out of time was tried three times before the group could move.
func TestHopelessStopIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, m, stops := &fake{health: func(time.Duration) Outcome { return sick }}, custom(), 0
		m.RestartCount = new(3)
		c := f.config(m)
		c.Running = true
		c.Cleanup = func(context.Context, string) error { stops++; return Final{errors.New("it cannot be stopped")} }
		<-Watch(t.Context(), c).Done()
		if stops != 1 || f.restarts != 0 {
			t.Errorf("%d stops and %d starts: %q", stops, f.restarts, f.seen())
		}
	})
}

// A database that started without its port counted as running for the whole stabilization time.
func TestPortThatHasNotAnsweredSinceTheStartIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Memory
		expect := func(want bool) {
			t.Helper()
			if got := m.Awaited(); got != want {
				t.Errorf("awaited: %v", got)
			}
		}
		port := cluster.ApplicationMonitor{Name: "port", Type: "port", Port: 3306}
		m.Expect([]cluster.ApplicationMonitor{custom(), port}, false)
		expect(false) // it was adopted
		m.noteStart(true)
		m.noteWell(custom().Name)
		expect(true)
		m.noteBlind("port", true)
		expect(false)
		m.noteBlind("port", false)
		expect(true)
		m.noteWell("port")
		expect(false)
		added := port
		added.Name = "added"
		m.Expect([]cluster.ApplicationMonitor{port, added}, true)
		expect(false)
	})
}
