package executor

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestChangedInSparesTheOldCopy(t *testing.T) {
	dir, mounted := t.TempDir(), time.Now().Add(-time.Hour)
	old := mounted.Add(-time.Hour)
	write := func(name string, fileTime, dirTime time.Time) {
		t.Helper()
		path := filepath.Join(dir, name)
		for _, err := range []error{os.WriteFile(path, nil, 0o600), os.Chtimes(path, fileTime, fileTime), os.Chtimes(dir, dirTime, dirTime)} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(what, want string) {
		t.Helper()
		if got := ChangedIn(dir, mounted); got != want {
			t.Errorf("%s: got %q, want %q", what, got, want)
		}
	}
	expect("an empty directory", "")
	write("table", old, old)
	expect("an old file", "")
	write("table", time.Now(), old)
	expect("a changed file", filepath.Join(dir, "table"))
	write("table", old, time.Now())
	expect("a copy that has kept its time", dir)
}
