package consensus

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// Identity is a record, kept in a store's directory, of the store's owner and location, and of the boots that the log
// knows. Open refuses the store of another cluster, server or machine, because two servers with one id would vote twice.
//
// The rest is evidence that the store was restored from a copy (Restored, Matches). Safety does not rest on it, because
// a snapshot of the whole machine leaves none; see package era.
type Identity struct {
	Format    int    `json:"format"`
	ClusterID string `json:"cluster_id"`
	ServerID  string `json:"server_id"`
	Place     Place  `json:"place"`
	// Last is the newest boot known to be in the log. Proposed lists later boots that may be in the log. Both are kept
	// so that a crash between writing the log and writing this file does not cause a mismatch.
	Last     Boot   `json:"last"`
	Proposed []Boot `json:"proposed,omitempty"`

	path     string
	restored error

	writing sync.Mutex // held across I/O while changing the record
	mu      sync.Mutex // guards Last and Proposed; never held across I/O
}

// Place identifies the location of a directory.
type Place struct {
	MachineID  string `json:"machine_id"`
	Device     uint64 `json:"device"`
	FileSystem string `json:"file_system,omitempty"` // file system ID from statfs(2), if the system provides one
	// UUID comes from the superblock of a file system on a block device. Older versions neither write nor read it.
	UUID  string `json:"uuid,omitempty"`
	Inode uint64 `json:"inode"`
	Born  int64  `json:"born,omitempty"` // the directory's creation time in nanoseconds, if the system provides one

	overlay bool // the directory is on an overlay file system, which numbers its device and directories anew at each mount
}

// sameFileSystem compares the file systems of two places whose machine, inode and time of birth agree. One thing that agrees is enough:
//
//   - The device's number. It may change from boot to boot, when a disk is added or disks are found in another order.
//   - The id of statfs(2). ext4 makes it of its UUID, btrfs of its UUID and the subvolume. On xfs, f2fs and vfat it is the device's number
//     in another form (u64_to_fsid(huge_encode_dev(...)) in fs/xfs/xfs_super.c), and so says nothing when that has changed.
//   - The UUID, where the file system is alone on a block device. On btrfs it is no proof: an older snapshot of the directory has the same.
//   - The time of birth, for a record of a version that did not write the UUID, where the id says nothing. No call sets it: what was copied
//     file by file, to another file system or from a backup, was born later, and the caller has refused it.
//
// A copy block by block agrees in all of it, whatever is compared: only the boots in the log tell it from the original (Matches).
func (p *Place) sameFileSystem(now *Place) bool {
	switch {
	case p.Device == now.Device, p.FileSystem != "" && p.FileSystem == now.FileSystem:
		return true
	case p.UUID != "" && now.UUID != "":
		return p.UUID == now.UUID
	}
	return (p.idIsDevice() || now.idIsDevice()) && p.Born != 0 && p.Born == now.Born
}

// idIsDevice reports whether the file system ID is just the device number in another form.
func (p *Place) idIsDevice() bool { return p.FileSystem != "" && p.FileSystem == fsID(p.Device) }

// fsID formats a number as statfs(2) returns it, with the lower half first.
func fsID(n uint64) string { return fmt.Sprintf("%08x%08x", uint32(n), uint32(n>>32)) }

// A Boot identifies one start of a server by an increasing number and a random value.
type Boot struct {
	Number uint64 `json:"number"`
	Random string `json:"random"`
}

var (
	// ErrNoIdentity means that the directory has no identity record.
	ErrNoIdentity = errors.New("the directory has no identity record")
	// ErrAmnesia means that the store is not the one that recorded this server's promises.
	ErrAmnesia = errors.New("this is a copy or an older state of the server's store")
	errMoved   = fmt.Errorf("%w", ErrAmnesia) // on the same machine
)

const (
	identityName   = "identity.json"
	identityFormat = 1
	maxIdentity    = 64 << 10
	maxProposed    = 64
)

// createIdentity writes the identity record of a new store.
func createIdentity(dir, clusterID, serverID, machineID string) (*Identity, error) {
	path := filepath.Join(dir, identityName)
	place, err := placeOf(dir, machineID)
	if err != nil {
		return nil, err
	}
	id := &Identity{Format: identityFormat, ClusterID: clusterID, ServerID: serverID, Place: place, path: path}
	return id, id.save()
}

