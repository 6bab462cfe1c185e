package repository

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

// A Beat is a node's heartbeat on the volume. It is only a hint; no group is freed because of it.
type Beat struct {
	Incarnation uint64 `json:"incarnation,omitempty"` // the node's boot number in the replicated log; 0 if not known yet
	Boot        string `json:"boot,omitempty"`        // id of the machine's boot
	Generation  uint64 `json:"generation,omitempty"`  // generation of the volume header that the node has read; filled in by WriteBeat
	Held        []Held `json:"held,omitempty"`        // groups that it may be running
	// HeldMore counts the groups that did not fit in Held.
	HeldMore int       `json:"held_more,omitempty"`
	Networks []Network `json:"networks,omitempty"`
	// WantsHost asks the host of the repository voter to hand the voter over to this node, because this node's networks
	// are in better shape.
	WantsHost bool `json:"wants_host,omitempty"`
	// Leads is the term in which this node leads the cluster, or 0 if it does not, as far as it knows.
	Leads uint64 `json:"leads,omitempty"`
	// LogMark and NextLogMark are the last and the proposed random value that identify this node's copy of the log. A
	// restored copy shows an older value.
	LogMark     string `json:"log_mark,omitempty"`
	NextLogMark string `json:"next_log_mark,omitempty"`
	// BreakGlass lists the groups that were started on this node by hand, bypassing the cluster, and have not been
	// released. No other node may start them, even though the log does not know about them. The list never expires; it
	// holds until the node's next heartbeat says otherwise.
	BreakGlass []string `json:"break_glass,omitempty"`
	// Mail is the sequence number of the newest mail to each node, by index. WriteBeat fills it in.
	Mail []uint64 `json:"mail,omitempty"`
	// Lease is the longest time for which this node's groups may outlive its last grant. A node publishes a lease here
	// before using it.
	Lease time.Duration `json:"lease,omitempty"`
	// Apart means that this node is one of two voting nodes and cannot hear the other on any network.
	Apart bool `json:"apart,omitempty"`
}

// Held is a group that a node may have running.
type Held struct {
	Group      string `json:"g"`
	Generation uint64 `json:"n"`
}

// Network is the health of a network as its node sees it.
type Network struct {
	Name string `json:"n"`
	Up   bool   `json:"u"`
	// Targets is set only while the two nodes cannot hear each other.
	Targets Reach `json:"t,omitempty"`
}

// Reach is the result of a node's check of a network's probe targets since it lost the other node.
type Reach string

// The values of Reach.
const (
	NoTargets Reach = ""        // there are no targets, or they did not answer before the cut either
	Asking    Reach = "asking"  // they answered before the cut, and the result is not in yet
	Reached   Reach = "reached" // they answer
	Missed    Reach = "missed"  // they do not answer, but did before the cut, or answer the other node
)

// A Seen is what a read showed of a member's heartbeat.
type Seen struct {
	Node string
	Beat Beat
	Seq  uint64
	// Advanced means that the heartbeat changed since the previous read, so the node was alive in between. It is false
	// on a process's first read.
	Advanced bool
	// Err is set if the heartbeat is invalid, in which case Beat is empty.
	Err error
}

// beats holds a process's state about heartbeats. Only the goroutine that holds the Volume.beatTurn token may use it.
type beats struct {
	own      uint64 // sequence written last
	ownKnown bool
	mail     []uint64 // sequence of the mail written last, by recipient
	seen     []uint64 // by index
	// lower is when a heartbeat first showed a lower sequence number than before, or zero if it does not show one.
	lower []time.Time
}

// WriteBeat writes this node's heartbeat. It waits at most T_io for the disk, or twice that on the first call after an
// unclean exit, so that any write left by the previous process lands first.
func (v *Volume) WriteBeat(b Beat) error {
	if err := v.mustBe(RoleAgent); err != nil {
		return err
	}
	<-v.beatTurn
	defer func() { v.beatTurn <- struct{}{} }()
	if err := v.learnOwn(); err != nil {
		return err
	}
	b.Generation = v.head.Load().Generation
	b.Mail = v.beats.mail
	seq := v.beats.own + 1
	at := v.layout.beat(v.index)
	buf := alignedBlocks(1)
	v.codec.encode(buf, frame{kind: kindBeat, writer: uint16(v.index), position: at, seq: seq, payload: b.encode()}, false)
	if err := v.beatLane.do(v.timings().IO, func() error { return writeBlocks(v.dev, buf, at) }); err != nil {
		return fmt.Errorf("write the heartbeat on the volume: %w", err)
	}
	v.beats.own = seq
	return v.memory.see(v.index, highWater{Beat: seq}, highWater{})
}

