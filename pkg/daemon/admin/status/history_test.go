package status

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

func TestHistoryLine(t *testing.T) {
	at := time.Date(2024, 8, 20, 14, 56, 39, 0, time.UTC)
	for _, c := range []struct {
		event state.Event
		want  string
	}{
		{state.Event{At: at, Name: state.EventNodeUp, Node: "node1", Sentence: "started"},
			"Aug 20 14:56:39 n9 user:notice Holdfast: EVENT START: node_up node1 # started\n"},
		{state.Event{At: at, Name: state.EventNodeUpComplete, Node: "node1", Sentence: "done"},
			"Aug 20 14:56:39 n9 user:notice Holdfast: EVENT COMPLETED: node_up_complete node1 0 # done\n"},
		{state.Event{At: at, Name: state.EventGroupAcquireFailed, Node: "node1", Group: "g", Sentence: "two\nlines\x1b"},
			"Aug 20 14:56:39 n9 user:notice Holdfast: EVENT FAILED: rg_acquire_failed g node1 1 # two lines \n"},
		{state.Event{At: at, Name: state.EventEpoch}, "Aug 20 14:56:39 n9 user:notice Holdfast: EVENT START: forced_configuration # \n"},
	} {
		if got := historyLine("n9", c.event); got != c.want {
			t.Errorf("got  %q\nwant %q", got, c.want)
		}
	}
}

// The history resumes where the previous daemon stopped.
func TestHistoryResumesAfterRestart(t *testing.T) {
	dir := t.TempDir()
	view := state.New()
	apply := func(index uint64, c *state.Command) {
		c.At = time.Date(2024, 8, 20, 12, 0, int(index), 0, time.UTC)
		var r state.Result
		if view, r = state.Apply(view, state.Entry{Index: index, Term: 1, Command: c}); r.Refused != "" {
			t.Fatal(r.Refused)
		}
	}
	lines := func() int {
		b, err := os.ReadFile(filepath.Join(dir, "adm", "cluster.log"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(b), "\n")
	}
	d := membertest.Definition("n1", "n2")
	apply(1, &state.Command{Create: &state.Create{ClusterID: "c", Definition: d}})
	for range 2 {
		h, err := openHistory(dir, "n1")
		if err != nil {
			t.Fatal(err)
		}
		if err := h.write(view); err != nil {
			t.Fatal(err)
		}
		if n := lines(); n != 1 {
			t.Errorf("%d lines for one event", n)
		}
	}
	apply(2, &state.Command{SetMember: &state.SetMember{Node: "n1", RaftID: "n1-1"}})
	h, err := openHistory(dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	var counted []string
	b := &Board{Member: member.New(member.Config{}), history: h, counted: h.last,
		needs: Needs{Metrics: countFunc(func(name string) { counted = append(counted, name) })}}
	b.WriteHistory(state.New(), false) // the log is not replayed yet
	b.WriteHistory(view, false)
	b.WriteHistory(view, true)
	if b.Close(nil); lines() != 2 {
		t.Errorf("%d lines for two events", lines())
	}
	if len(counted) != 1 || counted[0] != state.EventMember {
		t.Errorf("counted for the metrics: %v", counted)
	}
}

// Only a bounded number of daily history files is kept.
func TestOldDailyHistoryFilesAreRemoved(t *testing.T) {
	dir := t.TempDir()
	now := time.Now()
	for i := range 200 {
		path := filepath.Join(dir, fmt.Sprintf("cluster.%03d", i))
		if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chtimes(path, now, now.AddDate(0, 0, i-200))); err != nil {
			t.Fatal(err)
		}
	}
	dropOldDays(dir)
	files, err := filepath.Glob(dir + "/*")
	if err != nil || len(files) != historyDays-1 || filepath.Base(files[0]) != "cluster.111" {
		t.Errorf("%d files are left, the oldest is %s, %v", len(files), files[0], err)
	}
}

func TestHistoryGoesOnAfterItsDirectoryWasRemoved(t *testing.T) {
	dir := t.TempDir()
	h, err := openHistory(dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	view, _ := state.Apply(state.New(), state.Entry{Index: 1, Term: 1,
		Command: &state.Command{Create: &state.Create{ClusterID: "c", Definition: membertest.Definition("n1", "n2")}}})
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := h.write(view); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(filepath.Join(dir, "adm", "cluster.log")); len(b) == 0 {
		t.Errorf("the history is empty: %v", err)
	}
}
