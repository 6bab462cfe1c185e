package opens

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// A simple unit, or a script that ends with "&", counts as started before its program has read anything. So a record
	// goes on until no new file is opened for this long.
	quiet = 3 * time.Second
	// Longest ends a record. A database may replay its log for hours, and has its files by then.
	Longest = time.Minute
	// The files below /usr have a limit of their own, so that thousands of modules do not crowd out a configuration.
	maxFiles = 2500
	// maxOfEnded bounds what is kept for the processes that had ended.
	maxOfEnded = 5000
	// A process enters its cgroup after the fork, so the first look at a stranger is not kept for long.
	firstRecheck = 2 * time.Millisecond
)

// A Record describes one start.
type Record struct {
	Began time.Time `json:"began"`
	// Read includes programs and directories. Written are the files that were closed after writing.
	Read    []string `json:"read,omitempty"`
	Written []string `json:"written,omitempty"`
	// Open means that it is still being written. Full means that the start may have opened more files than it has.
	Open bool `json:"open,omitempty"`
	Full bool `json:"full,omitempty"`
	// Whole is the last whole record of an earlier start, for as long as this one is not known to be whole.
	Whole *Record `json:"whole,omitempty"`
}

// Incomplete reports whether files may be missing for good.
func (r *Record) Incomplete() bool { return r.Full || r.Open && !r.Growing() }

// Replacing returns the record to keep in place of that of the last start, which may be the zero value.
func (r Record) Replacing(last Record) Record {
	if r.Open || r.Full {
		if r.Whole = last.Whole; !last.Open && !last.Full && !last.Began.IsZero() {
			r.Whole = &last
		}
	}
	return r
}

// Files returns what was read and written. The last whole record makes up for an incomplete one.
func (r *Record) Files() (read, written []string) {
	if r.Whole == nil || !r.Incomplete() {
		return r.Read, r.Written
	}
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	written = union(r.Written, r.Whole.Written)
	return slices.DeleteFunc(union(r.Read, r.Whole.Read), func(path string) bool {
		_, found := slices.BinarySearch(written, path)
		return found
	}), written
}

// Growing reports whether a later record may have more. A daemon may have ended with one open.
func (r *Record) Growing() bool { return r.Open && time.Since(r.Began).Abs() < Longest+quiet }

// A Process has the marks by which a start knows its own.
type Process struct {
	Cgroups string // the content of /proc/PID/cgroup; empty if it has ended
	Slack   uint64 // its timer slack
}

// A Watcher listens while any start is under way. The zero value is ready, and safe for concurrent use.
type Watcher struct {
	mu        sync.Mutex
	starts    map[*start]bool
	stop      func() // nil while it does not listen
	processes map[int]*seen
	ofEnded   int
	// deaf means that events are missed from now on.
	deaf bool
}

// seen is what is known of a process.
type seen struct {
	start   *start // nil for a stranger, and for one that had ended
	ended   map[string]bool
	partly  bool // not all files of an ended one were kept
	checked time.Time
	recheck time.Duration
}

type start struct {
	name     string
	owns     func(Process) bool
	files    map[string]bool // true if written
	first    int             // the number of its first process, if that is known
	packaged int
	full     bool
}

// Watch begins to record for the processes in a cgroup of that name. The caller calls started when the start has ended.
// done is called in another goroutine whenever the record has grown, and last with one that is not open.
func (w *Watcher) Watch(cgroup string, done func(Record)) (started func(), err error) {
	return w.WatchProcesses(cgroup, func(p Process) bool {
		return strings.Contains(p.Cgroups, "/"+cgroup+"\n") || strings.Contains(p.Cgroups, "/"+cgroup+"/")
	}, done)
}

// WatchProcesses is like Watch, for the processes that pass a test. It ends the record of an earlier start with that name.
func (w *Watcher) WatchProcesses(name string, owns func(Process) bool, done func(Record)) (started func(), err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop == nil {
		w.starts, w.processes, w.ofEnded = map[*start]bool{}, map[int]*seen{}, 0
	}
	if w.stop == nil || w.deaf {
		stop, whole, err := listen(w.add, w.miss)
		if err != nil {
			return nil, err
		}
		if w.stop != nil {
			go w.stop()
		}
		w.stop, w.deaf = stop, !whole
	}
	maps.DeleteFunc(w.starts, func(s *start, _ bool) bool { return s.name == name })
	s, over := &start{name: name, owns: owns, files: map[string]bool{}, full: w.deaf}, make(chan struct{})
	w.starts[s] = true
	go w.record(s, time.Now(), over, done)
	return sync.OnceFunc(func() { close(over) }), nil
}

