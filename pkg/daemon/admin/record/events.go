package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/admin/status"
)

const (
	maxDay = 2 << 20 // bytes of one day's events; later ones are left out
	// bootsWithin is how long after an outage the boot of its node is looked for.
	bootsWithin = 31 * 24 * time.Hour
	maxEvents   = 1000 // in one answer
)

func (f *files) day(t time.Time) string {
	return filepath.Join(f.dir, "events", t.UTC().Format(time.DateOnly)+".jsonl")
}

func (f *files) addEvents(list []api.Event) (err error) {
	days := map[string][]byte{}
	for _, e := range list {
		text, _ := json.Marshal(e) // it cannot fail
		days[f.day(e.Time)] = append(append(days[f.day(e.Time)], '\n'), text...)
	}
	for path, text := range days {
		if info, err := os.Stat(path); err == nil && info.Size() > maxDay {
			continue
		}
		_ = os.MkdirAll(filepath.Dir(path), 0o750) // opening the file tells the cause
		file, failed := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if failed == nil {
			_, failed = file.Write(text)
			failed = errors.Join(failed, file.Close())
		}
		err = errors.Join(err, failed)
	}
	return err
}

func (f *files) dropEvents(until time.Time) {
	days, _ := os.ReadDir(filepath.Join(f.dir, "events")) // there may be none
	for _, day := range days {
		if day.Name() < filepath.Base(f.day(until)) {
			_ = os.Remove(filepath.Join(f.dir, "events", day.Name()))
		}
	}
}

// An around is the time of an outage.
type around struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// eventsAround returns this node's events for the story of an outage. The earliest tell most.
func (r *Recorder) eventsAround(q around) (out []api.Event) {
	from, to := q.From.Add(-availability.ChangesBefore), q.To.Add(time.Minute)
	add := func(e api.Event) {
		if !e.Time.Before(from) && (e.Time.Before(to) || e.Kind == state.EventNodeBoot) && availability.Tells(e.Kind) {
			out = append(out, e)
		}
	}
	days, _ := os.ReadDir(filepath.Join(r.files.dir, "events")) // the log and the other nodes have events too
	for _, day := range days {
		if path := filepath.Join(r.files.dir, "events", day.Name()); path >= r.files.day(from) && path <= r.files.day(q.From.Add(bootsWithin)) {
			text, _ := os.ReadFile(path)
			for l := range bytes.Lines(text) {
				if e := (api.Event{}); json.Unmarshal(l, &e) == nil {
					add(e)
				}
			}
		}
	}
	for _, e := range r.View().Events(0) {
		add(status.EventOf(&e))
	}
	out = inOrder(out)
	n, _ := slices.BinarySearchFunc(out, q.From, func(e api.Event, t time.Time) int { return e.Time.Compare(t) })
	out = out[max(0, n-maxEvents/2):]
	return out[:min(len(out), maxEvents)]
}

// inOrder sorts events, and keeps each once.
func inOrder(list []api.Event) []api.Event {
	slices.SortFunc(list, func(a, b api.Event) int {
		if !a.Time.Equal(b.Time) || a.ID == b.ID {
			return a.Time.Compare(b.Time)
		}
		return int(a.ID - b.ID) //nolint:gosec // they are near each other
	})
	return slices.CompactFunc(list, func(a, b api.Event) bool { return a.ID == b.ID && a.Time.Equal(b.Time) })
}
