package host

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"time"
)

// Start is like cmd.Start, for a process that must keep running while a disk stalls. The daemon starts every program
// with it. The program does not inherit the daemon's priority, nor anything that only the calling thread has.
//
// The command's standard streams must be files or nil. In its SysProcAttr, only Setsid, Setpgid and the cgroup may be
// set. The context of exec.CommandContext is ignored. If ctx is done while the program is still loading, Start returns
// nil: the process exists, and the caller must kill it as it would kill the program.
func Start(ctx context.Context, cmd *exec.Cmd) error { return startUnlessForbidden(ctx, cmd, false) }

// StartFavoured is like Start, but the program keeps this process's priority.
func StartFavoured(ctx context.Context, cmd *exec.Cmd) error {
	return startUnlessForbidden(ctx, cmd, true)
}

func startUnlessForbidden(ctx context.Context, cmd *exec.Cmd, favoured bool) error {
	if why := forbidden.Load(); why != nil {
		return *why
	}
	return start(ctx, cmd, favoured)
}

// forbidden is why this process starts no programs, or nil if it may.
var forbidden atomic.Pointer[error]

// ForbidPrograms makes Start fail with why, for the rest of this process's life. On Linux the kernel then refuses every
// other way to run a program too. An error means only that the kernel does not help.
func ForbidPrograms(why error) error {
	forbidden.Store(&why)
	return denyExec()
}

// StartPiped is like Start, but also returns pipes to the program's standard input and from its standard output.
// cmd.Wait closes them.
func StartPiped(ctx context.Context, cmd *exec.Cmd) (io.WriteCloser, io.ReadCloser, error) {
	return startPiped(ctx, cmd, false)
}

// StartHelper is like StartPiped, for a part of the daemon that runs as a process of its own. It keeps the daemon's
// priority, because its silence would be taken for that of a disk.
func StartHelper(ctx context.Context, cmd *exec.Cmd) (io.WriteCloser, io.ReadCloser, error) {
	return startPiped(ctx, cmd, true)
}

func startPiped(ctx context.Context, cmd *exec.Cmd, favoured bool) (io.WriteCloser, io.ReadCloser, error) {
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, nil, err
	}
	defer cmd.Stdin.(io.Closer).Close()
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, nil, errors.Join(err, in.Close())
	}
	defer cmd.Stdout.(io.Closer).Close()
	if err := startUnlessForbidden(ctx, cmd, favoured); err != nil {
		_, _ = in.Close(), out.Close()
		return nil, nil, err
	}
	return in, out, nil
}

// CombinedOutput is like cmd.CombinedOutput, but uses Start. The program is killed when ctx is done.
func CombinedOutput(ctx context.Context, cmd *exec.Cmd) ([]byte, error) {
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	cmd.Stdout, cmd.Stderr = w, w
	err = Start(ctx, cmd)
	_ = w.Close()
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })()
	output := make(chan []byte)
	go func() {
		text, _ := io.ReadAll(r) // an error is the deadline below
		output <- text
	}()
	err = cmd.Wait()
	_ = r.SetReadDeadline(time.Now().Add(time.Second)) // a process that it left behind may hold the pipe open
	return <-output, err
}
