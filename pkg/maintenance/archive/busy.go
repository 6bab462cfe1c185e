package archive

import (
	"context"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

// tar can work for a long time without writing: if a file system cannot report holes, it first reads the whole of a
// sparse file. Options.Idle is meant for a source that hangs, so such work counts as progress.

// progressOf returns a function that tells a stream's reader that the source is still working, and how often to call
// it. The interval is 0 if the reader does not need to know.
func progressOf(w io.Writer) (note func(), every time.Duration) {
	if t, ok := w.(*tee); ok {
		return t.Progress()
	}
	return func() {}, 0
}

// watchWork calls note whenever the process has read something or used the processor, until ctx ends.
func watchWork(ctx context.Context, pid int, every time.Duration, note func()) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for before := ""; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if now := workOf(ctx, strconv.Itoa(pid)); now != before {
			before = now
			note()
		}
	}
}

// workOf returns a string that changes as long as a process is doing work.
func workOf(ctx context.Context, pid string) string {
	if counters, err := os.ReadFile("/proc/" + pid + "/io"); err == nil {
		return string(counters)
	}
	var out strings.Builder
	_, _ = Command{Path: "ps", Args: []string{"-o", "time=", "-p", pid}}.Stream(ctx, &out) // without it, only output counts
	return out.String()
}

// stillWorking is the line that a remote program writes to standard error to report progress.
const stillWorking = "holdfast: still working"

// Watched returns a shell command that runs one program on another machine and reports its progress as for a local
// program.
func Watched(program string) string {
	return program + ` & p=$!; (while sleep 20 2>/dev/null && kill -0 $p; do n=$(cat /proc/$p/io 2>/dev/null || ps -o time= -p $p); ` +
		`[ "$n" = "$o" ] || echo '` + stillWorking + `' >&2; o=$n; done) >/dev/null & w=$!; wait $p; s=$?; kill $w 2>/dev/null; exit $s`
}
