package identity

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Every member holds the CA's key, and so does every copy of a member's disk. The CA's signature is therefore not
// enough to identify a node. The log lists the digest of each member's key, and a certificate is valid if its key is
// listed or a listed key vouches for it (pkg/quorum/identity/doc.go).
//
// A certificate carries its vouchers: a node's previous key signs its new one, and the leader's key signs a newcomer's,
// each with its own vouchers. So a node that was away while others renewed their keys or joined still recognises them
// through a key that it knows.
//
// A voucher for a newcomer counts only where the log is older than the voucher; a log that contains the admission lists
// the key, or else the key is void. Otherwise the voucher of the leader that once admitted a removed node would let it
// in for ever. A voucher for a node's own next key always counts, because a replaced key is no longer listed.

// A Keyring holds the members' keys according to the log. It is immutable. If it is nil or has no keys, the CA's
// signature alone suffices, as in a cluster whose daemons list no keys.
type Keyring struct {
	At   uint64            `json:"at"`             // log index at which it was read
	Keys map[string]string `json:"keys"`           // by node: the SHA-256 of its public key, in hexadecimal
	Open []string          `json:"open,omitempty"` // members that have not announced keys yet; the CA's signature suffices for them
}

// knows reports whether the key belongs to the node.
func (k *Keyring) knows(node, digest string) bool {
	return k.Keys[node] == digest || slices.Contains(k.Open, node)
}

func (k *Keyring) equal(other *Keyring) bool {
	return k.At == other.At && maps.Equal(k.Keys, other.Keys) && slices.Equal(k.Open, other.Open)
}

// A voucher is a statement, signed with a node's key, that another key belongs to a node.
type voucher struct {
	Number    int64  // of the certificate for which it vouches
	Node      string `asn1:"utf8"` // the vouching node
	Key       []byte // with which key: an uncompressed point of P-256
	Signature []byte
}

const (
	// maxVouchers limits the size of a certificate. A node that was away while all others renewed their keys more often
	// than this recognises nobody, and must join again.
	maxVouchers = 32
	// vouchWords separates these signatures from any others made with the same keys.
	vouchWords = "holdfast key of a node"
	// outsideLog is the number under which a node vouches for the repository voter, which the log never lists. It is
	// newer than any other number.
	outsideLog = math.MaxInt64
)

// vouchersID identifies the certificate extension. Anyone may assign numbers under the arc 2.25; this one spells HOLD.
var vouchersID = asn1.ObjectIdentifier{2, 25, 0x484f4c44}

// vouched returns the signed message: the key, its owner, the cluster and the number from which it applies.
func vouched(uuid, node string, number int64, key []byte) []byte {
	sum := sha256.Sum256([]byte(strings.Join([]string{vouchWords, uuid, node, strconv.FormatInt(number, 10), string(key)}, "\x00")))
	return sum[:]
}

// vouch creates the extension with which the pair's owner vouches that a key belongs to the named node. The founding
// node's first key has no earlier key to vouch for it.
func (by *pair) vouch(uuid, owner, node string, number int64, pub *ecdsa.PublicKey) ([]pkix.Extension, error) {
	if by.cert == nil {
		return nil, nil
	}
	key, err := pub.Bytes()
	if err != nil {
		return nil, fmt.Errorf("encode the key of node %s: %w", node, err)
	}
	own, err := by.key.PublicKey.Bytes()
	if err != nil {
		return nil, fmt.Errorf("encode this node's key: %w", err)
	}
	signature, err := ecdsa.SignASN1(rand.Reader, by.key, vouched(uuid, node, number, key))
	if err != nil {
		return nil, fmt.Errorf("sign the key of node %s: %w", node, err)
	}
	list := append([]voucher{{number, owner, own, signature}}, vouchersOf(by.cert)...)
	value, err := asn1.Marshal(list[:min(len(list), maxVouchers)])
	if err != nil {
		return nil, fmt.Errorf("sign the key of node %s: %w", node, err)
	}
	return []pkix.Extension{{Id: vouchersID, Value: value}}, nil
}

