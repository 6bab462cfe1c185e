package archive

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
)

func must(t testing.TB, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

var system = catalog.About{Job: "system", Of: "node1", Run: "system@20260302T020000Z", Node: "node1", Root: "/"}

func newStore(t testing.TB) *Store {
	t.Helper()
	s, err := Create(t.Context(), t.TempDir(), "cluster1")
	must(t, err)
	return s
}

// sourceFunc adapts a function to a Source.
type sourceFunc func(ctx context.Context, w io.Writer) (catalog.Report, error)

func (f sourceFunc) Stream(ctx context.Context, w io.Writer) (catalog.Report, error) {
	return f(ctx, w)
}

// files writes an archive with this many small files.
func files(n int) Source {
	return sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
		t := tar.NewWriter(w)
		for i := range n {
			content := fmt.Sprint("content of ", i)
			h := tar.Header{Name: fmt.Sprintf("./file%d", i), Mode: 0o644, Size: int64(len(content)), ModTime: time.Unix(1.7e9, 5), Format: tar.FormatPAX}
			h.Uid, h.Gid = os.Getuid(), os.Getgid() // only root could restore another owner
			if err := t.WriteHeader(&h); err != nil {
				return catalog.Report{}, err
			}
			if _, err := io.WriteString(t, content); err != nil {
				return catalog.Report{}, err
			}
		}
		return catalog.Report{}, t.Close()
	})
}

func pack(t testing.TB, source Source, o Options) (image, list []byte, sum catalog.Sum) {
	t.Helper()
	var i, l bytes.Buffer
	sum, err := Pack(t.Context(), source, &i, &l, o)
	must(t, err)
	return i.Bytes(), l.Bytes(), sum
}

// An image fails the check if it is truncated anywhere, has one wrong byte anywhere, or has a wrong list.
func TestDamageIsDetected(t *testing.T) {
	stride := 1
	if testing.Short() {
		stride = 17
	}
	for _, c := range catalog.Compressions {
		image, list, sum := pack(t, files(3), Options{Compression: c})
		try := func(what string, image, list []byte) {
			t.Helper()
			if _, err := check(t.Context(), bytes.NewReader(image), bytes.NewReader(list), sum, Options{Compression: c}); !errors.Is(err, catalog.ErrDamaged) {
				t.Errorf("%s, %s: %v", c, what, err)
			}
		}
		if _, err := check(t.Context(), bytes.NewReader(image), bytes.NewReader(list), sum, Options{Compression: c}); err != nil {
			t.Fatal(err)
		}
		step := stride
		if c == catalog.Plain {
			step = 13 * stride // most of its bytes are zeros at the end of a block
			for at := 0; at < len(image); at += listing.TarBlock {
				try(fmt.Sprint("cut at ", at), image[:at], list)
			}
		}
		for at := 0; at < len(image); at += step {
			wrong := bytes.Clone(image)
			wrong[at] ^= 1 << (at % 8)
			try(fmt.Sprint("byte ", at), wrong, list)
		}
		for at := 0; at < len(image); at += len(image)/9 + 1 {
			try(fmt.Sprint("cut at ", at), image[:at], list)
		}
		for at := 10; at < len(list)-8; at += 11 * stride { // the first 10 bytes hold the system and the time
			wrong := bytes.Clone(list)
			wrong[at] ^= 4
			try(fmt.Sprint("list byte ", at), image, wrong)
		}
		other, otherList, _ := pack(t, files(4), Options{Compression: c})
		try("another image", other, list)
		try("another list", image, otherList)
	}
}

