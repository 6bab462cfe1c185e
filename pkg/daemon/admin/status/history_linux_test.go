package status

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member/membertest"
)

// A FIFO without a reader stands in for a file on a stalled disk.
func TestLoopDoesNotWaitForHistoryFile(t *testing.T) {
	dir, counted := t.TempDir(), 0
	b, err := New(membertest.New(t, "n1").Member("n1"), Needs{LogDir: dir, Metrics: countFunc(func(string) { counted++ })})
	path := filepath.Join(dir, "adm", "cluster.log")
	if err != nil || syscall.Mkfifo(path, 0o600) != nil {
		t.Fatal(err)
	}
	view := state.New()
	for i, c := range []*state.Command{{Create: &state.Create{ClusterID: "c", Definition: membertest.Definition("n1", "n2")}},
		{SetMember: &state.SetMember{Node: "n1", RaftID: "n1-1"}}, {SetMember: &state.SetMember{Node: "n2", RaftID: "n2-1"}}} {
		view, _ = state.Apply(view, state.Entry{Index: uint64(i + 1), Term: 1, Command: c})
		b.WriteHistory(view, true)
	}
	if counted != 3 {
		t.Errorf("%d of 3 events are counted during the stall", counted)
	}
	reader, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	b.Close(nil)
	text := make([]byte, 4096)
	if n, err := reader.Read(text); err != nil || strings.Count(string(text[:n]), "\n") != 3 {
		t.Errorf("after the stall: %q, %v", text[:n], err)
	}
}
