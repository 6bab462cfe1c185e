package executor

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// maxStateFile bounds every file that this package reads back.
const maxStateFile = 1 << 20

// Tombstones are this node's promises: a group with a tombstone at a generation is never started here again at that
// generation or a lower one. They are written before a release is reported on any path, and survive crashes.
//
// They are safe for concurrent use.
type Tombstones struct {
	path    string
	writing sync.Mutex // held during disk writes; readers never take it

	mu       sync.Mutex
	gens     map[string]uint64 // as stored on disk
	revision uint64
}

type tombstoneFile struct {
	Format      int               `json:"format"`
	Generations map[string]uint64 `json:"generations"`
	CRC         uint32            `json:"crc"` // of the generations, as they are encoded
}

// OpenTombstones reads the file, or starts empty if it does not exist. A damaged file is an error, because unreadable
// promises must not be mistaken for promises that were never made.
func OpenTombstones(path string) (*Tombstones, error) {
	t := &Tombstones{path: path, gens: map[string]uint64{}}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, fmt.Errorf("create the directory for the list of groups that this node must not start: %w", err)
	}
	data, err := readFileBounded(path)
	if errors.Is(err, os.ErrNotExist) {
		return t, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the list of groups that this node must not start: %w", err)
	}
	var f tombstoneFile
	if err := json.Unmarshal(data, &f); err != nil {
		return nil, fmt.Errorf("the list of groups that this node must not start, %s, is damaged (%w): restore the file, or remove the node from the cluster and "+
			"join it again", path, err)
	}
	if f.Format != 1 {
		return nil, fmt.Errorf("the list of groups that this node must not start, %s, has format %d, but this program reads format 1", path, f.Format)
	}
	if body, _ := json.Marshal(f.Generations); crc32.ChecksumIEEE(body) != f.CRC {
		return nil, fmt.Errorf("the list of groups that this node must not start, %s, is damaged (checksum): restore the file, or remove the node from the "+
			"cluster and join it again", path)
	}
	maps.Copy(t.gens, f.Generations)
	return t, nil
}

// Write promises that the group will not be started here again at this generation or a lower one. If it returns nil,
// the promise is on disk. An existing tombstone already covers lower generations.
func (t *Tombstones) Write(group string, generation uint64) error {
	t.writing.Lock()
	defer t.writing.Unlock()
	next := t.Highest()
	if old, ok := next[group]; ok && old >= generation {
		return nil
	}
	next[group] = generation
	body, err := json.Marshal(next)
	if err != nil {
		return err
	}
	data, err := json.Marshal(tombstoneFile{Format: 1, Generations: next, CRC: crc32.ChecksumIEEE(body)})
	if err != nil {
		return err
	}
	if err := durable.Write(t.path, data, 0o600); err != nil {
		return fmt.Errorf("record that this node must not start group %s, generation %d: %w", group, generation, err)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.gens, t.revision = next, t.revision+1
	return nil
}

// Has reports whether a tombstone at this or a higher generation forbids starting the group here.
func (t *Tombstones) Has(group string, generation uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	gen, ok := t.gens[group]
	return ok && gen >= generation
}

// Highest returns, per group, the highest generation that was released here.
func (t *Tombstones) Highest() map[string]uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.gens)
}

// Revision returns a number that changes whenever the result of Highest does.
func (t *Tombstones) Revision() uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.revision
}

func readFileBounded(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxStateFile+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxStateFile {
		return nil, fmt.Errorf("%s is larger than %d bytes", path, maxStateFile)
	}
	return data, nil
}
