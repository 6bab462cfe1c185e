package demo

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// An App answers every line (TCP) or datagram (UDP) with the node's name, its own process ID and a counter that it keeps
// in a file. It holds an exclusive lock in its data directory while it runs, so that a second copy anywhere in the lab
// is noticed: by the copy, which ends, by a file called double-start, and by `cllab watch`.
type App struct {
	Name, Listen, Data, PIDFile, Log string
	Wait                             time.Duration // for the first answer after a start, and for the end after each signal

	mu      sync.Mutex
	counter int64
	file    *os.File
	held    *os.File // the lock; it must stay open
}

// SetDefaults derives the paths that are not set from the name.
func (a *App) SetDefaults() {
	set := func(s *string, value string) {
		if *s == "" {
			*s = value
		}
	}
	set(&a.Data, "/shared/"+a.Name)
	set(&a.PIDFile, "/run/"+a.Name+".pid")
	set(&a.Log, "/run/"+a.Name+".log")
}

// Run serves requests until a signal arrives. If start passed descriptor 3, it is closed once the application is
// serving.
func (a *App) Run(ctx context.Context) error {
	if err := a.open(); err != nil {
		return err
	}
	l, err := net.Listen("tcp", a.Listen)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	u, err := net.ListenPacket("udp", l.Addr().String())
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	if err := os.WriteFile(a.PIDFile, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return fmt.Errorf("write the pid file: %w", err)
	}
	if os.Getenv("CLLAB_APP_READY") != "" {
		r := os.NewFile(3, "ready")
		_, _ = r.WriteString("ok\n")
		r.Close()
	}
	go a.serveTCP(l)
	go a.serveUDP(u)
	<-ctx.Done()
	return os.Remove(a.PIDFile)
}

// open takes the lock and reads the counter.
func (a *App) open() error {
	if err := os.MkdirAll(a.Data, 0o755); err != nil {
		return fmt.Errorf("make the data directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(a.Data, "lock"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("open the lock: %w", err)
	}
	if err := a.lock(lock); err != nil {
		return err
	}
	a.held = lock
	a.file, err = os.OpenFile(filepath.Join(a.Data, "counter"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return fmt.Errorf("open the counter: %w", err)
	}
	b := make([]byte, 21)
	n, _ := a.file.ReadAt(b, 0) // a short file is a new one
	if text := strings.TrimSpace(string(b[:n])); text != "" {
		if a.counter, err = strconv.ParseInt(text, 10, 64); err != nil {
			return fmt.Errorf("read the counter %s: %w", a.file.Name(), err)
		}
	}
	return nil
}

// lock takes the lock. If another copy holds it, lock records that, waits for a second in a way that shows in
// /proc/locks, and then fails. The descriptor stays open for the life of the process.
func (a *App) lock(f *os.File) error {
	fd := int(f.Fd())
	err := unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB)
	if !errors.Is(err, unix.EWOULDBLOCK) {
		return err
	}
	host, _ := os.Hostname()
	line := fmt.Sprintf("%s %s pid %d: another copy of %s runs\n", time.Now().Format(time.RFC3339Nano), host, os.Getpid(), a.Name)
	if note, err := os.OpenFile(filepath.Join(a.Data, "double-start"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644); err == nil {
		_, _ = note.WriteString(line)
		note.Close()
	}
	got := make(chan error, 1)
	go func() { got <- unix.Flock(fd, unix.LOCK_EX) }()
	select {
	case err := <-got:
		return err
	case <-time.After(time.Second):
		return fmt.Errorf("another copy of %s holds %s", a.Name, f.Name())
	}
}

// answer increments and saves the counter, and returns the reply line.
func (a *App) answer(request string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.counter++
	if _, err := a.file.WriteAt(fmt.Appendf(nil, "%020d\n", a.counter), 0); err != nil {
		return "error " + err.Error()
	}
	host, _ := os.Hostname()
	return fmt.Sprintf("node=%s pid=%d count=%d echo=%s", host, os.Getpid(), a.counter, request)
}

func (a *App) serveTCP(l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			sc := bufio.NewScanner(c)
			for sc.Scan() {
				if _, err := fmt.Fprintln(c, a.answer(sc.Text())); err != nil {
					return
				}
			}
		}()
	}
}

func (a *App) serveUDP(u net.PacketConn) {
	buf := make([]byte, 2048)
	for {
		n, from, err := u.ReadFrom(buf)
		if err != nil {
			return
		}
		_, _ = u.WriteTo([]byte(a.answer(strings.TrimSpace(string(buf[:n])))+"\n"), from)
	}
}

// Start runs the application in the background, in a session of its own.
func (a *App) Start(ctx context.Context) error {
	if pid := a.PID(); pid != 0 {
		fmt.Printf("%s runs already, process %d\n", a.Name, pid)
		return nil
	}
	log, err := os.OpenFile(a.Log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	defer log.Close()
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer r.Close()
	cmd := exec.Command("/proc/self/exe", "app", "run", "--app", a.Name, "--listen", a.Listen, "--data", a.Data,
		"--pid-file", a.PIDFile, "--log", a.Log)
	cmd.Args[0] = "cllab-app-" + a.Name
	cmd.Env = append(os.Environ(), "CLLAB_APP_READY=1")
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, []*os.File{w}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = cmd.Start()
	w.Close()
	if err != nil {
		return fmt.Errorf("start %s: %w", a.Name, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = r.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	_ = r.SetReadDeadline(time.Now().Add(a.Wait))
	if n, _ := r.Read(make([]byte, 8)); n == 0 {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return fmt.Errorf("%s did not start; its log %s ends with: %s", a.Name, a.Log, lastLine(a.Log))
	}
	return nil
}

// PID returns the application's process ID, or 0 if it is not running. The pid file alone proves nothing.
func (a *App) PID() int {
	b, err := os.ReadFile(a.PIDFile)
	if err != nil {
		return 0
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(b)))
	if err != nil {
		return 0
	}
	line, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cmdline")
	words := strings.Split(string(line), "\x00")
	for i := range words {
		if err == nil && i > 0 && words[i-1] == "--app" && words[i] == a.Name {
			return pid
		}
	}
	if err == nil && len(words) > 2 && words[1] == "app" && words[2] == "run" && a.Name == "app" {
		return pid
	}
	return 0
}

// Stop ends the application, and returns when it has ended.
func (a *App) Stop(ctx context.Context) error {
	pid := a.PID()
	if pid == 0 {
		return nil
	}
	fd, err := unix.PidfdOpen(pid, 0)
	if err == unix.ESRCH {
		return nil
	} else if err != nil {
		return fmt.Errorf("look at process %d: %w", pid, err)
	}
	defer unix.Close(fd)
	for _, sig := range []unix.Signal{unix.SIGTERM, unix.SIGKILL} {
		if err := unix.PidfdSendSignal(fd, sig, nil, 0); err != nil && err != unix.ESRCH {
			return fmt.Errorf("signal process %d: %w", pid, err)
		}
		if awaitPidfd(ctx, fd, a.Wait) {
			return nil
		}
	}
	return fmt.Errorf("process %d does not end", pid)
}

func awaitPidfd(ctx context.Context, fd int, wait time.Duration) bool {
	for deadline := time.Now().Add(wait); time.Now().Before(deadline) && ctx.Err() == nil; {
		left := min(time.Until(deadline), 100*time.Millisecond)
		if n, _ := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(left.Milliseconds())+1); n > 0 {
			return true
		}
	}
	return false
}

func lastLine(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	text := strings.TrimRight(string(b), "\n")
	return text[strings.LastIndexByte(text, '\n')+1:]
}
