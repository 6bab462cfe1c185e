package sim

import (
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/detector"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
)

// The repository voter of two nodes (pkg/daemon/membership/repodisk/voter, pkg/quorum/repository). It is a member whose disk is the volume, and
// which has a server and no loop. Each machine has a process that watches the volume, and runs that server while it has
// the claim.

const (
	volumeName = "repository"
	volumePoll = 250 * time.Millisecond
	hostLimit  = time.Second // of silence, after which the claim may be taken
)

// beats are the sequences of the nodes' heartbeats on the volume.
type beats [2]uint64

// A voterProcess is one machine's process for the repository voter.
type voterProcess struct {
	p       *proc
	seen    beats // its marks, which reach the node's disk a moment later
	polls   int
	read    lease.Instant
	changed lease.Instant // when the host's heartbeat last did
	// watched means that it has seen the last host alive, and has not looked away since.
	watched bool
}

func (w *world) addVolume() {
	w.volume = &node{w: w, name: volumeName, witness: true, snapEvery: 50, m: &machine{agentP: &proc{}}}
	w.byName[volumeName] = w.volume
	w.servers = append(w.servers, volumeName)
}

func (m *machine) startVoter() {
	if m.cutOff {
		return
	}
	m.voter = &voterProcess{p: &proc{name: m.n.name + " voter"}, seen: m.n.disk.beats, changed: m.clock()}
	m.voter.p.start()
	m.watchVolume()
}

func (m *machine) voterProc() *proc {
	if m.voter == nil {
		return nil
	}
	return m.voter.p
}

func (m *machine) killVoter() {
	if m.voter == nil || !m.voter.p.alive {
		return
	}
	m.voter.p.kill()
	if m.w.host == m {
		m.w.host = nil
	}
	m.w.post(m.kernel, m.w.between(50*time.Millisecond, time.Second), "start voter", m.startVoter)
}

func (m *machine) watchVolume() {
	w, v, volume, now := m.w, m.voter, &m.w.volume.disk, m.clock()
	for i, beat := range volume.beats {
		if beat < v.seen[i] {
			w.note("volume has failed", m.n.name, "it shows an older state")
			m.n.disk.beats = v.seen
			return
		}
	}
	away := now.Sub(v.read) > hostLimit
	if v.read = now; away {
		v.changed = now
	}
	if w.host != m {
		moved := volume.host != m.n.index && volume.beats[volume.host] != v.seen[volume.host]
		if v.watched = !away && (v.watched || moved); moved {
			v.changed = now
		}
		if now.Sub(v.changed) >= hostLimit {
			m.claim()
		}
	}
	volume.beats[m.n.index]++
	v.seen = volume.beats
	if v.polls++; v.polls%4 == 0 {
		m.n.disk.beats = v.seen
	}
	w.post(v.p, volumePoll, "watch volume", m.watchVolume)
}

// claim starts the voter here. Its last host re-reads the claim before every answer, so it says nothing more.
func (m *machine) claim() {
	w, n := m.w, m.w.volume
	if w.host != nil {
		w.host.killVoter()
	}
	w.note("hosts the voter", m.n.name, "watched: %v", m.voter.watched)
	w.stats.Claims++
	w.host, n.index, n.disk.host = m, m.n.index, m.n.index
	n.m = &machine{w: w, n: n, up: true, booted: m.booted, origin: m.origin, rate: m.rate, agentP: m.voter.p}
	w.spawned++
	a := &agent{w: w, n: n, m: n.m, p: m.voter.p, name: n.name, params: state.Timings(w.newest, m.n.name), memory: memory{start: fmt.Sprint(w.spawned)}}
	a.det = detector.New(detector.ParamsFor(a.params), m.clock())
	n.m.agent, a.s = a, newServer(a)
}

// isHost reports whether this server is the repository voter, and counts because the other is its host.
func (s *server) isHost(other string) bool {
	host := s.w.host
	return s.a.n == s.w.volume && host.n.name == other && (host.voter.watched || s.w.bug.is(BugBlindHost))
}

// voterFault returns a fault that hits the machine which runs the repository voter, if there is one.
func voterFault(hit func(*machine)) func(*world) bool {
	return func(w *world) bool {
		m := w.host
		if m != nil {
			hit(m)
		}
		return m != nil
	}
}
