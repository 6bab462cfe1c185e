package repository

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

// The daemon starts monitors while it reads the volume. This fails without pkg/platform/ondisk only on a kernel
// before 6.5 with pages that are larger than a block, so test/vm/power.sh runs it on such a machine.
func TestReadsSurviveForks(t *testing.T) {
	path, want := filepath.Join(t.TempDir(), "volume"), bytes.Repeat([]byte{0xa5}, BlockSize)
	if err := os.WriteFile(path, want, 0o600); err != nil {
		t.Fatal(err)
	}
	d, _, err := OpenDevice(path, false, true)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	ctx, forked := context.WithCancel(t.Context())
	var reads, lost atomic.Int64
	var readers sync.WaitGroup
	memory := alignedBlocks(16)
	for i := 0; i < len(memory); i += 2 * BlockSize { // each reader writes to the page that the others read into
		readers.Go(func() {
			for got := memory[i:][:BlockSize]; ctx.Err() == nil; reads.Add(1) {
				clear(got)
				if err := readBlocks(d, got, 0); err != nil {
					t.Error(err)
					return
				}
				if !bytes.Equal(got, want) {
					lost.Add(1)
				}
			}
		})
	}
	for range 100 {
		cmd := exec.Command("true")
		if err := host.Start(ctx, cmd); err != nil {
			t.Error(err)
			break
		}
		_ = cmd.Wait()
	}
	forked()
	readers.Wait()
	if lost.Load() > 0 {
		t.Errorf("%d of %d reads did not return what is on the disk", lost.Load(), reads.Load())
	}
}
