package repository

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
)

// The voter's records hold the cluster's definition, and with it the passwords of fence devices. Whoever may read the disk could read them: other
// hosts of the storage network, copies in the array. So the payload of these blocks and of the mailboxes is encrypted, with a key made from the
// one that authenticates the block, which is sealed to the members.
//
// A volume is concealed from the format 2 of its header on. A block says by itself whether it is, so that what was written before stays readable. Daemons
// of the first release know neither; the leader raises the format when there are none.

const (
	// concealedFormat is the header's format from which on payloads are encrypted.
	concealedFormat = 2
	// These were zeros in blocks of format 1.
	flagsAt = 42
	saltAt  = 68

	flagConcealed = 1
)

var errNewerBlock = errors.New("a newer version of Holdfast wrote it")

// conceals reports whether the payloads of a kind are encrypted. Ballots and heartbeats hold no secrets and are read all the time.
func (k kind) conceals() bool { return k == kindArea || k == kindMail }

// derived separates the keys made from one of the volume's.
func derived(key []byte, words string, about ...[]byte) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte("holdfast repository " + words))
	for _, b := range about {
		m.Write(b)
	}
	return m.Sum(nil)
}

// conceal encrypts the payload of a block in its place, and marks the block. The initial counter is made from the block's head, in which place,
// sequence and salt are: it is never the same for two blocks that were written.
func conceal(block, payload, key []byte) {
	binary.BigEndian.PutUint16(block[flagsAt:], flagConcealed)
	rand.Read(block[saltAt:frameHead])
	stream(block, key).XORKeyStream(payload, payload)
}

func stream(block, key []byte) cipher.Stream {
	c, err := aes.NewCipher(derived(key, "payload"))
	if err != nil {
		panic(err) // the key has the size of a digest
	}
	return cipher.NewCTR(c, derived(key, "counter", block[:frameHead])[:aes.BlockSize])
}

// reveal returns the payload of an authenticated block as it was before conceal.
func reveal(block, payload, key []byte) ([]byte, error) {
	switch binary.BigEndian.Uint16(block[flagsAt:]) {
	case 0:
		return payload, nil
	case flagConcealed:
		out := make([]byte, len(payload))
		stream(block, key).XORKeyStream(out, payload)
		return out, nil
	}
	return nil, errNewerBlock
}
