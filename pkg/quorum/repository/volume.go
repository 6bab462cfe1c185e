package repository

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"
)

// A Role says what a process does with the volume. Each writing role is held by one process per node.
type Role string

// The roles.
const (
	RoleReader Role = "reader" // only reads
	RoleAgent  Role = "agent"  // writes the node's heartbeat and its mail
	RoleVoter  Role = "voter"  // runs the repository voter: claims, and its records
	RoleKeeper Role = "keeper" // writes the header, which lists the members and their keys
)

// Options say how a volume is opened.
type Options struct {
	Path      string
	Cluster   string // the cluster's UUID
	Node      string // this node's name
	Authority Authority
	// Dir is a directory on the node's own disk that holds the lock and the state last seen on the volume. A reader
	// does not need one.
	Dir  string
	Role Role
	// Lab allows a file system without direct I/O.
	Lab bool

	// Device replaces Path in tests. Close closes it. Size is its size in bytes.
	Device Device
	Size   int64
}

// A Volume is an open repository volume. It is safe for concurrent use.
type Volume struct {
	opts   Options
	dev    Device
	codec  *codec
	layout layout
	name   string
	index  int // of this node's slot
	memory *memory
	public string // what Public returns
	head   atomic.Pointer[header]

	// notBefore is the time after which any access by this node's previous process is assumed to be over, if that
	// process did not shut down cleanly.
	notBefore time.Time
	hurried   atomic.Pointer[time.Time] // when Hurry was last called
	hurry     chan struct{}             // wakes Claim
	watch     watch

	frontLane, ballotLane, hostLane, areaLane, beatLane, mailLane, headerLane *lane

	cached atomic.Pointer[frontRead]

	headerChecked time.Time // by CheckHeader

	beatTurn chan struct{} // one token, for beats
	beats    beats
}

// A frontRead is one read of the volume's front, along with its decoded blocks. Unchanged blocks are not checked again.
type frontRead struct {
	raw    []byte
	ring   *keyring
	frames []frame
	errs   []error
	// unknownKey is set if a block that is new in this read names a key that is not in the ring.
	unknownKey bool
	// floor are the high-water marks of all nodes from before the read.
	floor []highWater
}

// ErrNotFormatted means that the device is not a repository volume (any more).
var ErrNotFormatted = errors.New("it is not a repository volume")

// Open opens the volume. It fails if the volume belongs to another cluster, does not admit this node, or shows an older
// state than this node has seen on it before (ErrFailed). It fails with ErrLocked while another process on this machine
// has the role.
func Open(o Options) (*Volume, error) {
	cluster, err := ParseUUID(o.Cluster)
	if err != nil {
		return nil, fmt.Errorf("open the repository volume: the cluster's id: %w", err)
	}
	dev, size := o.Device, o.Size
	if dev == nil {
		if dev, size, err = OpenDevice(o.Path, o.Role != RoleReader, o.Lab); err != nil {
			return nil, err
		}
	}
	v := &Volume{opts: o, dev: dev, hurry: make(chan struct{}, 1), codec: &codec{cluster: cluster}, name: o.Node,
		frontLane: newLane("read the start of the volume"), ballotLane: newLane("write the ballot"),
		hostLane: newLane("write the host heartbeat"), areaLane: newLane("the voter's area"),
		beatLane: newLane("write the heartbeat"), mailLane: newLane("the mailbox"), headerLane: newLane("the header"), beatTurn: make(chan struct{}, 1)}
	v.beatTurn <- struct{}{}
	v.public = publicFile(dev, o.Path)
	if err := v.open(size); err != nil {
		if v.memory != nil {
			_ = v.memory.close(v.memory.m.Clean) // the first error is the one to tell
		}
		dev.Close()
		return nil, fmt.Errorf("open the repository volume %s: %w", o.Path, err)
	}
	return v, nil
}

// Public returns a warning if other users can access the volume's file, and "" otherwise.
func (v *Volume) Public() string { return v.public }

// openLimit is used as T_io until the header has been read.
const openLimit = 5 * time.Second

