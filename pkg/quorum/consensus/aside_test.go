package consensus

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestSetAsideKeepsTheNewestStore(t *testing.T) {
	dir, kept := filepath.Join(t.TempDir(), "raft"), ""
	for _, content := range []string{"first", "second"} {
		err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, boltName), []byte(content), 0o600))
		if err == nil {
			kept, err = SetAside(dir)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if _, err := SetAside(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a store: %v", err)
	}
	if b, err := os.ReadFile(filepath.Join(kept, boltName)); string(b) != "second" {
		t.Errorf("kept %q: %v", b, err)
	}
}
