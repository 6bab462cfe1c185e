package repository

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
)

// FormatOptions configure Format.
type FormatOptions struct {
	Path    string
	Cluster string // the cluster's UUID
	Node    string // this node
	// Members are the nodes that will use the volume, including this one. Their order determines the slots. Format
	// fills in Index and Sealed.
	Members   []Member
	Authority Authority
	// Nodes is the number of nodes that the volume is laid out for. If it is 0, it is chosen from the size, the members
	// and Room.
	Nodes int
	// Room is how many bytes of records the repository voter must be able to store. A volume too small for that is
	// refused.
	Room    int64
	Timings Timings
	// Conceal encrypts the records. Only tests leave it out, to get a volume of format 1.
	Conceal bool
	// Force overwrites any existing content. Without it, a device with a known signature is refused.
	Force bool
	// Renew, if set, takes the place of Force.
	Renew *Renewal
	// Lab is for tests only. It allows a small volume (MinLabSize) and a file system without direct I/O.
	Lab bool

	// Device replaces Path in tests. Format closes it. Size is its size in bytes.
	Device Device
	Size   int64
}

// ErrInUse means that the device holds something that Format would destroy.
var ErrInUse = errors.New("the device holds data")

// Format creates the volume, destroying the device's content. Except for a Renewal it runs only on an
// administrator's confirmation. Nobody may have the volume open meanwhile. It returns the volume's new UUID, which is
// part of the repository voter's server id, so a reformatted volume is a different voter.
//
// Format does not zero the device. Remains of an earlier format are ignored, because they carry another UUID.
func Format(o FormatOptions) (UUID, error) {
	h, c, l, dev, err := prepareFormat(&o)
	if err != nil {
		return UUID{}, err
	}
	defer dev.Close()
	ring := &keyring{newest: 1, keys: map[uint32][]byte{1: newKey()}, conceals: o.Conceal}
	c.ring.Store(ring)
	if err := h.seal(ring, o.Authority); err != nil {
		return UUID{}, err
	}
	own := h.member(o.Node).Index

	// Erase the format blocks first and write them last, so that an interrupted format leaves nothing that can be
	// opened.
	blank := alignedBlocks(1)
	for _, b := range l.formatBlocks() {
		if err := writeBlocks(dev, blank, b); err != nil {
			return UUID{}, fmt.Errorf("format the volume: %w", err)
		}
	}
	if err := wipe(dev, 1, l.areas()-1); err != nil {
		return UUID{}, fmt.Errorf("format the volume: %w", err)
	}
	if err := c.writeEmpty(dev, l); err != nil {
		return UUID{}, fmt.Errorf("format the volume: %w", err)
	}
	for copyNo := range 2 {
		b, err := c.encodeHeader(h, o.Authority, l, own, copyNo)
		if err != nil {
			return UUID{}, err
		}
		if err := writeBlocks(dev, b, l.header(own, copyNo)); err != nil {
			return UUID{}, fmt.Errorf("format the volume: %w", err)
		}
	}
	for _, b := range l.formatBlocks() {
		buf := alignedBlocks(1)
		c.encode(buf, frame{kind: kindFormat, writer: anyWriter, position: b, seq: 1, payload: l.encode()}, true)
		if err := writeBlocks(dev, buf, b); err != nil {
			return UUID{}, fmt.Errorf("format the volume: %w", err)
		}
	}
	return c.volume, nil
}

