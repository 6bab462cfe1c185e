package cspoc

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/util/durable"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

// clmgr sync node runs on the node that gets the files. Its own comparison says what it lacks, and it fetches that from each
// group's holder. A plan takes the same way, and only leaves the writing out.

const (
	rpcSyncNode = "sync-node"
	rpcRoutes   = "sync-node-routes"
	rpcPart     = "sync-node-part"
)

type syncAsk struct {
	api.NodeSync
	Who api.Caller `json:"who"`
}

// SyncNode answers api.CallSyncNode.
func (ops *Operations) SyncNode(ctx context.Context, who api.Caller, q api.NodeSync) (api.NodeSynced, error) {
	def, _ := ops.definition()
	if def == nil || def.Node(q.Node) == nil {
		return api.NodeSynced{}, api.Errorf(api.CodeNotFound, "there is no node %q; clmgr query node lists them", q.Node)
	} else if err := member.RefuseWitness(def, "has none of the cluster's files", q.Node); err != nil {
		return api.NodeSynced{}, err
	}
	out, err := member.AskLong[api.NodeSynced](ctx, ops.Member, q.Node, rpcSyncNode, syncAsk{q, who})
	if err != nil {
		return out, api.Errorf(api.CodeRefused, "no answer came from %s (%s). Once it has joined and runs this release, repeat the command", q.Node, member.PlainCause(err))
	}
	return out, nil
}

// A nodeSync is one run.
type nodeSync struct {
	*Operations
	syncAsk
	out  []api.FileResult
	made map[string]bool // the paths that are done, or that a plan takes for done

	group, holder string
}

func (ops *Operations) serveSyncNode(ctx context.Context, from string, q syncAsk) (api.NodeSynced, error) {
	view, began := ops.View(), time.Now()
	s := nodeSync{Operations: ops, syncAsk: q, out: []api.FileResult{}, made: map[string]bool{}}
	groups := slices.DeleteFunc(view.GroupNames(), func(name string) bool {
		return !view.Definition.Group(name).Has(ops.Name()) || view.Instance(name, ops.Name()).Held
	})
	lacks := ops.lacks(ctx, groups)
	for _, s.group = range groups {
		if g, l := view.Definition.Group(s.group), lacks[s.group]; len(g.Applications) == 0 && l.Holder == "" {
			continue
		} else if l.Holder == "" {
			s.leave("resource group "+s.group, "is not compared, because "+map[bool]string{true: "it runs on several nodes", false: l.Unknown}[g.Concurrent()])
		} else if err := s.syncGroup(ctx, l); err != nil {
			s.leave("resource group "+s.group, "is left out: "+member.PlainCause(err))
		}
	}
	if changed := slices.DeleteFunc(slices.Clone(s.out), func(f api.FileResult) bool { return !f.Changed() }); q.Apply && len(changed) > 0 {
		for i := range changed {
			ops.auditFile(ops.caller(q.Who, from), "sync node: "+changed[i].State+" "+api.Printable(changed[i].Path), &changed[i], began)
		}
		ops.Submit(&state.Command{Note: &state.Note{Event: state.EventRemote, Node: ops.Name(),
			Sentence: fmt.Sprintf("sync node %s by %s: %d files, links and directories were written", ops.Name(), q.Who.Signature(), len(changed))}})
		ops.lacks(ctx, nil) // a new comparison ends the warnings at once
	}
	return api.NodeSynced{Files: s.out}, nil
}

func (s *nodeSync) leave(subject, why string) {
	if !slices.ContainsFunc(s.out, func(f api.FileResult) bool { return f.Path == subject && f.State == api.FileRefused }) {
		s.out = append(s.out, api.FileResult{Path: subject, State: api.FileRefused, Detail: why})
	}
}

