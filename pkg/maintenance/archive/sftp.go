package archive

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/url"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pkg/sftp"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/listing"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// sshCommand connects to a store's server. It never prompts, and exits when the server has been silent for a minute.
// Keys, ports and known hosts come from the user's own SSH configuration. A server with an unknown key is refused.
var sshCommand = []string{"ssh", "-oBatchMode=yes", "-oConnectTimeout=20", "-oServerAliveInterval=15", "-oServerAliveCountMax=4", "-oClearAllForwardings=yes",
	"-oStrictHostKeyChecking=yes", "-oPermitLocalCommand=no", "-oRequestTTY=no"}

// A remote is a place on an SSH server. Reads go to the server, but cannot bypass the server's own cache. There are no
// locks: a deleted image stays readable for processes that have it open.
type remote struct {
	*sftp.Client
	url  string
	dir  string
	ssh  *exec.Cmd
	line *line
}

// dial connects to sftp://USER@HOST:PORT/PATH. options are for ssh.
func dial(ctx context.Context, where string, options []string) (*remote, error) {
	if err := backup.CheckURL(where); err != nil {
		return nil, err
	}
	u, err := url.Parse(where)
	if err != nil {
		return nil, err
	}
	args := slices.Concat(options, sshCommand[1:]) // ssh takes the first value of an option
	if u.Port() != "" {
		args = append(args, "-p", u.Port())
	}
	if u.User.Username() != "" {
		args = append(args, "-l", u.User.Username())
	}
	r := &remote{url: where, dir: path.Clean(u.Path), ssh: exec.CommandContext(ctx, sshCommand[0], append(args, "-s", "--", u.Hostname(), "sftp")...)}
	output := &Output{}
	r.ssh.Stderr = output
	r.ssh.WaitDelay = 5 * time.Second
	in, err := r.ssh.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := r.ssh.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := r.ssh.Start(); err != nil {
		return nil, fmt.Errorf("a store on a server needs the program ssh: %w", err)
	}
	r.line = &line{from: out, to: in, ended: make(chan struct{})}
	go r.line.watch(r.ssh.Process, sftpSilence)
	if r.Client, err = sftp.NewClientPipe(r.line, in); err != nil {
		close(r.line.ended)
		in.Close()
		out.Close()
		r.ssh.Wait() //nolint:errcheck // its output says why
		if r.line.silent.Load() {
			return nil, r.explain("", err)
		}
		if r.line.heard.Load() > 0 {
			return nil, fmt.Errorf("%s does not answer with SFTP (%w). A login script on the server, such as ~/.bashrc, "+
				"probably prints something: it must be silent without a terminal", where, err)
		}
		return nil, fmt.Errorf("%s cannot be reached%s%s", where, cmp.Or(output.Tail(), ": "+err.Error()), sshAdvice(u, output))
	}
	go r.line.ping(func() { _, _ = r.Stat(r.dir) }, sftpSilence) // any answer will do
	return r, nil
}

// sftpSilence is how long a server may stay silent. Tests override it.
var sftpSilence = 2 * time.Minute

// A line is the connection to the server's SFTP process, which may hang on its disk while sshd still answers
// keepalives.
type line struct {
	from   io.ReadCloser
	to     io.Closer
	heard  atomic.Int64
	silent atomic.Bool
	ended  chan struct{}
}

// looks is how many times the line is checked within its timeout. Checks are counted so that a pause of this process is
// not blamed on the server.
const looks = 8

func (l *line) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	l.heard.Add(int64(n))
	return n, err
}

func (l *line) rest(limit time.Duration) bool {
	select {
	case <-l.ended:
		return false
	case <-time.After(limit / looks):
		return true
	}
}

// ping sends requests so that an idle server has something to answer.
func (l *line) ping(ask func(), limit time.Duration) {
	for l.rest(limit) {
		ask()
	}
}

