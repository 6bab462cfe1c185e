// Package logfile provides log files of bounded size. A full file is renamed, the oldest is removed, and a line that
// cannot be written is dropped.
package logfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// A File is a log of bounded size. When it is full it is renamed to NAME.1, NAME.1 to NAME.2, and so on. It is safe for
// concurrent writes. A failed write never stops the daemon; the line is just lost.
type File struct {
	path  string
	limit int64
	keep  int

	mu   sync.Mutex
	f    *os.File
	size int64
}

// Open opens or creates the log, and creates its directory if necessary. limit is the size in bytes, and keep is the
// number of old files to keep.
func Open(path string, limit int64, keep int) (*File, error) {
	l := &File{path: path, limit: limit, keep: keep}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return nil, fmt.Errorf("create the log's directory: %w", err)
	}
	if err := l.open(); err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	return l, nil
}

func (l *File) open() error {
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	fi, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.f, l.size = f, fi.Size()
	return nil
}

// Write appends one or more lines.
func (l *File) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f == nil {
		return len(b), nil
	}
	if l.size+int64(len(b)) > l.limit && l.size > 0 {
		l.rotate()
	}
	n, err := l.f.Write(b)
	l.size += int64(n)
	return n, err
}

// rotate keeps using the old file if the new one cannot be created.
func (l *File) rotate() {
	for i := l.keep - 1; i >= 1; i-- {
		_ = os.Rename(fmt.Sprintf("%s.%d", l.path, i), fmt.Sprintf("%s.%d", l.path, i+1))
	}
	old := l.f
	if err := os.Rename(l.path, l.path+".1"); err != nil {
		l.size = 0 // try again after another limit
		return
	}
	if err := l.open(); err != nil {
		l.f, l.size = old, 0
		return
	}
	_ = old.Close()
}

// Sync flushes the log to disk.
func (l *File) Sync() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f == nil {
		return nil
	}
	return l.f.Sync()
}

// Close closes the log.
func (l *File) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f == nil {
		return nil
	}
	err := l.f.Close()
	l.f = nil
	return err
}
