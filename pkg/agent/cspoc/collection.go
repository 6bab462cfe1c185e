package cspoc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/agent/text"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/durable"
	"github.com/holdfast-ha/holdfast/pkg/executor"
	"github.com/holdfast-ha/holdfast/pkg/host/users"
)

// File collections. The operator chooses whose copy wins. Each file is read once from that node, offered to the other
// nodes by digest, and sent to those that lack it. A node accepts a file only if its own copy of the definition lists
// the file in a collection for that node, or if it knows itself that the file differs for a group. So this call cannot
// make a member write anything else. The node renames the file into place and keeps the previous copy. Access lists, extended attributes and hard links are not preserved.

// fileFacts holds the properties that must match for two copies to be the same.
type fileFacts struct {
	Digest string `json:"digest"` // SHA-256 in hexadecimal
	Size   int64  `json:"size"`
	Mode   uint32 `json:"mode"` // permission bits only
	Owner  string `json:"owner"`
	Group  string `json:"group"`
}

// fileAsk is about one file of a collection. Without Content it asks whether the file is the same here.
type fileAsk struct {
	Collection string     `json:"collection"`
	Group      string     `json:"group,omitempty"` // in place of a collection
	Path       string     `json:"path"`
	Version    uint64     `json:"version"`
	Who        api.Caller `json:"who"`
	Facts      fileFacts  `json:"facts"`
	Content    []byte     `json:"content,omitempty"`
}

type fileAnswer struct {
	File    api.FileResult `json:"file"`
	Facts   fileFacts      `json:"facts"`
	Content []byte         `json:"content,omitempty"` // set for a read
}

// planCollections finds the collections, their sources and their nodes.
func (ops *Operations) planCollections(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nothing := func(code api.Code, format string, args ...any) (string, []string, func(context.Context, *remoteOp), error) {
		return "", nil, nil, api.Errorf(code, format+"; nothing was done", args...)
	}
	want := r.Collection
	if want.Source != "" && def.Node(want.Source) == nil {
		return nothing(api.CodeNotFound, "no node %q; there are: %s", want.Source, text.ListOr(def.ServingNodes(), "none"))
	}
	var list []*cluster.FileCollection
	concerned := map[string]bool{}
	names, find := want.Names, def.FileCollection
	if want.Group != "" {
		g := def.Group(want.Group)
		if g == nil || !g.Has(want.Source) {
			return nothing(api.CodeNotFound, "there is no resource group %q with the node %s", want.Group, want.Source)
		}
		names, find = []string{g.Name}, func(string) *cluster.FileCollection {
			return &cluster.FileCollection{Name: g.Name, Files: want.Files, Nodes: g.Nodes}
		}
	}
	for _, name := range names {
		c := find(name)
		if c == nil {
			return nothing(api.CodeNotFound, "no file collection %q%s", name, cluster.DidYouMean(name, collectionNames(def)))
		}
		source := sourceOf(def, c, r)
		if source == "" {
			return nothing(api.CodeMissing, "the file collection %s has no source node. Use SOURCE=node, or set it for good: "+
				"clmgr modify file_collection %s SOURCE=node", name, name)
		}
		if !slices.Contains(c.On(def), source) {
			return nothing(api.CodeInvalid, "the file collection %s is not for node %s: its nodes are %s", name, source, strings.Join(c.On(def), ", "))
		}
		for _, n := range among(c.On(def), r.Nodes) {
			concerned[n] = true
		}
		concerned[source] = true
		list = append(list, c)
	}
	nodes := slices.DeleteFunc(def.ServingNodes(), func(n string) bool { return !concerned[n] })
	word := "sync"
	if want.CompareOnly {
		word = "compare"
	}
	what := word + " file_collection " + text.Bounded(strings.Join(want.Names, ","), 200)
	if want.Group != "" {
		what = word + " differences " + want.Group
	}
	return what, nodes, func(ctx context.Context, op *remoteOp) {
		away := &absent{nodes: map[string]bool{}}
		for _, c := range list {
			ops.bringInStep(ctx, op, def, c, who, r, away)
		}
		for _, n := range nodes {
			op.set(n, settleFiles)
		}
	}, nil
}

