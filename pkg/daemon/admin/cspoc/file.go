package cspoc

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// This node's part in the copy of a file. A copy changes only what was compared: for a collection the content, the mode
// and the owner, and for a group what the request names. All else stays, or the node refuses.

func (ops *Operations) serveReadFile(ctx context.Context, from string, q fileAsk) (fileAnswer, error) {
	if q.Path == "" {
		return fileAnswer{}, errUnreadable
	}
	q.Who, q.Source = ops.caller(q.Who, from), ""
	a := fileAnswer{File: api.FileResult{Path: q.Path, State: api.FileSame}}
	f, err := ops.collected(ctx, q)
	if err == nil {
		defer f.Close()
		a.Content, a.Facts, err = readCollected(f, q.NoContent)
	}
	if err == nil {
		err = ops.asCompared(q, f)
	}
	if err != nil {
		a.File.State, a.File.Detail, a.Content = api.FileRefused, err.Error(), nil
	}
	return a, nil
}

func (ops *Operations) servePutFile(ctx context.Context, from string, q fileAsk) (fileAnswer, error) {
	if q.Path == "" {
		return fileAnswer{}, errUnreadable
	}
	q.Who, q.Write = ops.caller(q.Who, from), q.Write || q.Content != nil
	began := time.Now()
	r := ops.putFile(ctx, q)
	if r.State != api.FileSame && r.State != api.FileDiffers {
		ops.auditFile(q.Who, "take the file "+api.Printable(q.Path)+" of collection "+q.Collection, &r, began)
	}
	return fileAnswer{File: r, Keeps: true}, nil
}

func (ops *Operations) auditFile(who api.Caller, what string, r *api.FileResult, began time.Time) {
	result := "done"
	if r.State == api.FileFailed || r.State == api.FileRefused {
		result = r.State
	}
	ops.auditRemote(who, what, result, r.Detail, time.Since(began))
}

// collected checks that this node may send or receive the file, and opens it.
func (ops *Operations) collected(ctx context.Context, q fileAsk) (*replacement, error) {
	def := ops.definitionAt(ctx, q.Version)
	var c *cluster.FileCollection
	if def != nil {
		c = def.FileCollection(q.Collection)
	}
	if q.Group != "" {
		if k := ops.known(q.Group, q.Path, q.Source); !k.Differs && (!k.Compared || !q.NoContent) {
			return nil, fmt.Errorf("this node does not know it as a difference of group %s", q.Group)
		}
	} else if c == nil || !slices.Contains(c.Files, q.Path) || !slices.Contains(c.On(def), ops.Name()) {
		return nil, fmt.Errorf("the definition that this node has does not list it in the file collection %s for this node", q.Collection)
	}
	return ops.openSafely(q.Path)
}

// openSafely opens a file that only root can exchange, and that is not one of Holdfast's own.
func (ops *Operations) openSafely(name string) (*replacement, error) {
	dir, err := ops.inside(filepath.Dir(name))
	if err != nil {
		return nil, errors.New("its directory is not safe: " + executor.WhyUnsafe(err))
	}
	path := filepath.Join(dir, filepath.Base(name))
	if err := cmp.Or(ops.notOwn(path), ops.notOwn(name)); err != nil {
		return nil, err
	}
	return openReplacement(path)
}

func withoutLinks(path string) string {
	if p, err := filepath.EvalSymlinks(path); err == nil {
		return p
	}
	return path
}

// readCollected reads the winning copy.
func readCollected(f *replacement, noContent bool) (content []byte, facts fileFacts, err error) {
	switch {
	case !f.Exists:
		return nil, facts, errors.New("the file is missing there, so the other nodes keep theirs")
	case f.Mode&(fileattr.SetID|syscall.S_ISVTX) != 0:
		return nil, facts, fmt.Errorf("it runs with another user's rights (mode %04o): such a file is not sent", f.Mode)
	case noContent:
		return nil, factsOf(f), nil
	case f.Size == 0:
		return nil, facts, errors.New("the file is empty there, and an empty file is not sent")
	case f.Size > cluster.MaxCollectionFile:
		return nil, facts, fmt.Errorf("it has more than %d KiB, which is the most that a collected file may have", cluster.MaxCollectionFile>>10)
	}
	content, err = io.ReadAll(f.Content())
	facts = factsOf(f)
	facts.Digest = digestOf(content)
	return content, facts, errors.Join(err, f.Unchanged())
}

func digestOf(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}

// asCompared refuses a group's file that is not the one whose difference is known.
func (ops *Operations) asCompared(q fileAsk, f *replacement) error {
	if q.Group == "" {
		return nil
	}
	k := ops.known(q.Group, q.Path, q.Source)
	newer := k.Looked != 0 && f.Changed > k.Looked && f.Changed <= drift.FileTime() // the clock may have been set back
	if newer || k.Unseen && q.Write && !q.NoContent {
		return fmt.Errorf("it has changed on %s since it was compared. Look at it again with: clmgr compare resource_group %s", ops.Name(), q.Group)
	}
	return nil
}

