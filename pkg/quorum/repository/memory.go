package repository

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// ErrLocked means that another local process writes this node's blocks, or that a killed one has not exited yet because
// it is waiting for the disk.
var ErrLocked error = problem.VolumeLocked

// ErrFailed means that the volume shows an older state than this node has seen: it was restored from a copy, was
// swapped, or loses writes. It cannot be trusted until it is formatted anew (renew.go).
var ErrFailed = errors.New("the repository volume shows an older state than this node has seen on it")

// A highWater holds the highest values seen from one writer.
type highWater struct {
	Beat   uint64 `json:"beat"`   // sequence of its heartbeat
	Mail   uint64 `json:"mail"`   // highest sequence of its mail to this node
	Ballot uint64 `json:"ballot"` // sequence of its ballot block
	Mbal   uint64 `json:"mbal"`
	Pub    uint64 `json:"pub"`
	Host   uint64 `json:"host"` // sequence of its host heartbeat
	// Term and Tail come from the node's host heartbeat. Term is the term of the replicated log, and Tail is the number
	// of blocks of acknowledged records under the ballot TailOf.
	Term   uint64 `json:"term"`
	TailOf uint64 `json:"tail_of"`
	Tail   uint32 `json:"tail"`
}

// A volumeRecord holds the facts about a volume that a node stores on its own disk.
type volumeRecord struct {
	Format     int               `json:"format"`
	Volume     string            `json:"volume"`
	Generation uint64            `json:"generation"` // of the header
	Clean      bool              `json:"clean"`      // the last process ended with no access outstanding
	Writers    map[int]highWater `json:"writers"`    // by the index of the slot
}

// A memory holds the high-water marks and the lock that excludes a second writer on this node. It is safe for
// concurrent use.
type memory struct {
	lock *os.File
	path string

	mu      sync.Mutex
	m       volumeRecord
	changed bool
	urgent  bool // more than heartbeats has changed
	saved   time.Time
	saving  bool
	saveErr error // of the last save in the background

	writing sync.Mutex // one writer of the file at a time
}

const maxMemory = 64 << 10

// takeLock takes the role's lock for the volume, until the file is closed.
func takeLock(dir, role string, volume UUID) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("make the directory for this node's record of the volume: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(dir, "volume-"+role+"-"+volume.String()+".lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open the lock of the volume: %w", err)
	}
	if err := machineLock(lock); err != nil {
		lock.Close()
		return nil, fmt.Errorf("take the lock of the volume: %w", err)
	}
	return lock, nil
}

// openMemory takes the role's lock for the volume and loads its saved high-water marks. Each volume has its own files,
// because a node uses two volumes during a replacement, and a reformatted volume starts afresh.
func openMemory(dir, role string, volume UUID) (*memory, error) {
	lock, err := takeLock(dir, role, volume)
	if err != nil {
		return nil, err
	}
	y := &memory{lock: lock, path: filepath.Join(dir, "volume-"+role+"-"+volume.String()+".json")}
	if err := y.load(volume); err != nil {
		lock.Close()
		return nil, err
	}
	return y, nil
}

