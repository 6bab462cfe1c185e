package archive

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

// The two lists of an image are built from the same bytes, but tar and the decompressor deliver them in different
// chunks.
func TestListIsIndependentOfChunking(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(dir + "/holes")
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt(bytes.Repeat([]byte("data"), 300), 1<<20)
	var stream bytes.Buffer
	if err = errors.Join(err, f.Close()); err == nil {
		_, err = Files{Root: dir}.Stream(t.Context(), &stream)
	}
	if err != nil {
		t.Fatal(err)
	}
	list := func(cut int) string {
		var out strings.Builder
		l := listing.New(func(line []byte) error { _, err := out.Write(line); return err }, func(int64) {})
		all := stream.Bytes()
		if err := l.List(io.MultiReader(bytes.NewReader(all[:cut]), bytes.NewReader(all[cut:])), false); err != nil {
			t.Fatalf("cut after %d bytes: %v", cut, err)
		}
		return out.String()
	}
	whole := list(0)
	if !strings.Contains(whole, string(listing.Sparse)) {
		t.Fatalf("the file is not listed as sparse:\n%s", whole)
	}
	for cut := 1; cut < min(stream.Len(), 8<<10); cut += 31 {
		if got := list(cut); got != whole {
			t.Fatalf("cut after %d bytes:\n%swant:\n%s", cut, got, whole)
		}
	}
}