// sourceOf returns the node whose files count as right, or "" if nobody has chosen one. A comparison changes nothing, so
// any node will do for it.
func sourceOf(def *cluster.Definition, c *cluster.FileCollection, r api.RemoteRequest) string {
	source := cmp.Or(r.Collection.Source, c.Source)
	if nodes := c.On(def); source == "" && r.Collection.CompareOnly && len(nodes) > 0 {
		return nodes[0]
	}
	return source
}

func collectionNames(def *cluster.Definition) []string {
	var out []string
	for i := range def.FileCollections {
		out = append(out, def.FileCollections[i].Name)
	}
	return out
}

// absent tracks unreachable nodes, so that they are not contacted again for each file.
type absent struct {
	mu    sync.Mutex
	nodes map[string]bool
}

func (a *absent) has(node string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.nodes[node]
}

// note updates the set from a file's result on the node.
func (a *absent) note(node string, f api.FileResult) {
	if f.Unreachable {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.nodes[node] = true
	}
}

// bringInStep reads each file at the source and offers it to the others, file by file.
func (ops *Operations) bringInStep(ctx context.Context, op *remoteOp, def *cluster.Definition, c *cluster.FileCollection, who api.Caller, r api.RemoteRequest, away *absent) {
	source := sourceOf(def, c, r)
	targets := slices.DeleteFunc(among(c.On(def), r.Nodes), func(n string) bool { return n == source })
	_, version := ops.definition()
	for _, n := range append([]string{source}, targets...) {
		op.set(n, func(res *api.RemoteResult) { res.State = api.RemoteRunning })
	}
	for _, path := range c.Files {
		q := fileAsk{Collection: c.Name, Group: r.Collection.Group, Path: path, Version: version, Who: who}
		a := ops.fetch(ctx, source, q, away)
		if a.File.State != api.FileSame {
			op.set(source, func(res *api.RemoteResult) { res.Files = append(res.Files, a.File) })
			for _, n := range targets {
				op.set(n, func(res *api.RemoteResult) {
					res.Files = append(res.Files, api.FileResult{Path: path, State: api.FileFailed, Detail: "not sent: node " + source + ": " + a.File.Detail})
				})
			}
			continue
		}
		op.set(source, func(res *api.RemoteResult) {
			res.Files = append(res.Files, api.FileResult{Path: path, State: api.FileSame, Detail: "this copy wins"})
		})
		q.Facts = a.Facts
		ops.onAll(targets, func(node string) {
			got := unreachableFile(path)
			if !away.has(node) {
				got = ops.offer(ctx, node, q, a.Content, r.Collection.CompareOnly)
				away.note(node, got)
			}
			op.set(node, func(res *api.RemoteResult) { res.Files = append(res.Files, got) })
		})
	}
}

// fetch reads the winning copy at its node.
func (ops *Operations) fetch(ctx context.Context, source string, q fileAsk, away *absent) fileAnswer {
	if away.has(source) {
		return fileAnswer{File: unreachableFile(q.Path)}
	}
	a, err := callNode[fileAnswer](ctx, ops, source, rpcReadFile, q, min(fileLimit, 3*ops.agree(source)))
	if err != nil {
		a = fileAnswer{File: unheard(q.Path, err)}
		away.note(source, a.File)
	}
	return a
}

func (ops *Operations) onAll(nodes []string, do func(string)) {
	done := make(chan struct{}, len(nodes))
	for _, n := range nodes {
		go func() {
			defer func() { done <- struct{}{} }()
			do(n)
		}()
	}
	for range nodes {
		<-done
	}
}

