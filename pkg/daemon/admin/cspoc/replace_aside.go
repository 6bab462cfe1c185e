package cspoc

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/util/durable"
)

// A content that the store has not written may be the only one of its kind. So it is set aside before it is replaced, and
// only a person removes it. A program may rewrite a file without end, and the store shares its disk with the cluster's log,
// so the room for each file is limited. When it is used up, the file stays as it is.

const (
	maxAside = MaxKept // bytes of all versions of one file
	block    = 4 << 10 // the least that a version takes
)

// asideOf returns the directory with the versions of a file that were set aside.
func (s formerStore) asideOf(path string) string { return s.ContentOf(path) + "%aside" }

// setAside keeps the content of f as a version of path, unless it is one already, and returns where it is.
func (s formerStore) setAside(path string, f *replacement) (string, error) {
	digest, err := f.Digest()
	if err != nil {
		return "", err
	}
	dir := s.asideOf(path)
	versions, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	room := maxAside - max(f.Size, block)
	for _, v := range versions {
		info, err := v.Info()
		if err != nil {
			return "", err
		}
		if kept := filepath.Join(dir, v.Name()); info.Size() == f.Size && hasDigest(kept, digest) {
			return kept, nil
		}
		room -= max(info.Size(), block)
	}
	if room < 0 {
		return "", fmt.Errorf("it was changed on this node, and the versions that were set aside would take more than %d MiB. "+
			"Remove those that you no longer need from %s", maxAside>>20, dir)
	}
	// The name is shown and logged, so it must tell nothing about the content.
	stamp := f.info.ModTime().UTC().Format("20060102T150405Z")
	name := stamp
	for n := 2; slices.ContainsFunc(versions, func(v fs.DirEntry) bool { return v.Name() == name }); n++ {
		name = fmt.Sprintf("%s.%d", stamp, n)
	}
	kept := filepath.Join(dir, name)
	if err := save(f, kept); err != nil {
		return "", err
	}
	return kept, durable.SyncDir(string(s))
}

func hasDigest(path, digest string) bool {
	f, err := openReplacement(path)
	if err != nil {
		return false
	}
	defer f.Close()
	got, err := f.Digest()
	return err == nil && got == digest
}

// setUnrecordedAside saves the store's own copies of a file when no record says who wrote their content.
func (s formerStore) setUnrecordedAside(path string) error {
	for _, kept := range []string{s.ContentOf(path), s.displacedOf(path)} {
		f, err := openReplacement(kept)
		if err != nil {
			return err
		}
		if f.Exists {
			_, err = s.setAside(path, f)
		}
		if f.Close(); err != nil {
			return err
		}
	}
	return nil
}