// vouchersOf returns a certificate's vouchers, newest first. It does not verify them.
func vouchersOf(c *x509.Certificate) []voucher {
	for _, e := range c.Extensions {
		if !e.Id.Equal(vouchersID) {
			continue
		}
		var list []voucher
		if rest, err := asn1.Unmarshal(e.Value, &list); err != nil || len(rest) > 0 || len(list) > maxVouchers {
			return nil
		}
		return list
	}
	return nil
}

// vouchesFor reports whether a certificate's newest voucher was made with this key.
func (by *pair) vouchesFor(c *x509.Certificate) bool {
	own, err := by.key.PublicKey.Bytes()
	list := vouchersOf(c)
	return err == nil && len(list) > 0 && bytes.Equal(list[0].Key, own)
}

// CheckKey returns ErrRevoked unless the certificate's key belongs to the named node, according to this node's view of
// the log. The caller must have verified the certificate itself.
func (id *Identity) CheckKey(node string, c *x509.Certificate) error {
	ring := id.Keyring()
	if ring == nil || len(ring.Keys) == 0 {
		return nil
	}
	pub, ok := c.PublicKey.(*ecdsa.PublicKey)
	if !ok {
		return ErrRevoked
	}
	digest, err := keyDigest(pub)
	if err != nil || ring.knows(node, digest) {
		return err
	}
	key, err := pub.Bytes()
	if err != nil {
		return ErrRevoked
	}
	for _, v := range vouchersOf(c) {
		by, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), v.Key)
		if err != nil || v.Node != node && v.Number <= int64(ring.At) || !ecdsa.VerifyASN1(by, vouched(id.ClusterUUID, node, v.Number, key), v.Signature) {
			return ErrRevoked
		}
		if digest, err = keyDigest(by); err == nil && ring.knows(v.Node, digest) {
			return nil
		}
		node, key = v.Node, v.Key
	}
	return ErrRevoked
}

// KeyDigest returns the digest of the key that this node shows, as the log lists it.
func (id *Identity) KeyDigest() string {
	digest, _ := keyDigest(id.shown().cert.PublicKey) // encoding a certificate's own key cannot fail
	return digest
}

// Keyring returns the keyring in use.
func (id *Identity) Keyring() *Keyring { return id.ring.Load() }

// FollowKeys adopts a keyring unless the current one is newer, because a log replayed after a start mentions keys that
// are now void. The same keys at a later entry also count as a change, because they void a node that was admitted and
// removed in between. store persists the keyring for the next start. It may be called from another goroutine, and is
// nil if nothing changed.
func (id *Identity) FollowKeys(k *Keyring) (store func() error) {
	for {
		now := id.ring.Load()
		if now != nil && (k.At < now.At || k.equal(now)) {
			return nil
		}
		if id.ring.CompareAndSwap(now, k) {
			return id.storeKeys
		}
	}
}

// storeKeys writes the newest keyring.
func (id *Identity) storeKeys() error {
	id.renew.Lock()
	defer id.renew.Unlock()
	if id.dir == "" {
		return nil
	}
	text, err := json.Marshal(id.ring.Load())
	if err == nil {
		err = durable.Write(filepath.Join(id.dir, fileKeys), append(text, '\n'), 0o600)
	}
	if err != nil {
		return fmt.Errorf("store the keys of the cluster's members: %w", err)
	}
	return nil
}

// loadKeys reads the stored keyring, if there is one.
func (id *Identity) loadKeys() error {
	path := filepath.Join(id.dir, fileKeys)
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	text, err := readPrivate(path)
	if err != nil {
		return err
	}
	k := &Keyring{}
	if err := json.Unmarshal(text, k); err == nil { // ignore a damaged file; the log supplies the keys again
		id.FollowKeys(k)
	}
	return nil
}
