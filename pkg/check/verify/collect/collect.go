package collect

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// Limit is the timeout for one subject.
const Limit = 4 * time.Second

// Size limits for reads.
const (
	maxDigest = 64 << 20 // bytes of a file that is digested
	maxTable  = 1 << 20  // bytes of the system's tables
)

// A Place is one of the daemon's own directories or files.
type Place struct {
	Path    string
	Purpose string
	NeedMiB int64
}

// Options say where to look.
type Options struct {
	Node       string
	Definition *cluster.Definition
	Places     []Place  // directories whose free space is checked
	Keys       []string // files and directories that must be private
	Units      []string
	// Mounts reads the mount table on a system that has no file for it.
	Mounts func(context.Context) ([]verify.Mount, error)
	// Limit overrides the package's Limit.
	Limit time.Duration
}

// A looker fills in facts. Each subject writes under the lock, and only while the scan is running.
type looker struct {
	o     Options
	mu    sync.Mutex
	over  bool
	facts *verify.Facts
}

// hanging holds the subjects of earlier scans that have not returned yet.
var hanging sync.Map

// Look collects all facts. It returns within about Options.Limit.
func Look(ctx context.Context, o Options) *verify.Facts {
	o.Limit = cmp.Or(o.Limit, Limit)
	ctx, cancel := context.WithTimeout(ctx, o.Limit)
	defer cancel()
	l := &looker{o: o, facts: &verify.Facts{Node: o.Node, Time: time.Now().UTC(), Missed: map[string]string{}}}
	began := time.Now()
	var names []string
	done := make(chan string, len(subjects))
	for _, s := range subjects {
		if _, busy := hanging.LoadOrStore(s.name, true); busy {
			l.miss(s.name, "an earlier check is still waiting for an answer")
			continue
		}
		names = append(names, s.name)
		go func() {
			defer func() { hanging.Delete(s.name); done <- s.name }()
			if err := s.look(ctx, l); err != nil {
				l.miss(s.name, err.Error())
			}
		}()
	}
	left := map[string]bool{}
	for _, n := range names {
		left[n] = true
	}
	for len(left) > 0 && ctx.Err() == nil {
		select {
		case n := <-done:
			delete(left, n)
		case <-ctx.Done():
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := range left {
		l.facts.Missed[n] = fmt.Sprintf("no answer within %v", o.Limit)
	}
	l.over = true
	l.facts.Took = time.Since(began)
	return l.facts
}

// set changes the facts, unless the scan is over.
func (l *looker) set(f func(*verify.Facts)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.over {
		f(l.facts)
	}
}

func (l *looker) miss(subject, why string) {
	l.set(func(f *verify.Facts) { f.Missed[subject] = why })
}

// subjects by the names under which the checks need them.
var subjects = []struct {
	name string
	look func(context.Context, *looker) error
}{
	{"system", collectSystem},
	{"interfaces", collectInterfaces},
	{"names", collectNames},
	{"files", collectFiles},
	{"devices", lookDevices},
	{"mounts", lookMounts},
	{"boot table", lookBootTable},
	{"space", lookSpace},
	{"users", collectUsers},
	{"databases", lookDatabases},
	{"programs", collectPrograms},
	{"settings", lookSettings},
	{"units", lookUnits},
	{"keys", collectKeys},
	{"servers", lookServers},
	{"AIX settings", lookAIXSettings},
}

func collectSystem(ctx context.Context, l *looker) error {
	host, err := os.Hostname()
	s := verify.System{OS: runtime.GOOS, Arch: runtime.GOARCH, Hostname: host, CPUs: runtime.NumCPU(), UID: os.Geteuid()}
	s.TimeZone, _ = time.Now().Zone()
	describeSystem(&s)
	s.ClockSteps = clockSteps(ctx)
	l.set(func(f *verify.Facts) { f.System = s })
	return err
}

func collectInterfaces(_ context.Context, l *looker) error {
	list, err := net.Interfaces()
	if err != nil {
		return fmt.Errorf("list the interfaces: %w", err)
	}
	var out []verify.Interface
	for _, i := range list {
		x := verify.Interface{Name: i.Name, Up: i.Flags&net.FlagUp != 0, MTU: i.MTU, Loopback: i.Flags&net.FlagLoopback != 0, MAC: i.HardwareAddr.String(),
			Carrier: carrierOf(i.Name)}
		addrs, err := i.Addrs()
		if err != nil {
			return fmt.Errorf("list the addresses of %s: %w", i.Name, err)
		}
		for _, a := range addrs {
			x.Addresses = append(x.Addresses, a.String())
		}
		out = append(out, x)
	}
	l.set(func(f *verify.Facts) { f.Interfaces = out })
	return nil
}

func collectNames(ctx context.Context, l *looker) error {
	d := l.o.Definition
	var names []string
	for _, s := range d.ServiceIPs {
		names = append(names, s.Name)
	}
	for _, p := range d.PersistentIPs {
		names = append(names, p.Name)
	}
	if host, err := os.Hostname(); err == nil {
		names = append(names, host)
	}
	out := make([]verify.Name, len(names))
	var wg sync.WaitGroup
	limit := make(chan struct{}, 8)
	for i, n := range names {
		wg.Go(func() {
			limit <- struct{}{}
			defer func() { <-limit }()
			ctx, cancel := context.WithTimeout(ctx, l.o.Limit/2)
			defer cancel()
			addrs, err := net.DefaultResolver.LookupHost(ctx, n)
			out[i].Addresses = addrs
			if err != nil {
				out[i].Error = shortLookup(err)
			}
		})
	}
	wg.Wait()
	m := map[string]verify.Name{}
	for i, n := range names {
		m[n] = out[i]
	}
	l.set(func(f *verify.Facts) { f.Names = m })
	return nil
}

func shortLookup(err error) string {
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		return e.Err
	}
	return err.Error()
}

func collectFiles(ctx context.Context, l *looker) error {
	m := map[string]verify.File{}
	for _, p := range verify.Paths(l.o.Definition) {
		m[p] = FileAt(p)
	}
	mounted := map[string]bool{}
	list, err := l.mounts(ctx)
	for _, x := range list {
		mounted[x.Point] = true
	}
	for p, f := range m {
		if f.Kind == "directory" {
			f.Mounted = mounted[realPoint(p, mounted)]
			f.Unlabelled = f.Mounted && fileattr.Unlabelled(p)
			m[p] = f
		}
		if f.Kind == "file" {
			if at, err := filepath.EvalSymlinks(p); err == nil {
				f.Shared = verify.SharedType(at, list)
				m[p] = f
			}
		}
	}
	for i := range l.o.Definition.FileSystems {
		p := l.o.Definition.FileSystems[i].MountPoint
		if at := realPoint(p, mounted); at != p {
			f := m[p]
			f.Real = at
			m[p] = f
		}
	}
	l.set(func(f *verify.Facts) { f.Files = m })
	if err != nil && !errors.Is(err, executor.ErrNotSupported) {
		return err
	}
	return nil
}

// mounts reads the mount table.
func (l *looker) mounts(ctx context.Context) ([]verify.Mount, error) {
	if l.o.Mounts != nil {
		return l.o.Mounts(ctx)
	}
	return mounts()
}

func lookMounts(ctx context.Context, l *looker) error {
	list, err := l.mounts(ctx)
	mounted := map[string]bool{}
	for _, m := range list {
		mounted[m.Point] = true
	}
	points := map[string]string{} // from the kernel's path, without symbolic links, to the definition's
	for i := range l.o.Definition.FileSystems {
		point := l.o.Definition.FileSystems[i].MountPoint
		points[point], points[realPoint(point, mounted)] = point, point // AIX may show either
	}
	var out []verify.Mount
	for _, m := range list {
		if point, ours := points[m.Point]; ours {
			m.Point = point
			out = append(out, m)
		}
	}
	l.set(func(f *verify.Facts) { f.Mounts = out })
	return err
}

// realPoint is where the mount table shows what is mounted on the path.
func realPoint(path string, mounted map[string]bool) string {
	return executor.RealPath(path, func(p string) bool { return mounted[p] })
}

// FileAt inspects one path. It follows links, as executing it would.
func FileAt(p string) verify.File {
	info, err := os.Stat(p)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if link, e := os.Lstat(p); e == nil && link.Mode()&os.ModeSymlink != 0 {
			return verify.File{Error: "it is a symbolic link to a missing file"}
		}
		return verify.File{}
	case err != nil:
		return verify.File{Error: cause(err)}
	}
	f := verify.File{Exists: true, Mode: uint32(info.Mode().Perm()), Size: info.Size(), UID: -1}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID = int(st.Uid)
	}
	switch {
	case info.Mode().IsRegular():
		f.Kind = "file"
		readProgram(p, &f)
	case info.IsDir():
		f.Kind = "directory"
		f.Empty, err = emptyDirectory(p)
		if err != nil {
			f.Error = cause(err)
		}
	case info.Mode()&os.ModeDevice != 0:
		f.Kind = "device"
	default:
		f.Kind = "special file"
	}
	return f
}