// encode returns the payload. Groups that do not fit are only counted.
func (b Beat) encode() []byte {
	for {
		p := mustJSON(b)
		if len(p) <= maxPayload {
			return p
		}
		if len(b.Held) == 0 { // impossible in a valid cluster; keep the essentials
			return mustJSON(Beat{Incarnation: b.Incarnation, Generation: b.Generation, HeldMore: b.HeldMore, BreakGlass: b.BreakGlass, Mail: b.Mail,
				Lease: b.Lease})
		}
		drop := min(len(b.Held), 1+(len(p)-maxPayload)/80)
		b.Held, b.HeldMore = b.Held[:len(b.Held)-drop], b.HeldMore+drop
	}
}

func decodeBeat(f frame) (Beat, error) {
	var b Beat
	// Decode leniently, because a node with a later version may add fields.
	if err := json.Unmarshal(f.payload, &b); err != nil {
		return Beat{}, fmt.Errorf("%w: %w", errShape, err)
	}
	if len(b.Mail) > MaxNodes || b.HeldMore < 0 {
		return Beat{}, errShape
	}
	return b, nil
}

// learnOwn reads this node's own sequence numbers, on the first call only.
func (v *Volume) learnOwn() error {
	if v.beats.ownKnown {
		return nil
	}
	if wait := time.Until(v.notBefore); wait > 0 {
		time.Sleep(wait)
	}
	r, err := v.readFront(true)
	if err != nil {
		return err
	}
	v.beats.own = r.sequence(3*v.layout.nodes+v.index, v.memory.of(v.index).Beat)
	v.beats.mail = make([]uint64, v.layout.nodes)
	for to := range v.layout.nodes {
		f, err := v.readMail(v.index, to)
		switch {
		case err == nil:
			v.beats.mail[to] = f.seq
		case v.lostMail(err):
			return err
		}
	}
	v.beats.ownKnown = true
	return nil
}

// ReadBeats reads the heartbeats of all members in one access. It fails with ErrFailed if a heartbeat shows an older
// state for longer than T_host, which means that the volume was restored from a copy.
func (v *Volume) ReadBeats() ([]Seen, error) {
	r, err := v.readFront(true)
	if err != nil {
		return nil, err
	}
	<-v.beatTurn
	defer func() { v.beatTurn <- struct{}{} }()
	if v.beats.seen == nil {
		v.beats.seen = make([]uint64, v.layout.nodes)
		v.beats.lower = make([]time.Time, v.layout.nodes)
	}
	var out []Seen
	newest := v.head.Load().Generation
	for _, m := range v.head.Load().Members {
		i := 3*v.layout.nodes + m.Index
		s := Seen{Node: m.Name, Err: r.errs[i], Seq: r.frames[i].seq}
		if s.Err == nil {
			s.Beat, s.Err = decodeBeat(r.frames[i])
		}
		if s.Err != nil {
			s.Err = &BlockError{v.layout.beat(m.Index), "heartbeat of " + m.Name, s.Err}
			out = append(out, s)
			continue
		}
		if err := v.judgeBeat(m.Index, &s, r.floor[m.Index].Beat); err != nil {
			return nil, err
		}
		newest = max(newest, s.Beat.Generation)
		out = append(out, s)
	}
	if newest > v.head.Load().Generation {
		if err := v.Refresh(); err != nil { // a member has read a newer header
			return nil, err
		}
	}
	return out, nil
}

// judgeBeat compares a heartbeat with the one seen before the read. A lower sequence number may be due to a late write.
// If it persists, the volume has been rolled back.
func (v *Volume) judgeBeat(index int, s *Seen, floor uint64) error {
	if v.memory.see(index, highWater{Beat: s.Seq}, highWater{Beat: floor}) != nil {
		now := time.Now()
		if v.beats.lower[index].IsZero() {
			v.beats.lower[index] = now
		}
		if now.Sub(v.beats.lower[index]) > v.timings().Host {
			return fmt.Errorf("%w (the heartbeat of %s has the number %d, but had %d before)", ErrFailed, s.Node, s.Seq, floor)
		}
		return nil
	}
	v.beats.lower[index] = time.Time{}
	s.Advanced = v.beats.seen[index] != 0 && s.Seq > v.beats.seen[index]
	v.beats.seen[index] = max(v.beats.seen[index], s.Seq)
	return nil
}

// SaveMarksSoon saves the volume's observed state to this node's own disk, in the background and at most once a second.
// It returns the error of the last completed save. Ballots are saved automatically.
func (v *Volume) SaveMarksSoon() error {
	if v.memory == nil {
		return nil
	}
	v.memory.saveSoon()
	v.memory.mu.Lock()
	defer v.memory.mu.Unlock()
	return v.memory.saveErr
}

func (v *Volume) mustBe(r Role) error {
	if v.opts.Role != r {
		return fmt.Errorf("the repository volume is open as %s, but this must be done as %s", v.opts.Role, r)
	}
	return nil
}

// lostMail reports whether an error on a mail block comes from the disk rather than from the block's content.
func (*Volume) lostMail(err error) bool { return !errors.As(err, new(*BlockError)) }