func (v *Volume) open(size int64) error {
	if err := v.readFormat(size); err != nil {
		return err
	}
	if v.opts.Role != RoleReader {
		m, err := openMemory(v.opts.Dir, string(v.opts.Role), v.codec.volume)
		if err != nil {
			return err
		}
		v.memory = m
	}
	if err := v.Refresh(); err != nil {
		return err
	}
	m := v.head.Load().member(v.name)
	v.index = m.Index
	if v.memory == nil {
		return nil
	}
	clean, err := v.memory.wasClean()
	if err != nil {
		return err
	}
	if !clean {
		v.notBefore = time.Now().Add(v.timings().IO)
	}
	return nil
}

// readFormat identifies the volume from its format block. One of the two copies is enough.
func (v *Volume) readFormat(size int64) error {
	var worst error
	for _, at := range []int64{0, min(size, MaxSize)/BlockSize - 1} {
		if at < 0 {
			return ErrNotFormatted
		}
		buf := alignedBlocks(1)
		if err := v.headerLane.do(openLimit, func() error { return readBlocks(v.dev, buf, at) }); err != nil {
			return err
		}
		l, volume, err := v.codec.readFormatBlock(buf, at)
		if err == nil {
			v.codec.volume, v.layout = volume, l
			return nil
		}
		if worst == nil || errors.Is(err, errForeign) {
			worst = err
		}
	}
	if errors.Is(worst, errForeign) {
		return fmt.Errorf("%w: it belongs to another cluster", ErrNotFormatted)
	}
	return fmt.Errorf("%w: %w", ErrNotFormatted, worst)
}

func (c *codec) readFormatBlock(b []byte, at int64) (layout, UUID, error) {
	f, err := parseFrame(b)
	switch {
	case err != nil:
		return layout{}, UUID{}, err
	case f.kind != kindFormat || f.position != at:
		return layout{}, UUID{}, errMisplaced
	case [16]byte(b[8:24]) != c.cluster:
		return layout{}, UUID{}, errForeign
	}
	l, err := decodeLayout(f.payload)
	if err != nil {
		return layout{}, UUID{}, err
	}
	if at != 0 && at != l.lastFormat() {
		return layout{}, UUID{}, errMisplaced
	}
	return l, UUID(b[24:40]), nil
}

// Refresh re-reads the header with its members, timings and keys. It is called automatically when a block names an
// unknown key.
func (v *Volume) Refresh() error {
	best, err := v.newestHeader()
	if err != nil {
		return err
	}
	if now := v.head.Load(); now != nil && best.Generation < now.Generation {
		return fmt.Errorf("%w (the header's generation is %d, but was %d)", ErrFailed, best.Generation, now.Generation)
	}
	if v.memory != nil {
		if err := v.memory.seeGeneration(best.Generation); err != nil {
			return err
		}
	}
	if now := v.head.Load(); now != nil && now.Generation == best.Generation {
		return nil
	}
	ring, err := best.openKeys(v.name, v.opts.Authority)
	if err != nil {
		return err
	}
	v.codec.ring.Store(ring)
	v.head.Store(best)
	return nil
}

// headerLook is how often long-running users of the volume check for a new header. A node that meets a block under a
// new key learns of it immediately; this check is how the first node finds out.
const headerLook = 15 * time.Second

// refreshIfNewer calls Refresh if the first block of a member's header shows that it is newer than the one in use.
// Errors of the check itself are ignored.
func (v *Volume) refreshIfNewer() error {
	now := v.head.Load()
	buf := alignedBlocks(1)
	for _, m := range now.Members {
		for copyNo := range 2 {
			err := v.headerLane.do(now.Timings.IO, func() error { return readBlocks(v.dev, buf, v.layout.header(m.Index, copyNo)) })
			if err != nil {
				return nil
			}
			if f, err := parseFrame(buf); err == nil && f.kind == kindHeader && f.seq > now.Generation {
				return v.Refresh()
			}
		}
	}
	return nil
}

func (v *Volume) newestHeader() (*header, error) {
	all, err := v.readHeaders()
	if err != nil {
		return nil, err
	}
	best := all[0].header
	for _, h := range all[1:] {
		if h.Generation > best.Generation {
			best = h.header
		}
	}
	return best, nil
}

