package repository

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
	"unsafe"

	"github.com/holdfast-ha/holdfast/pkg/platform/host"
	"github.com/holdfast-ha/holdfast/pkg/platform/ondisk"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// A Device is the disk under a volume. Reads and writes cover whole blocks at multiples of BlockSize, using buffers
// aligned to BlockSize. WriteAt returns nil only when the data is durable and visible to every other reader of the
// device. A call may hang, which Volume tolerates. A Device must be safe for concurrent use.
type Device interface {
	ReadAt(p []byte, off int64) (int, error)
	WriteAt(p []byte, off int64) (int, error)
	Close() error
}

// ErrHung means that the disk did not answer within the timeout for one access. The outcome of a write is unknown; it
// may still land at any later time.
var ErrHung = errors.New("the disk does not answer")

// alignedBlocks returns n blocks of zeros that direct I/O accepts.
func alignedBlocks(n int) []byte {
	b := make([]byte, (n+1)*BlockSize)
	if skip := int(uintptr(unsafe.Pointer(&b[0])) % BlockSize); skip != 0 {
		b = b[BlockSize-skip:]
	}
	return b[: n*BlockSize : n*BlockSize]
}

// A lane performs the accesses of one kind, one at a time, each in its own goroutine. A disk that never answers
// therefore blocks no caller, and at most one access of each kind is outstanding.
type lane struct {
	name string
	turn chan struct{} // holds one token while the lane is free; a channel, so that waiting can time out
	// pending is closed when the hung access finishes. It is nil if no access is hung. Only the holder of the turn may
	// use it.
	pending chan struct{}
}

func newLane(name string) *lane {
	l := &lane{name: name, turn: make(chan struct{}, 1)}
	l.turn <- struct{}{}
	return l
}

// do runs one access within the timeout, which includes waiting for earlier accesses, but no pause of this process.
// If it returns ErrHung, the access may still be running and using its buffers.
func (l *lane) do(limit time.Duration, access func() error) error {
	late := make(chan struct{})
	defer sleep.AfterAwake(limit, func() { close(late) })()
	select {
	case <-l.turn:
	case <-late:
		return fmt.Errorf("%s: %w (earlier accesses took all the time)", l.name, ErrHung)
	}
	defer func() { l.turn <- struct{}{} }()
	if l.pending != nil {
		select {
		case <-l.pending:
			l.pending = nil
		case <-late:
			return fmt.Errorf("%s: %w (an earlier access has not ended yet)", l.name, ErrHung)
		}
	}
	var err error
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = access()
	}()
	select {
	case <-ended:
	case <-late:
		l.pending = ended
		return fmt.Errorf("%s: %w within %v", l.name, ErrHung, limit)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", l.name, err)
	}
	return nil
}

// busy reports whether an access hangs.
func (l *lane) busy() bool {
	select {
	case <-l.turn:
	default:
		return true
	}
	defer func() { l.turn <- struct{}{} }()
	if l.pending == nil {
		return false
	}
	select {
	case <-l.pending:
		l.pending = nil
		return false
	default:
		return true
	}
}

// drain waits until no access hangs.
func (l *lane) drain() {
	<-l.turn
	pending := l.pending
	l.turn <- struct{}{}
	if pending != nil {
		<-pending
	}
}

// readBlocks and writeBlocks transfer all blocks or fail.
func readBlocks(d Device, p []byte, block int64) error {
	n, err := d.ReadAt(p, block*BlockSize)
	if err != nil && !(errors.Is(err, io.EOF) && n == len(p)) {
		return fmt.Errorf("read %d blocks at block %d: %w", len(p)/BlockSize, block, err)
	}
	if n != len(p) {
		return fmt.Errorf("read %d blocks at block %d: got only %d bytes", len(p)/BlockSize, block, n)
	}
	return nil
}

func writeBlocks(d Device, p []byte, block int64) error {
	n, err := d.WriteAt(p, block*BlockSize)
	if err != nil {
		return fmt.Errorf("write %d blocks at block %d: %w", len(p)/BlockSize, block, err)
	}
	if n != len(p) {
		return fmt.Errorf("write %d blocks at block %d: wrote only %d bytes", len(p)/BlockSize, block, n)
	}
	return nil
}

// OpenDevice opens a file or block device for direct, durable access. If writable is false, the device is read-only.
// OpenDevice never creates anything, follows symbolic links only from device to device, and refuses anything but a file
// or a block device. lab is for tests only: it allows a file on a file system without direct I/O (tmpfs). For AIX
// disks, see device_hdisk.go.
func OpenDevice(path string, writable, lab bool) (Device, int64, error) {
	if isHdisk(path) {
		d, size, err := openHdisk(path, writable)
		if err != nil {
			return nil, 0, fmt.Errorf("open the repository volume %s: %w", path, err)
		}
		return d, size, nil
	}
	target, err := behindLinks(path)
	if err != nil {
		return nil, 0, fmt.Errorf("open the repository volume %s: %w", path, err)
	}
	f, err := openDirect(target, writable, lab)
	if err != nil {
		return nil, 0, fmt.Errorf("open the repository volume %s: %w", path, err)
	}
	size, err := deviceSize(f)
	if err != nil {
		f.Close()
		return nil, 0, fmt.Errorf("open the repository volume %s: %w", path, err)
	}
	if writable {
		keepPrivate(f, onNetwork(f))
	}
	return ondisk.DirectFile{File: f}, size, nil
}

// keepPrivate removes other users' access to a volume's file, which was probably created with the usual umask. Files of
// the first release must still open, so only Format objects if the mode cannot be changed. On a network file system the
// mode is kept, because the server may map root of some nodes to another user, and those nodes would lose the volume.
func keepPrivate(f *os.File, onNetwork bool) {
	if info, err := f.Stat(); err == nil && othersMayUse(info) && !onNetwork {
		_ = f.Chmod(0o600)
	}
}

func othersMayUse(info os.FileInfo) bool {
	return info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0
}

// publicFile returns a warning if other users can access the volume's file, and "" otherwise.
func publicFile(d Device, path string) string {
	f, ok := d.(ondisk.DirectFile)
	if !ok {
		return ""
	}
	info, err := f.Stat()
	if err != nil || !othersMayUse(info) {
		return ""
	}
	return fmt.Sprintf("other users may use the repository volume %s, because its mode is %04o. Holdfast does not change the mode on a network file "+
		"system, because some nodes may need it. If the server lets root of every node act as root, run chmod 600 %s", path, info.Mode().Perm(), path)
}

// refusePublic refuses a file that is still accessible to other users after OpenDevice has tried to restrict it.
func refusePublic(d Device, path string) error {
	f, ok := d.(ondisk.DirectFile)
	if !ok || onNetwork(f.File) {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("look at the repository volume %s: %w", path, err)
	}
	if othersMayUse(info) {
		return fmt.Errorf("other users may use the repository volume %s, because its mode is %04o and cannot be changed from here: run chmod 600 %s where the "+
			"file system allows it", path, info.Mode().Perm(), path)
	}
	return nil
}

// deviceSize returns the usable size in bytes.
func deviceSize(f *os.File) (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	switch mode := info.Mode(); {
	case mode.IsRegular():
		return info.Size(), nil
	case host.OnAIX():
		return 0, errOtherDevice
	case mode&os.ModeDevice != 0 && mode&os.ModeCharDevice == 0:
		size, err := f.Seek(0, io.SeekEnd)
		if err != nil {
			return 0, fmt.Errorf("find its size: %w", err)
		}
		return size, nil
	default:
		return 0, errors.New("it is neither a file nor a block device")
	}
}
