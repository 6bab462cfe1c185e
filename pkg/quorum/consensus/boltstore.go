package consensus

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// boltStore keeps the log, the term and the vote in one bbolt file. It is used on AIX, where raft-boltdb does not
// build. It has the same layout as that library, and the tests compare the two on Linux.
//
// Every method that writes returns only once the transaction is on disk (bbolt flushes the file before it commits).
// Each call is atomic: a crash leaves all of its changes or none.
type boltStore struct{ db *bbolt.DB }

var (
	_ raft.LogStore    = (*boltStore)(nil)
	_ raft.StableStore = (*boltStore)(nil)

	logsBucket = []byte("logs") // index, eight bytes in big-endian order -> raft.Log in msgpack
	confBucket = []byte("conf") // term and vote

	errNoRecord = errors.New("not found") // raft recognises this error by its text
)

func newBoltStore(path string, options *bbolt.Options) (*boltStore, error) {
	db, err := bbolt.Open(path, 0o600, options)
	if err != nil {
		return nil, err
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(logsBucket)
		if err == nil {
			_, err = tx.CreateBucketIfNotExists(confBucket)
		}
		return err
	})
	if err != nil {
		_ = db.Close() // report the first error
		return nil, err
	}
	return &boltStore{db}, nil
}

func (s *boltStore) Close() error { return s.db.Close() }

// FirstIndex returns 0 for an empty log.
func (s *boltStore) FirstIndex() (uint64, error) { return s.end((*bbolt.Cursor).First) }

// LastIndex returns 0 for an empty log.
func (s *boltStore) LastIndex() (uint64, error) { return s.end((*bbolt.Cursor).Last) }

func (s *boltStore) end(seek func(*bbolt.Cursor) (k, v []byte)) (index uint64, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		if k, _ := seek(tx.Bucket(logsBucket).Cursor()); k != nil {
			index = binary.BigEndian.Uint64(k)
		}
		return nil
	})
	return index, err
}

func (s *boltStore) GetLog(index uint64, l *raft.Log) error {
	return s.db.View(func(tx *bbolt.Tx) error {
		v := tx.Bucket(logsBucket).Get(indexKey(index))
		if v == nil {
			return raft.ErrLogNotFound
		}
		return decodeLog(v, l)
	})
}

func (s *boltStore) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s *boltStore) StoreLogs(logs []*raft.Log) error {
	return s.db.Update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(logsBucket)
		for _, l := range logs {
			v, err := encodeLog(l)
			if err != nil {
				return err
			}
			if err := b.Put(indexKey(l.Index), v); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRange deletes the entries from first to last, inclusive.
func (s *boltStore) DeleteRange(first, last uint64) error {
	return s.db.Update(func(tx *bbolt.Tx) error {
		c := tx.Bucket(logsBucket).Cursor()
		for k, _ := c.Seek(indexKey(first)); k != nil && binary.BigEndian.Uint64(k) <= last; k, _ = c.Next() {
			if err := c.Delete(); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *boltStore) Set(key, value []byte) error {
	return s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(confBucket).Put(key, value) })
}

func (s *boltStore) Get(key []byte) (value []byte, err error) {
	err = s.db.View(func(tx *bbolt.Tx) error {
		v := tx.Bucket(confBucket).Get(key)
		if v == nil {
			return errNoRecord
		}
		value = append([]byte{}, v...) // the file's memory is valid only within the transaction
		return nil
	})
	return value, err
}

func (s *boltStore) SetUint64(key []byte, value uint64) error { return s.Set(key, indexKey(value)) }

func (s *boltStore) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, errors.New("the record does not have the length of a number")
	}
	return binary.BigEndian.Uint64(v), nil
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// encodeLog writes times in the old msgpack format, which the files of earlier versions use. decodeLog reads both
// formats.
func encodeLog(l *raft.Log) (b []byte, err error) {
	form := &codec.MsgpackHandle{}
	form.TimeNotBuiltin = true
	err = codec.NewEncoderBytes(&b, form).Encode(l)
	return b, err
}

// decodeLog copies the data that it reads, because b points into the mapped file.
func decodeLog(b []byte, l *raft.Log) error {
	return codec.NewDecoder(bytes.NewReader(b), &codec.MsgpackHandle{}).Decode(l)
}