// Forked names the first process of a start, which a short script may end before its first event is read.
func (w *Watcher) Forked(name string, pid int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for s := range w.starts {
		if s.name == name {
			s.first = pid
		}
	}
}

func (w *Watcher) record(s *start, began time.Time, over <-chan struct{}, done func(Record)) {
	select {
	case <-over:
	case <-time.After(Longest): // the program may not even have begun
		w.mu.Lock()
		s.full = true
		w.mu.Unlock()
	}
	for files := -1; ; time.Sleep(quiet) {
		r, current := w.snapshot(s, began)
		if !current {
			return
		}
		if r.Open = len(r.Read)+len(r.Written) != files && time.Since(began) < Longest; !r.Open {
			w.end(s)
		}
		if done(r); !r.Open {
			return
		}
		files = len(r.Read) + len(r.Written)
	}
}

func (w *Watcher) snapshot(s *start, began time.Time) (r Record, current bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.adoptEnded(s)
	r = Record{Began: began, Full: s.full}
	for _, path := range slices.Sorted(maps.Keys(s.files)) {
		if s.files[path] {
			r.Written = append(r.Written, path)
		} else {
			r.Read = append(r.Read, path)
		}
	}
	return r, w.starts[s]
}

// adoptEnded gives a start the files of the ended processes between two of its own, because the kernel numbers them in order.
func (w *Watcher) adoptEnded(s *start) {
	if w.ofEnded == 0 {
		return
	}
	if p := w.processes[s.first]; s.first != 0 && p != nil && p.ended != nil {
		s.adopt(p)
		p.start, p.ended = s, nil
		s.full = s.full || len(w.starts) > 1 // its children have ended too, and lie between those of other starts
	}
	var between []*seen
	behindOwn := false
	for _, pid := range slices.Sorted(maps.Keys(w.processes)) {
		p := w.processes[pid]
		if p.ended != nil {
			between = append(between, p)
			continue
		}
		for i := 0; behindOwn && p.start == s && i < len(between); i++ {
			s.adopt(between[i])
		}
		between, behindOwn = nil, p.start == s
	}
}

func (s *start) adopt(p *seen) {
	s.full = s.full || p.partly
	for path, written := range p.ended {
		s.add(path, written)
	}
}

func (w *Watcher) end(s *start) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if delete(w.starts, s); len(w.starts) == 0 && w.stop != nil {
		go w.stop() // the kernel takes a while
		w.stop, w.processes = nil, nil
	}
}

// An event says that a process has opened a file, or closed one that it could write. Its functions cost system calls.
type event struct {
	pid     int
	written bool
	process func() Process
	path    func() string
}

func (w *Watcher) add(e event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stop == nil {
		return
	}
	p := w.processes[e.pid]
	if p == nil || p.start == nil && p.ended == nil && time.Since(p.checked) > p.recheck {
		p = w.identify(e, p)
	}
	if p.start != nil && w.starts[p.start] {
		p.start.add(e.path(), e.written)
	} else if p.ended != nil && w.ofEnded < maxOfEnded {
		path := e.path()
		p.ended[path] = p.ended[path] || e.written
		w.ofEnded++
	} else if p.ended != nil {
		p.partly = true
	}
}

// miss notes that events were lost, or with forGood that they will be.
func (w *Watcher) miss(forGood bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deaf = w.deaf || forGood
	for s := range w.starts {
		s.full = true
	}
}

func (w *Watcher) identify(e event, before *seen) *seen {
	process, p := e.process(), &seen{checked: time.Now(), recheck: firstRecheck}
	if w.processes[e.pid] = p; before != nil {
		p.recheck = 2 * before.recheck
	} else if process.Cgroups == "" {
		p.ended = map[string]bool{}
	}
	for s := range w.starts {
		if process.Cgroups != "" && s.owns(process) {
			p.start = s
		}
	}
	return p
}

func (s *start) add(path string, written bool) {
	was, known := s.files[path]
	if packaged := strings.HasPrefix(path, "/usr/"); !known {
		switch {
		case path == "":
			return
		case packaged && s.packaged >= maxFiles:
			s.full = true
			return
		case packaged:
			s.packaged++
		case len(s.files)-s.packaged >= maxFiles && !strings.HasPrefix(path, "/etc/") || len(s.files) >= 3*maxFiles:
			s.full = true
			return
		}
	}
	s.files[path] = was || written
}