// offer asks a node whether it has the file, and sends it if not.
func (ops *Operations) offer(ctx context.Context, node string, q fileAsk, content []byte, compare bool) api.FileResult {
	a, err := callNode[fileAnswer](ctx, ops, node, rpcPutFile, q, ops.agree(node))
	if err == nil && a.File.State == api.FileDiffers && !compare {
		q.Content = content
		a, err = callNode[fileAnswer](ctx, ops, node, rpcPutFile, q, fileLimit)
		if err != nil {
			return api.FileResult{Path: q.Path, State: api.FileFailed, Detail: "it was sent, and no answer came: the file is the old or the new one (" + member.PlainCause(err) + ")"}
		}
	}
	if err != nil {
		return unheard(q.Path, err)
	}
	a.File.Path = q.Path
	return a.File
}

func unreachableFile(path string) api.FileResult {
	return api.FileResult{Path: path, State: api.FileFailed, Detail: "the node cannot be reached", Unreachable: true}
}

func unheard(path string, err error) api.FileResult {
	var r api.RemoteResult
	notAsked(&r, err)
	if r.State == api.RemoteUnreachable {
		return unreachableFile(path)
	}
	return api.FileResult{Path: path, State: api.FileRefused, Detail: r.Detail}
}

// settleFiles sets a node's state to the worst state among its files.
func settleFiles(r *api.RemoteResult) {
	count := map[string]int{}
	away := 0
	for _, f := range r.Files {
		count[f.State]++
		if f.Unreachable {
			away++
		}
	}
	switch n := len(r.Files); {
	case n > 0 && away == n:
		r.State, r.Detail = api.RemoteUnreachable, "the node cannot be reached: nothing was done there"
	case n > 0 && count[api.FileRefused] == n:
		r.State, r.Detail = api.RemoteRefused, r.Files[0].Path+": "+r.Files[0].Detail
	case count[api.FileFailed]+count[api.FileRefused]+count[api.FileDiffers] > 0:
		r.State, r.Exit = api.RemoteFailed, 1
		var bad []string
		for _, f := range r.Files {
			if f.State == api.FileFailed || f.State == api.FileRefused || f.State == api.FileDiffers {
				bad = append(bad, f.Path+" "+f.State+": "+f.Detail)
			}
		}
		r.Detail = text.Bounded(strings.Join(bad, "; "), 1000)
	default:
		r.State, r.Exit = api.RemoteDone, 0
	}
}

func (ops *Operations) serveReadFile(ctx context.Context, from string, q fileAsk) (fileAnswer, error) {
	if q.Path == "" {
		return fileAnswer{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	a := fileAnswer{File: api.FileResult{Path: q.Path, State: api.FileSame}}
	path, err := ops.collected(ctx, q)
	if err == nil {
		a.Content, a.Facts, err = readCollected(path)
	}
	if err != nil {
		a.File.State, a.File.Detail = api.FileRefused, err.Error()
		a.Content = nil
	}
	return a, nil
}

func (ops *Operations) servePutFile(ctx context.Context, from string, q fileAsk) (fileAnswer, error) {
	if q.Path == "" {
		return fileAnswer{}, errUnreadable
	}
	q.Who = ops.caller(q.Who, from)
	return fileAnswer{File: ops.putFile(ctx, q)}, nil
}

// collected checks that this node may send or receive the file, and returns its path with links resolved.
func (ops *Operations) collected(ctx context.Context, q fileAsk) (string, error) {
	def := ops.definitionAt(ctx, q.Version)
	var c *cluster.FileCollection
	if def != nil {
		c = def.FileCollection(q.Collection)
	}
	if q.Group != "" {
		if ops.differs == nil || !ops.differs(q.Group, q.Path) {
			return "", fmt.Errorf("this node does not know it as a difference of group %s", q.Group)
		}
	} else if c == nil || !slices.Contains(c.Files, q.Path) || !slices.Contains(c.On(def), ops.Name()) {
		return "", fmt.Errorf("the definition that this node has does not list it in the file collection %s for this node", q.Collection)
	}
	dir, err := ops.inside(filepath.Dir(q.Path))
	if err != nil {
		return "", errors.New("its directory is not safe: " + executor.WhyUnsafe(err))
	}
	path := filepath.Join(dir, filepath.Base(q.Path))
	for _, own := range ops.own() {
		for _, dir := range []string{own, withoutLinks(own)} {
			if dir != "" && dir != "." && (cluster.Below(path, dir) || cluster.Below(q.Path, dir)) {
				return "", fmt.Errorf("%s belongs to Holdfast and has the keys of this node, so its files are never collected", dir)
			}
		}
	}
	return path, nil
}

func withoutLinks(path string) string {
	if p, err := filepath.EvalSymlinks(path); err == nil {
		return p
	}
	return path
}

// openCollected opens a regular file and refuses links.
func openCollected(path string) (*os.File, fs.FileInfo, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return nil, nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, nil, fmt.Errorf("it is not a regular file (%s); name each file of a directory, and the target of a link", info.Mode().Type())
	}
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, nil, err
	}
	if info, err = f.Stat(); err == nil && !info.Mode().IsRegular() {
		err = errors.New("it is not a regular file any more")
	}
	if err != nil {
		_ = f.Close()
		return nil, nil, err
	}
	return f, info, nil
}

