package consensus

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Each command starts with one byte that gives its kind.
const (
	kindCommand byte = 1 // the rest is for the FSM
	kindOpening byte = 2 // a leader's first entry of its term; the FSM does not see it
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// command wraps data for the log. The checksum travels with the entry through every store to every Apply, so that bit
// rot on one disk stops that server instead of letting its state diverge from the others.
func command(kind byte, data []byte) raft.Log {
	b := make([]byte, 0, 1+len(data))
	b = append(append(b, kind), data...)
	return raft.Log{Data: b, Extensions: checksum(b)}
}

func checksum(b []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.Checksum(b, castagnoli))
}

// checkCommand returns an error if a command's entry is damaged.
func checkCommand(l *raft.Log) error {
	switch {
	case len(l.Data) == 0:
		return fmt.Errorf("log entry %d of term %d is empty", l.Index, l.Term)
	case !bytes.Equal(l.Extensions, checksum(l.Data)):
		return fmt.Errorf("log entry %d of term %d does not match its checksum", l.Index, l.Term)
	}
	return nil
}

// applied is the result of one Apply, with the position of its entry.
type applied struct {
	index, term uint64
	value       any
}

// machine is the adapter between raft and the FSM.
type machine struct {
	fsm  FSM
	fail func(reason string)
	// onApply is called after each command is applied.
	onApply func(index, term uint64)

	index atomic.Uint64 // index of the last applied command; identical on all servers at the same log position
	// advanced is signalled after each command, and closed when raft has stopped.
	advanced chan struct{}

	mu      sync.Mutex // held during each call of the FSM
	term    uint64     // of the last applied command
	ahead   bool       // resume has applied commands that raft has yet to deliver
	refused bool       // the FSM could not read a snapshot, so raft may have taken an older one
}

var _ raft.FSM = (*machine)(nil)

// resume applies the committed commands that follow the newest snapshot, before raft delivers them. It reports whether
// it could.
func (m *machine) resume(commands []*raft.Log) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.refused {
		return false
	}
	for _, l := range commands {
		if l.Index > m.index.Load() {
			m.apply(l)
			m.ahead = true
		}
	}
	return true
}

func (m *machine) position() (index, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.index.Load(), m.term
}

func (m *machine) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ahead {
		m.ahead = l.Index < m.index.Load()
		if l.Index <= m.index.Load() {
			return applied{index: l.Index, term: l.Term}
		}
	}
	return m.apply(l)
}

func (m *machine) apply(l *raft.Log) applied {
	if err := checkCommand(l); err != nil {
		m.fail(fmt.Sprintf("cannot apply the log: %v; %s", err, ErrUntrusted))
		return applied{index: l.Index, term: l.Term, value: err}
	}
	out := applied{index: l.Index, term: l.Term}
	switch kind := l.Data[0]; kind {
	case kindCommand:
		out.value = m.fsm.Apply(l.Index, l.Term, l.Data[1:])
	case kindOpening:
	default:
		// A newer version wrote this entry. Guessing its meaning would let the states diverge.
		m.fail(fmt.Sprintf("log entry %d is of kind %d, which this version does not know: install the cluster's version", l.Index, kind))
		return out
	}
	m.term = l.Term
	m.index.Store(l.Index)
	if m.onApply != nil {
		m.onApply(l.Index, l.Term)
	}
	select {
	case m.advanced <- struct{}{}:
	default:
	}
	return out
}

const (
	snapshotMagic = "HFSNAP1\n"
	snapshotHead  = len(snapshotMagic) + 16
)

type snapshot struct {
	index, term uint64
	data        []byte
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ahead { // raft would label the state with an older index, and its reader would apply commands twice
		return nil, raft.ErrNothingNewToSnapshot
	}
	data, err := m.fsm.Snapshot()
	if err != nil {
		return nil, fmt.Errorf("encode the state: %w", err)
	}
	if len(data) > MaxSnapshot-32 {
		return nil, fmt.Errorf("encode the state: %d bytes are more than the limit of %d", len(data), MaxSnapshot)
	}
	return &snapshot{index: m.index.Load(), term: m.term, data: data}, nil
}

// Persist writes the state and the position of its last command, because raft's own snapshot index also counts entries
// that the FSM never sees.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	head := []byte(snapshotMagic)
	head = binary.BigEndian.AppendUint64(head, s.index)
	head = binary.BigEndian.AppendUint64(head, s.term)
	for _, part := range [][]byte{head, s.data} {
		if _, err := sink.Write(part); err != nil {
			_ = sink.Cancel() // report the write error
			return fmt.Errorf("write the snapshot: %w", err)
		}
	}
	return sink.Close()
}

func (s *snapshot) Release() {}

func (m *machine) Restore(r io.ReadCloser) error {
	defer r.Close()
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.restore(r)
	m.refused = m.refused || err != nil
	return err
}

func (m *machine) restore(r io.Reader) error {
	b, err := io.ReadAll(io.LimitReader(r, MaxSnapshot+1))
	if err != nil {
		return fmt.Errorf("read the snapshot: %w", err)
	}
	switch {
	case len(b) > MaxSnapshot:
		return fmt.Errorf("read the snapshot: it is larger than %d bytes", MaxSnapshot)
	case len(b) < snapshotHead || string(b[:len(snapshotMagic)]) != snapshotMagic:
		return fmt.Errorf("read the snapshot: it is damaged, or another version wrote it")
	}
	index := binary.BigEndian.Uint64(b[len(snapshotMagic):])
	if m.ahead && index < m.index.Load() {
		return nil
	}
	if err := m.fsm.Restore(b[snapshotHead:]); err != nil {
		return fmt.Errorf("restore the state: %w", err)
	}
	m.term = binary.BigEndian.Uint64(b[len(snapshotMagic)+8:])
	m.index.Store(index)
	m.ahead = false
	return nil
}
