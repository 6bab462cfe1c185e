package repository

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrClosed means that the claim was given up by this process.
var ErrClosed = errors.New("the claim of the repository voter was given up")

// A Voter is the durable record store of the repository voter, opened by a claim. It is safe for concurrent use.
//
// Every error from its methods except ErrNoRoom is final: all later calls return the same error, Done is closed, and
// the process must exit without making another promise. The outcome of a write whose call failed is unknown.
type Voter struct {
	v *Volume

	turn chan struct{} // one token: Append, Compact and Close, one at a time

	mu     sync.Mutex
	own    ballot // as written last
	before ballot // the previous ballot, while own is being written
	limit  uint64 // no other node may show a ballot above
	tail   uint32 // blocks of the live area
	term   uint64
	key    uint32 // newest key when the live area was started; its blocks use this or later keys
	err    error
	next   *look // the read of the ballots that has not begun
	active bool  // a goroutine reads

	done   chan struct{} // closed by the first error, and by Close
	halted chan struct{} // closed when the heartbeat has ended
	older  chan error    // see Older
}

// A look is one read of all ballots, shared by all callers that were waiting when it began.
type look struct {
	done chan struct{}
	err  error
}

func newVoter(v *Volume, own ballot, tail, key uint32, beat uint64) *Voter {
	w := &Voter{v: v, turn: make(chan struct{}, 1), own: own, before: own, limit: own.mbal, tail: tail, key: key,
		done: make(chan struct{}), halted: make(chan struct{}), older: make(chan error, 1)}
	w.turn <- struct{}{}
	go w.beat(beat)
	return w
}

// Records returns the records of the live area in append order, read from the volume.
func (w *Voter) Records() ([][]byte, error) {
	<-w.turn
	defer w.giveTurn()
	own, tail, err := w.state()
	if err != nil {
		return nil, err
	}
	records, end, err := w.v.readArea(w.v.index, own.area, own.pub, tail)
	if err == nil && end != tail {
		err = fmt.Errorf("%w: the live area has %d blocks instead of %d", errDamaged, end, tail)
	}
	return records, w.fail(err)
}

// Append writes the records durably at the end of the live area, as one atomic batch, and then reads all ballots. It
// returns nil only if that read started after the write was durable and no node showed a ballot above ours. ErrNoRoom
// is returned before anything is written and is not final: Compact frees space.
func (w *Voter) Append(records ...[]byte) error {
	<-w.turn
	defer w.giveTurn()
	own, tail, err := w.state()
	if err != nil {
		return err
	}
	n, err := w.v.writeArea(own.area, own.pub, tail, records)
	if errors.Is(err, ErrNoRoom) {
		return err
	}
	if err != nil {
		return w.fail(err)
	}
	if err := w.Check(); err != nil {
		return err
	}
	w.mu.Lock()
	w.tail = tail + n
	w.mu.Unlock()
	return nil
}

// Check returns nil only if a read of all ballots that started after the call found none above ours. One read serves
// all callers that were waiting before it started. An error is final, and so is a read slower than T_io.
func (w *Voter) Check() error {
	w.mu.Lock()
	if w.err != nil {
		defer w.mu.Unlock()
		return w.err
	}
	if w.next == nil {
		w.next = &look{done: make(chan struct{})}
	}
	l := w.next
	if !w.active {
		w.active = true
		go w.look()
	}
	w.mu.Unlock()
	<-l.done
	return l.err
}

// look reads for as long as somebody waits.
func (w *Voter) look() {
	for {
		w.mu.Lock()
		l := w.next
		w.next = nil
		w.active = l != nil
		w.mu.Unlock()
		if l == nil {
			return
		}
		if err := w.read(); err != nil {
			l.err = w.fail(err)
		} else {
			l.err = w.Err()
		}
		close(l.done)
	}
}

// read reads all ballots once and judges them.
func (w *Voter) read() error {
	w.mu.Lock()
	own, before, limit := w.own, w.before, w.limit
	w.mu.Unlock()
	bs, err := w.v.readBallots()
	if err != nil {
		return err
	}
	// While this node's ballot is being written, a read may find the previous ballot, the new one, or one begun during
	// the read. There can be no others, because a writer waits for the next read before writing again.
	w.mu.Lock()
	newest := w.own
	w.mu.Unlock()
	if seen := bs[w.v.index]; seen == before || seen == newest {
		own = seen
	}
	return w.v.stillOurs(bs, own, limit)
}

