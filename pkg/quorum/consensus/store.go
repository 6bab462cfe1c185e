package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A guard monitors every store call. Raft does not notice a hung disk, because heartbeats continue in other goroutines
// while the main loop is blocked, so the guard tracks the calls in progress. A call that fails, or exceeds the limit if
// there is one, terminates the process (attack B6). The call never returns the failure to raft, which would respond by
// leading again.
//
// A full disk is not such a failure while the reserve lasts. The failed write leaves nothing behind (bbolt rolls back),
// and is retried with space from the reserve.
type guard struct {
	limit  time.Duration // 0: none
	open   *stallCalls
	before func() // see Config.BeforeStoreCall
	exit   func(reason string)
	what   string // the store's name for the operator: its directory
	dir    string // empty if not in a directory

	running  atomic.Bool   // false while opening, when failures are returned to the caller
	released chan struct{} // closed with the node, to let failed calls return

	once    sync.Once
	failed  atomic.Bool
	calls   atomic.Uint64
	slowest atomic.Int64 // nanoseconds
}

func newGuard(cfg Config) *guard {
	return &guard{limit: cfg.StoreTimeout, open: newStallCalls(slowAfter(cfg.Params)), before: cfg.BeforeStoreCall,
		exit: cfg.Exit, what: cfg.place(), dir: cfg.Dir, released: make(chan struct{})}
}

// fail terminates the process, once. It uses a new goroutine because the caller may hold a lock that Exit's logging
// needs.
func (g *guard) fail(reason string) {
	g.failed.Store(true)
	g.once.Do(func() { go g.exit(reason) })
}

// stop is like fail, for a raft goroutine that must not continue. It blocks until the node is closed.
func (g *guard) stop(reason string) {
	g.fail(reason)
	if g.running.Load() {
		<-g.released
	}
}

// do runs one store call. benign reports which errors are normal results rather than failures.
func (g *guard) do(call string, benign func(error) bool, f func() error) (err error) {
	err = g.try(call, f)
	if g.dir != "" && durable.IsFull(err) && !benign(err) {
		err = durable.Retry(g.dir, func() error { return g.try(call, f) })
	}
	switch {
	case !g.running.Load():
	case err != nil && !benign(err):
		g.stop(fmt.Sprintf("the store in %s failed: %s: %v. Check the disk: is it full, read-only or damaged?", g.what, call, err))
	case g.failed.Load():
		<-g.released
	}
	return err
}

// try runs the call once.
func (g *guard) try(call string, f func() error) error {
	start := time.Now()
	defer g.open.Begin()()
	if g.limit > 0 {
		stop := sleep.AfterAwake(g.limit, func() {
			g.fail(fmt.Sprintf("the store in %s hangs: %q has not returned for %v; a server that cannot write must neither lead nor follow, "+
				"so the process ends. Check the disk", g.what, call, g.limit))
		})
		defer stop()
	}
	if g.before != nil {
		g.before()
	}
	err := unpanicked(f)
	g.observe(time.Since(start))
	return err
}

func (g *guard) observe(d time.Duration) {
	g.calls.Add(1)
	for {
		old := g.slowest.Load()
		if int64(d) <= old || g.slowest.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// unpanicked runs f and turns a panic, or a memory fault in a truncated mapped file, into an error.
func unpanicked(f func() error) (err error) {
	old := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(old)
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the file is damaged: %v", p)
		}
	}()
	return f()
}

func never(error) bool { return false }

func isNotFound(err error) bool {
	return errors.Is(err, raft.ErrLogNotFound) || err.Error() == "not found"
}

// logStore is the guarded log.
type logStore struct {
	raft.LogStore
	guard *guard
	// onConfiguration is called with each configuration before it is stored.
	onConfiguration func(raft.Configuration)
	disk            *disk
}

func (s *logStore) FirstIndex() (i uint64, err error) {
	err = s.guard.do("read the first index", never, func() (err error) { i, err = s.LogStore.FirstIndex(); return err })
	return i, err
}

func (s *logStore) LastIndex() (i uint64, err error) {
	err = s.guard.do("read the last index", never, func() (err error) { i, err = s.LogStore.LastIndex(); return err })
	return i, err
}

func (s *logStore) GetLog(index uint64, l *raft.Log) error {
	return s.guard.do("read a log entry", isNotFound, func() error { return s.LogStore.GetLog(index, l) })
}

func (s *logStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s *logStore) StoreLogs(logs []*raft.Log) error {
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			s.onConfiguration(raft.DecodeConfiguration(l.Data))
		}
	}
	if s.disk.stamp != nil {
		s.disk.stamp(logs)
	}
	return s.guard.do("write log entries", never, func() error { return s.LogStore.StoreLogs(logs) })
}

func (s *logStore) DeleteRange(from, to uint64) error {
	return s.guard.do("delete log entries", never, func() error { return s.LogStore.DeleteRange(from, to) })
}

// Raft's keys, and ours for the vote.
const (
	keyCurrentTerm  = "CurrentTerm"
	keyLastVoteTerm = "LastVoteTerm"
	keyLastVoteCand = "LastVoteCand"
	keyVote         = "Vote"
	keyTest         = "Test" // written to test the store, and never read
)