// ErrErased means that something else has overwritten the volume, so the device may be in use for other data.
var ErrErased = errors.New("the repository volume has been erased or overwritten: it has no header any more")

// CheckHeader returns ErrErased if no header's place begins with a block of ours. Empty heartbeats do not show that,
// because their nodes write them anew. It reads at most once in headerLook, and leaves errors of the device to the
// other accesses. Only one goroutine may call it.
func (v *Volume) CheckHeader() error {
	if time.Since(v.headerChecked) < headerLook {
		return nil
	}
	v.headerChecked = time.Now()
	buf := alignedBlocks(1)
	for i := range v.layout.nodes {
		for copyNo := range 2 {
			if v.headerLane.do(v.timings().IO, func() error { return readBlocks(v.dev, buf, v.layout.header(i, copyNo)) }) != nil {
				return nil
			}
			if _, err := parseFrame(buf); !errors.Is(err, errBlank) && !errors.Is(err, errNotOurs) {
				return nil
			}
		}
	}
	return ErrErased
}

// A placedHeader is a valid header with its location.
type placedHeader struct {
	*header
	index, copyNo int
}

// readHeaders reads the headers of all nodes. It returns at least one header, or an error.
func (v *Volume) readHeaders() ([]placedHeader, error) {
	limit := openLimit
	if h := v.head.Load(); h != nil {
		limit = h.Timings.IO
	}
	var out []placedHeader
	var worst error
	for i := range v.layout.nodes {
		buf := alignedBlocks(2 * headerBlocks)
		err := v.headerLane.do(limit, func() error { return readBlocks(v.dev, buf, v.layout.header(i, 0)) })
		if err != nil {
			return nil, err
		}
		for copyNo := range 2 {
			part := buf[copyNo*headerBlocks*BlockSize : (copyNo+1)*headerBlocks*BlockSize]
			h, err := v.codec.decodeHeader(part, v.opts.Authority, v.layout, i, copyNo)
			switch {
			case err == nil:
				out = append(out, placedHeader{h, i, copyNo})
			case errors.Is(err, ErrNewer): // this header may be the one in force, so an older one must not be used
				return nil, err
			case !errors.Is(err, errBlank):
				worst = &BlockError{v.layout.header(i, copyNo), "header of node " + strconv.Itoa(i), err}
			}
		}
	}
	switch {
	case len(out) > 0:
		return out, nil
	case worst == nil:
		worst = errors.New("it has no header")
	}
	return nil, worst
}

func (v *Volume) timings() Timings { return v.head.Load().Timings }

// Timings returns the timings in the header.
func (v *Volume) Timings() Timings { return v.timings() }

// UUID identifies this formatting of the volume.
func (v *Volume) UUID() UUID { return v.codec.volume }

// ServerID returns the repository voter's server id in the replicated log. Another format of the volume is another
// voter.
func (v *Volume) ServerID() string { return "repository-" + v.codec.volume.String() }

// Conceals reports whether payloads are encrypted.
func (v *Volume) Conceals() bool { return v.head.Load().Format >= concealedFormat }

// Members returns the nodes of the header, by index.
func (v *Volume) Members() []Member { return append([]Member(nil), v.head.Load().Members...) }

// Close releases the lock and closes the device. If an access is hung, both are kept until it has ended.
func (v *Volume) Close() error {
	clean := true
	writers := []*lane{v.ballotLane, v.hostLane, v.areaLane, v.beatLane, v.mailLane, v.headerLane}
	for _, l := range writers {
		clean = clean && !l.busy()
	}
	var err error
	if v.memory != nil && clean {
		err = v.memory.close(true)
	} else if v.memory != nil {
		err = v.memory.save() // the lock is kept: a write of ours may still happen
	}
	if clean && !v.frontLane.busy() {
		if e := v.dev.Close(); err == nil {
			err = e
		}
		return err
	}
	go func() {
		for _, l := range append(writers, v.frontLane) {
			l.drain()
		}
		if v.memory != nil && !clean {
			_ = v.memory.lock.Close() // the next process still waits, because the end was not recorded as clean
		}
		_ = v.dev.Close() // nobody is left to tell
	}()
	return err
}

