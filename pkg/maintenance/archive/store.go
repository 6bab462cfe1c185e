package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/catalog"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/archive/seal"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
)

// A Store is a directory of images. Several processes and nodes may use one.
type Store struct {
	at     place
	record storeRecord
	user   string        // the cluster that opened it
	signer *seal.Key     // may be nil
	heard  *atomic.Int64 // may be nil
}

// storeFile marks a directory as a store. Without it, an unmounted share would look like an empty store.
const storeFile = "holdfast-store.json"

type storeRecord struct {
	Version int      `json:"version"`
	ID      string   `json:"id"`
	Owner   string   `json:"owner"`
	Former  []string `json:"former,omitempty"` // clusters from which it was taken over
}

// Create turns a directory into the store of a cluster. If it already is one, nothing changes. Other files in the
// directory are left alone. See Open for the forms of where.
func Create(ctx context.Context, where, owner string, ssh ...string) (*Store, error) {
	at, err := locate(ctx, where, true, ssh)
	if err != nil {
		return nil, err
	}
	s, err := open(at, owner)
	if errors.Is(err, catalog.ErrNoStore) {
		if err = (storeRecord{Version: 1, ID: rand.Text(), Owner: owner}).save(at); err == nil {
			s, err = open(at, owner)
		}
	}
	return s.orClose(at, err)
}

// orClose closes the connection if the store cannot be used.
func (s *Store) orClose(at place, err error) (*Store, error) {
	if err != nil {
		at.close() //nolint:errcheck // the first error counts
		return nil, err
	}
	return s, nil
}

// Open opens the store of a cluster: an absolute path, nfs://HOST/PATH, or sftp://USER@HOST/PATH for a directory that
// is accessed over SSH until ctx is done. ssh holds options for that connection, such as -i FILE. Another cluster's
// store is read-only, as is any store without an owner's id. The caller must call Close.
func Open(ctx context.Context, where, owner string, ssh ...string) (*Store, error) {
	at, err := locate(ctx, where, false, ssh)
	if err != nil {
		return nil, err
	}
	s, err := open(at, owner)
	return s.orClose(at, err)
}

// locate finds the place of a store, and creates the directory if asked to.
func locate(ctx context.Context, where string, create bool, ssh []string) (place, error) {
	if strings.HasPrefix(where, "nfs://") {
		return mountExport(ctx, where)
	}
	if strings.Contains(where, "://") {
		r, err := dial(ctx, where, ssh)
		if err != nil {
			return nil, err
		}
		if create {
			if err := r.MkdirAll(r.dir); err != nil {
				return nil, errors.Join(r.explain("", err), r.close())
			}
		}
		return r, nil
	}
	if !filepath.IsAbs(where) {
		return nil, fmt.Errorf("%q is not a store: use an absolute path, nfs://HOST/PATH, or sftp://USER@HOST/PATH", where)
	}
	if create {
		if err := os.MkdirAll(where, 0o700); err != nil {
			return nil, err
		}
	}
	return directory(where), nil
}

// Close closes the connection to the store.
func (s *Store) Close() error { return s.at.close() }

func open(at place, owner string) (*Store, error) {
	data, err := at.read(storeFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w (%s is missing)", at, catalog.ErrNoStore, storeFile)
	}
	if err != nil {
		return nil, err
	}
	var r storeRecord
	if err := json.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("%s: %s cannot be read: %w", at, storeFile, err)
	}
	if r.Version > 1 {
		return nil, fmt.Errorf("%s: a later version of Holdfast made this store", at)
	}
	return &Store{at: at, record: r, user: owner}, nil
}

// CountAnswers makes the store count each response while it lists images, so that a slow store can be distinguished
// from a silent one.
func (s *Store) CountAnswers(n *atomic.Int64) { s.heard = n }

// Free returns the free space in the store, in bytes.
func (s *Store) Free() (int64, error) { return s.at.free() }

// Free returns the free space in a directory's file system, in bytes.
func Free(dir string) (int64, error) { return freeBytes(dir) }

