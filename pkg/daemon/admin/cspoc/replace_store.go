package cspoc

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

	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

const formerFormat = 1

// A formerStore is a directory with the last former content of each file, and with every content that somebody else had written. It
// lies away from the files, so no application reads it, and only its owner may enter it. The attributes are in a second
// directory beside it.
type formerStore string

// former describes a file before it was replaced.
type former struct {
	Digest     string              `json:"digest,omitempty"` // empty if there was no file
	Modified   time.Time           `json:"modified,omitzero"`
	Attributes fileattr.Attributes `json:"attributes"`
	// Own means that the store had written that content, and Written is the digest of the one that took its place.
	Own     bool   `json:"own,omitempty"`
	Written string `json:"written,omitempty"`
}

// wrote reports whether a content is the store's own: the one that it wrote last, or the one that Restore puts back.
func (r *former) wrote(digest string) bool {
	return digest == r.Written || r.Own && digest == r.Digest
}

// ContentOf returns where the former content of a file is kept.
func (s formerStore) ContentOf(path string) string { return filepath.Join(string(s), nameOf(path)) }

func (s formerStore) displacedOf(path string) string { return s.ContentOf(path) + "%displaced" }

func (s formerStore) recordOf(path string) string {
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

// Replace gives a path this content and exactly these attributes. After a crash it has the old file or the new one. If
// somebody else had written the old content, Replace returns where it has set that aside.
func (s formerStore) Replace(f *replacement, content io.Reader, a *fileattr.Attributes) (aside string, err error) {
	if err := f.Replaceable(); err != nil {
		return "", err
	}
	written := sha256.New()
	err = f.swap(io.TeeReader(content, written), a, time.Time{}, func() (err error) {
		if aside, err = s.keep(f, hex.EncodeToString(written.Sum(nil))); err != nil {
			return fmt.Errorf("the former copy could not be kept: %w", err)
		}
		return nil
	})
	return aside, err
}

func (s formerStore) keep(f *replacement, written string) (aside string, err error) {
	var last former
	if _, err := durable.Load(s.recordOf(f.Path), formerFormat, &last); err != nil || last.Written == "" {
		last = former{}
		if err := s.setUnrecordedAside(f.Path); err != nil {
			return "", err
		}
	}
	r := former{Attributes: f.Attributes, Written: written}
	if r.Digest, err = f.Digest(); err != nil {
		return "", err
	}
	if f.Exists {
		if r.Modified, r.Own = f.info.ModTime(), last.wrote(r.Digest); !r.Own {
			if aside, err = s.setAside(f.Path, f); err != nil {
				return "", err
			}
		}
		if err := save(f, s.ContentOf(f.Path)); err != nil {
			return "", err
		}
	}
	if err := os.MkdirAll(filepath.Dir(s.recordOf(f.Path)), 0o700); err != nil {
		return "", err
	}
	return aside, durable.Save(s.recordOf(f.Path), formerFormat, r)
}

// save writes a copy that only the store's owner can read.
func save(f *replacement, to string) error {
	dir := filepath.Dir(to)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	kept, err := os.CreateTemp(dir, ".new-*")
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
	return durable.SyncDir(dir)
}

// restoredFile says what Restore has done.
type restoredFile struct {
	Changed, Removed bool
	// Displaced is where the content is that the path had until then, if it had any.
	Displaced string
}

// Restore undoes the last replacement of a file: it removes one that was new. A second call changes nothing.
func (s formerStore) Restore(f *replacement) (restoredFile, error) {
	r, kept, err := s.load(f.Path)
	if err != nil {
		return restoredFile{}, err
	}
	defer kept.Close()
	if err := f.Replaceable(); err != nil {
		return restoredFile{}, err
	}
	digest, err := f.Digest()
	if err != nil || digest == r.Digest && f.Equal(&r.Attributes) {
		return restoredFile{}, err
	}
	done := restoredFile{Changed: true, Removed: r.Digest == ""}
	displace := func() (err error) {
		switch {
		case !f.Exists:
		case r.wrote(digest):
			done.Displaced = s.displacedOf(f.Path)
			err = save(f, done.Displaced)
		default:
			done.Displaced, err = s.setAside(f.Path, f)
		}
		return err
	}
	if !done.Removed {
		err = f.swap(kept.Content(), &r.Attributes, r.Modified, displace)
	} else if err = errors.Join(displace(), f.Unchanged()); err == nil {
		err = errors.Join(f.dir.Remove(filepath.Base(f.Path)), durable.SyncDir(filepath.Dir(f.Path)))
	}
	return done, err
}

// load refuses a content that does not belong to the record, as after a crash between the two.
func (s formerStore) load(path string) (r former, kept *replacement, err error) {
	_, err = durable.Load(s.recordOf(path), formerFormat, &r)
	recorded := err == nil
	if !recorded && !errors.Is(err, fs.ErrNotExist) {
		return r, nil, err
	} else if recorded && r.Digest == "" {
		return r, &replacement{}, nil
	}
	if kept, err = openReplacement(s.ContentOf(path)); err != nil {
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
