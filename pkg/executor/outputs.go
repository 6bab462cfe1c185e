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

	"github.com/holdfast-ha/holdfast/pkg/sleep"
)

// What applications print goes into files, one for each application, which the application itself has open: nothing that this program does,
// or fails to do, can block or end it. A pipe to a reader could do both.
//
// A file has no limit that its writer would survive. So a process of its own, which outlives the daemon as the applications do, looks at the
// files as soon as something is written, and cuts those that have grown too large (KeepOutputs). What an application prints while it looks
// away is all that can lie there above the limits.

// Limits of what is kept of the applications' output, in bytes on the disk.
const (
	OutputFileLimit = 4 << 20   // of one application, before its file is cut
	OutputsLimit    = 256 << 20 // of all together; where there are many applications each has less
	outputTail      = 4         // a quarter of the limit is kept of what is cut, in a file of its own
)

// outputName ends the names of the files that are written, and oldOutput those of what was last cut from them.
const (
	outputName = ".log"
	oldOutput  = ".old"
)

const (
	outputPause = 20 * time.Millisecond // between two looks while something is written: a fast writer fills some 20 MB in it
	outputRest  = 30 * time.Second      // between two looks while nothing is
	tailEvery   = time.Second           // how often at most the tail of one file is kept
)

// openOutput opens the file for what an application prints from now on. An application is started though there is no room for its output,
// or no directory: it prints to nowhere then.
func (r *Runner) openOutput(a *action) error {
	path := filepath.Join(r.o.OutputDir, escape(a.Group)+"."+escape(string(a.Kind))+"."+escape(a.Resource)+outputName)
	_, _ = CutOutputs(r.o.OutputDir) // the file of another application need not keep this one from being started
	f, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_RDWR|syscall.O_NOFOLLOW, 0o600)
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

// OutputDir is where the applications' output is.
func (r *Runner) OutputDir() string { return r.o.OutputDir }

// CutOutputs looks once at the outputs in the directories, cuts those that are too large, and says how many there are. A directory that does
// not exist has none.
func CutOutputs(dirs ...string) (files int, err error) {
	c := outputCutter{dirs: dirs}
	return c.look(time.Now())
}

// An outputCutter cuts the files in some directories.
type outputCutter struct {
	dirs  []string
	tails map[string]time.Time // when the tail of a file was last kept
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

// cut empties a file that takes more than limit, and keeps its end in another. Its writers append, so they go on at its new end; one that
// does not append goes on behind a hole, which takes no room.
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
		_ = keepTail(f, path+oldOutput, limit/outputTail) // that there is no room for it is one more reason to cut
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

// occupied is what a file takes on the disk, as far as its content does: a file system may set room aside behind its end.
func occupied(info os.FileInfo) int64 {
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return min(info.Size(), int64(st.Blocks)*512)
	}
	return info.Size()
}

// keeperName is the file that names the process which cuts: the newest does it.
const keeperName = ".keeper"

// DaemonVariable tells KeepOutputs the number of the daemon that started it.
const DaemonVariable = "HOLDFAST_DAEMON"

// KeepOutputs cuts the outputs in the directories until the context ends, a newer process does it, or the daemon that started this one is
// gone and nobody has an output open any more. complain is told of each trouble once.
func KeepOutputs(ctx context.Context, dirs []string, complain func(error)) error {
	if len(dirs) == 0 {
		return errors.New("keep the output of applications: no directory was given")
	}
	own, keeper := fmt.Sprintln(os.Getpid()), filepath.Join(dirs[0], keeperName)
	if err := os.MkdirAll(dirs[0], 0o700); err != nil {
		return fmt.Errorf("create the directory of outputs: %w", err)
	}
	_ = os.Remove(keeper) // a link of somebody else's
	if err := os.WriteFile(keeper, []byte(own), 0o600); err != nil {
		complain(fmt.Errorf("write the process id of the output keeper: %w", err)) // an older one may go on, and does no harm
	}
	w, err := on().watchWrites(ctx, dirs)
	if err != nil {
		complain(fmt.Errorf("the output files cannot be watched, so that they are checked every second: %w", err))
	}
	defer w.close()
	c, parent, told := outputCutter{dirs: dirs}, os.Getppid(), ""
	if daemon, err := strconv.Atoi(os.Getenv(DaemonVariable)); err == nil {
		parent = daemon // it may have ended before this process could ask
	}
	for asked := time.Now(); ctx.Err() == nil; {
		if _, err := c.look(time.Now()); err != nil && err.Error() != told {
			told = err.Error()
			complain(err)
		}
		if w.wait(outputRest) {
			_ = sleep.For(ctx, outputPause)
		}
		if now, err := os.ReadFile(keeper); err == nil && string(now) != own {
			return nil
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

// outputsInUse reports whether anybody may have an output in the directory open.
func outputsInUse(dir string) bool {
	files, err := filepath.Glob(filepath.Join(escapeGlob(dir), "*"+outputName))
	return err != nil || slices.ContainsFunc(files, on().inUse)
}

// RetireOutputs cuts the outputs in a directory that is not used any more, and removes those that nobody writes.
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

// StartBeside starts a process of the product's own that outlives the daemon, as applications do, and is none: with normal scheduling, and
// outside the cgroup of the daemon's service.
func (r *Runner) StartBeside(cmd *exec.Cmd) error {
	var g *cgroup
	if r.groups != nil {
		id, err := newID("beside")
		if err != nil {
			return err
		}
		g, _ = r.groups.create(besidePlace, id) // without one it runs in the daemon's
	}
	return on().start(context.Background(), cmd, g)
}

// besidePlace is no group's: the names of groups cannot begin so.
const besidePlace = ".beside"
