package footprint

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/internal/safepath"
)

// This file has what the files and the processes of a PostgreSQL on a group's disk show without a login.

// AlteredSettings is the file that ALTER SYSTEM writes. It is read last.
const AlteredSettings = "postgresql.auto.conf"

// The states in pg_control.
const (
	crashRecovery   = 4
	archiveRecovery = 5
	inProduction    = 6
)

// A control is the beginning of pg_control. Redo and Timeline are at these places since version 11.
type control struct {
	System           uint64
	Version, Catalog uint32
	State, _         uint32
	Time, Checkpoint uint64
	Redo             uint64
	Timeline         uint32
}

// startupTitle matches the process that recovers, but no session of a user with the name "startup".
var startupTitle = regexp.MustCompile(`^postgres: (\S+: )?startup( +recovering [0-9A-F]{24})?[ \x00]*$`)

// dataDirectory returns "" unless the application is a PostgreSQL on the group's disks.
func (s *Storage) dataDirectory(a *Application) string {
	if dir := s.at(a.Running.Directory); runs(a, postgres) && dir.place == onStorage {
		return dir.real
	}
	return ""
}

// head returns the beginning of a file as it is now, or nothing.
func (s *Storage) head(path string) []byte {
	f := s.open(path)
	if f == nil {
		return nil
	}
	defer f.Close()
	head, _ := io.ReadAll(io.LimitReader(f, headSize)) // what is missing proves nothing
	return head
}

// open returns nil unless the path is a regular file that can be read.
func (s *Storage) open(path string) *os.File {
	e := s.at(path)
	if !e.is(unix.S_IFREG) {
		return nil
	}
	f, err := safepath.Open(s.look.m.Root+e.real, os.O_RDONLY)
	if err != nil {
		return nil
	}
	return f
}

func (s *Storage) control(dir string) (c control) {
	_, _ = binary.Decode(s.head(dir+"/global/pg_control"), binary.NativeEndian, &c) // without the file, it has no state
	return c
}

// Recovering finds the servers that turn all clients away, because they start or recover. It spares a standby server.
func (s *Storage) Recovering() (found []Difference) {
	const statusLine = 7
	for _, a := range s.applications() {
		dir := s.dataDirectory(a)
		if dir == "" || s.at(dir+"/standby.signal").exists || s.at(dir+"/recovery.conf").exists {
			continue
		}
		lines := strings.Split(string(s.head(dir+"/postmaster.pid")), "\n")
		if len(lines) <= statusLine {
			continue
		}
		// After the crash of one of its processes the server stays "ready", and pg_control changes only when all files are flushed.
		switch status, state := strings.TrimSpace(lines[statusLine]), s.control(dir).State; {
		case status == "starting":
			found = append(found, Difference{Subject: dir, Fault: "has a server that is still starting up"})
		case status == "ready" && state != archiveRecovery && (state == crashRecovery || s.hasStartupProcess(a)):
			found = append(found, Difference{Subject: dir, Fault: "has a server that recovers from the crash of one of its processes"})
		}
	}
	return found
}

func (s *Storage) hasStartupProcess(a *Application) bool {
	if a.Processes == nil {
		return false
	}
	pids := a.Processes()
	return len(pids) <= maxRemembered && slices.ContainsFunc(pids, func(pid int) bool { // a server with more has sessions
		title, _ := os.ReadFile(fmt.Sprintf("%s/proc/%d/cmdline", s.look.m.Root, pid)) // one that has ended has none
		return startupTitle.Match(title)
	})
}

// HugePages finds the servers that ALTER SYSTEM has told to insist on huge pages, although this node has none.
func (s *Storage) HugePages() (found []Difference) {
	for _, a := range s.applications() {
		dir := s.dataDirectory(a)
		e := s.at(filepath.Join(dir, AlteredSettings))
		if !e.is(unix.S_IFREG) || e.size > maxText || !changedDuring(a, e) {
			continue
		}
		insists := false
		for _, x := range s.look.content(e).settings {
			if x.name == "huge_pages" {
				insists = slices.Contains([]string{"on", "true", "yes", "1"}, strings.ToLower(x.value))
			}
		}
		if insists && s.look.lacksHugePages() {
			found = append(found, Difference{Subject: e.real, Weight: Likely, Fault: "sets huge_pages to on, but the node has no huge pages"})
		}
	}
	return found
}
