package pgserver

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// rights are the numbers by which the kernel decides what a user may open.
type rights struct {
	user, group int
	groups      []int
}

// nobody may read only what everybody may.
var nobody = rights{user: 65534, group: 65534}

var errNoThreadUser = errors.New("a thread cannot act as another user here")

func rightsOf(u users.Account) rights {
	groups, _ := users.System.Groups(context.Background(), u) // the local ones remain, as for the server
	return rights{u.ID, u.Group, groups}
}

// rights returns those of the database's user. The owner of the data stands in for one who cannot be looked up.
func (l Layout) rights() rights {
	if u, err := l.account(); err == nil {
		return rightsOf(u)
	}
	return l.Dir().rights()
}

// rights returns those of the directory's owner, but never root's.
func (d Directory) rights() rights {
	info, err := os.Stat(string(d))
	if err != nil || ownerOf(info) == 0 {
		return nobody
	}
	if u, err := users.System.ByID(context.Background(), users.User, ownerOf(info)); err == nil {
		return rightsOf(u)
	}
	return rights{user: ownerOf(info), group: nobody.group}
}

// allow judges by the modes whether the user may read a file that was opened by a path without links. It serves where
// the kernel cannot be asked, as on AIX, and knows no access lists.
func (u rights) allow(f *os.File) error {
	const read, search = 0o4, 0o1
	info, err := f.Stat()
	for path, need := f.Name(), fs.FileMode(read); err == nil; need = search {
		if u.bits(info)&need == 0 {
			return &fs.PathError{Op: "open", Path: f.Name(), Err: syscall.EACCES}
		}
		if path == filepath.Dir(path) {
			break
		}
		path = filepath.Dir(path)
		info, err = os.Lstat(path)
	}
	return err
}

// bits returns the three bits of the mode that apply to the user.
func (u rights) bits(info fs.FileInfo) fs.FileMode {
	mode, group := info.Mode().Perm(), int(info.Sys().(*syscall.Stat_t).Gid)
	switch {
	case ownerOf(info) == u.user:
		mode >>= 6
	case group == u.group || slices.Contains(u.groups, group):
		mode >>= 3
	}
	return mode & 0o7
}
