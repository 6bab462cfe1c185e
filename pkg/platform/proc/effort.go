package proc

import (
	"os"
	"strconv"
	"strings"
)

// Effort is what a process has done since its start.
type Effort struct {
	Ticks  uint64 // of CPU time, in hundredths of a second
	Stored uint64 // bytes read from and written to storage
	Passed uint64 // bytes read and written through any descriptor
	// Waits means that a thread waits for a disk or for memory right now.
	Waits bool
}

// Effort returns the effort of a process. ok is false if the system does not show all of it.
func (t Table) Effort(pid int) (e Effort, ok bool) {
	e.Ticks = t.Stat(pid).Ticks
	for line := range strings.Lines(t.read(pid, "io")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		n, _ := strconv.ParseUint(value, 10, 64)
		switch key {
		case "read_bytes", "write_bytes":
			e.Stored, ok = e.Stored+n, true
		case "rchar", "wchar":
			e.Passed += n
		}
	}
	threads, err := os.ReadDir(t.Path(pid, "task"))
	for _, thread := range threads {
		e.Waits = e.Waits || ParseStat(t.read(pid, "task/"+thread.Name()+"/stat")).Waits
	}
	return e, ok && err == nil
}

// Naps counts how often a process has left the processor. It is 0 for one with several threads.
func (t Table) Naps(pid int) (naps uint64) {
	for line := range strings.Lines(t.read(pid, "status")) {
		key, value, _ := strings.Cut(line, ":")
		n, _ := strconv.ParseUint(strings.TrimSpace(value), 10, 64)
		switch {
		case key == "Threads" && n != 1:
			return 0
		case strings.HasSuffix(key, "voluntary_ctxt_switches"):
			naps += n
		}
	}
	return naps
}
