package repository

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

// ErrSuperseded means that another node has claimed the repository voter, with a higher ballot.
var ErrSuperseded = errors.New("another node has claimed the repository voter")

// A Host describes the node that runs the repository voter, according to the volume.
type Host struct {
	Node     string // "" if the volume was never claimed, or if its owner is no longer a member
	Index    int    // -1: nobody ever claimed
	Ballot   uint64
	Running  bool   // it has published its claim and not released it; this says nothing about whether it is alive
	Released bool   // it gave the claim up
	Next     string // its preferred successor, or ""
	Beat     uint64 // changes while it is alive
	Tail     uint32 // blocks of its area that hold acknowledged records
	Term     uint64

	vouches bool // the heartbeat belongs to the claim that is published, so Tail says how many records the volume must have
}

// host finds the node with the highest ballot.
func (v *Volume) host(bs []ballot, beats []hostBeat) Host {
	h := Host{Index: -1}
	for i, b := range bs {
		if b.mbal <= h.Ballot {
			continue
		}
		h = Host{Index: i, Ballot: b.mbal, Running: b.pub == b.mbal && !b.released, Released: b.released, Node: v.nameOf(i)}
		if b.released && b.successor != noNode {
			h.Next = v.nameOf(int(b.successor))
		}
		h.Beat = beats[i].seq
		if beats[i].ballot == b.mbal {
			h.Tail, h.Term, h.vouches = beats[i].tail, beats[i].term, b.pub == b.mbal
		}
	}
	return h
}

func (v *Volume) nameOf(index int) string {
	for _, m := range v.head.Load().Members {
		if m.Index == index {
			return m.Name
		}
	}
	return ""
}

// Host reads from the volume which node runs the repository voter.
func (v *Volume) Host() (Host, error) {
	s, err := v.readHosts()
	if err != nil {
		return Host{}, err
	}
	return s.host, nil
}

// hosts is what one read shows of the claims.
type hosts struct {
	read    *frontRead
	ballots []ballot
	beats   []hostBeat // zero if unreadable; safety does not depend on it
	host    Host
}

// readHosts reads ballots and host heartbeats.
func (v *Volume) readHosts() (hosts, error) {
	r, err := v.readFront(true)
	if err != nil {
		return hosts{}, err
	}
	bs, err := v.ballotsOf(r)
	if err != nil {
		return hosts{}, err
	}
	s := hosts{read: r, ballots: bs, beats: make([]hostBeat, v.layout.nodes)}
	for i := range s.beats {
		at := 2*v.layout.nodes + i
		if r.errs[at] == nil {
			if b, err := decodeHostBeat(r.frames[at], i); err == nil {
				s.beats[i] = b
			}
		}
		if v.memory != nil {
			v.memory.noteTail(i, s.beats[i])
		}
	}
	s.host = v.host(bs, s.beats)
	return s, nil
}

// hasGoneBack compares the heartbeats of a read with those that this node saw earlier. They are hints, and a late write
// may briefly show an older one, but no node claims a volume that has gone back.
func (v *Volume) hasGoneBack(r *frontRead) error {
	for i := range v.layout.nodes {
		var m highWater
		if at := 2*v.layout.nodes + i; r.errs[at] == nil {
			m.Host = r.frames[at].seq
		}
		if at := 3*v.layout.nodes + i; r.errs[at] == nil {
			m.Beat = r.frames[at].seq
		}
		if err := v.memory.see(i, m, r.floor[i]); err != nil {
			return err
		}
	}
	return nil
}

// sequenceGap is added to a node's sequence number when the node cannot read its own block. It is more than the node
// can have written since it last saved its high-water marks, so the other nodes never see the number go back.
const sequenceGap = 1 << 20

// sequence returns the sequence number of this node's own block at the given place in the front.
func (r *frontRead) sequence(place int, remembered uint64) uint64 {
	if r.errs[place] == nil {
		return max(r.frames[place].seq, remembered)
	}
	return remembered + sequenceGap
}