// CheckRoom refuses a backup unless there is space for the subject's last image plus a fifth. Nothing is deleted to
// make room.
func (s *Store) CheckRoom(subject catalog.Subject) error {
	if err := s.Writable(); err != nil {
		return err
	}
	images, err := s.Images(subject)
	if err != nil {
		return err
	}
	free, err := s.Free()
	if err != nil {
		return err
	}
	for _, i := range slices.Backward(images) {
		if i.State.Counts() {
			if need := backup.Room(i.Sum.Size); free < need {
				return fmt.Errorf("%w: %s has %d MiB free, and a backup of %s needs about %d MiB", catalog.ErrFull, s.at, free>>20, subject, need>>20)
			}
			break
		}
	}
	return nil
}

// atOnce is how many requests are sent to a store concurrently. Sent in sequence, each would cost a round trip to a
// distant server.
const atOnce = 128

// gather queries the store for all items concurrently, and joins the results in order.
func gather[Q, A any](s *Store, items []Q, ask func(Q) ([]A, error)) ([]A, error) {
	answers := make([][]A, len(items))
	var all errgroup.Group
	all.SetLimit(atOnce)
	for i, item := range items {
		all.Go(func() (err error) {
			if answers[i], err = ask(item); s.heard != nil {
				s.heard.Add(1)
			}
			return err
		})
	}
	err := all.Wait()
	return slices.Concat(answers...), err
}

// Subjects lists all subjects that have images in the store, sorted by name.
func (s *Store) Subjects() ([]catalog.Subject, error) { return s.subjects("") }

func (s *Store) subjects(only string) ([]catalog.Subject, error) {
	jobs, err := s.at.list(".")
	if err != nil {
		return nil, err
	}
	out, err := gather(s, jobs, func(job fs.FileInfo) (found []catalog.Subject, err error) {
		if !job.IsDir() || (catalog.Subject{Job: job.Name(), Of: "x"}).CheckName() != nil || only != "" && job.Name() != only {
			return nil, nil
		}
		of, err := s.at.list(job.Name())
		if s.othersOwn(job.Name(), err) {
			return nil, nil
		}
		for _, o := range of {
			if subject := (catalog.Subject{Job: job.Name(), Of: o.Name()}); o.IsDir() && subject.CheckName() == nil {
				found = append(found, subject)
			}
		}
		return found, err
	})
	out, failed := gather(s, out, func(subject catalog.Subject) ([]catalog.Subject, error) {
		switch _, err := s.at.stat(subject.String() + "/" + counterFile); {
		case errors.Is(err, fs.ErrNotExist), s.othersOwn(subject.String(), err):
			return nil, nil
		case err != nil:
			return nil, err
		}
		return []catalog.Subject{subject}, nil
	})
	slices.SortFunc(out, func(a, b catalog.Subject) int { return strings.Compare(a.String(), b.String()) })
	return out, cmp.Or(err, failed)
}

// othersOwn reports whether a directory is unreadable because it belongs to another user, as lost+found does. A store's
// directory may contain things other than images.
func (s *Store) othersOwn(dir string, err error) bool {
	if !errors.Is(err, fs.ErrPermission) {
		return false
	}
	info, err := s.at.stat(dir)
	own, failed := s.at.stat(storeFile)
	return err == nil && failed == nil && ownerOf(info) != ownerOf(own)
}

// List lists the images of a job, or of all jobs if the name is empty. On error, it also returns the images that could
// be listed.
func (s *Store) List(job string) ([]catalog.Image, error) {
	subjects, err := s.subjects(job)
	images, failed := s.images(subjects)
	return images, cmp.Or(err, failed)
}

// Images lists the images of a subject, oldest first, including incomplete, damaged and unreadable ones.
func (s *Store) Images(subject catalog.Subject) ([]catalog.Image, error) {
	if err := subject.CheckName(); err != nil {
		return nil, err
	}
	return s.images([]catalog.Subject{subject})
}