// readCollected reads the winning copy.
func readCollected(path string) ([]byte, fileFacts, error) {
	var facts fileFacts
	f, info, err := openCollected(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, facts, errors.New("the file is missing there, so the other nodes keep theirs")
	}
	if err != nil {
		return nil, facts, err
	}
	defer func() { _ = f.Close() }()
	content, err := io.ReadAll(io.LimitReader(f, cluster.MaxCollectionFile+1))
	switch {
	case err != nil:
		return nil, facts, err
	case len(content) == 0:
		return nil, facts, errors.New("the file is empty there, and an empty file is not sent")
	case len(content) > cluster.MaxCollectionFile:
		return nil, facts, fmt.Errorf("it has more than %d KiB, which is the most that a collected file may have", cluster.MaxCollectionFile>>10)
	case info.Mode()&(fs.ModeSetuid|fs.ModeSetgid|fs.ModeSticky) != 0:
		return nil, facts, errors.New("it runs with another user's rights (mode " + info.Mode().String() + "): such a file is not sent")
	}
	facts = factsOf(info, sha256.Sum256(content))
	return content, facts, nil
}

func factsOf(info fs.FileInfo, sum [sha256.Size]byte) fileFacts {
	f := fileFacts{Digest: hex.EncodeToString(sum[:]), Size: info.Size(), Mode: uint32(info.Mode().Perm())}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		f.Owner, f.Group = accountName(users.User, int(st.Uid)), accountName(users.Group, int(st.Gid))
	}
	return f
}

// accountName returns the name of a number, or else the number.
func accountName(kind users.Kind, id int) string {
	if a, err := users.System.ByID(context.Background(), kind, id); err == nil {
		return a.Name
	}
	return strconv.Itoa(id)
}

// tooLarge replaces the digest of a copy that is too large to come from a collection. Such a copy is not read.
const tooLarge = "larger than any collected file"

// hereNow examines the local copy. A missing file has no digest.
func hereNow(path string) (fileFacts, error) {
	f, info, err := openCollected(path)
	if errors.Is(err, fs.ErrNotExist) {
		return fileFacts{}, nil
	}
	if err != nil {
		return fileFacts{}, err
	}
	defer func() { _ = f.Close() }()
	h := sha256.New()
	n, err := io.Copy(h, io.LimitReader(f, cluster.MaxCollectionFile+1))
	if err != nil {
		return fileFacts{}, err
	}
	if n > cluster.MaxCollectionFile {
		facts := factsOf(info, [sha256.Size]byte{})
		facts.Digest = tooLarge
		return facts, nil
	}
	return factsOf(info, [sha256.Size]byte(h.Sum(nil))), nil
}

