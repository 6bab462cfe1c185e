package executor

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"
)

// A process that has run beside an application is no restart of it, but another instance with data of its own. To tell
// the two apart, the runner must know until when the application's processes lived, also if no monitor watches them.

const (
	// vigilPause is the time between two signs of life. A sign is signal 0, so it starts no process and reads no file.
	vigilPause = time.Second
	// overlap is how long, in Ticks, a process may still be exiting after its successor has begun.
	overlap = 3 * 100
)

// A vigil is what is known of the life of one scope's processes.
type vigil struct {
	starts  int               // counts NoteStart
	kept    bool              // a goroutine asks for signs of life since the last start
	seen    map[string]uint64 // by fingerprint, the Ticks of the last sign
	earlier map[string]uint64 // seen, when the application was last started
	twins   []int             // what Twins has last reported
}

// vigils is safe for concurrent use.
type vigils struct {
	mu   sync.Mutex
	list map[Scope]*vigil
	// waiting are the processes that are asked for signs of life. One goroutine asks them all, while there are any.
	waiting []watched
}

// watched are the oldest processes of one vigil's programs.
type watched struct {
	seen  map[string]uint64 // the vigil's
	pids  map[string]int    // by fingerprint
	ended chan struct{}     // closed when one has
}

func (v *vigils) with(s Scope, use func(*vigil)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.list == nil {
		v.list = map[Scope]*vigil{}
	}
	if v.list[s] == nil {
		v.list[s] = &vigil{seen: map[string]uint64{}}
	}
	use(v.list[s])
}

// ranBeside reports whether the process ran while one with its program gave signs of life.
func (p listed) ranBeside(seen map[string]uint64) bool {
	return p.started+overlap < seen[p.fingerprint()]
}

// NoteStart tells the runner that the scope's application is about to be started anew.
func (r *Runner) NoteStart(s Scope) {
	r.vigils.with(s, func(v *vigil) { v.starts, v.kept, v.earlier, v.twins = v.starts+1, false, maps.Clone(v.seen), nil })
}

// KeepVigil notes in the background until when the scope has processes of these programs. It ends with the last of them.
func (r *Runner) KeepVigil(s Scope, programs []string) {
	r.vigils.with(s, func(v *vigil) {
		if !v.kept && len(programs) > 0 {
			v.kept = true
			go r.keepVigil(s, programs, v.starts)
		}
	})
}

func (r *Runner) keepVigil(s Scope, programs []string, start int) {
	defer r.vigils.with(s, func(v *vigil) { v.kept = v.kept && v.starts != start })
	for current := true; current; {
		pids := map[string]int{} // the oldest process of each program
		own := r.own(s)
		slices.SortFunc(own, func(a, b listed) int { return cmp.Compare(b.started, a.started) })
		for _, p := range own {
			if f := p.fingerprint(); slices.Contains(programs, f) {
				pids[f] = p.pid
			}
		}
		if len(pids) == 0 {
			return
		}
		r.vigils.awaitEnd(s, pids)
		r.vigils.with(s, func(v *vigil) { current = v.starts == start })
	}
}

// awaitEnd notes the signs of life of the processes until one gives none.
func (v *vigils) awaitEnd(s Scope, pids map[string]int) {
	v.mu.Lock()
	w := watched{seen: v.list[s].seen, pids: pids, ended: make(chan struct{})}
	if !w.noteSigns(Ticks()) {
		v.mu.Unlock()
		return
	}
	if v.waiting = append(v.waiting, w); len(v.waiting) == 1 {
		go v.askAll()
	}
	v.mu.Unlock()
	<-w.ended
}

func (v *vigils) askAll() {
	for more := true; more; {
		time.Sleep(vigilPause)
		v.mu.Lock()
		now := Ticks()
		v.waiting = slices.DeleteFunc(v.waiting, func(w watched) bool {
			all := w.noteSigns(now)
			if !all {
				close(w.ended)
			}
			return !all
		})
		more = len(v.waiting) > 0
		v.mu.Unlock()
	}
}

// noteSigns reports whether all the processes live. The caller holds the lock.
func (w watched) noteSigns(now uint64) bool {
	all := true
	for program, pid := range w.pids {
		if syscall.Kill(pid, 0) == syscall.ESRCH {
			all = false
		} else {
			w.seen[program] = now
		}
	}
	return all
}
