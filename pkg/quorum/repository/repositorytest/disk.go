// Package repositorytest provides an in-memory disk and an identity for testing the repository volume and its users.
//
// It does not model real disks: block writes are atomic here, and there is no cache that could lie.
package repositorytest

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
)

// A Disk is memory that several processes see as one disk. It is safe for concurrent use.
type Disk struct {
	mu   sync.Mutex
	data []byte
}

// NewDisk creates a disk of zeros.
func NewDisk(size int64) *Disk { return &Disk{data: make([]byte, size)} }

// Size is in bytes.
func (d *Disk) Size() int64 { return int64(len(d.data)) }

// Bytes returns a copy of n bytes at off.
func (d *Disk) Bytes(off, n int64) []byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	return append([]byte(nil), d.data[off:off+n]...)
}

// Set changes bytes directly, without the disk's users noticing.
func (d *Disk) Set(off int64, b []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	copy(d.data[off:], b)
}

// A Handle is one process's access to a disk. It implements repository.Device.
type Handle struct {
	disk *Disk
	// Before, if set, is called before every access. If it returns an error the access fails, and if it blocks the
	// access hangs.
	Before func(write bool, off int64, n int) error
}

// Open returns a new handle.
func (d *Disk) Open() *Handle { return &Handle{disk: d} }

func (h *Handle) reach(write bool, off int64, n int) error {
	if off < 0 || off+int64(n) > h.disk.Size() {
		return fmt.Errorf("%w: %d bytes at %d, and the disk has %d", io.ErrUnexpectedEOF, n, off, h.disk.Size())
	}
	if h.Before != nil {
		return h.Before(write, off, n)
	}
	return nil
}

// ReadAt reads.
func (h *Handle) ReadAt(p []byte, off int64) (int, error) {
	if err := h.reach(false, off, len(p)); err != nil {
		return 0, err
	}
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	return copy(p, h.disk.data[off:]), nil
}

// WriteAt writes.
func (h *Handle) WriteAt(p []byte, off int64) (int, error) {
	if err := h.reach(true, off, len(p)); err != nil {
		return 0, err
	}
	h.disk.mu.Lock()
	defer h.disk.mu.Unlock()
	return copy(h.disk.data[off:], p), nil
}

// Close does nothing.
func (h *Handle) Close() error { return nil }

// Authority is a node identity for tests, and has no secrets. Its value is the node's name.
type Authority string

func mac(key string, m []byte) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write(m)
	return h.Sum(nil)
}

// MemberCert returns a fake member certificate that names the node.
func (a Authority) MemberCert() []byte { return []byte("card of " + string(a)) }

// Sign signs as the node.
func (a Authority) Sign(m []byte) ([]byte, error) { return mac("sign"+string(a), m), nil }

// Verify checks a signature that Sign made.
func (Authority) Verify(node string, memberCert, m, signature []byte) error {
	if string(memberCert) != "card of "+node || !hmac.Equal(signature, mac("sign"+node, m)) {
		return errors.New("the signature is not the node's")
	}
	return nil
}

// Seal marks the secret as belonging to the owner of card. It does not encrypt.
func (Authority) Seal(memberCert, secret []byte) ([]byte, error) {
	return append(mac("seal"+string(memberCert), secret), secret...), nil
}

// Open returns the secret that was sealed for the node.
func (a Authority) Open(sealed []byte) ([]byte, error) {
	if len(sealed) < sha256.Size || !hmac.Equal(sealed[:sha256.Size], mac("seal"+string(a.MemberCert()), sealed[sha256.Size:])) {
		return nil, fmt.Errorf("it is not sealed for %s", string(a))
	}
	return sealed[sha256.Size:], nil
}
