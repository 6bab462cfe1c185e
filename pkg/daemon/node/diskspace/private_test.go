package diskspace

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

func TestOpenHistoryIsClosed(t *testing.T) {
	dir := t.TempDir()
	history := filepath.Join(dir, "adm")
	if err := errors.Join(os.Mkdir(history, 0o700), os.Chmod(history, 0o755), os.Chmod(dir, 0o755)); err != nil {
		t.Fatal(err)
	}
	CloseLogs(&config.Node{LogDir: dir}, slog.New(slog.DiscardHandler))
	for path, others := range map[string]os.FileMode{history: 0, dir: 0o005} {
		if info, err := os.Stat(path); err != nil || info.Mode()&0o007 != others {
			t.Errorf("%s: %v %v", path, info.Mode(), err)
		}
	}
}