// watch closes the connection when the server has been silent for too long, which aborts all pending calls.
func (l *line) watch(ssh *os.Process, limit time.Duration) {
	for quiet, before := 0, int64(0); quiet < looks; quiet++ {
		if !l.rest(limit) {
			return
		}
		if now := l.heard.Load(); now != before {
			quiet, before = -1, now
		}
	}
	l.silent.Store(true)
	_ = ssh.Kill() // it may have exited already
	l.from.Close()
	l.to.Close()
}

// sshAdvice returns advice for the common ssh errors.
func sshAdvice(u *url.URL, output *Output) string {
	_, last := output.Lines()
	text := strings.Join(last, "\n")
	known, port := u.Hostname(), ""
	if u.Port() != "" {
		known, port = "["+known+"]:"+u.Port(), "-p "+u.Port()+" "
	}
	switch {
	case strings.Contains(text, "IDENTIFICATION HAS CHANGED") || strings.Contains(text, "Host key for"):
		return fmt.Sprintf(". The server has another key than before. If that is right, run as root: ssh-keygen -R %q, and log in once with ssh", known)
	case strings.Contains(text, "Host key verification failed"):
		return fmt.Sprintf(". This node does not know the server's key yet. Log in once as root, and compare the key: ssh %s%s", port, u.Hostname())
	case strings.Contains(text, "Permission denied"):
		return fmt.Sprintf(". Add the public key of root on this node to ~%s/.ssh/authorized_keys on the server", cmp.Or(u.User.Username(), "root"))
	}
	return ""
}

func (r *remote) String() string           { return r.url }
func (r *remote) path(string) string       { return "" }
func (r *remote) in(name string) string    { return path.Join(r.dir, name) }
func (r *remote) sync(string) error        { return nil } // SFTP cannot flush a directory
func (r *remote) removeAll(n string) error { return r.RemoveAll(r.in(n)) }

func (r *remote) lock(string, bool) (unlock func(), used bool) { return func() {}, false }

func (r *remote) close() error {
	defer close(r.line.ended)
	closed := r.Client.Close()
	if err := r.ssh.Wait(); err != nil && closed == nil {
		return fmt.Errorf("ssh to %s: %w", r.url, err)
	}
	return nil
}

func (r *remote) create(name string) (file, error) {
	f, err := r.OpenFile(r.in(name), syscall.O_CREAT|syscall.O_EXCL|syscall.O_WRONLY)
	if err != nil {
		return nil, r.explain(name, err)
	}
	if err := f.Chmod(0o600); err != nil {
		f.Close()
		return nil, r.explain(name, fmt.Errorf("set the mode (setstat): %w", err))
	}
	out, in := io.Pipe()
	w := &remoteFile{f: f, at: r, name: name, in: in, done: make(chan struct{})}
	go func() {
		defer close(w.done)
		_, err := f.ReadFromWithConcurrency(out, inFlight)
		w.err = r.explain(name, err)
		out.CloseWithError(cmp.Or(w.err, io.ErrClosedPipe))
	}()
	return w, nil
}

// inFlight is how many 32 KiB packets are in flight at once. Sending one at a time would be slow with a distant server.
const inFlight = 64

type remoteFile struct {
	f    *sftp.File
	at   *remote
	name string
	in   *io.PipeWriter
	done chan struct{} // closed when all is written or err is set
	err  error
}

func (w *remoteFile) Write(p []byte) (int, error) { return w.in.Write(p) }

// Sync waits until the server has everything, and flushes the file if the server can. Nothing may be written after it.
func (w *remoteFile) Sync() error {
	w.in.Close()
	if <-w.done; w.err != nil {
		return w.err
	}
	if _, can := w.at.HasExtension("fsync@openssh.com"); !can {
		return nil
	}
	return w.at.explain(w.name, w.f.Sync())
}

func (w *remoteFile) Close() error {
	w.in.Close()
	<-w.done
	return errors.Join(w.err, w.f.Close())
}