// Claim waits until this node may run the repository voter, and takes it over. It does so immediately if the host
// released the voter or was this node, and otherwise once the host has been silent for T_host by this node's clock. It
// returns the context's cause if that ends first, and any volume error. A claim lost to another node is retried when
// that node falls silent.
//
// Timing decides only when to try, not whether the claim holds. Claim returns a Voter only after copying the records of
// the newest published claim and finding no higher ballot.
func (v *Volume) Claim(ctx context.Context) (*Voter, error) {
	if v.opts.Role != RoleVoter {
		return nil, fmt.Errorf("claim the repository voter: the volume is open as %s", v.opts.Role)
	}
	for {
		if err := v.awaitTurn(ctx); err != nil {
			return nil, fmt.Errorf("claim the repository voter: %w", err)
		}
		w, err := v.takeOver()
		if err == nil {
			return w, nil
		}
		if !errors.Is(err, ErrSuperseded) {
			return nil, fmt.Errorf("claim the repository voter: %w", err)
		}
		// Two nodes claimed at once. The one with the higher ballot proceeds. In case it fails, a random delay keeps
		// the two from colliding again.
		if err := sleep.For(ctx, time.Duration(rand.Int64N(int64(v.timings().Host)))); err != nil {
			return nil, err
		}
	}
}

// Hurry makes Claim, for the next T_host, try as soon as the host has missed one heartbeat. It is for callers with
// other evidence that the host is dead. A mistimed claim costs no more than a restart of the voter.
func (v *Volume) Hurry() {
	v.hurried.Store(new(time.Now()))
	syncs.Wake(v.hurry)
}

// hostLimit returns how long the host must have been silent before this node tries.
func (v *Volume) hostLimit() time.Duration {
	limit := v.timings().Host
	if at := v.hurried.Load(); at == nil || time.Since(*at) >= limit {
		return limit
	}
	if v.watch.pace == 0 {
		return limit / 2
	}
	return min(v.watch.pace+limit/hostBeats, limit/2)
}

// awaitTurn blocks until this node may try to claim.
func (v *Volume) awaitTurn(ctx context.Context) error {
	var last Host
	since, looked := time.Now(), time.Now()
	for {
		if time.Since(looked) >= headerLook {
			looked = time.Now()
			if err := v.refreshIfNewer(); err != nil {
				return err
			}
		}
		seen, err := v.readHosts()
		if err != nil {
			return err
		}
		h := seen.host
		v.watch.see(h, v.index, v.timings().Host)
		_ = v.hasGoneBack(seen.read) // only records; checked when this node claims
		v.memory.saveSoon()
		if h.Index != last.Index || h.Ballot != last.Ballot || h.Beat != last.Beat || h.Released != last.Released {
			last, since = h, time.Now()
		}
		if early := time.Until(v.notBefore); early > 0 { // too early to write, but the host's silence already counts
			if err := sleep.For(ctx, min(early, v.timings().Host/8)); err != nil {
				return err
			}
			continue
		}
		if err := v.freshen(seen); err != nil {
			return err
		}
		switch {
		case h.Index < 0:
			return nil
		case time.Since(since) >= v.hostLimit():
			return nil
		case h.Released && h.Next != "":
			if h.Next == v.name {
				return nil
			} // the successor gets its time, even ahead of the host that handed over
		case h.Released || h.Index == v.index:
			return nil
		}
		wait := min(v.timings().Host/8, v.hostLimit()-time.Since(since))
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-v.hurry:
		case <-time.After(max(wait, time.Millisecond)):
		}
	}
}

// freshen rewrites this node's ballot unchanged if one of its copies is unreadable or uses an old key.
func (v *Volume) freshen(s hosts) error {
	r, b, fresh := s.read, s.ballots[v.index], true
	for c := range 2 {
		i := c*v.layout.nodes + v.index
		fresh = fresh && r.errs[i] == nil && r.frames[i].keyID == r.ring.newest && r.frames[i].seq == b.seq
	}
	if fresh {
		return nil
	}
	b.seq++
	return v.announce(b)
}

// takeOver makes one attempt:
//
//	a ballot above all that were seen, in this node's own block; read all ballots: a higher one ends the attempt
//	copy the records of the highest published claim into this node's spare area; read all
//	publish; read all; only then run
//
// pkg/quorum/repository/doc.go has the argument; model_test.go checks it over all interleavings.
func (v *Volume) takeOver() (*Voter, error) {
	first, err := v.readHosts()
	if err != nil {
		return nil, err
	}
	if err := v.hasGoneBack(first.read); err != nil {
		return nil, err
	}
	v.watch.see(first.host, v.index, v.timings().Host)
	own := first.ballots[v.index]
	next := ballot{seq: own.seq + 1, mbal: nextBallot(v.highest(first.ballots), v.index), pub: own.pub, area: own.area, base: own.base,
		successor: noNode}
	if err := v.announce(next); err != nil {
		return nil, err
	}
	seen, err := v.readHosts()
	if err != nil {
		return nil, err
	}
	if err := v.stillOurs(seen.ballots, next, next.mbal); err != nil {
		return nil, err
	}

	records, err := v.inherit(seen.ballots, seen.beats)
	if err != nil {
		return nil, err
	}
	return v.publish(next, records, seen.read.sequence(2*v.layout.nodes+v.index, v.memory.of(v.index).Host))
}

