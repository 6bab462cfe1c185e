package executor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Application output goes to one file per application, which the application itself has open. So nothing that this
// program does, or fails to do, can block or kill it. A pipe to a reader could do both.
//
// There is no file size limit that a writer would survive. So a separate process, which outlives the daemon as the
// applications do, checks the files as soon as they are written to, and truncates those that have grown too large
// (KeepOutputs). The limits can be exceeded only by the output written between two checks.

// Limits on stored application output, in bytes on disk.
const (
	OutputFileLimit = 4 << 20   // per application, before its file is truncated
	OutputsLimit    = 256 << 20 // in total; with many applications, each gets less
	outputTail      = 4         // on truncation, a quarter of the limit is saved in a separate file
)

// outputName is the suffix of the current output files, and oldOutput the suffix of the tails saved at their last
// truncation.
const (
	outputName = ".log"
	oldOutput  = ".old"
)

const (
	outputPause = 20 * time.Millisecond // between checks during writes; a fast writer adds some 20 MB meanwhile
	outputRest  = 30 * time.Second      // between checks while idle
	tailEvery   = time.Second           // minimum interval between saves of one file's tail
)

// OutputsOf lists the files in a directory that have the output of a group's applications.
func OutputsOf(dir, group string) (paths []string) {
	entries, _ := os.ReadDir(dir) // there is none before the first start
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), escape(group)+".") && strings.HasSuffix(e.Name(), outputName) && e.Type().IsRegular() {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// openOutput opens the file for an application's output. If there is no room or no directory, or the disk does not answer,
// the application is still started and its output is discarded.
func (r *Runner) openOutput(a *action) error {
	path := filepath.Join(r.o.OutputDir, escape(a.Group)+"."+escape(string(a.Kind))+"."+escape(a.Resource)+outputName)
	f, err := openWithin(outputPatience, func() (*os.File, error) {
		// Trouble with another application's file must not block this start.
		_, _ = r.cutting.Fresh(func() (int, error) { return CutOutputs(r.o.OutputDir) })
		return appendOutput(path)
	})
	var info os.FileInfo
	if err == nil {
		if info, err = f.Stat(); err == nil {
			a.file, a.offset = f, info.Size()
			return nil
		}
		_ = f.Close()
	}
	r.log.Warn("the output of the application cannot be kept", "scope", a.Scope().String(), "error", err)
	if a.file, err = os.OpenFile(os.DevNull, os.O_RDWR, 0); err != nil {
		return fmt.Errorf("start %s without output: %w", a.Scope(), err)
	}
	return nil
}

// outputPatience is how long a start waits for the disk with the logs.
const outputPatience = 3 * time.Second

// openWithin leaves a call behind that the kernel holds, and closes its file when it returns.
func openWithin(limit time.Duration, open func() (*os.File, error)) (*os.File, error) {
	type opened struct {
		f   *os.File
		err error
	}
	done, late := make(chan opened), make(chan struct{})
	go func() {
		f, err := open()
		select {
		case done <- opened{f, err}:
		case <-late:
			_ = f.Close() // also if it is nil
		}
	}()
	select {
	case o := <-done:
		return o.f, o.err
	case <-time.After(limit):
		close(late)
		return nil, fmt.Errorf("its disk has not answered for %v", limit)
	}
}

// appendOutput opens an output file. It creates the directory too, which somebody may have removed.
func appendOutput(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
}

// OutputDir returns the directory of the applications' output.
func (r *Runner) OutputDir() string { return r.o.OutputDir }

// CutOutputs checks the outputs in the directories once, truncates those that are too large, and returns the number of
// output files. A missing directory counts as empty.
func CutOutputs(dirs ...string) (files int, err error) {
	c := outputCutter{dirs: dirs}
	return c.look(time.Now())
}

// An outputCutter truncates the files in some directories.
type outputCutter struct {
	dirs  []string
	tails map[string]time.Time // when each file's tail was last saved
}

func (c *outputCutter) look(now time.Time) (int, error) {
	var files []string
	var errs []error
	for _, dir := range c.dirs {
		list, err := filepath.Glob(filepath.Join(escapeGlob(dir), "*"+outputName))
		files, errs = append(files, list...), append(errs, err)
	}
	limit := int64(OutputFileLimit)
	if len(files) > 0 {
		limit = min(limit, OutputsLimit/int64(len(files)))
	}
	for _, path := range files {
		if err := c.cut(path, limit, now); err != nil {
			errs = append(errs, fmt.Errorf("shorten the output file %s: %w", path, err))
		}
	}
	return len(files), errors.Join(errs...)
}

// escapeGlob keeps a directory's name from being read as a pattern.
func escapeGlob(dir string) string {
	return strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
}

// cut truncates a file that occupies more than limit, and saves its tail in another file. Writers that append continue
// at the new end. A writer that does not append continues after a hole, which takes no space.
func (c *outputCutter) cut(path string, limit int64, now time.Time) error {
	info, err := os.Lstat(path)
	if errors.Is(err, os.ErrNotExist) || err == nil && (!info.Mode().IsRegular() || occupied(info) <= limit) {
		return nil
	}
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	if last, ok := c.tails[path]; !ok || now.Sub(last) >= tailEvery {
		if c.tails == nil {
			c.tails = map[string]time.Time{}
		}
		c.tails[path] = now
		_ = keepTail(f, path+oldOutput, limit/outputTail) // lack of space for the tail is one more reason to truncate
	}
	return errors.Join(f.Truncate(0), f.Close())
}

// keepTail writes the last n bytes of the file into another.
func keepTail(f *os.File, path string, n int64) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	old, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(old, io.NewSectionReader(f, max(0, info.Size()-n), n))
	return errors.Join(err, old.Close())
}

