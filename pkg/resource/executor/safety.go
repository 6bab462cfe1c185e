package executor

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
)

// maxLinks bounds the symbolic links that CheckScript follows.
const maxLinks = 40

// allowed lists the only directories and files whose programs the cluster may run on this node. If it is nil, any
// program may run.
var allowed atomic.Pointer[[]string]

// AllowPrograms restricts CheckScript to programs at or below these paths, which come from the node's own file. An
// empty list allows any program. Operating system tools that the daemon chooses itself are not checked.
func AllowPrograms(paths []string) { allowed.Store(&paths) }

func checkAllowed(program string) error {
	paths := allowed.Load()
	if paths == nil || len(*paths) == 0 {
		return nil
	}
	for _, p := range *paths {
		if target, err := filepath.EvalSymlinks(p); err == nil {
			p = target
		}
		if program == p || strings.HasPrefix(program, strings.TrimSuffix(p, "/")+"/") {
			return nil
		}
	}
	return unsafef("this node runs only programs below %s, as programs: in its node file says, and %s is not one of them",
		strings.Join(*paths, ", "), program)
}

// CheckScript checks that a program may be run with the daemon's rights. It must be a regular executable file, and it
// and every parent directory must belong to root (or to the daemon's user) and be writable by nobody else. A
// world-writable directory with the sticky bit, such as /tmp, is refused as well. The error wraps ErrUnsafe, names the
// path component, and says what to do.
func CheckScript(path string) error {
	if !filepath.IsAbs(path) {
		return unsafef("%q is not an absolute path", path)
	}
	final, err := checkPath(path)
	if err != nil {
		return err
	}
	if err := checkAllowed(final); err != nil {
		return err
	}
	info, err := os.Lstat(final)
	if err != nil {
		return unsafeError{err}
	}
	switch {
	case !info.Mode().IsRegular():
		return unsafef("%s is not a regular file but %s", final, describeMode(info.Mode()))
	case info.Mode().Perm()&0o111 == 0:
		return unsafef("%s is not executable; %w", final, Fix("chmod 0755 "+final))
	}
	return nil
}

// CheckOwners checks only that nobody but root can change a file, by the rules of CheckScript.
func CheckOwners(path string) error {
	_, err := checkPath(path)
	return err
}

// checkAllowedOwners is CheckScript for a file that an interpreter reads.
func checkAllowedOwners(path string) error {
	final, err := checkPath(path)
	if err != nil {
		return err
	}
	return checkAllowed(final)
}

// checkPath checks every component, those behind symbolic links too, and returns the path without links.
func checkPath(path string) (string, error) { return checkPathBy(path, checkRights) }

// checkUnchangeable is like checkRights, but lets a sticky directory pass. Others can add files there, but cannot replace
// one of root's.
func checkUnchangeable(path string, info os.FileInfo) error {
	if info.IsDir() && info.Mode()&os.ModeSticky != 0 {
		return checkUID(path, info)
	}
	return checkRights(path, info)
}

func checkPathBy(path string, check func(string, os.FileInfo) error) (string, error) {
	todo := splitPath(path)
	at := "/"
	if err := checkOwner(at); err != nil {
		return "", err
	}
	for links := 0; len(todo) > 0; {
		next := filepath.Join(at, todo[0])
		todo = todo[1:]
		info, err := os.Lstat(next)
		if err != nil {
			return "", missing(path, next, err)
		}
		if info.Mode()&os.ModeSymlink == 0 {
			if err := check(next, info); err != nil {
				return "", err
			}
			at = next
			continue
		}
		// The link's directory, already checked, and its owner determine who may change it.
		if err := checkUID(next, info); err != nil {
			return "", err
		}
		if links++; links > maxLinks {
			return "", unsafef("%s goes through more than %d symbolic links", path, maxLinks)
		}
		target, err := os.Readlink(next)
		if err != nil {
			return "", unsafeError{err}
		}
		if filepath.IsAbs(target) {
			at = "/"
		}
		todo = append(splitPath(target), todo...)
	}
	return at, nil
}

// splitPath keeps "..", because after a symbolic link it does not mean what it would in a cleaned path.
func splitPath(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}

func missing(path, component string, err error) error {
	if errors.Is(err, os.ErrNotExist) {
		return absentError{path, component}
	}
	return unsafeError{err}
}

// An absentError counts as ErrUnsafe, because the program is not run, but does not call a missing file unsafe.
type absentError struct{ path, component string }

func (e absentError) Error() string {
	if e.component == e.path {
		return e.path + " does not exist"
	}
	return e.component + " does not exist (part of " + e.path + ")"
}

func (absentError) Unwrap() error { return ErrUnsafe }

func checkOwner(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return unsafeError{err}
	}
	return checkRights(path, info)
}

// checkRights checks who owns a directory or file, and who may write it.
func checkRights(path string, info os.FileInfo) error {
	if err := checkUID(path, info); err != nil {
		return err
	}
	perm := info.Mode().Perm()
	switch {
	case perm&0o022 == 0:
		return nil
	case info.IsDir() && info.Mode()&os.ModeSticky != 0:
		return unsafef("%s can be written by everybody (sticky directory); %w", path,
			Fix("keep the program elsewhere, for example below /usr/local"))
	case perm&0o002 != 0:
		return unsafef("%s can be written by everybody (mode %04o); %w", path, perm, Fix("chmod go-w "+path))
	}
	return unsafef("%s can be written by its group (mode %04o); %w", path, perm, Fix("chmod go-w "+path))
}

func checkUID(path string, info os.FileInfo) error {
	st, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return unsafef("the owner of %s cannot be read", path)
	}
	uid := int(st.Uid)
	if uid == 0 || uid == os.Geteuid() || on().ownerOutside(uid) {
		return nil
	}
	return unsafef("%s belongs to user %d, not to root; %w", path, uid, Fix("chown root "+path))
}

func describeMode(m os.FileMode) string {
	switch {
	case m.IsDir():
		return "a directory"
	case m&os.ModeNamedPipe != 0:
		return "a named pipe"
	case m&os.ModeDevice != 0:
		return "a device"
	case m&os.ModeSocket != 0:
		return "a socket"
	}
	return "of mode " + m.String()
}

// CheckDirectory checks that only root (or the daemon's user) can change a directory's contents: it and every parent
// directory, including those behind symbolic links, must obey the rules of CheckScript. It returns the path with links
// resolved.
func CheckDirectory(path string) (string, error) {
	if !filepath.IsAbs(path) {
		return "", unsafef("%q is not an absolute path", path)
	}
	final, err := checkPath(path)
	if err != nil {
		return "", err
	}
	info, err := os.Lstat(final)
	if err != nil {
		return "", unsafeError{err}
	}
	if !info.IsDir() {
		return "", unsafef("%s is not a directory", final)
	}
	return final, nil
}

// An unsafeError is ErrUnsafe with the rule that is broken.
type unsafeError struct{ why error }

func unsafef(format string, args ...any) error { return unsafeError{fmt.Errorf(format, args...)} }

func (e unsafeError) Error() string   { return ErrUnsafe.Error() + ": " + e.why.Error() }
func (e unsafeError) Unwrap() []error { return []error{ErrUnsafe, e.why} }

// WhyUnsafe returns the text of a failed safety check, without calling its subject an unsafe program.
func WhyUnsafe(err error) string {
	if e, ok := errors.AsType[unsafeError](err); ok {
		err = e.why
	}
	return err.Error()
}

// A Fix is the remedy at the end of an error. Wrap it with "; %w", so that it can be shown by itself.
type Fix string

func (f Fix) Error() string { return "fix: " + string(f) }
