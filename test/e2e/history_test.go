//go:build linux

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/lab"
	"github.com/holdfast-ha/holdfast/test/marks"
)

// events returns the history from the most up-to-date node.
func (w *world) events(since uint64) []api.Event {
	st := w.view()
	if st == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	list, err := w.clients[st.Cluster.LocalNode].Events(ctx, since, 1000)
	if err != nil {
		w.t.Logf("events: %v", err)
	}
	return list.Events
}

func (w *world) lastEvent() uint64 {
	var last uint64
	for _, e := range w.events(0) {
		last = max(last, e.ID)
	}
	return last
}

// find returns the first event of the kind after since, about the node if one is given. It returns nil if there is
// none.
func (w *world) find(since uint64, kind, node string) *api.Event {
	for _, e := range w.events(since) {
		if e.ID > since && e.Kind == kind && (node == "" || e.Node == node) {
			return &e
		}
	}
	return nil
}

// happened waits for an event that find would return.
func (w *world) happened(since uint64, kind, node string) *api.Event {
	w.t.Helper()
	var e *api.Event
	w.await("event "+kind+" "+node, func() string {
		if e = w.find(since, kind, node); e == nil {
			return "it is not in the history"
		}
		return ""
	})
	return e
}

// timeline prints the history since an event, alongside the watcher's observations of the service address.
func (w *world) timeline(since uint64) {
	w.t.Helper()
	w.timelineFrom(since, 0)
}

// timelineFrom is like timeline, but skips the watcher's observations from earlier parts of the test.
func (w *world) timelineFrom(since uint64, sightings int) {
	w.t.Helper()
	var lines []string
	for _, e := range w.events(since) {
		if e.ID > since {
			lines = append(lines, fmt.Sprintf("%s  %-18s %s", e.Time.Local().Format("15:04:05.000"), e.Kind, e.Sentence))
		}
	}
	if w.watch != nil {
		for _, e := range w.holders()[sightings:] {
			lines = append(lines, fmt.Sprintf("%s  %-18s %s %s %s", e.Time.Local().Format("15:04:05.000"), "(watcher)", e.Node, e.Event, service))
		}
	}
	slices.Sort(lines)
	w.t.Logf("timeline:\n  %s", strings.Join(lines, "\n  "))
}

// holders returns the holders of the service address in order, as the watcher saw them.
func (w *world) holders() []lab.WatchEvent {
	var out []lab.WatchEvent
	for _, e := range w.watch.Events() {
		if h := e.Holding; h != nil && h.Kind == "address" && h.What == service {
			out = append(out, e)
		}
	}
	return out
}

// loserFirst checks that each holder of the service address lost it before the next one got it, and returns how many moves
// there were.
func (w *world) loserFirst() (moves int) {
	w.t.Helper()
	held, last := "", ""
	for _, e := range w.holders() {
		switch e.Event {
		case "gained":
			if held != "" && held != e.Node {
				w.t.Errorf(marks.Overlap+": %s got %s at %s while %s had it", e.Node, service, e.Time.Format("15:04:05.000"), held)
			}
			if last != "" && last != e.Node {
				moves++
			}
			held, last = e.Node, e.Node
		case "lost":
			if held == e.Node {
				held = ""
			}
		}
	}
	return moves
}
