package diskprobe

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/iostall"
)

// An operation is a system call that may hang. A request is the line "NUMBER OPERATION QUOTED-PATH", and its answer is
// "NUMBER ERRNO".
type operation string

const (
	opPing  operation = "ping"  // nothing: it shows that the helper runs
	opRead  operation = "read"  // read a device's first block past the cache
	opEnter operation = "enter" // begin a change of the file system on a mount point, and change nothing
	opFlush operation = "flush" // write what the cache has for a device
	opSync  operation = "sync"  // write what the cache has for the file system on a mount point
	opTouch operation = "touch" // stall.Touch of a mount point
)

func perform(op operation, path string) error {
	switch op {
	case opPing:
	case opTouch:
		iostall.Touch([]string{path})
	default:
		return performOnDisk(op, path)
	}
	return nil
}

// Serve is the helper process. It returns when its input ends, whatever still hangs.
func Serve(in io.Reader, out io.Writer) {
	var writing sync.Mutex
	for lines := bufio.NewScanner(in); lines.Scan(); {
		number, rest, _ := strings.Cut(lines.Text(), " ")
		op, quoted, _ := strings.Cut(rest, " ")
		go func() {
			errno := syscall.EINVAL
			if path, err := strconv.Unquote(quoted); err == nil {
				errno, _ = errors.AsType[syscall.Errno](perform(operation(op), path))
			}
			writing.Lock()
			defer writing.Unlock()
			fmt.Fprintf(out, "%s %d\n", number, errno)
		}()
	}
}

var helperCommand atomic.Pointer[func() (*exec.Cmd, error)]

// UseHelper makes this process leave the calls that can hang to a child, which must run Serve. It is started at the
// first test. Without it the calls are made here, which suits a command that ends soon anyway.
func UseHelper(command func() (*exec.Cmd, error)) { helperCommand.Store(&command) }

// shared is the helper of this process.
var shared helper

// Touch is iostall.Touch, made by the helper.
func Touch(dirs []string) {
	for _, dir := range dirs {
		_ = shared.call(opTouch, dir) // without a helper no stall is seen here, and the tests of the disks say so
	}
}

// IsHelper reports whether a process is the helper. It holds a file system only during a call, and need not be killed for
// that.
func IsHelper(pid int) bool {
	shared.mu.Lock()
	defer shared.mu.Unlock()
	return shared.current != nil && shared.current.Pid == pid
}

var errHelperEnded = errors.New("the process that tests disks has ended")

// replaceAfter is how long a helper may leave a ping unanswered. Somebody may have stopped it, or killed it while one of
// its threads waits for a disk. It then neither answers nor ends.
var replaceAfter = 5 * time.Second

// A helper is the connection to the helper process, which is started again if it ends or stops answering.
type helper struct {
	mu      sync.Mutex
	current *process // nil while none runs
	last    int
}

// A process is one run of the helper.
type process struct {
	*os.Process
	requests io.WriteCloser
	waiting  map[int]chan error // guarded by the helper's lock
}

// call returns when the operation does, which may be never.
func (h *helper) call(op operation, path string) error {
	command := helperCommand.Load()
	if command == nil {
		return perform(op, path)
	}
	answer := make(chan error, 1)
	h.mu.Lock()
	if h.current == nil {
		if err := h.start(*command); err != nil {
			h.mu.Unlock()
			return fmt.Errorf("start the process that tests disks: %v", err) //nolint:errorlint // its errno is not the disk's
		}
	}
	h.last++
	number, p := h.last, h.current
	p.waiting[number] = answer
	h.mu.Unlock()
	if op == opPing {
		defer time.AfterFunc(replaceAfter, func() { h.abandon(p) }).Stop()
	}
	fmt.Fprintf(p.requests, "%d %s %q\n", number, op, path) // if that fails, listen sees the end of the process
	return <-answer
}

func (h *helper) start(command func() (*exec.Cmd, error)) error {
	cmd, err := command()
	if err != nil {
		return err
	}
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setsid: true}
	requests, answers, err := host.StartHelper(context.Background(), cmd)
	if err != nil {
		return err
	}
	p := &process{Process: cmd.Process, requests: requests, waiting: map[int]chan error{}}
	h.current = p
	go func() {
		h.listen(p, answers)
		h.abandon(p)
		_ = cmd.Wait() // those who waited have been told
	}()
	return nil
}

// listen hands out the answers until the process ends.
func (h *helper) listen(p *process, answers io.Reader) {
	for lines := bufio.NewScanner(answers); lines.Scan(); {
		var number int
		var errno syscall.Errno
		if _, err := fmt.Sscan(lines.Text(), &number, &errno); err != nil {
			return
		}
		var err error
		if errno != 0 {
			err = errno
		}
		h.mu.Lock()
		if answer := p.waiting[number]; answer != nil {
			answer <- err
			delete(p.waiting, number)
		}
		h.mu.Unlock()
	}
}

// abandon ends a process, and tells all who wait for it.
func (h *helper) abandon(p *process) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.current != p {
		return
	}
	_, _ = p.Kill(), p.requests.Close() // it may have ended already
	for _, answer := range p.waiting {
		answer <- errHelperEnded
	}
	h.current, p.waiting = nil, nil
}
