package record

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/availability"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

const (
	format   = 1
	saveName = "record"
	// flushEvery is how early the outage of a power cut of all nodes may seem to begin.
	flushEvery = 10 * time.Second
	// flushAfter keeps the wait for the disk out of a takeover.
	flushAfter = 2 * time.Second
	// growth is what may be appended before the file is written anew.
	growth      = 4 << 20
	expireEvery = 7 * 24 * time.Hour
	stampForm   = "%20d %20d %20d\n" // the sign of life, the size of the record's file then, and the newest event
)

// A line is the head of the file, or one change.
type line struct {
	Format    int                            `json:"format,omitempty"`
	Cluster   string                         `json:"cluster,omitempty"` // UUID
	Takeovers []api.Takeover                 `json:"takeovers,omitempty"`
	Merged    map[string]availability.Moment `json:"merged,omitempty"`
	Track     *availability.Excerpt          `json:"track,omitempty"`
}

// unsaved is what the files lack, beside the changes of the tracks.
type unsaved struct {
	whole, merged bool
	events        []api.Event
}

// files is the state of the files. One goroutine at a time uses it.
type files struct {
	dir           string
	newer         bool  // a later release has written them, so they stay as they are
	size, whole   int64 // of the record's file now, and when it was last written anew
	stamp         *os.File
	written       time.Time // of the oldest line that is not flushed; zero if there is none
	flushed, aged time.Time
	failed        time.Time // zero if the last write succeeded
}

func (f *files) record() string { return filepath.Join(f.dir, "availability.jsonl") }
func (f *files) until() string  { return filepath.Join(f.dir, "availability.until") }

// load reads the files, and begins the gap that followed the last daemon.
func (r *Recorder) load() {
	defer close(r.loaded)
	r.mu.Lock()
	defer r.mu.Unlock()
	size, err := r.read()
	if r.files.newer = errors.Is(err, durable.ErrNewer); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.Log().Warn("the record of availability is not whole, so the rest is taken from the other nodes", "file", r.files.record(), "error", err)
		clear(r.merged)
		if !r.files.newer {
			_ = os.Rename(r.files.record(), r.files.record()+".old")
		}
	}
	r.inherit()
	end := r.record.End()
	var until availability.Moment
	var sizeThen int64
	if text, err := os.ReadFile(r.files.until()); err == nil && end != 0 {
		if _, err := fmt.Sscan(string(text), &until, &sizeThen, &r.watch.event); err == nil && sizeThen <= size {
			end = max(end, until)
		}
	}
	r.vouch(end)
	r.breakOff(end+1, availability.Fact{Step: api.PhaseOff, Why: "no node was running its daemon"})
	end = r.record.End()

	c := &r.clock
	c.wall, c.mono = r.Wall(), r.Now().Sub(0)
	now := availability.MomentOf(c.wall)
	if end > now {
		c.owed = end.Sub(now)
		r.move(0, -c.owed)
	}
	if c.last, c.gapEnd = now, now; end != 0 {
		c.gap = max(0, now.Sub(end+1))
	}
	r.watch.looked, r.unsaved.whole = now, true
}

// vouch lets this node's groups serve until the deadman's reset, if it was only the daemon that hung.
func (r *Recorder) vouch(end availability.Moment) {
	until := availability.MomentOf(r.needs.RanUntil)
	for _, group := range r.record.Groups() {
		p, _ := r.record.At(group, end)
		if !r.needs.RanUntil.IsZero() && until > end && p.State == api.SpanOnline && slices.Contains(strings.Split(p.Nodes, ","), r.Name()) {
			p.At, p.Trust = max(p.At, end.Add(-r.Params().Silence-slack)), availability.Witnessed
			r.record.Set(group, p)
			r.record.Set(group, availability.Point{At: until, Step: api.PhaseOff, Why: "no node was running its daemon"})
		}
	}
}

// read reads the record's file up to its first damage. A last line that a crash has cut short is none.
func (r *Recorder) read() (size int64, err error) {
	f, err := os.Open(r.files.record())
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for in := bufio.NewReader(f); ; {
		text, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		var l line
		switch err = errors.Join(err, json.Unmarshal(text, &l)); {
		case size == 0 && l.Format > format:
			return 0, durable.ErrNewer
		case err != nil:
			return size, err
		case size == 0 && l.Cluster != r.needs.ClusterUUID:
			return 0, errors.New("it belongs to another cluster")
		case l.Track != nil:
			if err := r.record.Restore(l.Track); err != nil {
				return size, err
			}
		}
		maps.Copy(r.merged, l.Merged)
		size, r.inherited = size+int64(len(text)), append(r.inherited, l.Takeovers...)
	}
}

