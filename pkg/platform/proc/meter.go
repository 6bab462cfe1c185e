package proc

// The timers of a deadlocked server still fire, and a stop script polls. Within 20 s, both stay below these.
const (
	idleTicks = 20
	IdleBytes = 1 << 20
)

// A Meter adds up the effort of a changing set of processes.
type Meter struct {
	last         map[int]Effort
	ticks, bytes uint64
}

// Works reports whether the processes make progress. What cannot be measured counts as progress.
func (m *Meter) Works(pids []int) bool {
	works, now := len(pids) == 0, map[int]Effort{}
	for _, pid := range pids {
		e, ok := System.Effort(pid)
		if !ok {
			works = works || System.Stat(pid).Alive
			continue
		}
		old := m.last[pid]
		now[pid], works = e, works || e.Waits || e.Stored != old.Stored
		m.ticks, m.bytes = m.ticks+e.Ticks-min(old.Ticks, e.Ticks), m.bytes+e.Passed-min(old.Passed, e.Passed)
	}
	m.last = now
	return works || len(now) == 0 || m.ticks > idleTicks || m.bytes > IdleBytes
}

// Restart forgets the effort so far.
func (m *Meter) Restart() { m.ticks, m.bytes = 0, 0 }
