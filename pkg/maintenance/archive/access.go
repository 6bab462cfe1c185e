package archive

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/pkg/sftp"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// ErrOtherCluster means that a store is read-only because it belongs to another cluster.
var ErrOtherCluster = errors.New("the store belongs to another cluster")

// Writable returns an error for another cluster's store, because both clusters would count and delete each other's
// images.
func (s *Store) Writable() error {
	if s.record.Owner == s.user {
		return nil
	}
	return fmt.Errorf("%w (%s), so %s can only be read. If that cluster is gone for good, run: clmgr manage store NAME",
		ErrOtherCluster, s.record.Owner, s.at)
}

func (s *Store) inherited() bool { return s.record.Owner != s.user || len(s.record.Former) > 0 }

// Adopt takes over the store of a lost cluster. It marks the newest good image of each subject to be kept, so that the
// first images of freshly installed machines do not push it out.
func (s *Store) Adopt() error {
	if s.Writable() == nil {
		return nil
	}
	images, err := s.List("")
	if err != nil {
		return err
	}
	kept := map[catalog.Subject]bool{}
	for _, i := range slices.Backward(images) {
		if !i.State.Counts() || kept[i.Subject] {
			continue
		}
		kept[i.Subject] = !i.Sudden() // the previous image may be the last useful one
		if _, err := s.update(i.Ref(), func(i *catalog.Image) error { i.Keep = true; return nil }); err != nil {
			return err
		}
	}
	s.record.Former, s.record.Owner = append(s.record.Former, s.record.Owner), s.user
	return s.record.save(s.at)
}

func (r storeRecord) save(at place) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return at.write(storeFile, append(data, '\n'))
}

// Probe tries the operations of a backup in a store, or in a directory that will become one, and leaves nothing behind.
func Probe(ctx context.Context, where, owner string, ssh ...string) error {
	at, err := locate(ctx, where, false, ssh)
	if err != nil {
		return err
	}
	defer at.close()
	s, err := open(at, owner)
	fresh := errors.Is(err, catalog.ErrNoStore)
	if err != nil && !fresh || err == nil && s.Writable() != nil {
		return err
	}
	if r, ok := at.(*remote); ok && r.climb() {
		fresh = false // we will create the directory, with private access
	}
	dir := ".probe-" + rand.Text()
	defer at.removeAll(dir)
	if err = at.mkdir(dir); err == nil {
		err = at.write(dir+"/file", nil)
	}
	if err != nil {
		return fmt.Errorf("%s cannot be written: %w", where, err)
	}
	if why := exposure(at, ".", dir, 0o002); fresh && why != "" {
		return fmt.Errorf("%s, so others could delete or replace images. Give it to the user who writes them, and run chmod go-w on it", why)
	}
	// A directory above that belongs to another user or a group is common, as below /home, and only causes a warning.
	for name, info := range above(at) {
		if fresh && info.Mode()&0o002 != 0 && info.Mode()&fs.ModeSticky == 0 {
			return fmt.Errorf("%s has mode %o, so others could replace the store %s below it. Choose another directory, or run: chmod o-w %s",
				name, info.Mode().Perm(), where, name)
		}
	}
	return nil
}

// Exposed returns the reason why other users can change the store, or "" if they cannot. A store that was once accepted
// stays in use.
func (s *Store) Exposed() string {
	own, err := s.at.stat(storeFile)
	if why := exposure(s.at, ".", storeFile, 0o022); why != "" || err != nil {
		return why
	}
	for name, info := range above(s.at) {
		writable := fs.FileMode(0o022)
		if groupOf(info) == 0 {
			writable = 0o002
		}
		if why := openToOthers(name+", which is above it,", info, own, writable); why != "" {
			return why
		}
	}
	return ""
}

// above yields the directories that lead to a place, because whoever can change one of them can replace the place. An
// NFS export has none that a client could see.
func above(at place) iter.Seq2[string, fs.FileInfo] {
	var ways []string
	stat := os.Stat
	switch at := at.(type) {
	case directory:
		ways = []string{string(at)}
		if resolved, err := filepath.EvalSymlinks(string(at)); err == nil && resolved != string(at) {
			ways = append(ways, resolved)
		}
	case *remote:
		ways, stat = []string{at.dir}, at.Stat
	}
	return func(yield func(string, fs.FileInfo) bool) {
		for _, dir := range ways {
			for dir = path.Clean(dir); dir != path.Dir(dir); {
				dir = path.Dir(dir)
				if info, err := stat(dir); err == nil && !yield(dir, info) {
					return
				}
			}
		}
	}
}

// exposure checks a directory. The owner of the file ours shows which user we are there, because a server may map root
// to another user.
func exposure(at place, dir, ours string, writable fs.FileMode) string {
	info, err := at.stat(dir)
	own, failed := at.stat(ours)
	if err != nil || failed != nil {
		return ""
	}
	return openToOthers(at.String(), info, own, writable)
}

func openToOthers(at string, info, own fs.FileInfo, writable fs.FileMode) string {
	switch {
	case ownerOf(info) != 0 && ownerOf(info) != ownerOf(own):
		return fmt.Sprintf("%s belongs to user %d", at, ownerOf(info))
	case info.Mode()&writable != 0 && info.Mode()&fs.ModeSticky == 0:
		return fmt.Sprintf("%s has mode %o", at, info.Mode().Perm())
	}
	return ""
}

func ownerOf(info fs.FileInfo) uint32 {
	if s, ok := info.Sys().(*sftp.FileStat); ok {
		return s.UID
	}
	return info.Sys().(*syscall.Stat_t).Uid
}

func groupOf(info fs.FileInfo) uint32 {
	if s, ok := info.Sys().(*sftp.FileStat); ok {
		return s.GID
	}
	return info.Sys().(*syscall.Stat_t).Gid
}
