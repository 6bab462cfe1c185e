package executor

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// soon is the time within which most commands exit. Until then their output waits in the pipe, so no reader is needed.
const soon = 20 * time.Millisecond

// largestPipe is the most that a pipe holds, in bytes.
const largestPipe = 1 << 20

// An outputPipe carries a command's output.
type outputPipe struct {
	to     *headTail
	fd     int           // our end, which does not block
	file   *os.File      // the same end for the reader goroutine; nil until it starts
	copied chan struct{} // closed when the reader has read everything
}

// newOutputPipe creates a pipe, and also returns the command's end of it.
func newOutputPipe(to *headTail) (*outputPipe, *os.File, error) {
	fds, err := on().pipe()
	if err != nil {
		return nil, nil, err
	}
	theirs := os.NewFile(uintptr(fds[1]), "output") // while still blocking, as programs expect
	if err := syscall.SetNonblock(fds[0], true); err != nil {
		_ = syscall.Close(fds[0])
		return nil, nil, errors.Join(err, theirs.Close())
	}
	return &outputPipe{to: to, fd: fds[0]}, theirs, nil
}

// read starts reading in the background, so that a command with a lot of output does not block.
func (p *outputPipe) read() {
	if p.file != nil {
		return
	}
	p.file, p.copied = os.NewFile(uintptr(p.fd), "output"), make(chan struct{})
	go func() {
		defer close(p.copied)
		buf := make([]byte, 8<<10)
		for {
			n, err := p.file.Read(buf)
			_, _ = p.to.Write(buf[:n])
			if err != nil {
				return
			}
		}
	}()
}

// finish reads the remaining output and closes the pipe. If an untraceable process holds the other end, it gives up
// after a timeout.
func (p *outputPipe) finish(wait time.Duration) {
	if p.file == nil && p.rest() {
		_ = syscall.Close(p.fd)
		return
	}
	p.read()
	ended := waitFor(p.copied, wait)
	_ = p.file.Close()
	if !ended {
		<-p.copied
	}
}

// rest reads the available output, and reports whether it is complete because the other end is closed.
func (p *outputPipe) rest() bool {
	var buf [1024]byte
	for range largestPipe/len(buf) + 1 { // a process that lives on may never stop writing
		n, err := syscall.Read(p.fd, buf[:])
		switch {
		case errors.Is(err, syscall.EINTR):
		case err != nil:
			return false
		case n == 0:
			return true
		default:
			_, _ = p.to.Write(buf[:n])
		}
	}
	return false
}

// handOver reads the available output. If a process still holds the other end, it returns ours, and otherwise closes it.
func (p *outputPipe) handOver() *os.File {
	if p.file != nil {
		_ = p.file.SetReadDeadline(time.Now())
		<-p.copied
	}
	if p.rest() {
		p.close()
		return nil
	}
	_ = syscall.SetNonblock(p.fd, false) // as its next reader expects
	if p.file == nil {
		return os.NewFile(uintptr(p.fd), "output")
	}
	return p.file
}

// close discards any further output.
func (p *outputPipe) close() {
	if p.file != nil {
		_ = p.file.Close()
		return
	}
	_ = syscall.Close(p.fd)
}