func (s *nodeSync) syncGroup(ctx context.Context, lacks drift.Lacks) error {
	s.holder = lacks.Holder
	wanted, q := map[string]drift.Lack{}, routesAsk{Group: s.group}
	for _, l := range lacks.List {
		switch {
		case l.Accepted && !s.Overwrite, l.Note && l.Mend != drift.ByCreation, l.Closed:
		case l.Mend == drift.ByHand:
			s.leave(l.Subject, l.Fault)
		case l.Mend == drift.ByOwnVersion:
			s.leave(l.Subject, l.Fault+", but each node may need its own")
		case wanted[l.Subject].Mend != drift.ByContent:
			l.Closed = slices.ContainsFunc(lacks.List, func(o drift.Lack) bool { return o.Subject == l.Subject && o.Closed })
			wanted[l.Subject], q.Paths = l, append(q.Paths, l.Subject)
		}
	}
	routes, err := callNode[[]route](ctx, s.Operations, s.holder, rpcRoutes, q, time.Minute)
	// The files of a package that is yet to come would be in the way of its installation.
	var early bool
	for _, r := range routes {
		if l, ok := wanted[r.Path]; r.Package != "" && !l.Note && (ok || !exists(r.Path)) {
			s.leave("package "+r.Package, "is missing or differs ("+r.Path+"). Install it as on "+s.holder+", and repeat the command for group "+s.group)
			early = early || !exists(r.Path)
		}
	}
	for i := 0; i < len(routes) && !early; i++ {
		if l, ok := wanted[routes[i].Path]; routes[i].Package == "" && (ok || !exists(routes[i].Path)) {
			s.follow(ctx, &routes[i], l)
		}
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// follow takes the steps of a route up to the first that cannot be taken.
func (s *nodeSync) follow(ctx context.Context, r *route, l drift.Lack) {
	if r.Left != "" {
		if !l.Note {
			s.leave(r.Path, r.Left)
		}
		return
	}
	s.files.Lock()
	defer s.files.Unlock()
	for i := range r.Steps {
		st, mend := &r.Steps[i], drift.ByCreation
		if i == len(r.Steps)-1 {
			mend = cmp.Or(l.Mend, mend)
		}
		if s.made[st.Path] {
			continue
		}
		res := api.FileResult{Path: st.Path}
		take := func(dir *os.Root, at string, last bool) error {
			if last {
				return cmp.Or(s.take(ctx, dir, at, r, st, mend, l.Closed, &res), errTaken)
			}
			return nil
		}
		var err error
		if !s.Apply && s.made[filepath.Dir(st.Path)] && !exists(filepath.Dir(st.Path)) {
			err = take(nil, st.Path, true)
		} else {
			err = s.walk(st.Path, take)
		}
		if !errors.Is(err, errTaken) {
			s.leave(r.Path, "is not copied: "+err.Error())
			return
		} else if res.State != "" {
			s.out, s.made[st.Path] = append(s.out, res), true
		}
	}
}

// errTaken ends a walk before it follows the link that it has made.
var errTaken = errors.New("the step is taken")

// take makes one path as the holder has it. dir is nil if it is only planned. With closed, a file keeps its rights.
func (s *nodeSync) take(ctx context.Context, dir *os.Root, path string, r *route, st *step, mend drift.Mend, closed bool, res *api.FileResult) error {
	f, name := &replacement{Path: path}, filepath.Base(path)
	if dir != nil {
		info, err := dir.Lstat(name)
		switch target, _ := dir.Readlink(name); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case st.Target != "" && target == st.Target, st.Dir && mend == drift.ByCreation && (target != "" || info.IsDir()):
			return nil
		case st.Target != "" || target != "" || st.Dir != info.IsDir():
			return fmt.Errorf("%s is another kind of file here, or another link. Move it away", path)
		case mend == drift.ByCreation:
			return nil
		}
		if f, err = openSeen(dir, path, info); err != nil {
			return err
		}
		defer f.Close()
	}
	next, facts := f.Attributes, &st.Facts
	if !f.Exists || !closed {
		if err := facts.giveRights(&next); err != nil {
			return fmt.Errorf("%w. Add it as on %s, and repeat the command", err, s.holder)
		}
	}
	res.State, res.Detail = api.FileCreated, fmt.Sprintf("%s:%s %04o from %s", facts.Owner, facts.Group, facts.permissions()|st.Special, s.holder)
	switch here := factsOf(f); {
	case st.Target != "":
		res.Detail = "a link to " + st.Target
	case dir != nil && !st.Dir && facts.Shut && !here.Shut && next.Mode&fileattr.MayRead != 0:
		return fmt.Errorf("all users could read it here, but not on %s. Close its directory first", s.holder)
	case mend == drift.ByRights && f.Exists && f.Equal(&next):
		return errors.New("its mode and owner are right, so the cause is its access list or a directory above it")
	case f.Exists && s.Apply && !slices.Contains(s.Replace, st.Path):
		return errors.New("it exists, and was not in the plan. Repeat the command")
	case f.Exists:
		res.State, res.Detail = api.FileReplaced, fmt.Sprintf("%s; it was %s:%s %04o", res.Detail, here.Owner, here.Group, here.permissions())
	}
	if !s.Apply {
		return nil
	} else if st.Dir || st.Target != "" {
		next.Mode |= st.Special
		return makeIn(dir, f, st.Target, &next)
	}
	return s.write(ctx, f, r, facts, mend, &next, res)
}

// makeIn makes a link, or makes a directory if it is missing and gives it its rights.
func makeIn(dir *os.Root, f *replacement, target string, a *fileattr.Attributes) error {
	name := filepath.Base(f.Path)
	if target != "" {
		if err := dir.Symlink(target, name); err != nil {
			return err
		}
		return dir.Lchown(name, int(a.UID), int(a.GID))
	}
	if !f.Exists {
		if err := dir.Mkdir(name, 0o700); err != nil {
			return err
		}
		info, err := dir.Lstat(name)
		if err == nil && !info.IsDir() {
			err = ErrChanged
		} else if err == nil {
			f, err = openSeen(dir, f.Path, info)
		}
		if err != nil {
			return err
		}
		defer f.Close()
	}
	return errors.Join(a.Apply(f.open), durable.SyncDir(filepath.Dir(f.Path)))
}

func (s *nodeSync) write(ctx context.Context, f *replacement, r *route, facts *fileFacts, mend drift.Mend, a *fileattr.Attributes, res *api.FileResult) error {
	content := f.Content()
	if !f.Exists || mend == drift.ByContent {
		var all []byte
		for offset := int64(0); offset < facts.Size; offset += partSize {
			part, err := callNode[[]byte](ctx, s.Operations, s.holder, rpcPart, partAsk{s.group, r.Path, offset}, fileLimit)
			if err != nil {
				return errors.New(member.PlainCause(err))
			}
			all = append(all, part...)
		}
		if content = bytes.NewReader(all); digestOf(all) != facts.Digest {
			return fmt.Errorf("it has changed on %s meanwhile. Repeat the command", s.holder)
		}
	}
	aside, err := formerStore(s.backups).Replace(f, content, a)
	if aside != "" {
		res.Detail += "; the former copy is " + aside
	}
	if f.Exists {
		res.Undo = "clmgr restore file " + shellwords.QuoteIfNeeded(res.Path) + " NODE=" + s.Name()
	}
	return err
}