func (s *Store) images(subjects []catalog.Subject) ([]catalog.Image, error) {
	names, err := gather(s, subjects, func(subject catalog.Subject) (found []catalog.Image, err error) {
		entries, err := s.at.list(subject.String())
		if errors.Is(err, fs.ErrNotExist) {
			return nil, nil
		}
		for _, e := range entries {
			name, partial := strings.CutSuffix(e.Name(), incomplete)
			if number, err := strconv.ParseUint(name, 10, 64); err == nil && e.IsDir() {
				found = append(found, catalog.Image{Subject: subject, Number: number})
				if partial {
					found[len(found)-1].State = backup.Incomplete
				}
			}
		}
		slices.SortFunc(found, func(a, b catalog.Image) int { return cmp.Compare(a.Number, b.Number) })
		return found, err
	})
	out, failed := gather(s, names, func(i catalog.Image) ([]catalog.Image, error) {
		if i.State == backup.Incomplete {
			return []catalog.Image{s.partial(i.Ref())}, nil
		}
		return s.Find(i.Ref())
	})
	expectSignatures(out)
	return out, cmp.Or(err, failed)
}

// Find is like List for a single image, and does not read the others. The result is empty if the image does not exist.
func (s *Store) Find(r catalog.Ref) ([]catalog.Image, error) {
	i, err := s.Image(r)
	if err == nil && i.State.Counts() {
		err = s.checkFileIsThere(&i)
	}
	switch {
	case errors.Is(err, catalog.ErrNoImage):
		return nil, nil
	case errors.Is(err, catalog.ErrDamaged):
		i = catalog.Image{Subject: r.Subject, Number: r.Number, State: backup.Damaged, Reason: err.Error()}
	case err != nil:
		i = catalog.Image{Subject: r.Subject, Number: r.Number, State: backup.Unknown, Reason: err.Error()}
	}
	return []catalog.Image{i}, nil
}

// checkFileIsThere lists an image as damaged while its archive is missing, for example after a clean-up that removes
// only large or old files. The record is not changed, so the image counts again when the archive is put back.
func (s *Store) checkFileIsThere(i *catalog.Image) error {
	if there, err := s.has(i.String() + "/" + i.File()); there || err != nil {
		return err
	}
	if there, err := s.has(i.String()); err != nil {
		return err
	} else if !there { // deleted since its record was read
		return NoImage(i.Ref(), s.at.String())
	}
	i.State, i.Reason, i.SHA256 = backup.Damaged, i.File()+" is missing from the store", ""
	return nil
}

