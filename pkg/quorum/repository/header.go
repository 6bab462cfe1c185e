package repository

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"
)

// An Authority is this node's identity, as far as the volume needs it. A card is a member certificate, which others use
// to seal for the member and to verify its signatures. An Authority must be safe for concurrent use.
type Authority interface {
	// MemberCert returns this node's member certificate.
	MemberCert() []byte
	// Sign signs as this node.
	Sign(message []byte) ([]byte, error)
	// Verify checks that card is the certificate of the named member of this cluster, and that this member made the
	// signature.
	Verify(node string, memberCert, message, signature []byte) error
	// Seal encrypts a short secret so that only the owner of the member certificate card can open it.
	Seal(memberCert, secret []byte) ([]byte, error)
	// Open opens what was sealed for this node.
	Open(sealed []byte) ([]byte, error)
}

// Timings are stored in the header, so that all nodes use the same values.
type Timings struct {
	Host time.Duration `json:"host"` // T_host: how long the voter's host may be silent before another node may claim
	IO   time.Duration `json:"io"`   // T_io: an access that takes longer counts as failed
	Beat time.Duration `json:"beat"` // interval of the heartbeats
}

// Validate returns an error that lists any inconsistencies.
func (t Timings) Validate() error {
	switch {
	case t.Host < 100*time.Millisecond || t.Host > time.Minute:
		return fmt.Errorf("the host's timeout T_host is %v, but must be 100ms to 1m", t.Host)
	case t.IO <= 0 || t.IO > t.Host:
		return fmt.Errorf("the access timeout T_io is %v; it must be positive and not over T_host, %v", t.IO, t.Host)
	case t.Beat <= 0 || t.Beat > t.Host/2:
		return fmt.Errorf("the heartbeat's interval is %v; it must be positive and at most half of T_host, %v", t.Beat, t.Host)
	}
	return nil
}

// TimingsFor derives the volume's timings from the T_host of the cluster's profile.
func TimingsFor(host time.Duration) Timings {
	return Timings{Host: host, IO: host * 2 / 3, Beat: host / 4}
}

// A Member is a node that uses the volume.
type Member struct {
	Index      int    `json:"index"` // of its slot, for as long as it is a member
	Name       string `json:"name"`
	MemberCert []byte `json:"card"`
	// Sealed holds the volume's keys by ID, each sealed to this member.
	Sealed map[uint32][]byte `json:"sealed"`
}

// A header holds the members, the timings and the sealed keys, and is signed by its writer. Each node has two copies of
// its own. The valid header with the highest generation across all nodes is in force.
type header struct {
	// Format is omitted while it is 1, because versions that know only that format treat an unknown key as damage. From
	// format 2 on, payloads are encrypted.
	Format     int      `json:"format,omitempty"`
	Generation uint64   `json:"generation"`
	Writer     string   `json:"writer"`
	Timings    Timings  `json:"timings"`
	Newest     uint32   `json:"newest_key"`
	Members    []Member `json:"members"`
}

func (h *header) member(name string) *Member {
	for i := range h.Members {
		if h.Members[i].Name == name {
			return &h.Members[i]
		}
	}
	return nil
}

func (h *header) check(l layout) error {
	seenName, seenIndex := map[string]bool{}, map[int]bool{}
	for _, m := range h.Members {
		switch {
		case m.Name == "" || len(m.Name) > 64 || seenName[m.Name]:
			return fmt.Errorf("%w: the member's name %.70q is empty, too long, or there twice", errShape, m.Name)
		case m.Index < 0 || m.Index >= l.nodes || seenIndex[m.Index]:
			return fmt.Errorf("%w: member %s has the index %d", errShape, m.Name, m.Index)
		}
		seenName[m.Name], seenIndex[m.Index] = true, true
	}
	if h.Newest == 0 || len(h.Members) == 0 || !seenName[h.Writer] {
		return errShape
	}
	return h.Timings.Validate()
}

// A signedHeader is the header as stored on the volume.
type signedHeader struct {
	Header     json.RawMessage `json:"header"`
	MemberCert []byte          `json:"card"`
	Signature  []byte          `json:"signature"`
}

// signedWords prevents a header signature from being mistaken for any other signature.
const signedWords = "holdfast repository volume header\x00"

// toSign binds the header to this formatting of this cluster's volume, so that a header from an earlier formatting
// cannot be replayed.
func (c *codec) toSign(text []byte) []byte {
	return slices.Concat([]byte(signedWords), c.cluster[:], c.volume[:], text)
}

