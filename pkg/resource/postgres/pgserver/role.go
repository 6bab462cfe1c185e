package pgserver

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/proc"
	"github.com/holdfast-ha/holdfast/pkg/platform/safepath"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Role is what the server of a data directory is doing.
type Role int

// The roles of a server.
const (
	Down    Role = iota
	Standby      // running or starting, and unable to write
	Primary      // running, starting or stopping
	Remains      // the postmaster of a primary is gone, but other processes of it are not
)

// A Sight is one look at a server.
type Sight struct {
	Role  Role
	PID   int  // the postmaster
	Ready bool // it accepts connections
	// Port, Socket and Address say where it listens: its first socket's directory, and its first address.
	Port, Socket, Address string

	bound bool // it has made all its sockets
}

// The states in pg_control.
const (
	shutDown        = 1
	shuttingDown    = 3
	crashRecovery   = 4
	archiveRecovery = 5
	inProduction    = 6
)

// A Directory is a data directory. Its methods read only files, so they are cheap, and they work while the server
// refuses connections.
type Directory string

func (d Directory) file(name string) string { return filepath.Join(string(d), name) }

// Look finds the server's role.
func (d Directory) Look() (Sight, error) {
	text, err := readFile(d.file("postmaster.pid"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Sight{}, err
	}
	lines := strings.Split(text, "\n")
	pid, _ := strconv.Atoi(lines[0])
	if pid < 0 && d.Runs(-pid) { // single-user mode, which has no clients
		return Sight{}, nil
	}
	if !d.Runs(pid) {
		if d.crashedPrimary() && len(d.Processes()) > 0 {
			return Sight{Role: Remains}, nil
		}
		return Sight{}, nil
	}
	const statusLine = 7
	s := Sight{Role: Primary, PID: pid, Ready: len(lines) > statusLine && strings.TrimSpace(lines[statusLine]) == "ready"}
	if len(lines) > statusLine {
		s.Port, s.Socket, s.Address = lines[3], lines[4], lines[5]
		s.bound = lines[statusLine] != ""
	}
	// A promotion removes the signal before the first write. A signal that was made later changes nothing.
	if exists(d.file("standby.signal")) && !(s.Ready && d.state() == inProduction) {
		s.Role = Standby
	}
	return s, nil
}

// control returns the beginning of pg_control, which is the same in all versions: the system's identifier, two version
// numbers, the state, a time, and the last checkpoint with its beginning and its timeline.
func (d Directory) control() []byte {
	const size = 52
	head := make([]byte, size)
	if f, err := safepath.OpenRegular(d.file("global/pg_control")); err == nil {
		_, _ = io.ReadFull(f, head)
		_ = f.Close()
	}
	return head
}

func (d Directory) checkpointTimeline() uint32 { return binary.NativeEndian.Uint32(d.control()[48:]) }

func (d Directory) state() uint32 { return binary.NativeEndian.Uint32(d.control()[16:]) }

// SystemID returns the number that initdb gave the database and that all its copies share, or "" if it cannot be read.
func (d Directory) SystemID() string {
	if id := binary.NativeEndian.Uint64(d.control()); id != 0 {
		return strconv.FormatUint(id, 10)
	}
	return ""
}

// LastCheckpoint returns the position of the copy's last checkpoint, or 0 if it is not known. It falls only when the
// copy is replaced.
func (d Directory) LastCheckpoint() LSN { return LSN(binary.NativeEndian.Uint64(d.control()[32:])) }

// LastingCheckpoint is like LastCheckpoint, but returns no position that a crash could take back.
func (d Directory) LastingCheckpoint() (LSN, error) {
	at := d.LastCheckpoint()
	if d.fresh() { // its first start goes back to the checkpoint of the backup
		return 0, nil
	}
	return at, syncFile(d.file("global/pg_control"))
}

// fresh reports whether the directory was copied or rewound, and has not been started since. Its pg_control then
// describes the source.
func (d Directory) fresh() bool { return exists(d.file("backup_label")) }

func (d Directory) crashedPrimary() bool {
	state := d.state()
	return (state == inProduction || state == crashRecovery || state == shuttingDown) && !d.fresh()
}

// WasPrimary reports whether a server that is down last ran as a primary.
func (d Directory) WasPrimary() bool {
	return d.crashedPrimary() || d.state() == shutDown && !d.fresh()
}

// FinalCheckpoint returns the checkpoint with which a primary was shut down, or 0 if its next start would be a recovery.
func (d Directory) FinalCheckpoint() LSN {
	if d.state() != shutDown || d.fresh() || exists(d.file("recovery.signal")) {
		return 0
	}
	return d.LastCheckpoint()
}

// Recovers reports whether a running primary is replaying its WAL, after one of its processes has crashed.
func (d Directory) Recovers() bool { return d.state() == crashRecovery }

// Empty reports whether there is certainly no data.
func (d Directory) Empty() bool {
	entries, err := os.ReadDir(string(d))
	return errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0
}

// Mounted returns an error if the data may only seem to be missing, because a bare mount point is in its place.
func (d Directory) Mounted() error {
	dir := string(d)
	if !exists(dir) {
		dir = filepath.Dir(dir)
	}
	if info, err := os.Stat(dir); err == nil && (info.Sys().(*syscall.Stat_t).Uid != 0 || !Directory(dir).Empty()) {
		return nil
	}
	return fmt.Errorf("%s is missing or belongs to root; mount its file system, or create it for the database's user", d)
}

// Runs reports whether the process belongs to the directory's server. A number alone proves nothing after a boot.
func (d Directory) Runs(pid int) bool {
	if name := proc.System.Command(pid); name != "postgres" && name != "postmaster" {
		return false
	}
	cwd, err := os.Readlink(proc.System.Path(pid, "cwd"))
	if errors.Is(err, fs.ErrPermission) { // a container may hide it
		return true
	}
	return strings.TrimSuffix(cwd, " (deleted)") == safepath.Place(string(d))
}

// Processes lists the server's processes, whoever started them.
func (d Directory) Processes() []int {
	pids, _ := proc.System.PIDs()
	return slices.DeleteFunc(pids, func(pid int) bool { return !d.Runs(pid) || hidden(pid) })
}

// Frozen reports whether a signal or a debugger has stopped the process that replays.
func (r Reception) Frozen() bool {
	return len(r.Replayers) > 0 && proc.System.Stat(r.Replayers[0]).Stopped
}

// hidden reports whether a process may belong to another server.
func hidden(pid int) bool {
	_, err := os.Readlink(proc.System.Path(pid, "cwd"))
	return err != nil
}

// Halt ends the server quickly: by a fast shutdown, then an immediate one, and then by killing its processes.
func (d Directory) Halt(ctx context.Context) error {
	const grace = 2 * time.Second
	s, _ := d.Look()
	for _, signal := range []syscall.Signal{syscall.SIGINT, syscall.SIGQUIT} {
		d.Signal(s.PID, signal)
		for range grace / poll {
			if !d.Runs(s.PID) || sleep.For(ctx, poll) != nil {
				break
			}
		}
	}
	var left []int
	for range grace / poll {
		if left = d.Processes(); d.Runs(s.PID) {
			left = append(left, s.PID)
		}
		if len(left) == 0 {
			return nil
		}
		for _, pid := range left {
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		time.Sleep(poll)
	}
	return fmt.Errorf("the processes %v of the server in %s cannot be killed", left, d)
}
