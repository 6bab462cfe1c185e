package outpost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
)

// NIM may pass its attributes to a shell, so a peer's arguments must not contain shell metacharacters or look like
// options.
var (
	plainName = regexp.MustCompile(`^[A-Za-z0-9][\w.+-]{0,199}$`)
	plainPath = regexp.MustCompile(`^(/\w[\w.+-]*)+/?$`)
	plainText = regexp.MustCompile(`^(\w[\w.,:+/-]* *)*$`)
)

func matching(form *regexp.Regexp, what string, words []string) error {
	for _, w := range words {
		if !form.MatchString(w) {
			return bad("the outpost does not accept %.80q. Use %s of letters, digits, dots and hyphens", w, what)
		}
	}
	return nil
}

func names(words ...string) error { return matching(plainName, "a name", words) }
func paths(words ...string) error { return matching(plainPath, "an absolute path", words) }
func texts(words ...string) error { return matching(plainText, "words", words) }

// given returns the non-empty words.
func given(words ...string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return w == "" })
}

// A judge decides whether a peer may do something. It changes nothing.
type judge struct {
	peer   Peer
	master *nim.Machine
}

func (j judge) refuse(what, attribute string) error {
	return fmt.Errorf("the outpost does not allow %s to %s. To allow it, run on the NIM master: "+
		"clmgr modify nim_peer %[1]s %[3]s", j.peer.Name, what, attribute)
}

func (j judge) changesResources() error {
	if !j.peer.Resources {
		return j.refuse("change resources", "RESOURCES=yes")
	}
	return nil
}

// notDiskless keeps peers away from the directories of diskless clients, which write there as root.
func notDiskless(kind string) error {
	if slices.Contains(nim.DisklessTypes, kind) {
		return bad("the outpost does not offer diskless clients, or their resources. Run the command on the NIM master")
	}
	return nil
}

func (j judge) clients(list ...string) error {
	if err := names(list...); err != nil {
		return err
	}
	for _, name := range list {
		if !slices.Contains(j.peer.Clients, name) {
			return j.refuse("work on "+name, "CLIENTS="+strings.Join(append(slices.Clip(j.peer.Clients), name), ","))
		}
	}
	return nil
}

func (j judge) files(list ...string) error {
	if err := paths(list...); err != nil {
		return err
	}
	for _, path := range list {
		if !slices.ContainsFunc(j.peer.Directories, func(dir string) bool { return below(path, dir) }) {
			more := append(slices.Clip(j.peer.Directories), path)
			return j.refuse("use "+path, "DIRECTORIES="+strings.Join(more, ","))
		}
	}
	return nil
}

// resources checks resources by the location of their files.
func (j judge) resources(ctx context.Context, list ...string) error {
	if err := names(list...); err != nil {
		return err
	}
	for _, name := range list {
		o, err := j.master.Resource(ctx, name)
		if err == nil {
			err = cmp.Or(notDiskless(o.Get("type")), j.files(o.Get("location")))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// below reports whether a path is in a directory, even after symbolic links are followed.
func below(path, dir string) bool {
	path, err1 := resolve(path)
	dir, err2 := resolve(dir)
	return err1 == nil && err2 == nil && strings.HasPrefix(path+"/", dir+"/")
}

// resolve follows the links in the part of an absolute path that exists.
func resolve(path string) (string, error) {
	path = filepath.Clean(path)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return filepath.EvalSymlinks(path)
	}
	parent, err := resolve(filepath.Dir(path))
	return filepath.Join(parent, filepath.Base(path)), err
}
