package consensus

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/holdfast-ha/holdfast/pkg/quorum/consensus/boltcheck"
)

// A file that passes our check passes bbolt's too, and has both buckets. Otherwise bbolt would crash the process while
// it opens the file, or would start an empty log.
func TestCheckRefusesAllThatBoltRefuses(t *testing.T) {
	const pageSize, freelistPage = 1024, 0x10
	path := filepath.Join(t.TempDir(), boltName)
	s, err := newBoltStore(path, &bbolt.Options{PageSize: pageSize})
	must(t, err)
	var used int
	must(t, s.db.Update(func(tx *bbolt.Tx) error {
		for i := range uint64(12) {
			must(t, tx.Bucket(logsBucket).Put(indexKey(2*i+1), bytes.Repeat([]byte{0xff}, 150)))
		}
		return nil
	}))
	must(t, s.db.View(func(tx *bbolt.Tx) error { used = int(tx.Size()); return nil }))
	must(t, s.Close())
	file, err := os.ReadFile(path)
	must(t, err)
	// The daemon's files have no list of free pages, so bbolt checks them against an empty one.
	for at := 2 * pageSize; at < used; at += pageSize {
		if binary.NativeEndian.Uint16(file[at+8:]) == freelistPage {
			binary.NativeEndian.PutUint16(file[at+10:], 0)
		}
	}
	must(t, os.WriteFile(path, file, 0o600))

	refused := 0
	for at := 2 * pageSize; at < used; at++ {
		// Values, padding and that list are no part of the structure.
		free := binary.NativeEndian.Uint16(file[at/pageSize*pageSize+8:]) == freelistPage
		if free || file[at] == 0xff || bytes.Equal(file[at-32:at+1], make([]byte, 33)) {
			continue
		}
		for _, bit := range []byte{1, 8} {
			file[at] ^= bit
			flip(t, path, int64(at), bit)
			if _, err := boltcheck.Read(bytes.NewReader(file), int64(len(file))); err != nil {
				refused++
			} else if fault := boltsFinding(t, path); fault != "" {
				t.Errorf("bit %#x of byte %d flipped: accepted, but %s", bit, at, fault)
			}
			file[at] ^= bit
			flip(t, path, int64(at), bit)
		}
	}
	if refused == 0 {
		t.Error("no damage was refused")
	}
}

// boltsFinding runs bbolt's check of the tree. The file has a list of free pages, so opening it does not run that check.
func boltsFinding(t *testing.T, path string) (fault string) {
	t.Helper()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	must(t, err)
	defer db.Close()
	must(t, db.View(func(tx *bbolt.Tx) error {
		logs := tx.Bucket(logsBucket)
		if logs == nil || tx.Bucket(confBucket) == nil {
			fault = "a bucket is missing"
			return nil
		}
		for err := range tx.Check(bbolt.WithPageId(uint64(logs.Root()))) {
			fault = err.Error()
		}
		return nil
	}))
	return fault
}
