package member

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/lease"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Once sends a fact about this node to the leader, unless one with the same key is in flight. The loop is woken
// afterwards, and repeats the fact if it still matters. Call it only from the loop goroutine.
func (m *Member) Once(key string, c *state.Command) {
	m.factsMu.Lock()
	busy := m.facts[key]
	m.facts[key] = true
	m.factsMu.Unlock()
	if busy {
		return
	}
	m.core.Go(func(ctx context.Context) {
		m.tell(ctx, key, c)
		m.OnLoop(func() {
			m.factsMu.Lock()
			delete(m.facts, key)
			m.factsMu.Unlock()
		})
	})
}

func (m *Member) tell(all context.Context, key string, c *state.Command) {
	ctx, cancel := context.WithTimeout(all, reportLimit(m, 2*time.Second))
	defer cancel()
	res, err := m.Report(ctx, c)
	switch {
	case err != nil:
		m.Log().Debug("a fact did not get through; it is repeated while it matters", "fact", key, "error", err)
		_ = sleep.For(all, 50*time.Millisecond)
	case res.Refused != "":
		m.Log().Info("a fact was refused", "fact", key, "why", res.Refused)
		_ = sleep.For(all, 300*time.Millisecond)
	default:
		m.Await(ctx, res.Index)
	}
}

// reportLimit allows for a slow way to the leader: a ping, the call and the commit.
func reportLimit(m *Member, limit time.Duration) time.Duration {
	return lease.Allow(limit, 3, m.RoundTrip(m.Leader()))
}

// maxNotes bounds the notes that wait for a leader.
const maxNotes = 256

// Note appends notes to the history, in order and after earlier ones, as soon as there is a leader.
func (m *Member) Note(notes ...state.Note) {
	m.factsMu.Lock()
	defer m.factsMu.Unlock()
	m.notes = append(m.notes, notes...)
	if len(m.notes) > maxNotes {
		m.notes = m.notes[len(m.notes)-maxNotes:]
	}
	if !m.noting {
		m.noting = true
		m.core.Go(m.sendNotes)
	}
}

func (m *Member) sendNotes(ctx context.Context) {
	for {
		m.factsMu.Lock()
		if len(m.notes) == 0 || ctx.Err() != nil {
			m.noting = false
			m.factsMu.Unlock()
			return
		}
		n := m.notes[0]
		m.notes = m.notes[1:]
		m.factsMu.Unlock()
		c := &state.Command{ID: NewID(), Note: &n}
		for ctx.Err() == nil {
			// A leader refuses a note about a third node, and a former leader's would hold up all later ones.
			if leader := m.Leader(); leader != "" && leader != m.Name() {
				n.Node = m.Name()
			}
			try, cancel := context.WithTimeout(ctx, reportLimit(m, 3*time.Second))
			_, err := m.Report(try, c)
			cancel()
			if err == nil {
				break
			}
			_ = sleep.For(ctx, 100*time.Millisecond)
		}
	}
}

// NewID returns a unique random id.
func NewID() string {
	var b [16]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// PartID returns the id of one part of a request. The log accepts ids of up to 64 bytes; longer ones are shortened in a
// way that keeps the parts distinct.
func PartID(id, part string) string {
	if id == "" {
		return ""
	}
	if s := id + "." + part; len(s) <= 60 {
		return s
	}
	sum := sha256.Sum256([]byte(id + "." + part))
	return hex.EncodeToString(sum[:16])
}
