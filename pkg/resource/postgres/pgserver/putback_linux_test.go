package pgserver

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Somebody puts a copy back after the node has looked at the directory, or while an overwrite is unfinished.
func TestOverwriteSparesACopyThatIsPutBack(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	s := p.standby
	p.replay(t, "select 1")
	must(t, s.Dir().Halt(ctx))
	found := s.Data + ".found"
	must(t, exec.Command("cp", "-a", s.Data, found).Run())
	write(t, found+"/precious", "rows")
	refuses := func(when string, examined Stamp, at string) {
		t.Helper()
		for _, rewind := range []bool{true, false} {
			if err := s.Rejoin(ctx, examined, rewind); err == nil || !exists(at+"/precious") {
				t.Fatalf("%s, the overwrite has returned %v, and the copy is there: %t", when, err, exists(at+"/precious"))
			}
		}
		must(t, os.Rename(at, found))
	}
	putBack := func() { must(t, os.RemoveAll(s.Data)); must(t, os.Rename(found, s.Data)) }

	inner := filepath.Join(s.Data, "found")
	must(t, os.Rename(found, inner))
	refuses("inside the directory", s.Dir().Stamp(), inner)

	examined := s.Dir().Stamp()
	must(t, s.script(ctx, examined, "begin"))
	for _, state := range []string{"begun", "empty", "filling"} {
		if state != "begun" {
			must(t, s.Prepare(ctx))
			must(t, s.script(ctx, noData, "mark", state))
			examined = noData
		}
		if !s.HalfCopied() {
			t.Errorf("%s: it is not half copied", state)
		}
		if putBack(); s.HalfCopied() {
			t.Errorf("%s: the whole copy counts as half copied", state)
		}
		refuses(state, examined, s.Data)
	}

	putBack()
	must(t, s.AbandonOverwrite(ctx))
	must(t, s.SetAside(ctx))
	must(t, s.Rejoin(ctx, s.Dir().Stamp(), false))
	if asides := s.Asides(); len(asides) != 2 || !exists(asides[0]+"/precious") || !exists(asides[0]+"/base") || !HoldsOnlyFiles(asides[1]) ||
		exists(s.Data+"/precious") || s.HalfCopied() {
		t.Errorf("after an overwrite of the examined copy, these are set aside: %v", asides)
	}
}

func TestOverwriteSparesFilesThatAreNotPostgreSQLs(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	s := p.standby
	p.replay(t, "select 1")
	must(t, s.Dir().Halt(ctx))
	put := func(dir, name, text string) {
		must(t, p.primary.edit(ctx, "store", filepath.Join(dir, name), text))
	}
	must(t, s.Rejoin(ctx, s.Dir().Stamp(), false))
	if asides := s.Asides(); len(asides) != 0 {
		t.Fatalf("PostgreSQL's own files were set aside: %v", asides)
	}
	put(p.primary.Data, "on both", "same")
	put(p.primary.Data, "pg_hba.conf.bak", "the primary's")
	for _, rewind := range []bool{true, false} {
		for name, text := range map[string]string{"on both": "same", "pg_hba.conf.bak": "ours", "pg_dump *.sql": "ours", ".hidden": "ours"} {
			put(s.Data, name, text)
		}
		must(t, s.Rejoin(ctx, s.Dir().Stamp(), rewind))
		asides := s.Asides()
		if len(asides) != 1 || !HoldsOnlyFiles(asides[0]) {
			t.Fatalf("rewind %t: these are set aside: %v", rewind, asides)
		}
		saved, _ := filepath.Glob(asides[0] + "/*")
		for _, path := range saved {
			if text, _ := readFile(path); strings.TrimSpace(text) != "ours" {
				t.Errorf("rewind %t: %s has %q", rewind, path, text)
			}
		}
		if len(saved) != 3 || !exists(s.Data+"/on both") {
			t.Errorf("rewind %t: saved %v, want the three that the primary lacks", rewind, saved)
		}
		must(t, os.RemoveAll(asides[0]))
	}
}

func TestOverwriteKeepsWALBelowTheDataDirectory(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	s := p.standby
	p.replay(t, "select 1")
	must(t, s.Dir().Halt(ctx))
	link, wal := filepath.Join(s.Data, "pg_wal"), filepath.Join(s.Data, "fast disk")
	must(t, os.Rename(link, wal))
	must(t, os.Symlink(wal, link))
	for _, rewind := range []bool{true, false} {
		must(t, s.Rejoin(ctx, s.Dir().Stamp(), rewind))
		segments, _ := filepath.Glob(wal + "/0*")
		if to, _ := os.Readlink(link); to != wal || len(segments) == 0 || len(s.Asides()) != 0 || s.HalfCopied() {
			t.Fatalf("rewind %t: pg_wal leads to %q with %d files, and these are set aside: %v", rewind, to, len(segments), s.Asides())
		}
	}
}

func TestOverwriteSparesFilesInPostgreSQLsFolders(t *testing.T) {
	p, ctx := realPair(t), t.Context()
	s := p.standby
	p.replay(t, "create table t (n int); insert into t values (1); vacuum t; create unlogged table u (n int); checkpoint")
	must(t, s.Dir().Halt(ctx))
	put := func(dir, name, text string) {
		must(t, exec.Command("sh", "-c", `mkdir -p "$0" && chown --reference="$1" "$0"`, filepath.Dir(filepath.Join(dir, name)), dir).Run())
		must(t, p.primary.edit(ctx, "store", filepath.Join(dir, name), text))
	}
	put(p.primary.Data, "log/monday.log", "the primary's")
	dumps := []string{"base/backup/keep.dump", "base/1/copy of 1259", "global/keep.dump", "pg_wal/keep.dump"}
	for _, rewind := range []bool{true, false} {
		for _, name := range append(dumps, "log/monday.log") {
			put(s.Data, name, "ours")
		}
		must(t, s.Rejoin(ctx, s.Dir().Stamp(), rewind))
		asides := s.Asides()
		if len(asides) != 1 {
			t.Fatalf("rewind %t: these are set aside: %v", rewind, asides)
		}
		saved, err := exec.Command("find", asides[0], "-type", "f", "-printf", `%P\n`).Output()
		must(t, err)
		if got := strings.Split(strings.TrimSpace(string(saved)), "\n"); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(dumps))) {
			t.Errorf("rewind %t: saved %q, want %q", rewind, got, dumps)
		}
		if text, _ := readFile(s.Data + "/log/monday.log"); strings.TrimSpace(text) != "ours" {
			t.Errorf("rewind %t: this node's log has %q", rewind, text)
		}
		must(t, os.RemoveAll(asides[0]))
	}
}
