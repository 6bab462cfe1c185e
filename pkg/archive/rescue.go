package archive

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
)

// rescueDir is the directory of a store with the nodes' rescue systems.
const rescueDir = "rescue"

// A Rescue names a file of a node's rescue system. Only the newest one is kept.
type Rescue struct {
	Node string `json:"node"`
	Kind string `json:"kind"` // the end of its name: iso, kernel, ...
}

func (f Rescue) String() string { return rescueDir + "/" + f.Node + "." + f.Kind }

func (f Rescue) check() error { return Subject{Job: f.Node, Of: f.Kind}.CheckName() }

// PutRescue stores a file with its checksum beside it, and says where it is. The old file stays until the new one is
// whole. Each call of content starts at the file's beginning.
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

// OpenRescue reads what PutRescue has stored.
func (s *Store) OpenRescue(f Rescue) (io.ReadCloser, error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	return s.at.open(f.String())
}