// encodeHeader returns the blocks of one copy.
func (c *codec) encodeHeader(h *header, a Authority, l layout, index, copyNo int) ([]byte, error) {
	text, err := json.Marshal(h)
	if err != nil {
		return nil, fmt.Errorf("encode the volume's header: %w", err)
	}
	sig, err := a.Sign(c.toSign(text))
	if err != nil {
		return nil, fmt.Errorf("sign the volume's header: %w", err)
	}
	whole, err := json.Marshal(signedHeader{Header: text, MemberCert: a.MemberCert(), Signature: sig})
	if err != nil {
		return nil, fmt.Errorf("encode the volume's header: %w", err)
	}
	if len(whole) > headerBlocks*maxPayload {
		return nil, fmt.Errorf("the volume's header has %d bytes, but at most %d are possible", len(whole), headerBlocks*maxPayload)
	}
	out := alignedBlocks(headerBlocks)
	first := l.header(index, copyNo)
	for i := range int64(headerBlocks) {
		n := min(len(whole), maxPayload)
		c.encode(out[i*BlockSize:(i+1)*BlockSize], frame{kind: kindHeader, writer: uint16(index), position: first + i,
			seq: h.Generation, payload: whole[:n]}, true)
		whole = whole[n:]
	}
	return out, nil
}

// decodeHeader decodes one copy, which is trusted only if its signature is valid.
func (c *codec) decodeHeader(b []byte, a Authority, l layout, index, copyNo int) (*header, error) {
	first := l.header(index, copyNo)
	var whole []byte
	var generation uint64
	for i := range int64(headerBlocks) {
		f, err := c.decode(b[i*BlockSize:(i+1)*BlockSize], kindHeader, uint16(index), first+i)
		if err != nil {
			return nil, err
		}
		if i == 0 {
			generation = f.seq
		}
		if f.seq != generation {
			return nil, errDamaged // written in part
		}
		whole = append(whole, f.payload...)
	}
	var s signedHeader
	if err := readJSON(whole, &s); err != nil {
		return nil, err
	}
	var h header
	if err := readJSON(s.Header, &h); err != nil {
		return nil, err
	}
	if err := a.Verify(h.Writer, s.MemberCert, c.toSign(s.Header), s.Signature); err != nil {
		return nil, fmt.Errorf("%w: %w", errForged, err)
	}
	if h.Format > concealedFormat {
		return nil, fmt.Errorf("%w: its header has format %d", ErrNewer, h.Format)
	}
	if h.Generation != generation {
		return nil, errShape
	}
	if err := h.check(l); err != nil {
		return nil, err
	}
	if m := h.member(h.Writer); m.Index != index {
		return nil, fmt.Errorf("%w: %s wrote it, but has another place", errShape, h.Writer)
	}
	return &h, nil
}

// ErrNewer means that a newer version of Holdfast wrote data that this one cannot safely interpret.
var ErrNewer = errors.New("a newer version of Holdfast wrote it")

// readJSON ignores unknown keys, so that keys written by an upgraded node do not make the others consider the volume
// damaged. Changes that must not be ignored get a new format number.
func readJSON(b []byte, v any) error {
	if err := json.Unmarshal(b, v); err != nil {
		return fmt.Errorf("%w: %w", errShape, err)
	}
	return nil
}

// ErrNotMember means that the volume's keys are not sealed to this node.
var ErrNotMember = errors.New("this node is not a member of the repository volume, so it cannot read the volume's keys")

// openKeys unseals the keys that the header holds for the node.
func (h *header) openKeys(node string, a Authority) (*keyring, error) {
	m := h.member(node)
	if m == nil || len(m.Sealed) == 0 {
		return nil, ErrNotMember
	}
	ring := &keyring{newest: h.Newest, keys: map[uint32][]byte{}, conceals: h.Format >= concealedFormat}
	for id, sealed := range m.Sealed {
		key, err := a.Open(sealed)
		if err != nil {
			return nil, fmt.Errorf("open key %d of the volume: %w", id, err)
		}
		if id == 0 || len(key) != keySize {
			return nil, fmt.Errorf("key %d of the volume: %w", id, errShape)
		}
		ring.keys[id] = key
	}
	if ring.keys[ring.newest] == nil {
		return nil, fmt.Errorf("%w: the newest key, %d, is missing", ErrNotMember, ring.newest)
	}
	return ring, nil
}

// keySize is that of the volume's keys, in bytes.
const keySize = 32

// seal puts the ring's keys into every member's entry.
func (h *header) seal(ring *keyring, a Authority) error {
	h.Newest = ring.newest
	for i := range h.Members {
		m := &h.Members[i]
		m.Sealed = map[uint32][]byte{}
		for id, key := range ring.keys {
			s, err := a.Seal(m.MemberCert, key)
			if err != nil {
				return fmt.Errorf("seal key %d of the volume to %s: %w", id, m.Name, err)
			}
			m.Sealed[id] = s
		}
	}
	return nil
}

func newKey() []byte {
	k := make([]byte, keySize)
	rand.Read(k)
	return k
}