// occupied returns the disk space used by a file's content, ignoring space that the file system has preallocated beyond
// its end.
func occupied(info os.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return min(info.Size(), int64(st.Blocks)*512)
	}
	return info.Size()
}

// keeperName is the file that names the process responsible for truncating. The newest process takes over.
const keeperName = ".keeper"

// DaemonVariable passes KeepOutputs the PID of the daemon that started it.
const DaemonVariable = "HOLDFAST_DAEMON"

// KeepOutputs truncates the outputs in the directories until the context is done, a newer process takes over, or the
// daemon that started it is gone and no output is open any more. complain is called once for each problem.
func KeepOutputs(ctx context.Context, dirs []string, complain func(error)) error {
	if len(dirs) == 0 {
		return errors.New("keep the output of applications: no directory was given")
	}
	own, keeper := fmt.Sprintln(os.Getpid()), filepath.Join(dirs[0], keeperName)
	if err := os.MkdirAll(dirs[0], 0o700); err != nil {
		return fmt.Errorf("create the directory of outputs: %w", err)
	}
	_ = os.Remove(keeper) // it may be somebody else's link
	if err := os.WriteFile(keeper, []byte(own), 0o600); err != nil {
		complain(fmt.Errorf("write the process id of the output keeper: %w", err)) // an older keeper may keep running, which is harmless
	}
	w, relay := outputWatch{dirs: dirs, complain: complain}, outputRelay{dir: dirs[0]}
	defer w.close()
	defer relay.finish(ctx)
	c, parent, told := outputCutter{dirs: dirs}, os.Getppid(), ""
	if daemon, err := strconv.Atoi(os.Getenv(DaemonVariable)); err == nil {
		parent = daemon // it may have exited before this process could ask
	}
	for asked := time.Now(); ctx.Err() == nil; {
		rest := outputRest
		again, relayErr := relay.look(time.Now())
		if watched := w.renew(ctx); again || !watched {
			rest = relayEvery
		}
		_, err := c.look(time.Now())
		if err = errors.Join(err, relayErr); err != nil && err.Error() != told {
			told = err.Error()
			complain(err)
		}
		if now, err := os.ReadFile(keeper); err == nil && string(now) != own {
			return nil
		}
		if w.wait(rest) {
			_ = sleep.For(ctx, outputPause)
		}
		if time.Since(asked) >= outputRest {
			asked = time.Now()
			if os.Getppid() != parent && !slices.ContainsFunc(dirs, outputsInUse) {
				return nil
			}
		}
	}
	return nil
}

// An outputWatch waits for writes in some directories, also after somebody has removed or replaced the first.
type outputWatch struct {
	writes
	dirs     []string
	complain func(error)
	first    os.FileInfo // the directory that is watched; nil if it was missing
}

// renew watches the directories that now have these names. It reports whether the first one exists.
func (w *outputWatch) renew(ctx context.Context) bool {
	now, _ := os.Stat(w.dirs[0])
	// A new directory may get the number of the old one, but it does not have the keeper's file.
	keeper := filepath.Join(w.dirs[0], keeperName)
	_, err := os.Lstat(keeper)
	replaced := now != nil && errors.Is(err, os.ErrNotExist) && os.WriteFile(keeper, fmt.Appendln(nil, os.Getpid()), 0o600) == nil
	if w.writes == nil || replaced || now != nil && (w.first == nil || !os.SameFile(now, w.first)) {
		w.close()
		if w.writes, err = on().watchWrites(ctx, w.dirs); err != nil {
			w.complain(fmt.Errorf("the output files cannot be watched, so that they are checked every second: %w", err))
		}
	}
	w.first = now
	return now != nil
}

func (w *outputWatch) close() {
	if w.writes != nil {
		w.writes.close()
	}
}

// outputsInUse reports whether anybody may have an output in the directory open.
func outputsInUse(dir string) bool {
	files, err := filepath.Glob(filepath.Join(escapeGlob(dir), "*"+outputName))
	return err != nil || slices.ContainsFunc(files, on().inUse)
}

// RetireOutputs truncates the outputs in a directory that is no longer used, and removes those without a writer.
func RetireOutputs(dir string) error {
	_, err := CutOutputs(dir)
	files, globErr := filepath.Glob(filepath.Join(escapeGlob(dir), "*"+outputName))
	for _, f := range files {
		if !on().inUse(f) {
			err = errors.Join(err, os.Remove(f))
			_ = os.Remove(f + oldOutput)
		}
	}
	return errors.Join(err, globErr)
}

// StartBeside starts one of the product's own processes so that it outlives the daemon, like an application: with
// normal scheduling, and outside the cgroup of the daemon's service.
func (r *Runner) StartBeside(cmd *exec.Cmd) error {
	var g *cgroup
	if r.groups != nil {
		id, err := newID("beside")
		if err != nil {
			return err
		}
		g, _ = r.groups.create(besidePlace, id) // on failure it runs in the daemon's cgroup
	}
	return on().start(context.Background(), cmd, &action{cgroup: g})
}

// besidePlace cannot clash with a group, because group names cannot start with a dot.
const besidePlace = ".beside"