// save brings the files up to date. It holds no lock while it waits for the disk.
func (r *Recorder) save() {
	f := &r.files
	if f.newer || time.Since(f.failed) < flushEvery {
		return
	}
	r.mu.Lock()
	due, changes, until, event := r.unsaved, r.record.Changes(), r.signOfLife(), r.watch.event
	merged := maps.Clone(r.merged)
	r.unsaved = unsaved{}
	if f.aged.IsZero() { // a wrong clock at a boot must not delete anything
		f.aged = time.Now().Add(time.Hour - expireEvery)
	}
	old, grown := time.Since(f.aged) > expireEvery, f.size > 2*f.whole+growth
	if old {
		f.aged = time.Now()
		r.record.Expire(until.Add(-Keep))
	} else if grown {
		r.record.Expire(0)
	}
	r.mu.Unlock()

	var err error
	if due.whole || old || grown || !f.failed.IsZero() {
		err = r.rewrite(merged)
	} else if len(changes) > 0 {
		err = f.add(changes, due.merged, merged)
	}
	if err == nil {
		err = f.sign(fmt.Sprintf(stampForm, until, f.size, event), r.Term() != nil)
	}
	if old {
		f.dropEvents(until.Add(-Keep).Time())
	}
	if problem := errors.Join(err, f.addEvents(due.events)); problem != nil && f.failed.IsZero() {
		r.Log().Warn("the record of availability cannot be written", "error", problem)
	}
	if f.failed = (time.Time{}); err != nil {
		f.failed = time.Now()
	}
}

// rewrite writes the whole record, one group at a time. What changes meanwhile is appended afterwards.
func (r *Recorder) rewrite(merged map[string]availability.Moment) error {
	f := &r.files
	r.mu.Lock()
	groups, head := r.record.Groups(), line{Format: format, Cluster: r.needs.ClusterUUID, Takeovers: r.inherited, Merged: merged}
	r.mu.Unlock()
	err := errors.Join(os.MkdirAll(f.dir, 0o750), durable.Stream(f.record(), 0o600, func(w io.Writer) error {
		out := json.NewEncoder(w)
		err := out.Encode(head)
		for _, group := range groups {
			r.mu.Lock()
			track := r.record.Excerpt(group, 0, availability.Forever)
			r.mu.Unlock()
			err = errors.Join(err, out.Encode(line{Track: &track}))
		}
		return err
	}))
	if err != nil {
		return err
	}
	_ = os.Remove(f.timeline()) // it is in the record now
	info, err := os.Stat(f.record())
	if err == nil {
		f.size, f.whole, f.written = info.Size(), info.Size(), time.Time{}
	}
	f.closeStamp() // somebody may have removed the directory
	return err
}

// add appends changes.
func (f *files) add(changes []availability.Excerpt, withMerged bool, merged map[string]availability.Moment) error {
	var text strings.Builder
	out := json.NewEncoder(&text)
	for i := range changes {
		_ = out.Encode(line{Track: &changes[i]}) // it cannot fail
	}
	if withMerged {
		_ = out.Encode(line{Merged: merged})
	}
	file, err := os.OpenFile(f.record(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	n, err := file.WriteString(text.String())
	if f.size += int64(n); f.written.IsZero() {
		f.written = time.Now()
	}
	return errors.Join(err, file.Close())
}

// sign overwrites the sign of life, and flushes what is due.
func (f *files) sign(text string, leads bool) (err error) {
	if f.stamp == nil {
		if f.stamp, err = os.OpenFile(f.until(), os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
			return err
		}
	}
	if _, err = f.stamp.WriteAt([]byte(text), 0); err == nil && leads && time.Since(f.flushed) >= flushEvery {
		f.flushed, err = time.Now(), f.stamp.Sync()
	}
	if err != nil || f.written.IsZero() || time.Since(f.written) < flushAfter {
		return err
	}
	file, err := os.OpenFile(f.record(), os.O_WRONLY, 0)
	if f.written = (time.Time{}); err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

func (f *files) closeStamp() {
	if f.stamp != nil {
		_ = f.stamp.Close()
		f.stamp = nil
	}
}
