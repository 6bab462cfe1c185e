package archive

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// BenchmarkTake alternates with plain tar, which writes the same files to the same target. "of-tar" is the speed until
// the image is written, as a fraction of tar's; it must be at least 0.8. "check-s" is the time taken to read the image
// back.
func BenchmarkTake(b *testing.B) {
	for _, c := range []struct {
		name  string
		files int
		size  int
		holes int64
	}{{"small", 20_000, 3000, 0}, {"large", 2, 150 << 20, 0}, {"sparse", 1, 20 << 20, 20 << 30}} {
		source := b.TempDir()
		r := rand.NewChaCha8([32]byte{1})
		for i := range c.files {
			dir := filepath.Join(source, fmt.Sprint("directory", i/500))
			must(b, os.MkdirAll(dir, 0o755))
			content := make([]byte, c.size)
			_, err := r.Read(content[:len(content)/2]) // half of it can be compressed
			must(b, err)
			name := filepath.Join(dir, fmt.Sprint("file", i))
			must(b, os.WriteFile(name, content, 0o644))
			if c.holes > 0 {
				must(b, os.Truncate(name, c.holes))
			}
		}
		for _, packing := range []catalog.Compression{catalog.Plain, catalog.Gzip, catalog.Zstd} {
			b.Run(c.name+"/"+string(packing), func(b *testing.B) {
				s := newStore(b)
				var tar, take, checked time.Duration
				for b.Loop() {
					target := filepath.Join(s.at.String(), "plain.tar")
					args := []string{"--create", "--sparse", "--file=" + target, "--directory=" + source, "."}
					if packing != catalog.Plain {
						args = append([]string{"--" + string(packing)}, args...)
					}
					start := time.Now()
					must(b, exec.Command("tar", args...).Run())
					must(b, exec.Command("sync", target).Run())
					tar += time.Since(start)
					must(b, os.Remove(target))

					start = time.Now()
					image, err := s.Take(b.Context(), system, Files{Root: source}, Options{Compression: packing})
					must(b, err)
					take += image.Written.Sub(start)
					checked += image.Checked.Sub(image.Written)
					must(b, s.Delete(image.Ref()))
				}
				b.ReportMetric(tar.Seconds()/take.Seconds(), "of-tar")
				b.ReportMetric(take.Seconds()/float64(b.N), "take-s")
				b.ReportMetric(checked.Seconds()/float64(b.N), "check-s")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}
