package cspoc

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// File collections. The operator chooses whose copy wins. Each file is read once from that node, offered to the other
// nodes by digest, and sent to those that lack it. A node accepts a file only if its own copy of the definition lists
// the file in a collection for that node, or if it knows itself that the file differs for a group. So this call cannot
// make a member write anything else.

// fileAsk is about one file of a collection. Without Content it asks whether the file is the same here.
type fileAsk struct {
	Collection string     `json:"collection"`
	Group      string     `json:"group,omitempty"` // in place of a collection
	Path       string     `json:"path"`
	Version    uint64     `json:"version"`
	Who        api.Caller `json:"who"`
	Facts      fileFacts  `json:"facts"`
	Content    []byte     `json:"content,omitempty"`

	Source    string `json:"source,omitempty"`
	Overwrite bool   `json:"overwrite,omitempty"`
	// Rights means that a group's file takes the owner and the mode too, and NoContent that it takes nothing else. Write
	// then stands in place of Content.
	Rights    bool `json:"rights,omitempty"`
	NoContent bool `json:"no_content,omitempty"`
	Write     bool `json:"write,omitempty"`
}

type fileAnswer struct {
	File    api.FileResult `json:"file"`
	Facts   fileFacts      `json:"facts"`
	Content []byte         `json:"content,omitempty"` // set for a read
	// Keeps is always true. Without it, the last release sends no file.
	Keeps bool `json:"keeps,omitempty"`
}

// planCollections finds the collections, their sources and their nodes.
func (ops *Operations) planCollections(def *cluster.Definition, who api.Caller, r api.RemoteRequest) (string, []string, func(context.Context, *remoteOp), error) {
	nothing := func(code api.Code, format string, args ...any) (string, []string, func(context.Context, *remoteOp), error) {
		return "", nil, nil, api.Errorf(code, format+"; nothing was done", args...)
	}
	want := r.Collection
	if want.Source != "" && def.Node(want.Source) == nil {
		return nothing(api.CodeNotFound, "no node %q; there are: %s", want.Source, phrase.ListOr(def.ServingNodes(), "none"))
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
	what := word + " file_collection " + redact.Bounded(strings.Join(want.Names, ","), 200)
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
		parts := partsOf(r.Collection, path, targets)
		targets := slices.Sorted(maps.Keys(parts))
		q := fileAsk{Collection: c.Name, Group: r.Collection.Group, Path: path, Version: version, Who: who, Source: source, Overwrite: r.Collection.Overwrite,
			NoContent: len(parts) > 0 && !slices.ContainsFunc(targets, func(n string) bool { return parts[n].Content })}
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
				q := q
				q.Rights, q.NoContent = parts[node].Rights, !parts[node].Content
				got = ops.offer(ctx, node, q, a.Content, r.Collection.CompareOnly)
				away.note(node, got)
			}
			op.set(node, func(res *api.RemoteResult) { res.Files = append(res.Files, got) })
		})
	}
}

// partsOf returns what each target takes of a file.
func partsOf(c *api.CollectionSync, path string, targets []string) map[string]api.CopyPart {
	parts := map[string]api.CopyPart{}
	for _, node := range targets {
		if len(c.Parts) == 0 || c.Group == "" {
			parts[node] = api.CopyPart{Content: true}
		} else if at := slices.IndexFunc(c.Parts, func(p api.CopyPart) bool { return p.Node == node && p.Path == path }); at >= 0 {
			parts[node] = c.Parts[at]
		}
	}
	return parts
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
		if q.Write = true; !q.NoContent {
			q.Content = content
		}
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
		r.Detail = redact.Bounded(strings.Join(bad, "; "), 1000)
	default:
		r.State, r.Exit = api.RemoteDone, 0
	}
}

// KeepCollections lets the leader synchronise the automatic collections. It is harmless if two leaders briefly do so at
// once, because each node writes one file at a time, and all files come from the same source.
func (ops *Operations) KeepCollections(ctx context.Context) {
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-sleep.Tick(5 * time.Second):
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
		ops.tell("the file collection " + name + " is not in step: " + redact.Bounded(wrong, 350))
	}
}
