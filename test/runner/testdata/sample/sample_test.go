// Package sample has tests that fail in the ways that the runner must tell apart.
package sample

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/test/marks"
)

// firstRun counts the runs of the test in a file.
func firstRun(t *testing.T) bool {
	path := filepath.Join(os.Getenv("SAMPLE_RUNS"), t.Name())
	runs, _ := os.ReadFile(path)
	if err := os.WriteFile(path, append(runs, 'x'), 0o600); err != nil {
		t.Fatal(err)
	}
	return len(runs) == 0
}

func TestFailsOnce(t *testing.T) {
	if firstRun(t) {
		t.Run("move", func(t *testing.T) { t.Error("clmgr move: exit status 1\nERROR: no leader") })
		for i := range 20 {
			t.Log("note", i)
		}
	}
}

func TestStallsOnce(t *testing.T) {
	if firstRun(t) {
		t.Log(marks.Stalled + " for 2s")
		t.Error("a node was lost")
	}
}

func TestAlwaysStalls(t *testing.T) {
	firstRun(t)
	t.Log(marks.Stalled + " for 2s")
	t.Error("a node was lost")
}

func TestOverlapsOnce(t *testing.T) {
	if firstRun(t) {
		t.Run("cut", func(t *testing.T) { t.Error(marks.Overlap + ": an address was on two nodes") })
		t.Log(marks.Stalled + " for 2s")
	}
}

func TestPanicsOnce(t *testing.T) {
	if firstRun(t) {
		t.Log(marks.Stalled + " for 2s")
		panic("index out of range")
	}
}
