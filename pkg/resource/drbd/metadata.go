package drbd

import (
	"encoding/binary"
	"slices"
)

// Metadata is DRBD's record at the end of a disk.
type Metadata struct {
	Format string `json:"format"` // v08 or v09
	// New means that no data was ever mirrored with it. Whole means that the copy is not half copied.
	New   bool `json:"new,omitempty"`
	Whole bool `json:"whole,omitempty"`
	// Current identifies this generation of the data. Parent is the one that it had when it lost its peer, or 0.
	Current uint64 `json:"current"`
	Parent  uint64 `json:"parent,omitempty"`
	// Peers counts the other copies that format v09 keeps track of.
	Peers int `json:"peers,omitempty"`

	history [2 * maxNumbers]uint64 // earlier generations; 0 in unused places
	inUse   bool                   // it was primary or connected when it was last written
	numbers numbers
}

// stemsFrom reports whether the data is of that generation, or of a later one.
func (m *Metadata) stemsFrom(generation uint64) bool {
	return generation == m.Current || generation == m.Parent || slices.Contains(m.history[:], generation)
}

// generationAt drops the lowest bit, which only says whether the node was primary.
func generationAt(b []byte, at int) uint64 { return binary.BigEndian.Uint64(b[at:]) &^ 1 }

// parseMetadata reads the last block of a disk.
func parseMetadata(b []byte) *Metadata {
	const justCreated, consistentFlag, primaryFlag, connectedFlag = 4, 1, 2, 4
	flags := binary.BigEndian.Uint32(b[56:])
	m := &Metadata{Current: generationAt(b, 8), Whole: flags&consistentFlag != 0, inUse: flags&primaryFlag != 0}
	switch binary.BigEndian.Uint32(b[60:]) {
	case 0x8374026b, 0x8374026c: // the second while the activity log is not applied
		m.Format, m.Parent, m.history[0], m.history[1] = "v08", generationAt(b, 16), generationAt(b, 24), generationAt(b, 32)
		m.inUse = m.inUse || flags&connectedFlag != 0
	case 0x8374026d:
		m.Format = "v09"
		m.parsePeers(b)
	default:
		return nil
	}
	m.New = m.Current == justCreated
	return m
}

// parsePeers reads the rest of format v09, which has an entry for each node number. The peer is the first with a bitmap.
func (m *Metadata) parsePeers(b []byte) {
	const (
		ownAt, entriesAt, entryBytes = 92, 112, 32
		flagsAt, bitmapAt            = 16, 20 // within an entry, which begins with a generation
		historyAt                    = entriesAt + maxNumbers*entryBytes
		connectedFlag, unset         = 1, ^uint32(0)
	)
	be := binary.BigEndian
	own, peer := be.Uint32(b[ownAt:]), 0
	if own == 0 {
		peer = 1
	}
	for i := range maxNumbers {
		entry := b[entriesAt+i*entryBytes:]
		m.history[2*i], m.history[2*i+1] = generationAt(entry, 0), generationAt(b, historyAt+8*i)
		if be.Uint32(entry[bitmapAt:]) == unset {
			continue
		}
		if m.Peers++; m.Peers == 1 {
			peer = i
		}
	}
	entry := b[entriesAt+peer*entryBytes:]
	m.inUse = m.inUse || be.Uint32(entry[flagsAt:])&connectedFlag != 0
	if parent := generationAt(entry, 0); parent != m.Current { // they are equal until the first write without the peer
		m.Parent = parent
	}
	if own < maxNumbers {
		m.numbers = numbers{int(own), peer}
	}
}
