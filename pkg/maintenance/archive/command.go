package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// A Source writes a stream once: the content of a backup.
type Source interface {
	// Stream writes everything to w and reports the outcome. After an error, the stream must not be used.
	Stream(ctx context.Context, w io.Writer) (catalog.Report, error)
}

// A Command is a source whose standard output is the stream. It gets a clean environment. If ctx is done, all its
// processes are killed.
type Command struct {
	Path  string // looked up in the usual directories if it is only a name
	Args  []string
	Dir   string
	Env   []string // NAME=value, in addition to PATH, HOME and LC_ALL=C
	Input string   // for Stream
	Watch bool     // count its work as progress even while it writes nothing
	// Judge interprets an exit status, given the program's standard error. If nil, only 0 means success.
	Judge func(status int, output *Output) (catalog.Report, error)
}

// searchPath is where programs are looked up. On AIX, GNU's programs are in the first directory.
const searchPath = "/opt/freeware/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

func (c Command) command(ctx context.Context) (*exec.Cmd, error) {
	path := c.Path
	if !strings.Contains(path, "/") {
		for dir := range strings.SplitSeq(searchPath, ":") {
			if info, err := os.Stat(dir + "/" + path); err == nil && info.Mode()&0o111 != 0 && !info.IsDir() {
				path = dir + "/" + path
				break
			}
		}
	}
	if !strings.Contains(path, "/") {
		return nil, fmt.Errorf("%s is not installed", c.Path)
	}
	cmd := exec.CommandContext(ctx, path, c.Args...)
	cmd.Args[0] = c.Path // the name that it uses in its messages
	cmd.Dir = c.Dir
	cmd.Env = append([]string{"PATH=" + searchPath, "HOME=/", "LC_ALL=C"}, c.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 5 * time.Second
	return cmd, nil
}

// Stream runs the command.
func (c Command) Stream(ctx context.Context, w io.Writer) (catalog.Report, error) {
	cmd, err := c.command(ctx)
	if err != nil {
		return catalog.Report{}, err
	}
	progress, every := progressOf(w)
	output := &Output{progress: progress}
	cmd.Stderr = output
	if c.Input != "" {
		cmd.Stdin = strings.NewReader(c.Input)
	}
	out, in, err := os.Pipe()
	if err != nil {
		return catalog.Report{}, err
	}
	defer out.Close()
	enlarge(in)
	cmd.Stdout = in
	err = cmd.Start()
	in.Close()
	if err != nil {
		return catalog.Report{}, err
	}
	stop := context.AfterFunc(ctx, func() { out.SetReadDeadline(time.Now()) }) // a process that has left the group may hold the pipe open
	defer stop()
	if c.Watch && every > 0 {
		watching, end := context.WithCancel(ctx)
		defer end()
		go watchWork(watching, cmd.Process.Pid, every, progress)
	}
	_, copied := io.Copy(w, struct{ io.Reader }{out})
	if copied != nil {
		cmd.Cancel() //nolint:errcheck // it may have ended
	}
	return c.reportOf(ctx, cmd.Wait(), copied, output)
}

// Run runs the command for its side effects. An error quotes the end of its output. left reports whether it left behind
// a process that still has the output open.
func (c Command) Run(ctx context.Context) (left bool, err error) {
	cmd, err := c.command(ctx)
	if err != nil {
		return false, err
	}
	output := &Output{}
	cmd.Stdout, cmd.Stderr = output, output
	ended := cmd.Run()
	if left = errors.Is(ended, exec.ErrWaitDelay); left {
		ended = nil
	}
	_, err = c.reportOf(ctx, ended, nil, output)
	return left, err
}

// run runs the command with the given input, for its side effects.
func (c Command) run(ctx context.Context, input io.Reader) (catalog.Report, error) {
	cmd, err := c.command(ctx)
	if err != nil {
		return catalog.Report{}, err
	}
	output := &Output{}
	cmd.Stdout, cmd.Stderr = output, output
	in, err := cmd.StdinPipe()
	if err != nil {
		return catalog.Report{}, err
	}
	if err := cmd.Start(); err != nil {
		return catalog.Report{}, err
	}
	_, copied := io.CopyBuffer(struct{ io.Writer }{in}, struct{ io.Reader }{input}, make([]byte, 256<<10))
	if in.Close(); errors.Is(copied, syscall.EPIPE) {
		copied = nil // its exit status explains why it stopped reading
	}
	if copied != nil {
		cmd.Cancel() //nolint:errcheck // it may have ended
	}
	return c.reportOf(ctx, cmd.Wait(), copied, output)
}

func (c Command) reportOf(ctx context.Context, ended, copied error, output *Output) (catalog.Report, error) {
	if ctx.Err() != nil {
		return catalog.Report{}, context.Cause(ctx)
	}
	if copied != nil {
		return catalog.Report{}, copied
	}
	status := 0
	var exit *exec.ExitError
	switch {
	case errors.As(ended, &exit) && exit.ExitCode() > 0:
		status = exit.ExitCode()
	case ended != nil:
		return catalog.Report{}, fmt.Errorf("%s has failed: %w%s", c.Path, ended, output.Tail())
	}
	if c.Judge != nil {
		return c.Judge(status, output)
	}
	if status != 0 {
		return catalog.Report{}, fmt.Errorf("%s has failed with exit status %d%s", c.Path, status, output.Tail())
	}
	first, _ := output.Lines()
	return catalog.Report{Messages: first}, nil
}

// Quote quotes s as a single shell word.
func Quote(s string) string { return shellwords.Quote(s) }

// counted lists GNU tar's messages about files that changed or vanished while they were read.
var counted = []string{": file changed as we read it", ": File removed before we read it", "; padding with zeros"}

const otherFileSystem = ": file is on a different filesystem; not dumped"

const (
	keptSkipped = 10000
	keptLines   = 10   // how many lines are kept from the beginning and from the end
	keptText    = 300  // how much of each line is kept
	maxText     = 20e3 // how much of a line is examined: a path may have 4096 bytes, each escaped like \303
)

// An Output collects a program's standard error. There may be a line for each file, so only some lines are kept.
type Output struct {
	mu      sync.Mutex
	partial []byte
	first   []string
	last    []string
	changed int64
	skipped []string // file systems that tar has not entered, as it quotes them

	progress func() // may be nil
}

// Write appends to the output.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := len(p)
	for {
		line, rest, whole := bytes.Cut(p, []byte("\n"))
		o.partial = append(o.partial, line[:min(max(0, maxText-len(o.partial)), len(line))]...)
		if !whole {
			return n, nil
		}
		o.endLine()
		p = rest
	}
}