// differs describes how the local copy differs, or returns "" if it is the same.
func (f fileFacts) differs(here fileFacts) string {
	var out []string
	switch {
	case here.Digest == "":
		return "it is missing here"
	case here.Digest != f.Digest:
		out = append(out, fmt.Sprintf("other content (%d bytes here, %d there)", here.Size, f.Size))
	}
	if here.Mode != f.Mode {
		out = append(out, fmt.Sprintf("mode %04o here, %04o there", here.Mode, f.Mode))
	}
	if here.Owner != f.Owner || here.Group != f.Group {
		out = append(out, fmt.Sprintf("owner %s:%s here, %s:%s there", here.Owner, here.Group, f.Owner, f.Group))
	}
	return strings.Join(out, ", ")
}

// putFile compares the local copy, and updates it if the request carries content.
func (ops *Operations) putFile(ctx context.Context, q fileAsk) api.FileResult {
	out := api.FileResult{Path: q.Path}
	began := time.Now()
	path, err := ops.collected(ctx, q)
	if err != nil {
		out.State, out.Detail = api.FileRefused, err.Error()
		ops.auditRemote(q.Who, "take the file "+api.Printable(q.Path)+" of collection "+q.Collection, "refused", out.Detail, time.Since(began))
		return out
	}
	ops.files.Lock()
	defer ops.files.Unlock()
	here, err := hereNow(path)
	if err != nil {
		out.State, out.Detail = api.FileRefused, err.Error()
		return out
	}
	what := q.Facts.differs(here)
	switch {
	case what == "":
		out.State = api.FileSame
		return out
	case q.Content == nil:
		out.State, out.Detail = api.FileDiffers, what
		return out
	}
	out.State = api.FileReplaced
	if here.Digest == "" {
		out.State = api.FileCreated
	}
	former, err := ops.replace(path, q, here)
	out.Detail = what
	if former != "" {
		out.Detail += "; the former copy is " + former
	}
	result := "done"
	if err != nil {
		out.State, out.Detail, result = api.FileFailed, err.Error(), "failed"
	}
	ops.auditRemote(q.Who, "take the file "+api.Printable(q.Path)+" of collection "+q.Collection, result, out.Detail, time.Since(began))
	return out
}

// replace replaces the old copy with the new one atomically, even across a crash.
func (ops *Operations) replace(path string, q fileAsk, here fileFacts) (former string, err error) {
	sum := sha256.Sum256(q.Content)
	if hex.EncodeToString(sum[:]) != q.Facts.Digest || len(q.Content) == 0 || len(q.Content) > cluster.MaxCollectionFile {
		return "", errors.New("the file was damaged on its way here; nothing was changed")
	}
	uid, gid, err := idsOf(q.Facts)
	if err != nil {
		return "", err
	}
	if here.Digest != "" && here.Digest != q.Facts.Digest {
		if former, err = ops.backup(path); err != nil {
			return "", fmt.Errorf("nothing was changed, because the former copy could not be kept: %w", err)
		}
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".holdfast-new-*") // mode 0600
	if err != nil {
		return "", err
	}
	defer func() {
		if err != nil {
			_ = f.Close()
			_ = os.Remove(f.Name())
		}
	}()
	if _, err = f.Write(q.Content); err != nil {
		return former, err
	}
	if err = f.Chown(uid, gid); err != nil {
		return former, fmt.Errorf("give it to %s:%s: %w", q.Facts.Owner, q.Facts.Group, err)
	}
	if err = f.Chmod(fs.FileMode(q.Facts.Mode).Perm()); err != nil {
		return former, err
	}
	if err = f.Sync(); err != nil {
		return former, err
	}
	if err = f.Close(); err != nil {
		return former, err
	}
	if err = os.Rename(f.Name(), path); err != nil {
		return former, err
	}
	return former, durable.SyncDir(filepath.Dir(path))
}