// A fileChange is what a request would change of the local copy.
type fileChange struct {
	content, rights bool
	here            fileFacts
	words           string
}

func changeOf(q *fileAsk, f *replacement) (c fileChange, err error) {
	if c.here = factsOf(f); !f.Exists {
		if q.NoContent {
			return c, errors.New("it is missing here")
		}
		return fileChange{content: true, rights: true, here: c.here, words: "it is missing here"}, nil
	}
	if !q.NoContent && f.Size == q.Facts.Size {
		c.here.Digest, err = f.Digest()
	}
	var words []string
	if c.content = !q.NoContent && c.here.Digest != q.Facts.Digest; c.content {
		words = append(words, fmt.Sprintf("other content (%d bytes here, %d there)", f.Size, q.Facts.Size))
	}
	rights := q.Facts.otherRights(&c.here)
	if c.rights = len(rights) > 0 && (q.Group == "" || q.Rights); c.rights {
		words = append(words, rights...)
	} else if len(rights) > 0 && c.content {
		words = append(words, "and it keeps its own rights ("+strings.Join(rights, "; ")+")")
	}
	c.words = strings.Join(words, ", ")
	return c, err
}

// putFile compares the local copy, and updates it if the request says so.
func (ops *Operations) putFile(ctx context.Context, q fileAsk) api.FileResult {
	result := func(state, detail string) api.FileResult {
		return api.FileResult{Path: q.Path, State: state, Detail: detail}
	}
	ops.definitionAt(ctx, q.Version) // it may wait, so not under the lock
	ops.files.Lock()
	defer ops.files.Unlock()
	f, err := ops.collected(ctx, q)
	if err != nil {
		return result(api.FileRefused, err.Error())
	}
	defer f.Close()
	c, err := changeOf(&q, f)
	switch {
	case err != nil:
		return result(api.FileRefused, err.Error())
	case !c.content && !c.rights && q.Rights && f.List != nil:
		return result(api.FileRefused, "its mode and owner are those of the source, and a copy leaves its access list alone. Change that with setfacl")
	case !c.content && !c.rights:
		return result(api.FileSame, "")
	case !q.Write:
		return result(api.FileDiffers, c.words)
	case c.content && (digestOf(q.Content) != q.Facts.Digest || len(q.Content) == 0 || len(q.Content) > cluster.MaxCollectionFile):
		return result(api.FileFailed, "the file was damaged on its way here; nothing was changed")
	}
	next, err := ops.attributesAfter(&q, f, &c)
	if err != nil {
		return result(api.FileRefused, err.Error())
	}
	content, store := f.Content(), formerStore(ops.backups)
	if c.content {
		content = bytes.NewReader(q.Content)
	}
	aside, err := store.Replace(f, content, &next)
	if err != nil {
		return result(api.FileFailed, err.Error())
	}
	r := result(api.FileCreated, c.words)
	if aside != "" {
		r = result(api.FileReplaced, c.words+"; no sync had written the former copy, so it was set aside as "+aside)
	} else if f.Exists {
		r = result(api.FileReplaced, c.words+"; the former copy is "+store.ContentOf(f.Path))
	}
	r.Undo = "clmgr restore file " + shellwords.QuoteIfNeeded(q.Path) + " NODE=" + ops.Name()
	return r
}

// attributesAfter returns those that the file will have, or says why the change would do harm.
func (ops *Operations) attributesAfter(q *fileAsk, f *replacement, c *fileChange) (fileattr.Attributes, error) {
	next := f.Attributes
	if f.Obstacle != "" {
		return next, fmt.Errorf("%s. Change it by hand", f.Obstacle)
	}
	if group := ops.known(q.Group, q.Path, q.Source).AcceptedFor; group != "" && c.content && !q.Overwrite {
		return next, fmt.Errorf("a difference of this file was accepted for %s, and a copy would undo it. Make the change by hand, or "+
			"replace the whole file: repeat the command with OVERWRITE=yes", group)
	}
	if err := ops.asCompared(*q, f); err != nil {
		return next, err
	}
	if c.rights {
		if err := q.Facts.giveRights(&next); err != nil {
			return next, fmt.Errorf("%w; nothing was changed", err)
		}
	}
	const othersRead, groupReads = fileattr.MayRead, fileattr.MayRead << 3
	switch public := next.Mode&othersRead != 0; {
	case q.Group == "": // a collection has the source's rights, by definition
	case f.Exists && c.rights && (public || next.Permissions()&^f.Permissions()&groupReads != 0 && f.Mode&othersRead == 0):
		return next, errors.New("the source's rights are wider, and a copy never opens a secret further")
	case c.content && public && (q.Facts.Mode&othersRead == 0 || q.Facts.Shut && !c.here.Shut):
		return next, errors.New("all users could read it here, but not on the source. Take that right away from the file or its directory first")
	}
	return next, nil
}