// LoadIdentity reads the record. It returns ErrNoIdentity if there is none.
func LoadIdentity(dir string) (*Identity, error) {
	path := filepath.Join(dir, identityName)
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("read the identity record %s: %w", path, ErrNoIdentity)
	}
	if err != nil {
		return nil, fmt.Errorf("read the identity record: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxIdentity+1))
	if err != nil {
		return nil, fmt.Errorf("read the identity record: %w", err)
	}
	id := &Identity{path: path}
	if len(b) > maxIdentity {
		return nil, fmt.Errorf("read the identity record %s: it is larger than %d bytes; %w", path, maxIdentity, ErrUntrusted)
	}
	if err := json.Unmarshal(b, id); err != nil {
		return nil, fmt.Errorf("read the identity record %s: %w; %w", path, err, ErrUntrusted)
	}
	if id.Format != identityFormat || id.ServerID == "" || id.ClusterID == "" {
		return nil, fmt.Errorf("read the identity record %s: it has format %d instead of %d, or names are missing; %w",
			path, id.Format, identityFormat, ErrUntrusted)
	}
	return id, nil
}

// check compares the record with the given names and the directory's current location, and returns ErrAmnesia if they
// differ. The current location is saved with the next boot, so that later changes are compared with the newest one.
func (id *Identity) check(clusterID, serverID, machineID string) error {
	now, err := placeOf(filepath.Dir(id.path), machineID)
	if err != nil {
		return err
	}
	was := id.Place
	bad := func(what string, was, now any) error {
		return fmt.Errorf("check the identity record %s: %s was %v and is now %v: %w; %w", id.path, what, was, now, ErrAmnesia, ErrUntrusted)
	}
	moved := func(what string, was, is any) error {
		id.Place = now
		return fmt.Errorf("%s was %v and is now %v: %w", what, was, is, errMoved)
	}
	switch {
	case id.ClusterID != clusterID:
		return bad("the cluster", id.ClusterID, clusterID)
	case id.ServerID != serverID:
		return bad("the server", id.ServerID, serverID)
	case was.MachineID != now.MachineID:
		return bad("the machine id", was.MachineID, now.MachineID)
	case now.overlay && now.Born != 0 && was.Born == now.Born: // a copy was born later
	case was.Inode != now.Inode:
		return moved("the directory's inode", was.Inode, now.Inode)
	case was.Born != 0 && now.Born != 0 && was.Born != now.Born:
		return moved("the directory's creation time", was.Born, now.Born)
	case !was.sameFileSystem(&now):
		return moved("the file system", was.fileSystem(), now.fileSystem())
	}
	now.UUID, now.Born = cmp.Or(now.UUID, was.UUID), cmp.Or(now.Born, was.Born)
	id.Place = now
	return nil
}

// Restored returns why the store looked like a copy when it was opened, or nil.
func (id *Identity) Restored() error { return id.restored }

// wasReplaced returns an error if the file was put back in place, as cp -a does: that keeps the time of its last write,
// but not of its last change. A new owner or mode looks the same.
func wasReplaced(path string) error {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Ctim.Sec-st.Mtim.Sec <= 1 {
		return nil
	}
	return fmt.Errorf("%s was changed after its last write: %w", path, ErrAmnesia)
}

func (p *Place) fileSystem() string { return fmt.Sprintf("%d/%s/%s", p.Device, p.FileSystem, p.UUID) }

// Matches compares the record with the newest boot that another server's log holds for this server. It returns nil if
// this is the server's newest store, or if the other server lags behind. The zero Boot (the other knows none) matches a
// store whose boots are not in the log yet.
func (id *Identity) Matches(logged Boot) error {
	id.mu.Lock()
	known := append([]Boot{id.Last}, id.Proposed...)
	id.mu.Unlock()
	newest := known[len(known)-1].Number
	switch {
	case slices.Contains(known, logged), logged.Number < known[0].Number:
		return nil
	case logged.Number > newest:
		return fmt.Errorf("check the boots of server %s: the log has boot %d, but this store has only boot %d: %w",
			id.ServerID, logged.Number, newest, ErrAmnesia)
	default:
		return fmt.Errorf("check the boots of server %s: this store does not have the log's boot %d: %w",
			id.ServerID, logged.Number, ErrAmnesia)
	}
}

// Propose generates the boot for this start and persists it before it can enter the log.
func (id *Identity) Propose() (Boot, error) {
	id.writing.Lock()
	defer id.writing.Unlock()
	last := id.Last.Number
	if n := len(id.Proposed); n > 0 {
		last = id.Proposed[n-1].Number
	}
	proposed := id.Proposed
	if len(proposed) >= maxProposed {
		// That many starts have passed without a majority. Drop the oldest, which is the least likely to be the log's
		// newest.
		proposed = proposed[1:]
	}
	var random [16]byte
	rand.Read(random[:])
	b := Boot{Number: last + 1, Random: hex.EncodeToString(random[:])}
	id.set(id.Last, append(slices.Clone(proposed), b))
	return b, id.save()
}

// set updates the boots that Matches compares. The caller must hold the writing lock.
func (id *Identity) set(last Boot, proposed []Boot) {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.Last, id.Proposed = last, proposed
}

// Accept records that the boot was seen committed. Propose, Accept and Matches are safe for concurrent use.
func (id *Identity) Accept(b Boot) error {
	id.writing.Lock()
	defer id.writing.Unlock()
	if b.Number <= id.Last.Number {
		return nil
	}
	id.set(b, slices.DeleteFunc(slices.Clone(id.Proposed), func(p Boot) bool { return p.Number <= b.Number }))
	return id.save()
}

// save replaces the file durably.
func (id *Identity) save() error {
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("write the identity record: %w", err)
	}
	if err := durable.Write(id.path, append(b, '\n'), 0o600); err != nil {
		return fmt.Errorf("write the identity record: %w", err)
	}
	return nil
}
