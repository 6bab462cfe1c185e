package writes

import "slices"

// A database is one machine's copy, and the server that runs on it.
type database struct {
	data     []int // the writes, by rising number
	precious []int // writes that an operator has given up, but has not allowed to be overwritten
	ruined   bool  // it is half copied, so no server starts on it
	standby  bool  // it runs as a standby
	primary  *primary
	linkDown bool // its replication link
}

// A primary is a promoted server.
type primary struct {
	// waits has the standbys without which nothing is acknowledged.
	waits map[string]bool
	// flushed says how much each connected standby has confirmed. An entry outlives its standby until a timeout.
	flushed map[string]int
	// own is the number of the first write of this server's clients, and acked how many of its data they know about.
	own, acked int
}

// lacks returns one of the writes that the copy does not have, or 0.
func (d *database) lacks(writes []int) int {
	at := 0
	for _, n := range writes {
		for at < len(d.data) && d.data[at] < n {
			at++
		}
		if at == len(d.data) || d.data[at] != n {
			return n
		}
	}
	return 0
}

// promote starts a primary that waits for all other copies.
func (m *machine) promote() {
	m.standby = false
	m.primary = &primary{waits: map[string]bool{}, flushed: map[string]int{}, own: m.w.writes + 1, acked: len(m.data)}
	for _, o := range m.others() {
		m.primary.waits[o.name] = true
	}
	m.w.note("promoted", m)
}

// follows reports whether the standby can receive the primary's writes.
func (m *machine) follows(p *machine) bool {
	return m.standby && !m.linkDown && !p.linkDown && m.isBehind(p)
}

func (m *machine) isBehind(p *machine) bool {
	return len(m.data) <= len(p.data) && slices.Equal(m.data, p.data[:len(m.data)])
}

// serve lets a primary take a write, replicate or acknowledge.
func (m *machine) serve() {
	w, p := m.w, m.primary
	if w.oneIn(4) && len(m.data) < p.acked+3 {
		w.writes++
		m.data = append(slices.Clip(m.data), w.writes)
	}
	for _, o := range m.others() {
		switch {
		case !o.follows(m):
			if w.oneIn(8) {
				delete(p.flushed, o.name)
			}
		case w.oneIn(2):
			have := len(o.data) + w.rand.IntN(len(m.data)-len(o.data)+1)
			o.data, p.flushed[o.name] = m.data[:have], have
			p.waits[o.name] = true // even while it lags
		}
	}
	least, most := len(m.data), 0
	for _, o := range m.others() {
		if p.waits[o.name] {
			least, most = min(least, p.flushed[o.name]), max(most, p.flushed[o.name])
		}
	}
	if w.fault == OneStandbyConfirms {
		least = max(least, most)
	}
	for ; p.acked < least; p.acked++ {
		if n := m.data[p.acked]; n >= p.own {
			w.acked = append(w.acked, n)
			w.met["acknowledged"]++
		}
	}
}

// caughtUp is what the primary says about a standby.
func (m *machine) caughtUp(node string) bool {
	flushed, connected := m.primary.flushed[node]
	return connected && m.primary.waits[node] && (flushed == len(m.data) || m.w.fault == LaggingIsCurrent)
}