// stableStore is the guarded store for the term and the vote. It keeps both in memory, reports every term once it is
// written, refuses to write a term lower than any it has seen, and adds a checksum to each record.
//
// Raft writes a vote as two consecutive records, term and candidate. stableStore writes them to disk as one record when
// the second arrives. A crash in between leaves the vote unwritten and unanswered.
type stableStore struct {
	raft.StableStore
	guard *guard
	note  func(term uint64)
	voted func(term uint64) // nil while no server runs on the store

	begun atomic.Uint64 // the highest term that is written or being written

	mu        mutex
	term      uint64 // as on the disk
	voteTerm  uint64
	candidate []byte
}

// A mutex is a lock that may be held across I/O. It is a channel because fake time advances while a goroutine waits for
// a channel, but not while it waits for a sync.Mutex.
type mutex chan struct{}

func (m mutex) Lock()   { m <- struct{}{} }
func (m mutex) Unlock() { <-m }

// openStable reads the records.
func openStable(inner raft.StableStore, g *guard, note func(uint64)) (*stableStore, error) {
	s := &stableStore{StableStore: inner, guard: g, note: note, mu: make(mutex, 1)}
	term, err := s.read(keyCurrentTerm)
	if err != nil {
		return nil, err
	}
	vote, err := s.read(keyVote)
	if err != nil {
		return nil, err
	}
	if len(term) >= 8 {
		s.term = binary.BigEndian.Uint64(term)
	}
	if len(vote) >= 8 {
		s.voteTerm, s.candidate = binary.BigEndian.Uint64(vote), vote[8:]
	}
	note(max(s.term, s.voteTerm))
	s.begun.Store(max(s.term, s.voteTerm))
	if s.voteTerm > s.term {
		// A vote implies that this server reached the vote's term, whichever record was written last.
		return s, s.SetUint64([]byte(keyCurrentTerm), s.voteTerm)
	}
	return s, nil
}

// read returns a record's value, or nil if there is none.
func (s *stableStore) read(key string) (value []byte, err error) {
	var b []byte
	err = s.guard.do("read the record "+key, isNotFound, func() (err error) { b, err = s.StableStore.Get([]byte(key)); return err })
	switch {
	case err != nil && isNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read the record %s: %w", key, err)
	}
	if value, err = unseal(key, b); err != nil {
		return nil, err
	}
	return value, nil
}

func (s *stableStore) write(key string, value []byte) error {
	err := s.guard.do("write the record "+key, never, func() error { return s.StableStore.Set([]byte(key), seal(key, value)) })
	if err != nil && s.guard.running.Load() {
		// Only a closing node gets here. Returning the error would make raft panic, and hiding it would let raft go on
		// voting.
		runtime.Goexit()
	}
	return err
}

// testWrite writes a dummy record as durably as a term.
func (s *stableStore) testWrite() error {
	return s.guard.do("make a test write", never, func() error { return s.StableStore.Set([]byte(keyTest), seal(keyTest, nil)) })
}

// seal appends a checksum over key and value.
func seal(key string, value []byte) []byte {
	sum := crc32.Update(crc32.Checksum([]byte(key), castagnoli), castagnoli, value)
	return binary.BigEndian.AppendUint32(append([]byte(nil), value...), sum)
}

func unseal(key string, b []byte) ([]byte, error) {
	if len(b) < 4 || !equal(b, seal(key, b[:len(b)-4])) {
		return nil, fmt.Errorf("the record %s does not match its checksum", key)
	}
	return b[:len(b)-4], nil
}

func equal(a, b []byte) bool { return string(a) == string(b) }

func (s *stableStore) SetUint64(key []byte, value uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begun.Store(max(s.begun.Load(), value))
	switch string(key) {
	case keyLastVoteTerm:
		s.voteTerm = value
		s.note(value) // raft has stored the term before it votes in it
		return nil
	case keyCurrentTerm:
		return s.setTerm(value)
	}
	return fmt.Errorf("write the record %s: raft v1.8.0 has no such record", key)
}

func (s *stableStore) setTerm(value uint64) error {
	low := max(s.term, s.voteTerm)
	switch {
	case value == s.term:
		return nil
	case value < low:
		// Both raft's heartbeat handler and its main loop set the term. If the older term won, this server could
		// acknowledge entries from a leader whose term it voted out. A restart is the lesser evil.
		err := fmt.Errorf("refuse to go back from term %d to term %d", low, value)
		s.guard.stop("consensus: " + err.Error())
		return err
	}
	if err := s.write(keyCurrentTerm, binary.BigEndian.AppendUint64(nil, value)); err != nil {
		return err
	}
	s.term = value
	s.note(value) // after the disk, and before raft can act in the term: see terms
	return nil
}

func (s *stableStore) GetUint64(key []byte) (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch string(key) {
	case keyLastVoteTerm:
		return s.voteTerm, nil
	case keyCurrentTerm:
		return s.term, nil
	}
	return 0, fmt.Errorf("read the record %s: raft v1.8.0 has no such record", key)
}

func (s *stableStore) Set(key, value []byte) error {
	if string(key) != keyLastVoteCand {
		return fmt.Errorf("write the record %s: raft v1.8.0 has no such record", key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.write(keyVote, append(binary.BigEndian.AppendUint64(nil, s.voteTerm), value...)); err != nil {
		return err
	}
	s.candidate = append([]byte(nil), value...)
	if s.voted != nil {
		s.voted(s.voteTerm)
	}
	return nil
}

func (s *stableStore) Get(key []byte) ([]byte, error) {
	if string(key) != keyLastVoteCand {
		return nil, fmt.Errorf("read the record %s: raft v1.8.0 has no such record", key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.candidate, nil
}
