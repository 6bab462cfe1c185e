//go:build !linux

package target

import (
	"errors"
	"os"
	"strings"
)

func (byDescriptor) set(string, []byte) error { return errors.ErrUnsupported }
func (byName) set(string, []byte) error       { return errors.ErrUnsupported }
func dropACL(*os.File, string) error          { return nil }

func renameNew(from *dir, temp string, to *dir, name string) error {
	return renameIfFree(from, temp, to, name)
}

// Path returns the path of a file.
func (t *Tree) Path(name string) string { return "/" + strings.Join(t.path(name), "/") }
