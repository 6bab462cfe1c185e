package cspoc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/platform/pkgdb"
	"github.com/holdfast-ha/holdfast/pkg/platform/users"
)

// The holder's part in clmgr sync node. It shows only what a group is known to use.

// partSize is how much of a file goes into one answer.
const partSize = 512 << 10

type routesAsk struct {
	Group string   `json:"group"`
	Paths []string `json:"paths"`
}

// A route is all that a path needs on the holder: its directories, its links with what they lead to, and itself.
type route struct {
	Path  string `json:"path"`
	Steps []step `json:"steps"`
	// Left says why it must not be copied. Package is the one that it has to come from instead.
	Left    string `json:"left,omitempty"`
	Package string `json:"package,omitempty"`
}

// A step is a directory, a link or a file. Its path has no links.
type step struct {
	Path   string    `json:"path"`
	Dir    bool      `json:"dir,omitempty"`
	Target string    `json:"target,omitempty"`
	Facts  fileFacts `json:"facts"`
	// Special has the bits of a directory's mode that Facts lacks.
	Special uint32 `json:"special,omitempty"`
}

// errOnStorage ends a route at a file system of the cluster, which moves by itself.
var errOnStorage = errors.New("it lies on the cluster's storage")

// serveRoutes also answers for the group's scripts, because a comparison passes over those that are missing.
func (ops *Operations) serveRoutes(ctx context.Context, _ string, q routesAsk) (list []route, err error) {
	uses := ops.uses(q.Group)
	if uses == nil {
		return nil, fmt.Errorf("node %s does not know yet what group %s uses", ops.Name(), q.Group)
	}
	ends := map[string][]int{}
	for i := range uses.Files {
		if f := &uses.Files[i]; f.Form != drift.Missing && (f.Script || slices.Contains(q.Paths, f.Path)) {
			r := ops.routeTo(f)
			if n := len(r.Steps); n > 0 && !r.Steps[n-1].Dir && !cluster.Below(r.Steps[n-1].Path, "/etc") {
				ends[r.Steps[n-1].Path] = append(ends[r.Steps[n-1].Path], len(list))
			}
			list = append(list, r)
		}
	}
	owners, err := pkgdb.Owners(ctx, slices.Sorted(maps.Keys(ends)))
	for path, name := range owners {
		for _, i := range ends[path] {
			list[i].Package = name
		}
	}
	return list, err
}

func (ops *Operations) routeTo(f *drift.File) route {
	r := route{Path: f.Path}
	def, _ := ops.definition()
	err := ops.walk(f.Path, func(dir *os.Root, at string, _ bool) error {
		if slices.ContainsFunc(def.FileSystems, func(s cluster.FileSystem) bool { return s.MountPoint == at }) {
			return errOnStorage
		} else if slices.Contains([]string{"/run", "/proc", "/sys", "/dev"}, at) {
			return errors.New("what lies in " + at + " is gone after a boot. Have the start or the boot make it")
		}
		s, err := stepOf(dir, at)
		if err == nil && !s.Dir && s.Target == "" && f.Role == drift.Output {
			return errOnStorage // the application writes its own
		} else if err == nil {
			r.Steps = append(r.Steps, s)
		}
		return err
	})
	if err != nil && !errors.Is(err, errOnStorage) {
		r.Left = "on " + ops.Name() + ", " + err.Error()
	}
	return r
}

func stepOf(dir *os.Root, path string) (s step, err error) {
	s.Path = path
	info, err := dir.Lstat(filepath.Base(path))
	if err != nil {
		return s, err
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok && info.Mode()&fs.ModeSymlink != 0 {
		s.Facts = fileFacts{Owner: accountName(users.User, int(st.Uid)), Group: accountName(users.Group, int(st.Gid))}
		s.Target, err = dir.Readlink(filepath.Base(path))
		return s, err
	}
	f, err := openSeen(dir, path, info)
	if err != nil {
		return s, err
	}
	defer f.Close()
	switch s.Facts, s.Dir = factsOf(f), info.IsDir(); {
	case s.Dir:
		s.Special = f.Mode &^ 0o777
	case f.Mode&fileattr.SetID != 0:
		err = fmt.Errorf("%s runs with another user's rights (mode %04o): such a file is not sent", path, f.Mode)
	case f.Size > MaxKept:
		err = fmt.Errorf("%s has more than %d MiB", path, MaxKept>>20)
	default:
		s.Facts.Digest, err = f.Digest()
	}
	return s, err
}

type partAsk struct {
	Group  string `json:"group"`
	Path   string `json:"path"` // of the route
	Offset int64  `json:"offset"`
}

// servePart reads from the file at the end of a route.
func (ops *Operations) servePart(_ context.Context, _ string, q partAsk) (part []byte, err error) {
	var used drift.File
	if uses := ops.uses(q.Group); uses != nil {
		used, _ = uses.File(q.Path)
	}
	if used.Path == "" {
		return nil, fmt.Errorf("group %s is not known to use it on %s", q.Group, ops.Name())
	}
	err = ops.walk(used.Path, func(dir *os.Root, at string, last bool) error {
		if _, err := dir.Readlink(filepath.Base(at)); !last || err == nil {
			return nil
		}
		f, err := openIn(dir, at)
		if err != nil {
			return err
		}
		defer f.Close()
		if f.Exists {
			part, err = io.ReadAll(io.NewSectionReader(f.open, q.Offset, partSize))
		}
		return err
	})
	return part, err
}
