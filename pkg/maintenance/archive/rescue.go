package archive

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
)

// rescueDir is the directory in a store that holds the nodes' rescue systems.
const rescueDir = "rescue"

// A Rescue names a file of a node's rescue system. Only the newest one is kept.
type Rescue struct {
	Node string `json:"node"`
	Kind string `json:"kind"` // the file extension: iso, kernel, ...
}

func (f Rescue) String() string { return rescueDir + "/" + f.Node + "." + f.Kind }

func (f Rescue) check() error { return catalog.Subject{Job: f.Node, Of: f.Kind}.CheckName() }

// PutRescue stores a file with its checksum next to it, and returns its location. The old file is kept until the new
// one is complete. Each call of content starts at the beginning of the file.
func (s *Store) PutRescue(f Rescue, content func() io.Reader) (where string, err error) {
	if err := errors.Join(f.check(), s.Writable()); err != nil {
		return "", err
	}
	if err := s.at.mkdir(rescueDir); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	name, fresh := f.String(), rescueDir+"/.new-"+rand.Text()
	out, err := s.at.create(fresh)
	if err != nil {
		return "", err
	}
	defer s.at.removeAll(fresh) //nolint:errcheck // it is gone if all went well
	sum := sha256.New()
	_, err = io.Copy(io.MultiWriter(out, sum), content())
	if err := errors.Join(err, out.Sync(), out.Close()); err != nil {
		return "", err
	}
	if err := s.at.rename(fresh, name); err != nil {
		return "", err
	}
	return s.at.String() + "/" + name, s.at.write(name+".sha256", fmt.Appendf(nil, "%x  %s\n", sum.Sum(nil), path.Base(name)))
}

// OpenRescue opens a file stored by PutRescue.
func (s *Store) OpenRescue(f Rescue) (io.ReadCloser, error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	return s.at.open(f.String())
}