func cause(err error) string {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err.Error()
	}
	return err.Error()
}

// emptyDirectory reports whether a directory is empty, ignoring a file system's own lost+found.
func emptyDirectory(p string) (bool, error) {
	d, err := os.OpenFile(p, os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return false, err
	}
	defer func() { _ = d.Close() }()
	names, err := d.Readdirnames(2)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return len(names) == 0 || len(names) == 1 && names[0] == "lost+found", err
}

// readProgram reads the start of a program and computes its digest.
func readProgram(p string, f *verify.File) {
	if err := executor.CheckOwners(p); err != nil {
		f.Changeable = executor.WhyUnsafe(err)
	}
	if f.Mode&0o111 != 0 {
		if err := executor.CheckScript(p); err != nil {
			f.Unsafe = executor.WhyUnsafe(err)
		}
	}
	file, err := safepath.OpenRegular(p)
	if err != nil {
		f.Error = cause(err)
		return
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, 256)
	n, err := io.ReadFull(file, head)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		f.Error = cause(err)
		return
	}
	readHead(head[:n], f)
	if f.Script != "" {
		info, err := os.Stat(f.Script)
		f.Runner = err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 != 0
	}
	if f.Size > maxDigest {
		return
	}
	sum := sha256.New()
	sum.Write(head[:n])
	if _, err := io.Copy(sum, io.LimitReader(file, maxDigest)); err != nil {
		f.Error = cause(err)
		return
	}
	f.Digest = hex.EncodeToString(sum.Sum(nil))
}