// readFront reads the ballot blocks of all nodes in one access. If full is set, it also reads the host heartbeats and
// heartbeats.
func (v *Volume) readFront(full bool) (*frontRead, error) {
	n := 2 * v.layout.nodes
	if full {
		n = 4 * v.layout.nodes
	}
	floor := v.memory.now(v.layout.nodes)
	buf := alignedBlocks(n)
	if err := v.frontLane.do(v.timings().IO, func() error { return readBlocks(v.dev, buf, v.layout.ballot(0, 0)) }); err != nil {
		return nil, err
	}
	r := v.decodeFront(buf, n)
	if r.unknownKey { // it may be newer than the header this process has read
		if err := v.Refresh(); err != nil {
			return nil, err
		}
		r = v.decodeFront(buf, n)
	}
	r.floor = floor
	v.cached.Store(r)
	return r, nil
}

func (v *Volume) decodeFront(buf []byte, n int) *frontRead {
	r := &frontRead{raw: buf, ring: v.codec.ring.Load(), frames: make([]frame, n), errs: make([]error, n)}
	old := v.cached.Load()
	for i := range n {
		b := buf[i*BlockSize : (i+1)*BlockSize]
		if old != nil && old.ring == r.ring && i < len(old.frames) && bytes.Equal(b, old.raw[i*BlockSize:(i+1)*BlockSize]) {
			r.frames[i], r.errs[i] = old.frames[i], old.errs[i]
			continue
		}
		k, node := [...]kind{kindBallot, kindBallot, kindHostBeat, kindBeat}[i/v.layout.nodes], i%v.layout.nodes
		r.frames[i], r.errs[i] = v.codec.decode(b, k, uint16(node), v.layout.ballot(0, 0)+int64(i))
		r.unknownKey = r.unknownKey || errors.Is(r.errs[i], errKey)
	}
	return r
}

// ballotsOf merges the two copies of each node's ballot.
func (v *Volume) ballotsOf(r *frontRead) ([]ballot, error) {
	out := make([]ballot, v.layout.nodes)
	for i := range out {
		var found [2]ballot
		var bad [2]error
		for c := range 2 {
			if bad[c] = r.errs[c*v.layout.nodes+i]; bad[c] == nil {
				found[c], bad[c] = decodeBallot(r.frames[c*v.layout.nodes+i], i)
			}
		}
		switch {
		case bad[0] != nil && bad[1] != nil && v.nameOf(i) == "":
			continue // unassigned in the newest header
		case bad[0] != nil && bad[1] != nil:
			return nil, &BlockError{v.layout.ballot(i, 0), fmt.Sprintf("ballot of node %d, and its copy", i), bad[0]}
		case bad[0] != nil:
			out[i] = found[1]
		case bad[1] != nil || found[0].seq > found[1].seq:
			out[i] = found[0]
		case found[0].seq == found[1].seq && found[0] != found[1]:
			return nil, &BlockError{v.layout.ballot(i, 0), fmt.Sprintf("ballot of node %d", i),
				errors.New("its two copies differ, because two processes write as the same node")}
		default:
			out[i] = found[1]
		}
		b := out[i]
		if err := v.memory.see(i, highWater{Ballot: b.seq, Mbal: b.mbal, Pub: b.pub}, r.floor[i]); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// readBallots reads all ballots in one access that starts after the call.
func (v *Volume) readBallots() ([]ballot, error) {
	r, err := v.readFront(false)
	if err != nil {
		return nil, err
	}
	return v.ballotsOf(r)
}

// writeBallot writes both copies of this node's ballot, one after the other.
func (v *Volume) writeBallot(b ballot) error {
	for copyNo := range 2 {
		at := v.layout.ballot(v.index, copyNo)
		buf := alignedBlocks(1)
		v.codec.encode(buf, frame{kind: kindBallot, writer: uint16(v.index), position: at, seq: b.seq, payload: b.encode()}, false)
		if err := v.ballotLane.do(v.timings().IO, func() error { return writeBlocks(v.dev, buf, at) }); err != nil {
			return err
		}
	}
	return nil
}
