package archive

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// BenchmarkSealing backs up the same files in turn plain, signed, and signed and encrypted. Each metric is a speed,
// including the read-back, as a fraction of the plain speed; it must be at least 0.8.
func BenchmarkSealing(b *testing.B) {
	_, recipients := newIdentity(b)
	for _, c := range []struct {
		name        string
		files, size int
	}{{"small", 10_000, 3000}, {"large", 2, 50 << 20}} {
		source, random := b.TempDir(), rand.NewChaCha8([32]byte{1})
		for i := range c.files {
			content := make([]byte, c.size)
			_, _ = random.Read(content[:c.size/2]) // half of it can be compressed
			must(b, os.WriteFile(fmt.Sprint(source, "/", i), content, 0o644))
		}
		for _, packing := range []catalog.Compression{catalog.Plain, catalog.Zstd} {
			b.Run(c.name+"/"+string(packing), func(b *testing.B) {
				signed, _ := signedStore(b)
				plain := newStore(b)
				var took [3]time.Duration
				for b.Loop() {
					for i, s := range []*Store{plain, signed, signed} {
						o, start := Options{Compression: packing}, time.Now()
						if i == 2 {
							o.Recipients = recipients
						}
						image, err := s.Take(b.Context(), system, Files{Root: source}, o)
						took[i] += time.Since(start)
						must(b, err, s.Delete(image.Ref()))
					}
				}
				b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "signed")
				b.ReportMetric(took[0].Seconds()/took[2].Seconds(), "encrypted")
				b.ReportMetric(0, "ns/op")
			})
		}
	}
}

// BenchmarkAMillionFiles reports the peak resident memory of each step, in MiB. Each must stay below 64. The archive is
// synthetic, and the files are restored into a tmpfs, which needs root.
func BenchmarkAMillionFiles(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(50)) // as in the daemon's process
	million := sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		out := tar.NewWriter(w)
		for i := range 1_000_000 {
			dir := fmt.Sprintf("./data/directory%d/", i/1000)
			if i%1000 == 0 {
				must(b, out.WriteHeader(&tar.Header{Name: dir, Mode: 0o755}))
			}
			must(b, out.WriteHeader(&tar.Header{Name: fmt.Sprint(dir, "file", i), Mode: 0o644, ModTime: time.Unix(int64(i)*997, 0)}))
		}
		return catalog.Report{}, out.Close()
	})
	key, recipients := newIdentity(b)
	for b.Loop() {
		s, trust := signedStore(b)
		o := catalog.Restoring{To: b.TempDir(), Trust: trust, Identity: key}
		mountSmall(b, o.To, "tmpfs", "nr_inodes=2m")
		peak := func(name string, step func() error) {
			debug.FreeOSMemory()
			must(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0), step())
			status, err := os.ReadFile("/proc/self/status")
			_, rest, _ := strings.Cut(string(status), "VmHWM:")
			var kib float64
			_, failed := fmt.Sscan(rest, &kib)
			must(b, err, failed)
			b.ReportMetric(kib/1024, name+"-MiB")
		}
		ref := catalog.Ref{Subject: system.Subject, Number: 1}
		peak("take", func() error {
			_, err := s.Take(b.Context(), system, million, Options{Compression: catalog.Zstd, Recipients: recipients})
			return err
		})
		peak("view", func() error { _, err := View(b.Context(), s, ref, o); return err })
		peak("restore", func() error { _, err := Restore(b.Context(), s, ref, o); return err })
	}
}