// has reports whether the store has a file or directory.
func (s *Store) has(name string) (bool, error) {
	_, err := s.at.stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (s *Store) exists(r catalog.Ref) bool {
	there, _ := s.has(r.String()) // the next step fails in the same way
	return there
}

// Image returns the store's record of a complete image. An error is ErrDamaged only if the store responded.
func (s *Store) Image(r catalog.Ref) (catalog.Image, error) {
	if err := r.CheckName(); err != nil {
		return catalog.Image{}, err
	}
	data, err := s.at.read(r.String() + "/" + recordFile)
	if errors.Is(err, fs.ErrNotExist) {
		if there, failed := s.has(r.String()); failed != nil {
			err = failed
		} else if !there {
			return catalog.Image{}, NoImage(r, s.at.String())
		}
	}
	if err != nil {
		return catalog.Image{}, fmt.Errorf("%s cannot be read: %w", recordFile, lacking(err))
	}
	i, err := decodeImage(data)
	switch {
	case errors.Is(err, errLater):
		return catalog.Image{}, err
	case err != nil:
		return catalog.Image{}, fmt.Errorf("%w: %w", catalog.ErrDamaged, err)
	case i.Ref() != r:
		return catalog.Image{}, fmt.Errorf("%w: it is a copy of %s, which was made of something else", catalog.ErrDamaged, i.Ref())
	}
	err = s.readSignature(&i)
	return i, err
}

// partial describes an incomplete image, including how long it has been idle by the store's own clock.
func (s *Store) partial(r catalog.Ref) catalog.Image {
	i := catalog.Image{Subject: r.Subject, Number: r.Number, State: backup.Incomplete}
	unlock, used := s.at.lock(incompleteDir(r)+"/"+lockName, true)
	unlock()
	i.Used = used
	files, err := s.at.list(incompleteDir(r))
	var last time.Time
	for _, f := range files {
		if f.ModTime().After(last) {
			last = f.ModTime()
		}
		if strings.HasPrefix(f.Name(), "image.") {
			i.Sum.Size = f.Size()
		}
	}
	if s.Writable() != nil { // reading the store's clock writes a file
		return i
	}
	if now, noClock := s.at.now(r.Subject.String()); err == nil && noClock == nil && !last.IsZero() {
		i.Idle = now.Sub(last)
	}
	return i
}

// update changes the record of an image.
func (s *Store) update(r catalog.Ref, change func(*catalog.Image) error) (catalog.Image, error) {
	i, err := s.Image(r)
	if err != nil {
		return i, err
	}
	if err := change(&i); err != nil {
		return i, err
	}
	data, err := encodeImage(i)
	if err != nil {
		return i, err
	}
	return i, s.at.write(r.String()+"/"+recordFile, data)
}

// Keep sets or clears the mark that stops Prune from deleting an image.
func (s *Store) Keep(r catalog.Ref, keep bool) (catalog.Image, error) {
	return s.update(r, func(i *catalog.Image) error { i.Keep = keep; return s.Writable() })
}

// Accept records that the changes since the previous image are legitimate, so that Prune resumes (see Image.Sudden).
func (s *Store) Accept(r catalog.Ref) (catalog.Image, error) {
	return s.update(r, func(i *catalog.Image) error { i.Accepted = true; return s.Writable() })
}

// Check reads an image again. If it has changed since it was written, it is marked as damaged. If its disk reports an
// error, it is marked as unknown, because a lost share reports the same error. In both cases it does not count until a
// check finds it intact.
func (s *Store) Check(ctx context.Context, r catalog.Ref, o Options) (catalog.Image, error) {
	i, err := s.Image(r)
	if errors.Is(err, catalog.ErrDamaged) { // a broken record cannot be marked, and does not need to be
		i = catalog.Image{Subject: r.Subject, Number: r.Number, State: backup.Damaged, Reason: err.Error()}
	}
	if err != nil {
		return i, err
	}
	unlock, _ := s.at.lock(r.String()+"/"+lockName, false)
	defer unlock()
	if err = s.checkTexts(&i); err == nil {
		_, err = s.readBack(ctx, r.String(), i, o)
	}
	err = lacking(err)
	if err != nil && !errors.Is(err, catalog.ErrDamaged) {
		if err = fmt.Errorf("image %s could not be checked: %w", r, err); !errors.Is(err, syscall.EIO) || i.State == backup.Damaged {
			return i, err
		}
	}
	i, noted := s.update(r, func(i *catalog.Image) error {
		switch {
		case errors.Is(err, catalog.ErrDamaged):
			i.State, i.Reason = backup.Damaged, err.Error()
		case err != nil:
			i.State, i.Reason = backup.Unknown, err.Error()
			return nil
		case !i.State.Counts():
			i.State, i.Reason = backup.Good, ""
		}
		i.Checked = time.Now().UTC()
		return nil
	})
	return i, errors.Join(err, noted)
}

// readBack reads an image from the disk, and compares it with the known digests. Unless the image is encrypted, it also
// compares each file in it with the list.
func (s *Store) readBack(ctx context.Context, dir string, i catalog.Image, o Options) (digest string, err error) {
	image, err := s.at.open(dir + "/" + i.File())
	if err != nil {
		return "", err
	}
	defer image.Close()
	file, err := s.at.open(dir + "/" + i.ListName())
	if err != nil {
		return "", err
	}
	defer file.Close()
	guard := Reading{Image: i, List: file}
	guard.Guard()
	list := &fetch{ctx: ctx, r: guard.List}
	o.Compression, o.Opaque, o.Encrypted = i.Compression, i.Opaque, i.Encrypted
	if digest, err = check(ctx, image, list, i.Sum, o); err == nil {
		err = drain(ctx, list)
	}
	if err == nil && i.SHA256 != "" && digest != i.SHA256 {
		err = fmt.Errorf("%w: its SHA-256 digest has changed", catalog.ErrDamaged)
	}
	return digest, cmp.Or(list.failed, err)
}

// Delete removes an image in any state, because an administrator has asked for it by name. It refuses an image that is
// in use.
func (s *Store) Delete(r catalog.Ref) error {
	if err := r.CheckName(); err != nil {
		return err
	}
	for _, dir := range []string{r.String(), incompleteDir(r)} {
		if there, err := s.has(dir); err != nil {
			return err
		} else if there {
			return s.remove(r, dir)
		}
	}
	return NoImage(r, s.at.String())
}

// ErrUsed means that an image cannot be deleted because it is being read or written.
var ErrUsed = errors.New("the image is in use")

func (s *Store) remove(r catalog.Ref, dir string) error {
	if err := s.Writable(); err != nil {
		return err
	}
	unlock, used := s.at.lock(dir+"/"+lockName, true)
	defer unlock()
	if used {
		return fmt.Errorf("image %s: %w", r, ErrUsed)
	}
	if err := s.spareForeign(r, dir); err != nil {
		return fmt.Errorf("image %s: set aside the files that do not belong to it: %w", r, err)
	}
	if dir == r.String() { // so that a half-deleted image does not count
		if err := s.at.rename(dir, incompleteDir(r)); err != nil {
			return err
		}
		if err := s.at.sync(r.Subject.String()); err != nil {
			return err
		}
	}
	return s.at.removeAll(incompleteDir(r))
}

// ownFile matches what Holdfast writes into an image's directory, also while it writes, and what NFS leaves there.
var ownFile = regexp.MustCompile(`^(image(\.[a-z0-9]+)+|list\.gz(\.age)?|\.(new-|now-|nfs).*)$`)

// spareForeign moves what people have put into an image's directory to one beside it, which ends in .kept.
func (s *Store) spareForeign(r catalog.Ref, dir string) error {
	entries, err := s.at.list(dir)
	if err != nil {
		return err
	}
	kept := r.String() + ".kept"
	for _, e := range entries {
		name := e.Name()
		if ownFile.MatchString(name) || slices.Contains([]string{digestFile, restoreFile, lockName, signatureFile}, name) {
			continue
		}
		if err := s.at.mkdir(kept); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
		if err := s.at.rename(dir+"/"+name, kept+"/"+name); err != nil {
			return err
		}
	}
	return nil
}

// Prune deletes the images of a subject that are no longer needed (backup.Prune). suspects are images with sudden
// changes. While there are any, no good image is deleted, and an administrator must accept or delete them.
func (s *Store) Prune(subject catalog.Subject, keep int) (deleted, suspects []uint64, err error) {
	images, err := s.Images(subject)
	if err != nil {
		return nil, nil, err
	}
	rule, partial := make([]backup.Image, 0, len(images)), map[uint64]bool{}
	for _, i := range images {
		used := i.Used
		if i.State.Counts() {
			unlock, busy := s.at.lock(i.String()+"/"+lockName, true)
			unlock()
			used = busy
		}
		partial[i.Number] = i.State == backup.Incomplete
		rule = append(rule, i.Retention(used))
	}
	deletable, suspects := backup.Prune(rule, keep)
	for _, n := range deletable {
		r := catalog.Ref{Subject: subject, Number: n}
		dir := r.String()
		if partial[n] {
			dir = incompleteDir(r)
		}
		switch err := s.remove(r, dir); {
		case errors.Is(err, ErrUsed):
		case err != nil:
			return deleted, suspects, err
		default:
			deleted = append(deleted, n)
		}
	}
	return deleted, suspects, nil
}
