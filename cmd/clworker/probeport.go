package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/worker"
	"github.com/holdfast-ha/holdfast/pkg/platform/host"
)

const (
	inherited = "--inherited"
	nobody    = 65534
	answer    = "HTTP/1.0 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
	// Closing a socket with an unread request resets it, and the prober may then lose the answer. So the request is
	// read first, within these limits.
	lingerLimit, lingerBytes, lingerers = 2 * time.Second, 16 << 10, 256
)

// openProbePort opens the port that args names, and returns once a child has taken it over. So the daemon learns why a
// port cannot be opened.
func openProbePort(args []string) error {
	switch {
	case len(args) == 2 && args[1] == inherited:
		return serveInherited()
	case len(args) != 1:
		return errors.New("name one port")
	}
	l, err := net.Listen("tcp", ":"+args[0])
	if err != nil {
		return err
	}
	socket, err := l.(*net.TCPListener).File()
	if err != nil {
		return err
	}
	self, err := host.Program()
	if err != nil {
		return err
	}
	child := exec.Command(self, worker.ProbePort, args[0], inherited) //nolint:gosec,noctx // this program, and it must outlive us
	child.ExtraFiles, child.Stderr = []*os.File{socket}, os.Stderr
	child.Env = append(os.Environ(), "GOMAXPROCS=1")
	return child.Start()
}

func serveInherited() error {
	if err := dropPrivileges(); err != nil {
		return fmt.Errorf("give up the rights of root: %w", err)
	}
	debug.SetGCPercent(25)
	l, err := net.FileListener(os.NewFile(3, "probe port"))
	if err != nil {
		return err
	}
	answerProbes(l)
	return nil
}

func dropPrivileges() error {
	if os.Geteuid() != 0 {
		return nil
	}
	err := syscall.Setgid(nobody)
	if errors.Is(err, syscall.EINVAL) {
		return nil // a user namespace that has only this user, who is not the machine's root
	}
	return errors.Join(err, syscall.Setgroups(nil), syscall.Setuid(nobody))
}

// answerProbes answers until the listener is closed. No client can keep another from its answer.
func answerProbes(l net.Listener) {
	slots := make(chan struct{}, lingerers)
	for {
		c, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // such as a lack of descriptors
			time.Sleep(50 * time.Millisecond)
			continue
		}
		_ = c.SetDeadline(time.Now().Add(lingerLimit))
		_, _ = io.WriteString(c, answer) // it fits into the socket's empty buffer
		select {
		case slots <- struct{}{}:
			go func() {
				_ = c.(*net.TCPConn).CloseWrite()
				_, _ = io.CopyN(io.Discard, c, lingerBytes)
				_ = c.Close()
				<-slots
			}()
		default:
			_ = c.Close()
		}
	}
}