// announce writes this node's ballot and then records it on the node's own disk. A volume that later shows a lower
// ballot has failed. The order matters: a crash in between must not look like a volume that was rolled back.
func (v *Volume) announce(b ballot) error {
	if err := v.writeBallot(b); err != nil {
		return err
	}
	if err := v.memory.see(v.index, highWater{Ballot: b.seq, Mbal: b.mbal, Pub: b.pub}, highWater{}); err != nil {
		return err
	}
	return v.memory.save()
}

// highest returns the highest ballot seen, now or ever.
func (v *Volume) highest(bs []ballot) uint64 {
	var top uint64
	for i, b := range bs {
		top = max(top, b.mbal, v.memory.of(i).Mbal)
	}
	return top
}

// stillOurs fails if another node has a ballot above limit, or if this node's own block differs from what this process
// wrote.
func (v *Volume) stillOurs(bs []ballot, own ballot, limit uint64) error {
	if bs[v.index] != own {
		return fmt.Errorf("%w: the volume does not hold the ballot that this node wrote: another process writes as %s, or the disk "+
			"lost the write", ErrFailed, v.name)
	}
	for i, b := range bs {
		if i != v.index && b.mbal > limit {
			return fmt.Errorf("%w (%s, ballot %d; ours is %d)", ErrSuperseded, v.nameOf(i), b.mbal, limit)
		}
	}
	return nil
}

// inherit reads the records of the highest published claim.
func (v *Volume) inherit(bs []ballot, beats []hostBeat) ([][]byte, error) {
	source := -1
	for i, b := range bs {
		if b.pub > 0 && (source < 0 || b.pub > bs[source].pub) {
			source = i
		}
	}
	if source < 0 {
		return nil, nil // nothing was ever published here, so nothing was promised
	}
	if v.nameOf(source) == "" {
		return nil, fmt.Errorf("the newest claim, %d, belongs to a node that is no longer a member of the volume, so its records cannot be "+
			"trusted; replace the volume (clmgr replace repository)", bs[source].pub)
	}
	b := bs[source]
	atLeast := max(b.base, v.memory.tailOf(b.pub))
	if h := beats[source]; h.ballot == b.pub {
		atLeast = max(atLeast, h.tail)
	}
	records, _, err := v.readArea(source, b.area, b.pub, atLeast)
	if errors.Is(err, errDamaged) { // acknowledged records are missing, which may be all that shows of a restore
		err = fmt.Errorf("%w (%w)", ErrFailed, err)
	}
	if err != nil {
		return nil, fmt.Errorf("read the records of %s: %w", v.nameOf(source), err)
	}
	return records, nil
}

// publish writes the records into this node's spare area and makes the announced ballot the published one. beat is the
// current sequence number of this node's host heartbeat.
func (v *Volume) publish(own ballot, records [][]byte, beat uint64) (*Voter, error) {
	spare := uint8(0)
	if own.pub != 0 {
		spare = 1 - own.area
	}
	key := v.codec.ring.Load().newest
	tail, err := v.writeArea(spare, own.mbal, 0, records)
	if err != nil {
		return nil, err
	}
	bs, err := v.readBallots()
	if err != nil {
		return nil, err
	}
	if err := v.stillOurs(bs, own, own.mbal); err != nil {
		return nil, err
	}
	done := ballot{seq: own.seq + 1, mbal: own.mbal, pub: own.mbal, area: spare, base: tail, successor: noNode}
	if err := v.announce(done); err != nil {
		return nil, err
	}
	bs, err = v.readBallots()
	if err != nil {
		return nil, err
	}
	if err := v.stillOurs(bs, done, done.mbal); err != nil {
		return nil, err
	}
	return newVoter(v, done, tail, key, beat), nil
}
