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

// The voter's records contain the cluster's definition, including the passwords of fence devices. Anyone who can read
// the disk could read them, for example on other hosts of the storage network or from copies in the array. The payloads
// of these blocks and of the mailboxes are therefore encrypted. The encryption key is derived from the key that
// authenticates the block, which is sealed to the members.
//
// A volume is concealed if its header has format 2 or later. Each block records whether it is concealed, so earlier
// blocks stay readable. The leader raises the format of a volume that was formatted without it.

const (
	// concealedFormat is the first header format in which payloads are encrypted.
	concealedFormat = 2
	// These were zeros in blocks of format 1.
	flagsAt = 42
	saltAt  = 68

	flagConcealed = 1
)

var errNewerBlock = errors.New("a newer version of Holdfast wrote it")

// conceals reports whether the payloads of a kind are encrypted. Ballots and heartbeats hold no secrets and are read all the time.
func (k kind) conceals() bool { return k == kindArea || k == kindMail }

// derived derives a separate key for each purpose from one of the volume's keys.
func derived(key []byte, words string, about ...[]byte) []byte {
	m := hmac.New(sha256.New, key)
	m.Write([]byte("holdfast repository " + words))
	for _, b := range about {
		m.Write(b)
	}
	return m.Sum(nil)
}

// conceal encrypts a block's payload in place and marks the block. The initial counter is derived from the block's
// head, which contains the position, sequence number and salt, so no two written blocks share a counter.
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
