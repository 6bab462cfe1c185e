package safepath

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

const maxLinks = 40

// Resolve returns an absolute path without its symbolic links. Components that do not exist keep their names.
//
// It also returns an error if a link that another user may have made leads out of what that user owns.
func Resolve(path string) (string, error) {
	return ResolveBeneath(path, func(string) bool { return false })
}

// ResolveBeneath is like Resolve, but does not query the end of the path if mounted reports it as a mount point. Its
// owner says nothing about the directory beneath, and the root of a dead server's file system does not answer.
func ResolveBeneath(path string, mounted func(string) bool) (string, error) {
	end, links := Follow(path, mounted)
	visible := end
	if mounted(end) {
		visible = filepath.Dir(end)
	}
	for _, link := range links {
		info, err := os.Lstat(link)
		if err != nil || info.Mode()&fs.ModeSymlink == 0 {
			return end, fmt.Errorf("the symbolic link %s changed while it was followed", link)
		}
		if user := ownerOf(info); !isTrusted(user) && !isClosed(filepath.Dir(link)) && !ownsPartOf(user, visible) {
			return end, fmt.Errorf("the symbolic link %s belongs to user %d, but leads to %q, which does not. If the link is right, run: chown -h root %s",
				shellwords.Quote(link), user, end, shellwords.Quote(link))
		}
	}
	return end, nil
}

// Place returns where a path may lead, or else the path itself. Whatever lies behind a refused link is thus never
// mistaken for the thing that the path names.
func Place(path string) string {
	if end, err := Resolve(path); err == nil {
		return end
	}
	return path
}

// Follow follows all links, whoever made them, and lists them. It does not query what mounted reports as a mount point.
func Follow(path string, mounted func(string) bool) (end string, links []string) {
	end = "/"
	for rest := names(filepath.Clean(path)); len(rest) > 0; {
		next := filepath.Join(end, rest[0])
		rest = rest[1:]
		if mounted(next) {
			end = next
			continue
		}
		target, err := os.Readlink(next)
		if err != nil || len(links) >= maxLinks { // not a link, or missing
			end = next
			continue
		}
		links = append(links, next)
		if filepath.IsAbs(target) {
			end = "/"
		}
		rest = append(names(target), rest...)
	}
	return end, links
}

// IsFixed reports whether only root can change where a path without links leads.
func IsFixed(path string) bool {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		if !isClosed(filepath.Dir(path)) {
			return false
		}
	}
	return true
}

// isClosed reports whether only root can change the directory's entries.
func isClosed(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && isTrusted(ownerOf(info)) && info.Mode().Perm()&0o022 == 0
}

// ownsPartOf reports whether the user owns the path or a directory above it, and so controls that place without a link.
func ownsPartOf(user int, path string) bool {
	at := ""
	for _, name := range append([]string{"/"}, names(path)...) {
		at = filepath.Join(at, name)
		if info, err := os.Lstat(at); err == nil && info.Mode()&fs.ModeSymlink == 0 && ownerOf(info) == user {
			return true
		}
	}
	return false
}

func isTrusted(user int) bool { return user == 0 || user == os.Geteuid() }

func ownerOf(info fs.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }

func names(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}
