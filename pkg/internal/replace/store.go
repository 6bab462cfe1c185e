package replace

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/internal/fileattr"
)

const formerFormat = 1

// A Store is a directory with the last former content of each file. It lies away from the files, so no application reads
// it, and only its owner may enter it. The attributes are in a second directory beside it.
type Store string

// former describes a file before it was replaced.
type former struct {
	Digest     string              `json:"digest,omitempty"` // empty if there was no file
	Modified   time.Time           `json:"modified,omitzero"`
	Attributes fileattr.Attributes `json:"attributes"`
}

// ContentOf returns where the former content of a file is kept.
func (s Store) ContentOf(path string) string { return filepath.Join(string(s), nameOf(path)) }

func (s Store) recordOf(path string) string {
	return filepath.Join(string(s)+"-attributes", nameOf(path))
}

// nameOf maps a path to a unique file name. Characters that could be mistaken for the separator are URL-escaped.
func nameOf(path string) string {
	name := strings.NewReplacer("%", "%25", "_", "%5F", "/", "_").Replace(strings.TrimPrefix(path, "/"))
	if len(name) > 200 {
		sum := sha256.Sum256([]byte(path))
		name = name[len(name)-120:] + "." + hex.EncodeToString(sum[:8])
	}
	return name
}

// Replace gives a path this content and exactly these attributes. After a crash it has the old file or the new one.
func (s Store) Replace(f *File, content io.Reader, a *fileattr.Attributes) error {
	if err := f.Replaceable(); err != nil {
		return err
	}
	return f.swap(content, a, time.Time{}, func() error {
		if err := s.keep(f); err != nil {
			return fmt.Errorf("the former copy could not be kept: %w", err)
		}
		return nil
	})
}

func (s Store) keep(f *File) (err error) {
	r := former{Attributes: f.Attributes}
	if r.Digest, err = f.Digest(); err == nil && f.Exists {
		r.Modified, err = f.info.ModTime(), s.save(f, s.ContentOf(f.Path))
	}
	if err == nil {
		err = os.MkdirAll(filepath.Dir(s.recordOf(f.Path)), 0o700)
	}
	if err != nil {
		return err
	}
	return durable.Save(s.recordOf(f.Path), formerFormat, r)
}

func (s Store) save(f *File, to string) error {
	if err := os.MkdirAll(string(s), 0o700); err != nil {
		return err
	}
	kept, err := os.CreateTemp(string(s), ".new-*")
	if err != nil {
		return err
	}
	_, err = io.Copy(kept, f.Content())
	if err = errors.Join(err, kept.Chmod(fs.FileMode(f.Mode&0o600)), kept.Sync(), kept.Close()); err == nil {
		err = os.Rename(kept.Name(), to)
	}
	if err != nil {
		_ = os.Remove(kept.Name())
		return err
	}
	return durable.SyncDir(string(s))
}

// Restored says what Restore has done.
type Restored struct {
	Changed, Removed bool
	// Displaced is where the content is that the path had until then, if it had any.
	Displaced string
}

// Restore undoes the last replacement of a file: it removes one that was new. A second call changes nothing.
func (s Store) Restore(f *File) (Restored, error) {
	r, kept, err := s.load(f.Path)
	if err != nil {
		return Restored{}, err
	}
	defer kept.Close()
	if err := f.Replaceable(); err != nil {
		return Restored{}, err
	}
	if digest, err := f.Digest(); err != nil || digest == r.Digest && f.Equal(&r.Attributes) {
		return Restored{}, err
	}
	done, displace := Restored{Changed: true, Removed: r.Digest == ""}, func() error { return nil }
	if f.Exists { // somebody may have edited it since
		done.Displaced = s.ContentOf(f.Path) + "%displaced"
		displace = func() error { return s.save(f, done.Displaced) }
	}
	if !done.Removed {
		return done, f.swap(kept.Content(), &r.Attributes, r.Modified, displace)
	}
	if err := errors.Join(displace(), f.Unchanged()); err != nil {
		return done, err
	}
	return done, errors.Join(os.Remove(f.Path), durable.SyncDir(filepath.Dir(f.Path)))
}

// load refuses a content that does not belong to the record, as after a crash between the two.
func (s Store) load(path string) (r former, kept *File, err error) {
	_, err = durable.Load(s.recordOf(path), formerFormat, &r)
	recorded := err == nil
	if !recorded && !errors.Is(err, fs.ErrNotExist) {
		return r, nil, err
	} else if recorded && r.Digest == "" {
		return r, &File{}, nil
	}
	if kept, err = Open(s.ContentOf(path)); err != nil {
		return r, nil, err
	}
	digest, err := kept.Digest()
	switch {
	case err != nil:
	case !kept.Exists:
		err = errors.New("this node has kept no former copy of it")
	case digest != r.Digest:
		err = fmt.Errorf("the owner and mode of its former copy are not known. Copy %s by hand", kept.Path)
	default:
		return r, kept, nil
	}
	kept.Close()
	return r, nil, err
}
