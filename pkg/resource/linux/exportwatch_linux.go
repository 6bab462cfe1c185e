package linux

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/syncs"
)

var _ executor.Alarm = (*Exports)(nil)

// Changes signals when exportfs writes its table. That happens when somebody exports or unexports, or when the NFS
// server restarts, which exports only the contents of /etc/exports. A client that finds its directory unexported is
// told that its files are gone for good, so this must not wait for the next probe.
func (x *Exports) Changes(ctx context.Context) (<-chan struct{}, error) {
	return fileChanges(ctx, exportTable)
}

// fileChanges signals when a file has been written or replaced (inotify(7)). Its directory must exist.
func fileChanges(ctx context.Context, path string) (<-chan struct{}, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("watch %s: %w", path, err)
	}
	f := os.NewFile(uintptr(fd), "inotify")
	if _, err := unix.InotifyAddWatch(fd, filepath.Dir(path), unix.IN_MOVED_TO|unix.IN_CLOSE_WRITE|unix.IN_DELETE|unix.IN_ONLYDIR); err != nil {
		return nil, errors.Join(fmt.Errorf("watch %s: %w", path, err), f.Close())
	}
	stop := context.AfterFunc(ctx, func() { _ = f.Close() }) // unblocks the read
	out := make(chan struct{}, 1)
	go func() {
		defer close(out)
		defer func() { _, _ = stop(), f.Close() }()
		name := append([]byte(filepath.Base(path)), 0)
		buf := make([]byte, 16<<10)
		for {
			n, err := f.Read(buf)
			if err != nil {
				return
			}
			if !about(buf[:n], name) {
				continue
			}
			syncs.Wake(out)
		}
	}()
	return out, nil
}

// about reports whether any of the events concerns the file; name is NUL-terminated. A queue overflow counts, because
// such an event may have been lost.
func about(events, name []byte) bool {
	for len(events) >= unix.SizeofInotifyEvent {
		length := binary.NativeEndian.Uint32(events[12:]) // of the name that follows
		end := min(unix.SizeofInotifyEvent+int(length), len(events))
		if text := events[unix.SizeofInotifyEvent:end]; len(text) == 0 || bytes.HasPrefix(text, name) {
			return true
		}
		events = events[end:]
	}
	return false
}
