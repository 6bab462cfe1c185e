package main

import (
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/keeper"
	"github.com/holdfast-ha/holdfast/pkg/fencing/deadman/lastword"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// wordAhead is the time that the scribe gets. A watchdog may fire up to a second before L_hard.
const wordAhead = 1500 * time.Millisecond

// A lastWord is the deadman's side of package lastword.
type lastWord struct {
	pipe int // -1 without a scribe
	sent [1]byte
}

// startScribe starts the scribe. It inherits no descriptor of the watchdog, because all are closed on exec.
func startScribe(o options) lastWord {
	w := lastWord{pipe: -1, sent: [1]byte{byte(lastword.Calm)}}
	var ends [2]int
	self, err := os.Executable()
	if err == nil {
		err = syscall.Pipe(ends[:])
	}
	if err == nil {
		defer syscall.Close(ends[0])
		syscall.CloseOnExec(ends[0])
		syscall.CloseOnExec(ends[1])
		_, err = syscall.ForkExec(self, []string{"cldeadman", "scribe", o.socket}, &syscall.ProcAttr{
			Dir: "/", Env: []string{"GOMAXPROCS=1"}, Files: []uintptr{uintptr(ends[0]), 2, 2}})
	}
	if err == nil {
		err = syscall.SetNonblock(ends[1], true)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "cldeadman: warning: the reason of a reset cannot be written down:", err)
		return w
	}
	w.pipe = ends[1]
	return w
}

// follow tells the scribe whether a reset is near, and returns the next wake-up, which is never later than wake.
func (w *lastWord) follow(l keeper.Left, connected bool, wake lease.Instant) lease.Instant {
	signal := lastword.Calm
	if hard := l.Settings.Hard; l.Enforces() && l.Holding && hard > 0 {
		due := l.Since.Add(hard - min(wordAhead, hard/3))
		switch {
		case now().Boot < due:
			wake = min(wake, due)
		case connected:
			signal = lastword.DaemonHung
		default:
			signal = lastword.DaemonEnded
		}
	}
	if w.pipe >= 0 && byte(signal) != w.sent[0] {
		w.sent[0] = byte(signal)
		_, _ = syscall.Write(w.pipe, w.sent[:]) // a full or broken pipe costs only the reason
	}
	return wake
}
