package archive

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// Everything is restored with each compression, both by the product and by following RESTORE.txt.
func TestRoundTripWithEachCompression(t *testing.T) {
	source := t.TempDir()
	makeTree(t, source)
	s, compressions := newStore(t), catalog.Compressions
	if testing.Short() {
		compressions = []catalog.Compression{catalog.Zstd}
	}
	for _, c := range compressions {
		image, err := s.Take(t.Context(), system, Files{Root: source}, Options{Compression: c})
		must(t, err)
		if image.State != backup.Good || image.Sum.Files != 12 || image.Sum.Report.Changed != 0 {
			t.Fatalf("%s: %+v", image.State, image.Sum)
		}
		to := filepath.Join(t.TempDir(), "new")
		restored, err := Restore(t.Context(), s, image.Ref(), catalog.Restoring{Trust: unsigned, To: to, Node: "node1"})
		must(t, err)
		if restored.Entries != image.Sum.Entries {
			t.Errorf("%d of %d entries were restored", restored.Entries, image.Sum.Entries)
		}
		sameTrees(t, source, to)
		if _, err := Prove(t.Context(), s, image.Ref(), t.TempDir(), catalog.Restoring{}); err != nil {
			t.Error(err)
		}
	}
	images, err := s.Images(system.Subject)
	must(t, err)
	last := images[len(images)-1]
	if n := len(compressions); len(images) != n || last.Number != uint64(n) || last.State != backup.Proven || n > 1 && last.Before != 12 || last.Changes != 0 {
		t.Fatalf("%d images; the last is %+v", len(images), last.Sum)
	}
	for _, i := range images {
		dir := filepath.Join(s.at.String(), i.String())
		text, err := os.ReadFile(filepath.Join(dir, restoreFile))
		must(t, err)
		to := t.TempDir()
		for line := range strings.Lines(string(text)) {
			if line, ok := strings.CutPrefix(line, "  "); ok && !strings.Contains(line, "less") {
				cmd := exec.Command("sh", "-c", strings.ReplaceAll(line, "DIR", to))
				cmd.Dir = dir
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v: %s", line, err, out)
				}
			}
		}
		sameTrees(t, source, to)
	}
}