// A source that silently ends too early does not produce an image.
func TestTruncatedStreamsAreRejected(t *testing.T) {
	whole, _, _ := pack(t, files(5), Options{})
	text := func(b []byte) Source {
		return sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
			_, err := w.Write(b)
			return catalog.Report{}, err
		})
	}
	for name, c := range map[string]struct {
		source Source
		want   string
	}{
		"nothing":                   {text(nil), "cut off"},
		"cut between two files":     {text(whole[:len(whole)-1024]), "cut off"},
		"cut in a file":             {text(whole[:1540]), "cannot be read"},
		"not tar":                   {text(bytes.Repeat([]byte("an error message\n"), 99)), "cannot be read"},
		"two archives":              {text(append(bytes.Clone(whole), whole...)), "goes on after its end"},
		"a command that fails":      {Command{Path: "sh", Args: []string{"-c", "cat /dev/null; echo no licence >&2; exit 3"}}, `exit status 3: "no licence"`},
		"a command that is missing": {Command{Path: "no-such-program"}, "not installed"},
		"a command that is killed":  {Command{Path: "sh", Args: []string{"-c", "kill -9 $$"}}, "signal: killed"},
		"a missing directory":       {Files{Root: "/", Names: []string{"/no/such/file"}}, `exit status 2: "tar: ./no/such/file: Cannot stat`},
	} {
		_, err := Pack(t.Context(), c.source, io.Discard, io.Discard, Options{Compression: catalog.Zstd})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// Neither the list of a million files nor anything else that grows with the stream is held in memory.
func TestMemoryIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("the race detector needs memory of its own")
	}
	peak := uint64(0)
	watching := sourceFunc(func(ctx context.Context, w io.Writer) (catalog.Report, error) {
		for range 4 {
			if _, err := files(10_000).Stream(ctx, withoutEnd{w}); err != nil {
				return catalog.Report{}, err
			}
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			peak = max(peak, m.HeapAlloc)
		}
		_, err := w.Write(make([]byte, 1024))
		return catalog.Report{}, err
	})
	var before runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	sum, err := Pack(t.Context(), watching, io.Discard, io.Discard, Options{Compression: catalog.Zstd})
	must(t, err)
	if sum.Files != 40_000 || peak > before.HeapAlloc+48<<20 {
		t.Errorf("%d files, and %d MiB more memory", sum.Files, (peak-before.HeapAlloc)>>20)
	}
}

// withoutEnd drops the two empty blocks that end an archive.
type withoutEnd struct{ io.Writer }

func (w withoutEnd) Write(p []byte) (int, error) {
	if len(p) == listing.TarBlock && len(bytes.Trim(p, "\x00")) == 0 {
		return len(p), nil
	}
	return w.Writer.Write(p)
}

func TestSilentSourceTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		silent := sourceFunc(func(ctx context.Context, w io.Writer) (catalog.Report, error) {
			for range 3 {
				time.Sleep(90 * time.Second)
				if _, err := w.Write([]byte{0}); err != nil {
					return catalog.Report{}, err
				}
			}
			<-ctx.Done()
			return catalog.Report{}, ctx.Err()
		})
		_, err := Pack(t.Context(), silent, io.Discard, io.Discard, Options{Opaque: true, Idle: 2 * time.Minute})
		if err == nil || err.Error() != "no data for 2m0s" {
			t.Error(err)
		}
		if took := time.Since(start); took < 6*time.Minute || took > 9*time.Minute {
			t.Errorf("it was given up after %s", took)
		}
	})
}

func TestBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		source := sourceFunc(func(_ context.Context, w io.Writer) (catalog.Report, error) {
			_, err := w.Write(make([]byte, 20<<20))
			time.Sleep(time.Minute) // must not allow a burst later
			if err == nil {
				_, err = w.Write(make([]byte, 10<<20))
			}
			return catalog.Report{}, err
		})
		var progress Progress
		_, err := Pack(t.Context(), source, io.Discard, io.Discard, Options{Opaque: true, Bandwidth: 1 << 20, Progress: &progress})
		must(t, err)
		if took := time.Since(start); took < 88*time.Second || took > 92*time.Second {
			t.Errorf("30 MiB at 1 MiB/s and a pause of a minute took %s", took)
		}
		if progress.Read.Load() != 30<<20 || progress.Written.Load() != 30<<20 {
			t.Error("the progress is wrong")
		}
	})
}