// Compact takes a new ballot and publishes the other area with only these records. It amounts to a take-over from
// ourselves.
//
// It aborts if another node has a ballot above our old one, even if that ballot is below our new one. That node may
// have read, copied and published before our new ballot was written.
func (w *Voter) Compact(records [][]byte) error {
	<-w.turn
	defer w.giveTurn()
	if _, _, err := w.state(); err != nil {
		return err
	}
	if n := batchBlocks(records); n > w.v.layout.area {
		return fmt.Errorf("%w: it needs %d blocks, but an area has only %d", ErrNoRoom, n, w.v.layout.area)
	}
	key := w.v.codec.ring.Load().newest
	if err := w.announceNext(); err != nil {
		return w.fail(err)
	}
	if err := w.publishNext(records); err != nil {
		return w.fail(err)
	}
	w.mu.Lock()
	w.key = key
	w.mu.Unlock()
	return nil
}

func (w *Voter) announceNext() error {
	bs, err := w.v.readBallots()
	if err != nil {
		return err
	}
	w.mu.Lock()
	next := w.own
	next.seq, next.mbal = w.own.seq+1, nextBallot(w.v.highest(bs), w.v.index)
	w.mu.Unlock()
	if err := w.writeOwn(next); err != nil {
		return err
	}
	return w.Check()
}

func (w *Voter) publishNext(records [][]byte) error {
	w.mu.Lock()
	own := w.own
	w.mu.Unlock()
	spare := 1 - own.area
	tail, err := w.v.writeArea(spare, own.mbal, 0, records)
	if err != nil {
		return err
	}
	if err := w.Check(); err != nil {
		return err
	}
	done := ballot{seq: own.seq + 1, mbal: own.mbal, pub: own.mbal, area: spare, base: tail, successor: noNode}
	if err := w.writeOwn(done); err != nil {
		return err
	}
	if err := w.Check(); err != nil {
		return err
	}
	w.mu.Lock()
	w.limit, w.tail = done.mbal, tail
	w.mu.Unlock()
	return nil
}

// writeOwn writes this node's ballot. A concurrent read may still see the previous ballot.
func (w *Voter) writeOwn(b ballot) error {
	w.mu.Lock()
	w.before, w.own = w.own, b
	w.mu.Unlock()
	if err := w.v.announce(b); err != nil {
		return err
	}
	w.mu.Lock()
	w.before = b
	w.mu.Unlock()
	return nil
}

// Room returns how many bytes of records the next Append should accept, and the capacity of an empty area. It reports
// no free space if the area needs rewriting because its oldest blocks keep many keys in use. Each new key triggers that
// at most once, so the rewrites end even if something else keeps keys in use.
func (w *Voter) Room() (free, size int64) {
	ring := w.v.codec.ring.Load()
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(ring.keys) > maxKeys/2 && w.key != ring.newest {
		return 0, w.v.layout.area / 2 * areaData
	}
	return (w.v.layout.area - int64(w.tail)) / 2 * areaData, w.v.layout.area / 2 * areaData
}

// NoteTerm puts the highest log term that the voter has promised into the heartbeat, so that other nodes remember it.
func (w *Voter) NoteTerm(term uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.term = max(w.term, term)
}

// Done is closed when the claim ends, either on the first error, which Err returns, or on Close.
func (w *Voter) Done() <-chan struct{} { return w.done }

// Older delivers an ErrFailed if the volume has lost records of this claim. The claim holds, because its owner still
// knows all its promises, but nobody can take it over.
func (w *Voter) Older() <-chan error { return w.older }

// Err returns the reason why the claim ended, or nil while it holds.
func (w *Voter) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Ballot returns the claim's ballot.
func (w *Voter) Ballot() uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.limit
}

// Close releases the claim, so that the next claimant need not wait. The caller must make no more promises once it has
// called Close.
func (w *Voter) Close() error { return w.release(noNode) }

// HandOver is like Close, but names the node that should claim next. Other nodes wait for T_host before they try.
func (w *Voter) HandOver(node string) error {
	m := w.v.head.Load().member(node)
	if m == nil { // it may have come since this process read the header
		if err := w.v.Refresh(); err != nil {
			return fmt.Errorf("hand the repository voter over to %s: %w", node, err)
		}
		m = w.v.head.Load().member(node)
	}
	if m == nil {
		return fmt.Errorf("hand the repository voter over: %s is not a member of the volume", node)
	}
	return w.release(uint16(m.Index))
}