// readHead understands the first bytes of a program: #! and an interpreter, or a binary's magic.
func readHead(b []byte, f *verify.File) {
	rest, script := strings.CutPrefix(string(b), "#!")
	if !script {
		elf := strings.HasPrefix(string(b), "\x7fELF")
		xcoff := len(b) > 1 && b[0] == 0x01 && (b[1] == 0xdf || b[1] == 0xf7)
		f.NoHead = len(b) > 0 && !elf && !xcoff
		return
	}
	line, _, _ := strings.Cut(rest, "\n")
	f.CRLF = strings.HasSuffix(line, "\r")
	if words := strings.Fields(line); len(words) > 0 {
		f.Script = words[0]
	}
}

func collectUsers(ctx context.Context, l *looker) error {
	m := map[string]string{}
	for _, name := range verify.Owners(l.o.Definition) {
		id, err := users.System.ID(ctx, users.User, name)
		switch {
		case err == nil:
			m[name] = strconv.Itoa(id)
		case errors.Is(err, users.ErrNotFound):
			m[name] = ""
		default:
			return fmt.Errorf("look up the %w", err)
		}
	}
	l.set(func(f *verify.Facts) { f.Users = m })
	return nil
}

// programDirs are where the system keeps the programs of file systems.
var programDirs = []string{"/sbin", "/usr/sbin", "/bin", "/usr/bin", "/usr/local/sbin"}

func collectPrograms(_ context.Context, l *looker) error {
	if runtime.GOOS != "linux" {
		return nil // the names are Linux's
	}
	m := map[string]string{}
	for i := range l.o.Definition.FileSystems {
		for _, p := range verify.HelpersOf(&l.o.Definition.FileSystems[i]) {
			m[p] = ""
			for _, dir := range programDirs {
				if info, err := os.Stat(filepath.Join(dir, p)); err == nil && info.Mode().Perm()&0o111 != 0 {
					m[p] = filepath.Join(dir, p)
					break
				}
			}
		}
	}
	l.set(func(f *verify.Facts) { f.Programs = m })
	return nil
}

func collectKeys(_ context.Context, l *looker) error {
	m := map[string]verify.File{}
	for _, p := range l.o.Keys {
		info, err := os.Lstat(p)
		if err != nil {
			continue // the daemon reported missing essentials at startup
		}
		f := verify.File{Exists: true, Kind: "file", Mode: uint32(info.Mode().Perm())}
		if info.IsDir() {
			f.Kind = "directory"
		}
		m[p] = f
	}
	l.set(func(f *verify.Facts) { f.Daemon.Files = m })
	return nil
}

// readTable reads one of the system's tables, of bounded size.
func readTable(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, maxTable))
	return string(b), err
}
