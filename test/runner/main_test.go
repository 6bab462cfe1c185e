package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyStalledTestsAreRetriedOnce(t *testing.T) {
	for _, c := range []struct {
		test    string
		runs    int
		passes  bool
		summary string
	}{
		{"TestStallsOnce", 2, true, "REPEATED: test/runner/testdata/sample TestStallsOnce"},
		{"TestAlwaysStalls", 2, false, "a node was lost"},
		{"TestFailsOnce", 1, false, "clmgr move: exit status 1 | ERROR: no leader"},
		{"TestOverlapsOnce", 1, false, "an address was on two nodes"},
		{"TestPanicsOnce", 1, false, "panic: index out of range"},
	} {
		t.Run(c.test, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("SAMPLE_RUNS", dir)
			var out strings.Builder
			err := run(&out, filepath.Join(dir, "out"), false, []string{"./testdata/sample", "-count=1", "-vet=off", "-run", c.test})
			if c.passes && err != nil || !c.passes && !errors.Is(err, errFailed) {
				t.Errorf("the run ended with %v", err)
			}
			if runs, _ := os.ReadFile(filepath.Join(dir, c.test)); len(runs) != c.runs {
				t.Errorf("the test ran %d times, want %d", len(runs), c.runs)
			}
			if _, summary, _ := strings.Cut(out.String(), "The slowest tests:"); !strings.Contains(summary, c.summary) {
				t.Errorf("the summary lacks %q:\n%s", c.summary, out.String())
			}
			if times, _ := os.ReadFile(filepath.Join(dir, "out.tsv")); !strings.Contains(string(times), c.test) {
				t.Errorf("the table of times is %q", times)
			}
		})
	}
}

func TestMissingPackageFails(t *testing.T) {
	if err := run(&strings.Builder{}, filepath.Join(t.TempDir(), "out"), false, []string{"./testdata/missing"}); err == nil {
		t.Error("the run passed")
	}
}

func TestTimeoutNamesWhatStopsFakeTime(t *testing.T) {
	var out strings.Builder
	err := run(&out, filepath.Join(t.TempDir(), "out"), false, []string{"./testdata/stuck", "-vet=off", "-timeout=1s"})
	_, summary, _ := strings.Cut(out.String(), "The slowest tests:")
	if !errors.Is(err, errFailed) || strings.Count(summary, "fake time waits for") != 1 || !strings.Contains(summary, "stuck/stuck_test.go:16") {
		t.Errorf("%v:\n%s", err, out.String())
	}
}