func (w *Voter) release(successor uint16) error {
	<-w.turn
	defer w.giveTurn()
	own, _, err := w.state()
	if err != nil {
		_ = w.over(ErrClosed)
		<-w.halted
		return err
	}
	_ = w.over(ErrClosed) // no promise is made from here on, even if the write below fails
	<-w.halted
	own.seq, own.released, own.successor = own.seq+1, true, successor
	if err := w.v.announce(own); err != nil {
		return fmt.Errorf("give the repository voter up: %w", err)
	}
	return nil
}

// hostBeats is how many heartbeats the host writes in T_host. One that is delayed by T_io still arrives in time, and a
// hurried claim comes the sooner the more there are.
const hostBeats = 6

// beat writes the host heartbeat until the claim ends. Safety does not depend on it.
func (w *Voter) beat(seq uint64) {
	defer close(w.halted)
	looked, checked := time.Now(), recheck{at: time.Now()}
	for {
		w.mu.Lock()
		h := hostBeat{ballot: w.limit, tail: w.tail, term: w.term}
		w.mu.Unlock()
		seq++
		w.v.memory.noteTail(w.v.index, h)
		err := w.v.writeHostBeat(h, seq)
		if err == nil {
			err = w.v.memory.see(w.v.index, highWater{Host: seq}, highWater{})
		}
		if err == nil && time.Since(checked.at) >= recheckEvery {
			err = w.lookBack(&checked)
		}
		if err != nil {
			// A host that cannot show that it is alive will lose the voter. It stops first, so that nobody has to wait.
			_ = w.fail(err)
			return
		}
		w.v.memory.saveSoon()
		if time.Since(looked) >= headerLook {
			looked = time.Now()
			if err := w.v.refreshIfNewer(); err != nil { // this node was removed, or the header was rolled back
				_ = w.fail(err)
				return
			}
		}
		t := time.NewTimer(w.v.timings().Host / hostBeats)
		select {
		case <-w.done:
			t.Stop()
			return
		case <-t.C:
		}
	}
}

// recheckEvery is how often the host makes sure that its newest records are still there.
const recheckEvery = 2 * time.Second

// A recheck is how far the area of a ballot was read again.
type recheck struct {
	ballot uint64
	end    uint32
	at     time.Time
}

// lookBack reads the last two blocks of the previous look, and those acknowledged since. A restore within one claim
// leaves the ballots as they are, but takes the newest batches away, and a batch has two blocks or more. Nothing else
// would show that before the next claim, which is when the vote is needed.
func (w *Voter) lookBack(last *recheck) error {
	w.mu.Lock()
	own, ballot, tail := w.own, w.limit, w.tail
	w.mu.Unlock()
	if last.ballot != ballot {
		last.ballot, last.end = ballot, 0
	}
	if own.pub != ballot || tail == 0 { // a compaction is under way, or there is nothing to lose
		return nil
	}
	v, from := w.v, max(last.end, 2)-2
	n := min(tail-from, chunk)
	first, buf := v.layout.areaAt(v.index, int(own.area))+int64(from), alignedBlocks(int(n))
	if err := v.hostLane.do(v.timings().IO, func() error { return readBlocks(v.dev, buf, first) }); err != nil {
		return err
	}
	last.end, last.at = from+n, time.Now()
	missing := 0
	for i := range int64(n) {
		if f, err := v.codec.decode(buf[i*BlockSize:(i+1)*BlockSize], kindArea, uint16(v.index), first+i); err == nil && f.seq == ballot {
			missing = 0
		} else if missing++; missing == 2 && w.Ballot() == ballot && len(w.older) == 0 {
			w.older <- fmt.Errorf("%w (records that its voter has acknowledged are missing)", ErrFailed)
		}
	}
	return nil
}

func (v *Volume) writeHostBeat(h hostBeat, seq uint64) error {
	at := v.layout.hostBeat(v.index)
	buf := alignedBlocks(1)
	v.codec.encode(buf, frame{kind: kindHostBeat, writer: uint16(v.index), position: at, seq: seq, payload: h.encode()}, false)
	return v.hostLane.do(v.timings().IO, func() error { return writeBlocks(v.dev, buf, at) })
}

func (w *Voter) state() (ballot, uint32, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.own, w.tail, w.err
}

func (w *Voter) giveTurn() { w.turn <- struct{}{} }

// fail records the first error as final and returns it, or nil if there is no error.
func (w *Voter) fail(err error) error {
	if err == nil {
		return nil
	}
	return w.over(err)
}

func (w *Voter) over(err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err == nil {
		w.err = err
		close(w.done)
	}
	return w.err
}
