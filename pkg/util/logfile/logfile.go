// Package logfile provides log files of bounded size. A full file is renamed, the oldest is removed, and a line that
// cannot be written is dropped. A log that somebody else has renamed, emptied or removed goes on under its own name.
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
	info os.FileInfo // identifies f
	size int64
}

// Open opens or creates the log, and creates its directory if necessary. limit is the size in bytes, and keep is the
// number of old files to keep.
func Open(path string, limit int64, keep int) (*File, error) {
	l := &File{path: path, limit: limit, keep: keep}
	if err := l.open(); err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	return l, nil
}

func (l *File) open() error {
	if err := os.MkdirAll(filepath.Dir(l.path), 0o750); err != nil {
		return err
	}
	f, err := os.OpenFile(l.path, os.O_APPEND|os.O_CREATE|os.O_WRONLY|syscall.O_NOFOLLOW, 0o640)
	if err != nil {
		return err
	}
	fi, err := f.Stat()
	if err != nil {
		return errors.Join(err, f.Close())
	}
	l.f, l.info, l.size = f, fi, fi.Size()
	return nil
}

// Write appends one or more lines.
func (l *File) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f == nil {
		return len(b), nil
	}
	l.follow()
	if l.size+int64(len(b)) > l.limit && l.size > 0 {
		l.rotate()
	}
	n, err := l.f.Write(b)
	l.size += int64(n)
	return n, err
}

// follow opens the log again if its name no longer leads to the open file, as after logrotate. It keeps using the old
// file if a new one cannot be created.
func (l *File) follow() {
	if now, err := os.Lstat(l.path); err == nil && os.SameFile(now, l.info) {
		l.size = min(l.size, now.Size()) // it may have been emptied
		return
	}
	if old := l.f; l.open() == nil {
		_ = old.Close()
	}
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
