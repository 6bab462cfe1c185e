package executor

import (
	"slices"
	"sync"
	"time"
)

// A seekTable is a process table that the searches of many applications share, so that none goes through all of it.
type seekTable struct {
	all       []listed
	byPID     map[int]int // places in all
	byProgram map[string][]int

	mu     sync.Mutex
	sifted map[string]bool // the programs whose places have lost the processes with an owner
}

func readSeekTable() (*seekTable, error) {
	all, _ := on().table(nil) // a part is better than nothing
	t := &seekTable{all: all, byPID: map[int]int{}, byProgram: map[string][]int{}, sifted: map[string]bool{}}
	for at, p := range all {
		program := p.program()
		t.byPID[p.pid], t.byProgram[program] = at, append(t.byProgram[program], at)
	}
	return t, nil
}

// suspects lists the filed processes, and those of the known programs that had no owner when they were first sought.
func (t *seekTable) suspects(r *Runner, s Scope, known []Likeness, filed map[int]time.Time) (found []listed) {
	var places []int
	for pid := range filed {
		if at, listed := t.byPID[pid]; listed {
			places = append(places, at)
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range known {
		program := known[i].Program
		if !t.sifted[program] {
			t.sifted[program] = true
			t.byProgram[program] = slices.DeleteFunc(t.byProgram[program], func(at int) bool { return r.OwnerOf(s, t.all[at].pid) != Nobody })
		}
		places = append(places, t.byProgram[program]...)
	}
	slices.Sort(places)
	for _, at := range slices.Compact(places) {
		found = append(found, t.all[at])
	}
	return found
}
