package consensus

import (
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A VoterStore is the durable record store of the repository voter, opened by a successful claim of the volume. The
// next host to claim the volume inherits all of its records.
//
// The voter's promises rest on Records, Append and Check. A record accepted by Append, and the basis of an answer
// followed by a Check, were on the volume before any other host began to claim it, so the next host finds them.
//
// Two optional methods are used if present: Room() (free, size int64) returns the bytes that Append can accept before
// Compact is needed, and NoteTerm(term uint64) receives the highest term that the voter has promised.
type VoterStore interface {
	// Records returns the records of the live area in append order, both those inherited by the claim and those
	// appended since.
	Records() ([][]byte, error)
	// Append writes the records durably, in order and atomically, and then re-reads all slots. It returns nil only if
	// no slot holds a higher ballot than this claim's. Any error is final: the caller exits.
	Append(records ...[]byte) error
	// Check returns nil only if a read of all slots that began after the call found no higher ballot than this claim's.
	// One read serves all callers that were waiting when it began. Any error is final.
	Check() error
	// Compact takes a new ballot and writes only these records to the other area. Any error is final.
	Compact(records [][]byte) error
	// Close gives the claim up.
	Close() error
}

// A gate prevents the repository voter from sending an answer that is unknown to a host that has claimed the volume in
// the meantime.
//
// The content of the answer is read or made durable before the slots are re-read. If the re-read finds no higher
// ballot, no other host's claim has read this host's records yet, so any later claim inherits the answer's promise
// (attack A13). If the gate does not open, the process exits and the answer is never sent.
type gate struct {
	store  VoterStore
	guard  *guard
	passed atomic.Pointer[time.Time] // when the slots last showed no higher ballot; nil if never
}

// pass re-reads the slots. It returns false if the claim is lost or the volume is unreadable, in which case the process
// is exiting.
func (g *gate) pass() bool {
	err := g.guard.do("read the slots again", never, g.store.Check)
	if err != nil || g.guard.failed.Load() {
		return false
	}
	now := time.Now()
	g.passed.Store(&now)
	return true
}

// idle returns how long ago the gate last opened.
func (g *gate) idle() time.Duration {
	last := g.passed.Load()
	if last == nil {
		return time.Duration(math.MaxInt64)
	}
	return time.Since(*last)
}

// hold returns the message with a response channel that leads through the gate. The transport goroutine on the real
// channel waits just as it would for raft.
func (g *gate) hold(rpc raft.RPC, done <-chan struct{}, wg *sync.WaitGroup) raft.RPC {
	out := rpc.RespChan
	in := make(chan raft.RPCResponse, 1)
	rpc.RespChan = in
	wg.Go(func() {
		select {
		case answer := <-in:
			if g.pass() {
				out <- answer // has room for the one answer
			}
		case <-done:
		}
	})
	return rpc
}
