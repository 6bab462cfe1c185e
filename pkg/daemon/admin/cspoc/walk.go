package cspoc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// maxLinks is how many symbolic links a path may lead through.
const maxLinks = 40

// errUsersLink means that root would have to go where a user has pointed.
var errUsersLink = errors.New("it is a link that a user could change, so it is not followed")

// walk calls visit for each part of a path, with the open directory that has it, and with where that part really is. visit
// may create it. A link is followed only if nobody but root can change it, and a directory that a user exchanges meanwhile
// is noticed. So a user cannot lead root out of the directories that are that user's anyway.
func (ops *Operations) walk(path string, visit func(dir *os.Root, at string, last bool) error) error {
	for range maxLinks {
		next, err := ops.walkToLink(path, visit)
		if err != nil || next == "" {
			return err
		}
		path = next
	}
	return fmt.Errorf("%s leads through more than %d links", path, maxLinks)
}

// walkToLink returns the path that takes the place of this one if it meets a link.
func (ops *Operations) walkToLink(path string, visit func(*os.Root, string, bool) error) (next string, err error) {
	dir, err := os.OpenRoot("/")
	if err != nil {
		return "", err
	}
	defer func() { _ = dir.Close() }()
	at, parts := "/", strings.Split(strings.TrimPrefix(filepath.Clean(path), "/"), "/")
	for i, name := range parts {
		parent := at
		at = filepath.Join(parent, name)
		if err := ops.notOwn(at); err != nil {
			return "", err
		}
		if err := visit(dir, at, i == len(parts)-1); err != nil {
			return "", err
		}
		switch info, err := dir.Lstat(name); {
		case errors.Is(err, fs.ErrNotExist) && i == len(parts)-1:
		case err != nil:
			return "", err
		case info.Mode()&fs.ModeSymlink != 0:
			if _, err := ops.inside(parent); err != nil {
				return "", fmt.Errorf("%s: %w", at, errUsersLink)
			}
			target, err := dir.Readlink(name)
			if !filepath.IsAbs(target) {
				target = filepath.Join(parent, target)
			}
			return filepath.Join(append([]string{target}, parts[i+1:]...)...), err
		case i < len(parts)-1:
			below, err := enter(dir, name, info)
			if err != nil {
				return "", fmt.Errorf("%s: %w", at, err)
			}
			_ = dir.Close()
			dir = below
		}
	}
	return "", nil
}

// enter opens the directory that was seen under a name.
func enter(dir *os.Root, name string, seen fs.FileInfo) (*os.Root, error) {
	if !seen.IsDir() {
		return nil, errors.New("it is no directory")
	}
	below, err := dir.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	if now, err := below.Stat("."); err != nil || !os.SameFile(now, seen) {
		_ = below.Close()
		return nil, ErrChanged
	}
	return below, nil
}

// notOwn refuses Holdfast's own directories.
func (ops *Operations) notOwn(path string) error {
	for _, own := range ops.own() {
		for _, dir := range []string{own, withoutLinks(own)} {
			if dir != "" && dir != "." && cluster.Below(path, dir) {
				return fmt.Errorf("%s belongs to Holdfast and has the keys of this node, so its files are never collected", dir)
			}
		}
	}
	return nil
}

// openAnywhere opens a regular file, also in a user's directory. It refuses a link in its place.
func (ops *Operations) openAnywhere(path string) (f *replacement, err error) {
	err = ops.walk(path, func(dir *os.Root, at string, last bool) (err error) {
		if last {
			f, err = openIn(dir, at)
		}
		return err
	})
	if err != nil && f != nil {
		f.Close()
	}
	return f, err
}