// maxBackup is the maximum size of a saved previous copy, in bytes.
const maxBackup = 64 << 20

// backup copies the file to the directory of previous copies, replacing any earlier backup of it.
func (ops *Operations) backup(path string) (string, error) {
	if err := os.MkdirAll(ops.backups, 0o700); err != nil {
		return "", err
	}
	from, info, err := openCollected(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = from.Close() }()
	if info.Size() > maxBackup {
		return "", fmt.Errorf("it has %d bytes, and at most %d are kept: move it away yourself", info.Size(), maxBackup)
	}
	to := filepath.Join(ops.backups, backupName(path))
	f, err := os.CreateTemp(ops.backups, ".new-*")
	if err != nil {
		return "", err
	}
	_, err = io.Copy(f, io.LimitReader(from, maxBackup))
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), to)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return "", err
	}
	return to, durable.SyncDir(ops.backups)
}

// backupName maps a path to a unique file name. Characters that could be mistaken for the separator are URL-escaped.
func backupName(path string) string {
	name := strings.NewReplacer("%", "%25", "_", "%5F", "/", "_").Replace(strings.TrimPrefix(path, "/"))
	if len(name) > 200 {
		sum := sha256.Sum256([]byte(path))
		name = name[len(name)-120:] + "." + hex.EncodeToString(sum[:8])
	}
	return name
}

func idsOf(f fileFacts) (uid, gid int, err error) {
	id := func(kind users.Kind, role, name string) (int, error) {
		id, err := users.System.ID(context.Background(), kind, name)
		if errors.Is(err, users.ErrSilent) {
			return 0, fmt.Errorf("the file's %s %s cannot be looked up, because %w: nothing was changed", role, api.Printable(name), users.ErrSilent)
		} else if err != nil {
			return 0, fmt.Errorf("the file's %s %s is not known here: nothing was changed", role, api.Printable(name))
		}
		return id, nil
	}
	if uid, err = id(users.User, "owner", f.Owner); err == nil {
		gid, err = id(users.Group, "group", f.Group)
	}
	return uid, gid, err
}

// KeepCollections lets the leader synchronise the automatic collections. It is harmless if two leaders briefly do so at
// once, because each node writes one file at a time, and all files come from the same source.
func (ops *Operations) KeepCollections(ctx context.Context) {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		view, led := ops.View(), ops.Term()
		if view.Definition == nil || led == nil || !led.Ready() || time.Since(last) < view.Definition.Settings.ComparesEvery() {
			continue
		}
		last = time.Now()
		for i := range view.Definition.FileCollections {
			if c := &view.Definition.FileCollections[i]; c.SyncWhenChanged {
				ops.byItself(led.Context, c.Name)
			}
		}
	}
}

// byItself synchronises one collection on the cluster's behalf, and waits for the result. A failure is reported once,
// and again only when it changes.
func (ops *Operations) byItself(ctx context.Context, name string) {
	who := api.Caller{User: "the cluster", UID: -1, Role: api.RoleAdmin}
	op, err := ops.Begin(ctx, who, api.RemoteRequest{ID: member.NewID(), Collection: &api.CollectionSync{Names: []string{name}}})
	for err == nil && !op.Done && ctx.Err() == nil {
		op, err = ops.Follow(ctx, who, api.RemoteQuery{ID: op.ID, Since: op.Version, Wait: time.Minute})
	}
	if err != nil || !op.Done {
		return
	}
	wrong := ""
	for i := range op.Nodes {
		if r := &op.Nodes[i]; r.State != api.RemoteDone {
			wrong += r.Node + ": " + r.Detail + "; "
		}
	}
	ops.mu.Lock()
	before := ops.auto[name]
	ops.auto[name] = wrong
	ops.mu.Unlock()
	if wrong != before && wrong != "" && !anyChange(&op) {
		ops.tell("the file collection " + name + " is not in step: " + text.Bounded(wrong, 350))
	}
}
