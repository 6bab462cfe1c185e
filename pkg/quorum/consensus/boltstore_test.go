package consensus

import (
	"bytes"
	"encoding/hex"
	"errors"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// storedEntries holds two entries as encoded by hashicorp/raft-boltdb v2.3.0, which earlier versions of the daemon
// used.
var storedEntries = map[string]raft.Log{
	"86aa417070656e6465644174af010000000ee0e92ca5000002a6ffffa444617461a464617461aa457874656e73696f6e73a101a5496e64657807a45465726d03a45479706500": {
		Index: 7, Term: 3, Type: raft.LogCommand, Data: []byte("data"), Extensions: []byte{1}, AppendedAt: time.Date(2026, 1, 2, 3, 4, 5, 678, time.UTC)},
	"86aa417070656e6465644174af01000000000000000000000000ffffa444617461c0aa457874656e73696f6e73c0a5496e64657808a45465726d03a45479706501": {
		Index: 8, Term: 3, Type: raft.LogNoop},
}

func TestEntryEncodingMatchesEarlierVersions(t *testing.T) {
	for stored, want := range storedEntries {
		b, err := hex.DecodeString(stored)
		must(t, err)
		var got raft.Log
		must(t, decodeLog(b, &got))
		clear(b) // the entry must not alias the buffer
		if !reflect.DeepEqual(got, want) {
			t.Errorf("read %+v, want %+v", got, want)
		}
		// An earlier version reads what this one wrote.
		back, err := encodeLog(&want)
		must(t, err)
		if hex.EncodeToString(back) != stored {
			t.Errorf("entry %d is written as %x", want.Index, back)
		}
	}
}

// Each store reads the other's files. AIX uses boltStore, and all other systems use raft-boltdb.
func TestBoltStore(t *testing.T) {
	own := func(path string, o *bbolt.Options) (logFile, error) { return newBoltStore(path, o) }
	t.Run("of AIX first", func(t *testing.T) { testBoltStore(t, own, openLogFile) })
	t.Run("of AIX second", func(t *testing.T) { testBoltStore(t, openLogFile, own) })
}

func testBoltStore(t *testing.T, first, second func(string, *bbolt.Options) (logFile, error)) {
	path := filepath.Join(t.TempDir(), boltName)
	s, err := first(path, &bbolt.Options{PageSize: 4096})
	must(t, err)
	ends := func(first, last uint64) {
		t.Helper()
		f, err1 := s.FirstIndex()
		l, err2 := s.LastIndex()
		if f != first || l != last || err1 != nil || err2 != nil {
			t.Errorf("the log goes from %d to %d (%v, %v), want %d to %d", f, l, err1, err2, first, last)
		}
	}
	ends(0, 0)
	var logs []*raft.Log
	for i := uint64(1); i <= 600; i++ { // several pages, and indexes of more than one byte
		logs = append(logs, &raft.Log{Index: i, Term: 2, Data: bytes.Repeat([]byte{byte(i)}, 100)})
	}
	must(t, s.StoreLogs(logs))
	must(t, s.DeleteRange(1, 299)) // as a snapshot does
	must(t, s.DeleteRange(501, 600))
	must(t, s.SetUint64([]byte(keyCurrentTerm), 2))
	must(t, s.Close())

	s, err = second(path, &bbolt.Options{PageSize: 4096})
	must(t, err)
	defer s.Close()
	ends(300, 500)
	for i := uint64(1); i <= 600; i++ {
		var l raft.Log
		err := s.GetLog(i, &l)
		if there := i >= 300 && i <= 500; there != (err == nil) || !there && !errors.Is(err, raft.ErrLogNotFound) || there && !reflect.DeepEqual(&l, logs[i-1]) {
			t.Fatalf("entry %d: %+v, %v", i, l, err)
		}
	}
	if term, err := s.GetUint64([]byte(keyCurrentTerm)); term != 2 || err != nil {
		t.Errorf("the term is %d, %v", term, err)
	}
	if _, err := s.Get([]byte("none")); err == nil || !isNotFound(err) {
		t.Errorf("a record that is not there: %v", err)
	}
}