// prepareFormat runs all the checks that are possible before anything is written.
func prepareFormat(o *FormatOptions) (*header, *codec, layout, Device, error) {
	fail := func(err error) (*header, *codec, layout, Device, error) { return nil, nil, layout{}, nil, err }
	cluster, err := ParseUUID(o.Cluster)
	if err != nil {
		return fail(fmt.Errorf("format the volume: the cluster's id: %w", err))
	}
	if o.Timings == (Timings{}) {
		o.Timings = TimingsFor(1500 * time.Millisecond)
	}
	dev, size := o.Device, o.Size
	if dev == nil {
		if err := refuseLocalName(o.Path); err != nil {
			return fail(err)
		}
		if dev, size, err = OpenDevice(o.Path, true, o.Lab); err != nil {
			return fail(err)
		}
		if err := refusePublic(dev, o.Path); err != nil {
			dev.Close()
			return fail(err)
		}
	}
	least := int64(MinSize)
	if o.Lab {
		least = MinLabSize
	}
	if size < least {
		dev.Close()
		return fail(fmt.Errorf("format the volume: %s has %d bytes, and a repository volume needs at least %s", o.Path, size, sizeText(least)))
	}
	var l layout
	if o.Nodes == 0 {
		l, err = chooseLayout(size/BlockSize, len(o.Members), o.Room)
	} else if l, err = newLayout(size/BlockSize, o.Nodes); err == nil && l.room() < o.Room {
		err = fmt.Errorf("%d bytes are too few for %d nodes: the repository voter must be able to keep %d, but has room for only %d", size, o.Nodes, o.Room, l.room())
	}
	if err != nil {
		dev.Close()
		return fail(fmt.Errorf("format the volume: %w", err))
	}
	h := &header{Generation: 1, Writer: o.Node, Timings: o.Timings, Newest: 1}
	if o.Conceal {
		h.Format = concealedFormat
	}
	for i, m := range o.Members {
		h.Members = append(h.Members, Member{Index: i, Name: m.Name, MemberCert: m.MemberCert})
	}
	if err := h.check(l); err != nil {
		dev.Close()
		return fail(fmt.Errorf("format the volume: %w", err))
	}
	c := &codec{cluster: cluster, volume: newUUID()}
	if o.Renew != nil {
		if err := o.Renew.check(dev, size, cluster); err != nil {
			dev.Close()
			return fail(fmt.Errorf("format the volume: %w", err))
		}
		c.volume = o.Renew.InUse.renewed()
	} else if !o.Force {
		found, err := findSignature(dev, size)
		if err == nil && found.Kind != ondisk.Unknown {
			err = fmt.Errorf("%w: %s on %s; formatting would destroy it. Use another device; if nothing needs what is on it, add OVERWRITE=yes", ErrInUse, found.Name, o.Path)
		}
		if err != nil {
			dev.Close()
			return fail(fmt.Errorf("format the volume: %w", err))
		}
	}
	return h, c, l, dev, nil
}

// wipe writes zeros over n blocks.
func wipe(dev Device, at, n int64) error {
	zeros := alignedBlocks(chunk)
	for end := at + n; at < end; at += chunk {
		if err := writeBlocks(dev, zeros[:min(chunk, end-at)*BlockSize], at); err != nil {
			return err
		}
	}
	return nil
}

// writeEmpty writes every node's ballots and heartbeats, so that "nothing yet" can be distinguished from "unreadable".
func (c *codec) writeEmpty(dev Device, l layout) error {
	n := int(l.mail(0, 0) - l.ballot(0, 0))
	buf := alignedBlocks(n)
	put := func(at int64, f frame) {
		f.position, f.seq = at, 1
		off := (at - l.ballot(0, 0)) * BlockSize
		c.encode(buf[off:off+BlockSize], f, false)
	}
	for i := range l.nodes {
		for copyNo := range 2 {
			put(l.ballot(i, copyNo), frame{kind: kindBallot, writer: uint16(i), payload: ballot{successor: noNode}.encode()})
		}
		put(l.hostBeat(i), frame{kind: kindHostBeat, writer: uint16(i), payload: hostBeat{}.encode()})
		put(l.beat(i), frame{kind: kindBeat, writer: uint16(i), payload: mustJSON(Beat{})})
	}
	return writeBlocks(dev, buf, l.ballot(0, 0))
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("repository: " + err.Error()) // plain values
	}
	return b
}
