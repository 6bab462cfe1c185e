// Command runner runs `go test -json` and makes the result readable: one line for each package, the whole output of
// failed tests only, and the ten slowest tests. It keeps the full output and the time of every test in files.
//
// A lab test that failed while the machine stalled is repeated once, and the report says so. See package marks.
//
//	runner [-out PREFIX] [-each] -- ARGUMENTS OF GO TEST
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	prefix := flag.String("out", ".cache/tests/run", "write the full output to PREFIX.log, and the times to PREFIX.tsv")
	each := flag.Bool("each", false, "print a line for each test as it ends")
	flag.Parse()
	if err := run(os.Stdout, *prefix, *each, flag.Args()); err != nil {
		if !errors.Is(err, errFailed) {
			fmt.Fprintln(os.Stderr, "runner:", err)
		}
		os.Exit(1)
	}
}

var errFailed = errors.New("tests failed")

func run(out io.Writer, prefix string, each bool, args []string) error {
	if err := os.MkdirAll(filepath.Dir(prefix), 0o755); err != nil {
		return err
	}
	log, err := os.Create(prefix + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	r := &report{out: out, log: log, each: each}
	if err := goTest(r, args); err != nil {
		return err
	}
	if names := r.takeStalled(); len(names) > 0 {
		again := append(slices.Clone(args), "-count=1", "-parallel=1", "-run=^("+strings.Join(names, "|")+")$")
		if err := goTest(r, again); err != nil {
			return err
		}
	}
	if err := os.WriteFile(prefix+".tsv", []byte(r.times()), 0o644); err != nil {
		return err
	}
	if !r.summarise() {
		return errFailed
	}
	return nil
}

// goTest returns an error only if the go command failed for a reason that the report does not show.
func goTest(r *report, args []string) error {
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	readErr := r.read(events)
	_, _ = io.Copy(io.Discard, events) // after a bad line, so that go test can finish
	if err := cmd.Wait(); err != nil && !r.failed() {
		return fmt.Errorf("go test: %w", err)
	}
	return readErr
}
