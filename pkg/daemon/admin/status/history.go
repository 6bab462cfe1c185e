package status

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// historyLog writes the cluster's history to adm/cluster.log in PowerHA's line form, once per event and node, and one
// file a day below adm/history. One goroutine at a time may write.
type historyLog struct {
	dir, node string
	last      uint64    // newest event written
	times     timeIndex // safe for concurrent use
}

func openHistory(logDir, node string) (*historyLog, error) {
	h := &historyLog{dir: filepath.Join(logDir, "adm"), node: node}
	if err := os.MkdirAll(filepath.Join(h.dir, "history"), 0o750); err != nil {
		return nil, fmt.Errorf("create the directory of histories: %w", err)
	}
	h.last = h.lastWritten()
	return h, nil
}

// lastWritten reads the newest event id written before, so that a restart does not write events again.
func (h *historyLog) lastWritten() uint64 {
	f, err := os.Open(filepath.Join(h.dir, ".last"))
	if err != nil {
		return 0
	}
	defer f.Close()
	var id uint64
	_, _ = fmt.Fscan(bufio.NewReader(f), &id)
	return id
}

// write appends the view's new events.
func (h *historyLog) write(view *state.State) error {
	if view.LastEvent() == h.last {
		return nil
	}
	if view.LastEvent() < h.last { // another cluster's history
		h.last = 0
	}
	var today, all strings.Builder
	day := ""
	errs := []error{os.MkdirAll(filepath.Join(h.dir, "history"), 0o750)} // somebody may have removed it
	flush := func() {
		if day != "" {
			path := filepath.Join(h.dir, "history", "cluster."+day)
			if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
				dropOldDays(filepath.Dir(path))
			}
			errs = append(errs, appendTo(path, today.String()))
		}
		today.Reset()
	}
	for _, e := range view.Events(h.last + 1) {
		line := historyLine(h.node, e)
		if h.last != 0 && e.ID > h.last+1 { // the state keeps a bounded number of events
			line = fmt.Sprintf("%s %s user:warn Holdfast: %d events are missing here, because this node could not write them in time\n",
				e.At.Format(time.Stamp), h.node, e.ID-h.last-1) + line
		}
		all.WriteString(line)
		if d := e.At.Format("01022006"); d != day {
			flush()
			day = d
		}
		today.WriteString(line)
		h.last = e.ID
	}
	flush()
	errs = append(errs, appendTo(filepath.Join(h.dir, "cluster.log"), all.String()),
		os.WriteFile(filepath.Join(h.dir, ".last"), []byte(fmt.Sprintln(h.last)), 0o644))
	return errors.Join(errs...)
}

// completed and failed select the words that start PowerHA's lines, by event.
var completed = map[string]bool{state.EventNodeUpComplete: true, state.EventNodeDownComplete: true, state.EventGroupMoveComplete: true,
	state.EventGroupRelease: true, state.EventConfiguration: true, cluster.EventSiteUpComplete: true, cluster.EventSiteDownComplete: true}

var failed = map[string]bool{state.EventGroupAcquireFailed: true, state.EventGroupReleaseFailed: true, state.EventGroupError: true,
	state.EventNodeFenceFailed: true}

// historyLine formats one event as "Aug 20 14:56:39 node1 user:notice Holdfast: EVENT START: node_up node1: sentence".
func historyLine(node string, e state.Event) string {
	word := "EVENT START"
	switch {
	case completed[e.Name]:
		word = "EVENT COMPLETED"
	case failed[e.Name]:
		word = "EVENT FAILED"
	}
	subject := strings.TrimSpace(strings.Join([]string{e.Name, e.Group, e.Node}, " "))
	subject = strings.Join(strings.Fields(subject), " ")
	status := ""
	switch word {
	case "EVENT COMPLETED":
		status = " 0"
	case "EVENT FAILED":
		status = " 1"
	}
	return fmt.Sprintf("%s %s user:notice Holdfast: %s: %s%s # %s\n", e.At.Format(time.Stamp), node, word, subject, status, phrase.OneLine(e.Sentence))
}

const (
	maxHistory  = 8 << 20 // the size at which cluster.log or a daily file is rotated
	historyDays = 90      // number of daily files kept
)

// dropOldDays removes the oldest daily files when a new one is about to start.
func dropOldDays(dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "cluster.*"))
	if len(files) < historyDays {
		return
	}
	age := map[string]time.Time{}
	for _, f := range files {
		if info, err := os.Lstat(f); err == nil {
			age[f] = info.ModTime()
		}
	}
	slices.SortFunc(files, func(a, b string) int { return age[a].Compare(age[b]) })
	for _, f := range files[:len(files)-historyDays+1] {
		_ = os.Remove(f)
	}
}

func appendTo(path, text string) error {
	if text == "" {
		return nil
	}
	if fi, err := os.Stat(path); err == nil && fi.Size() > maxHistory {
		if err := os.Rename(path, path+".1"); err != nil {
			return fmt.Errorf("rotate %s: %w", path, err)
		}
	}
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o640)
	if err != nil {
		return fmt.Errorf("write the history: %w", err)
	}
	_, werr := f.WriteString(text)
	return errors.Join(werr, f.Close())
}
