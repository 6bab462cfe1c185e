// Package opens records which files of the system's own disks a service opens while it starts. A running service has
// closed most of them: its configuration, its keys, its scripts and their modules.
//
// It only listens (fanotify(7) without permission events), so no process ever waits for it. A process that ends before
// its first event is read cannot be assigned to its service, so a record may lack files. It has none of another service.
package opens

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// A simple unit counts as started before its program has read anything.
	tail = 3 * time.Second
	// A database may replay its log for hours, and has its files by then.
	longest  = time.Minute
	maxFiles = 2000
)

// A Record describes one start.
type Record struct {
	Began time.Time `json:"began"`
	// Read includes programs and directories. Written are the files that were closed after writing.
	Read    []string `json:"read,omitempty"`
	Written []string `json:"written,omitempty"`
}

// A Watcher listens while any start is under way. The zero value is ready, and safe for concurrent use.
type Watcher struct {
	mu     sync.Mutex
	starts map[*start]bool
	stop   func() // nil while it does not listen
}

type start struct {
	cgroup string
	files  map[string]bool // true if written
}

// Watch begins to record for the processes in a cgroup of that name. The caller calls started when the start has ended,
// and gets the record a little later, in another goroutine.
func (w *Watcher) Watch(cgroup string, done func(Record)) (started func(), err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop == nil {
		if w.stop, err = listen(w.add, w.wanted); err != nil {
			return nil, err
		}
		w.starts = map[*start]bool{}
	}
	s, began := &start{cgroup: cgroup, files: map[string]bool{}}, time.Now()
	w.starts[s] = true
	end := sync.OnceFunc(func() {
		w.end(s)
		r := Record{Began: began}
		for _, path := range slices.Sorted(maps.Keys(s.files)) {
			if s.files[path] {
				r.Written = append(r.Written, path)
			} else {
				r.Read = append(r.Read, path)
			}
		}
		done(r)
	})
	limit := time.AfterFunc(longest, end)
	return func() { limit.Reset(tail) }, nil
}

func (w *Watcher) end(s *start) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if delete(w.starts, s); len(w.starts) == 0 {
		go w.stop() // the kernel takes a while
		w.stop = nil
	}
}

// wanted reports whether a start is recorded for a process with this content of /proc/PID/cgroup.
func (w *Watcher) wanted(cgroups string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for s := range w.starts {
		if s.has(cgroups) {
			return true
		}
	}
	return false
}

func (w *Watcher) add(cgroups, path string, written bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for s := range w.starts {
		if was, known := s.files[path]; s.has(cgroups) && (known || len(s.files) < maxFiles) {
			s.files[path] = was || written
		}
	}
}

func (s *start) has(cgroups string) bool {
	return strings.Contains(cgroups, "/"+s.cgroup+"\n") || strings.Contains(cgroups, "/"+s.cgroup+"/")
}
