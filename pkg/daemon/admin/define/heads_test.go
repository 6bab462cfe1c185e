package define

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A list of snapshots decodes only what has changed since the last one.
func TestSnapshotSummariesAreCached(t *testing.T) {
	dir := t.TempDir()
	var files []string
	for i := range 3 {
		files = append(files, filepath.Join(dir, fmt.Sprint(i)))
		if err := os.WriteFile(files[i], []byte("one"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var h snapshotHeads
	read := 0
	list := func(want int, what string) {
		t.Helper()
		read = 0
		out := h.list(files, func(file string) (api.Snapshot, error) {
			read++
			text, err := os.ReadFile(file)
			if string(text) == "damaged" {
				err = errors.New("damaged")
			}
			return api.Snapshot{Name: file, Description: string(text)}, err
		})
		if read != want || len(out) != len(files) {
			t.Errorf("%s: %d files were read, %d listed", what, read, len(out))
		}
		for i, s := range out {
			if text, _ := os.ReadFile(files[i]); s.Name != files[i] || s.Description != string(text) {
				t.Errorf("%s: %+v, the file has %q", what, s, text)
			}
		}
	}
	list(3, "the first time")
	list(0, "again")
	if err := os.WriteFile(files[1], []byte("two"), 0o600); err != nil {
		t.Fatal(err)
	}
	later := time.Now().Add(time.Hour)
	if err := os.Chtimes(files[1], later, later); err != nil {
		t.Fatal(err)
	}
	list(1, "one of the same size was changed")
	if err := os.Remove(files[0]); err != nil {
		t.Fatal(err)
	}
	files = files[1:]
	list(0, "one was removed")
	if err := os.WriteFile(files[0], []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	list(1, "one is damaged")
	list(1, "it is still damaged")
}