// explain adds the details that SFTP omits: the file's name, and whether the server's disk is full.
func (r *remote) explain(name string, err error) error {
	switch {
	case err == nil:
		return nil
	case r.line.silent.Load():
		return fmt.Errorf("the store %s has not answered for %s", r.url, sftpSilence)
	case errors.Is(err, io.EOF): // readers would mistake it for the end of a file
		err = errors.New("the connection was lost")
	case errors.Is(err, fs.ErrNotExist):
	default:
		if free, unknown := r.free(); unknown == nil && free < 256<<10 {
			err = errors.Join(syscall.ENOSPC, err)
		}
	}
	return &fs.PathError{Op: "sftp", Path: r.url + "/" + name, Err: err}
}

func (r *remote) open(name string) (io.ReadCloser, error) {
	f, err := r.Open(r.in(name))
	if err != nil {
		return nil, r.explain(name, err)
	}
	out, in := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, err := f.WriteTo(in)
		in.CloseWithError(r.explain(name, err)) // a nil error means EOF
	}()
	return remoteReader{out, func() error { <-done; return f.Close() }}, nil
}

type remoteReader struct {
	*io.PipeReader
	end func() error
}

func (r remoteReader) Close() error {
	r.PipeReader.Close()
	return r.end()
}

func (r *remote) read(name string) ([]byte, error) {
	f, err := r.Open(r.in(name))
	if err != nil {
		return nil, r.explain(name, err)
	}
	defer f.Close()
	var data bytes.Buffer
	data.Grow(16 << 10) // each read costs a round trip
	_, err = data.ReadFrom(io.LimitReader(f, listing.MaxLine))
	return data.Bytes(), r.explain(name, err)
}

func (r *remote) stat(name string) (fs.FileInfo, error) {
	info, err := r.Stat(r.in(name))
	return info, r.explain(name, err)
}

// climb moves up to the nearest directory that exists, and reports whether it moved.
func (r *remote) climb() (moved bool) {
	for _, err := r.Stat(r.dir); errors.Is(err, fs.ErrNotExist) && r.dir != "/"; _, err = r.Stat(r.dir) {
		r.dir, moved = path.Dir(r.dir), true
	}
	return moved
}

func (r *remote) write(name string, data []byte) error {
	fresh := path.Join(path.Dir(name), ".new-"+rand.Text())
	f, err := r.create(fresh)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = r.rename(fresh, name)
	}
	if err != nil {
		r.Remove(r.in(fresh)) //nolint:errcheck // the first error counts
	}
	return err
}

func (r *remote) mkdir(name string) error {
	if err := r.MkdirAll(path.Dir(r.in(name))); err != nil {
		return r.explain(name, err)
	}
	err := r.Mkdir(r.in(name))
	if err == nil {
		if err := r.Chmod(r.in(name), 0o700); err != nil {
			return r.explain(name, fmt.Errorf("set the mode (setstat): %w", err))
		}
		return nil
	}
	if _, there := r.Lstat(r.in(name)); there == nil {
		return &fs.PathError{Op: "mkdir", Path: r.in(name), Err: fs.ErrExist}
	}
	return r.explain(name, err)
}

func (r *remote) list(dir string) ([]fs.FileInfo, error) {
	infos, err := r.ReadDir(r.in(dir))
	return infos, r.explain(dir, err)
}

func (r *remote) rename(from, to string) error {
	if err := r.PosixRename(r.in(from), r.in(to)); err != nil {
		return r.explain(to, fmt.Errorf("rename (posix-rename): %w", err))
	}
	return nil
}

func (r *remote) now(dir string) (time.Time, error) {
	name := path.Join(dir, ".now-"+rand.Text())
	f, err := r.create(name)
	if err != nil {
		return time.Time{}, err
	}
	defer r.Remove(r.in(name))
	defer f.Close()
	info, err := r.Stat(r.in(name))
	if err != nil {
		return time.Time{}, r.explain(name, err)
	}
	return info.ModTime(), nil
}

// free reports unlimited space if the server does not give a figure.
func (r *remote) free() (int64, error) {
	if _, can := r.HasExtension("statvfs@openssh.com"); !can {
		return math.MaxInt64, nil
	}
	s, err := r.StatVFS(r.dir)
	if err != nil {
		return 0, err
	}
	return int64(s.Bavail * s.Frsize), nil
}