func (y *memory) load(volume UUID) error {
	fresh := volumeRecord{Format: 1, Volume: volume.String(), Clean: true, Writers: map[int]highWater{}}
	f, err := os.Open(y.path)
	if errors.Is(err, os.ErrNotExist) {
		y.m = fresh
		return nil
	}
	if err != nil {
		return fmt.Errorf("read this node's record of the volume: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxMemory))
	if err != nil {
		return fmt.Errorf("read this node's record of the volume: %w", err)
	}
	var m volumeRecord
	if err := readJSON(text, &m); err == nil && m.Format > 1 {
		return fmt.Errorf("read this node's record of the volume in %s: %w; install that version again", y.path, ErrNewer)
	} else if err != nil || m.Format != 1 || m.Writers == nil {
		return fmt.Errorf("this node's record of the volume in %s is damaged (%v): this node no longer knows what it saw on the volume. If the "+
			"volume was not restored from a copy, remove the file", y.path, err)
	}
	if m.Volume != fresh.Volume {
		fresh.Clean = m.Clean
		m = fresh
	}
	y.m = m
	return nil
}

// now returns all high-water marks. Taken before a read, they are the floor for that read; others may see newer values
// meanwhile.
func (y *memory) now(nodes int) []highWater {
	out := make([]highWater, nodes)
	if y == nil {
		return out
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	for i := range out {
		out[i] = y.m.Writers[i]
	}
	return out
}

// see records the values seen from a writer, and fails if they are below floor, the marks from before the read. Zero
// values are not compared. It does not write to disk; save does.
func (y *memory) see(writer int, seen, floor highWater) error {
	if y == nil {
		return nil
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	old := y.m.Writers[writer]
	next := old
	var err error
	grow := func(what string, remembered *uint64, v, least uint64) {
		if v != 0 && v < least && err == nil {
			err = fmt.Errorf("%w (%s of node %d is %d, but was %d)", ErrFailed, what, writer, v, least)
		}
		*remembered = max(*remembered, v)
	}
	grow("the heartbeat's sequence", &next.Beat, seen.Beat, floor.Beat)
	grow("the mail's sequence", &next.Mail, seen.Mail, floor.Mail)
	grow("the ballot's sequence", &next.Ballot, seen.Ballot, floor.Ballot)
	grow("the ballot", &next.Mbal, seen.Mbal, floor.Mbal)
	grow("the published ballot", &next.Pub, seen.Pub, floor.Pub)
	grow("the host heartbeat's sequence", &next.Host, seen.Host, floor.Host)
	if next != old {
		y.m.Writers[writer] = next
		old.Beat, old.Host = next.Beat, next.Host
		y.changed, y.urgent = true, y.urgent || next != old
	}
	return err
}

func (y *memory) of(writer int) highWater {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.m.Writers[writer]
}

// seeGeneration records the header's generation, and fails if it is lower than one seen before.
func (y *memory) seeGeneration(g uint64) error {
	y.mu.Lock()
	defer y.mu.Unlock()
	if g < y.m.Generation {
		return fmt.Errorf("%w (the header's generation is %d, but was %d)", ErrFailed, g, y.m.Generation)
	}
	if g > y.m.Generation {
		y.m.Generation, y.changed, y.urgent = g, true, true
	}
	return nil
}

// wasClean reports whether the previous process exited cleanly, and marks this one as unclean for now.
func (y *memory) wasClean() (bool, error) {
	y.mu.Lock()
	clean := y.m.Clean
	y.m.Clean, y.changed = false, true
	y.mu.Unlock()
	return clean, y.save()
}

// noteTail remembers what a host heartbeat reports about the records.
func (y *memory) noteTail(index int, h hostBeat) {
	y.mu.Lock()
	defer y.mu.Unlock()
	old := y.m.Writers[index]
	next := old
	next.Term = max(next.Term, h.term)
	switch {
	case h.ballot > next.TailOf:
		next.TailOf, next.Tail = h.ballot, h.tail
	case h.ballot == next.TailOf:
		next.Tail = max(next.Tail, h.tail)
	}
	if next != old {
		y.m.Writers[index] = next
		y.changed, y.urgent = true, true
	}
}

// tailOf returns how many blocks of the ballot's records were seen acknowledged.
func (y *memory) tailOf(ballot uint64) uint32 {
	y.mu.Lock()
	defer y.mu.Unlock()
	var tail uint32
	for _, m := range y.m.Writers {
		if m.TailOf == ballot {
			tail = max(tail, m.Tail)
		}
	}
	return tail
}

// saveEvery is the maximum age on the local disk of marks that are not saved explicitly. A heartbeat's sequence grows
// all the time, and promises nothing: a copy of the volume that lacks only heartbeats has every ballot, term, record
// and mail. So such a change alone waits for beatsSavedEvery.
const saveEvery, beatsSavedEvery = time.Second, 5 * time.Minute

// saveSoon saves in another goroutine, at most once per saveEvery, so that a hung local disk delays nobody.
func (y *memory) saveSoon() {
	y.mu.Lock()
	defer y.mu.Unlock()
	if !y.changed || y.saving || time.Since(y.saved) < saveEvery || !y.urgent && time.Since(y.saved) < beatsSavedEvery {
		return
	}
	y.saving, y.saved = true, time.Now()
	go func() {
		err := y.save() // tried again the next time
		y.mu.Lock()
		defer y.mu.Unlock()
		y.saving, y.saveErr = false, err
	}()
}

// save writes the marks durably, if they have changed.
func (y *memory) save() error {
	y.writing.Lock()
	defer y.writing.Unlock()
	y.mu.Lock()
	changed := y.changed
	text, err := json.Marshal(y.m)
	y.changed, y.urgent = false, false
	y.mu.Unlock()
	if !changed {
		return nil
	}
	if err == nil {
		err = durable.Write(y.path, append(text, '\n'), 0o600)
	}
	if err != nil {
		y.mu.Lock()
		y.changed, y.urgent = true, true
		y.mu.Unlock()
		return fmt.Errorf("write this node's record of the volume: %w", err)
	}
	return nil
}

// close releases the lock. clean means that this process has no outstanding access.
func (y *memory) close(clean bool) error {
	y.mu.Lock()
	y.m.Clean, y.changed = clean, true
	y.mu.Unlock()
	err := y.save()
	y.lock.Close()
	return err
}