func (o *Output) endLine() {
	line := string(bytes.TrimSuffix(o.partial, []byte("\r"))) // ssh writes for a terminal
	o.partial = o.partial[:0]
	if line == stillWorking && o.progress != nil {
		o.progress()
		return
	}
	if name, ok := strings.CutSuffix(line, otherFileSystem); ok && len(o.skipped) < keptSkipped {
		_, name, _ = strings.Cut(name, ": ")
		o.skipped = append(o.skipped, name)
		return
	}
	if slices.ContainsFunc(counted, func(ending string) bool { return strings.HasSuffix(line, ending) }) {
		o.changed++
	}
	line = strings.ToValidUTF8(line[:min(keptText, len(line))], "?")
	if len(o.first) < keptLines {
		o.first = append(o.first, line)
	}
	if o.last = append(o.last, line); len(o.last) > keptLines {
		o.last = o.last[1:]
	}
}

// Lines returns the first and the last lines.
func (o *Output) Lines() (first, last []string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.partial) > 0 {
		o.endLine()
	}
	return slices.Clone(o.first), slices.Clone(o.last)
}

// Changed returns how many files GNU tar reported as changed or removed while it read them.
func (o *Output) Changed() int64 {
	o.Lines()
	return o.changed
}

// Tail returns the end of the output, to be appended to an error message.
func (o *Output) Tail() string {
	if _, last := o.Lines(); len(last) > 0 {
		return fmt.Sprintf(": %q", strings.Join(last[max(0, len(last)-3):], "; "))
	}
	return ""
}
