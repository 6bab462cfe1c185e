package cspoc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// CollectionAttrs are the arguments of the commands for file collections.
var CollectionAttrs = []grammar.Argument{
	{"SOURCE", "node", "the node to copy from (default: SOURCE of the collection)"},
	{"NODES", "node[,node]", "only these nodes and the source"},
	{"ID", "id", "follow or repeat the operation with this id: 16 to 64 letters, digits or '-'"},
	grammar.TimeoutAttr,
}

// OverwriteAttr is an argument of the commands that copy files.
var OverwriteAttr = grammar.Argument{"OVERWRITE", "yes|no", "also replace a file with an accepted difference (default no)"}

// RestoreFile undoes the last copy of a file on one node.
func RestoreFile(ctx context.Context, s *session.Session, t *grammar.Target) error {
	node, _ := s.Take("NODE")
	if node == "" {
		return exit.Fail(exit.Missing, "%s needs NODE=node, the node on which the file was replaced; usage: %s", t.What(), t.Usage())
	}
	op, err := s.Remote(ctx, t.What(), api.RemoteRequest{Nodes: []string{node}, Restore: &api.FileRestore{Path: t.Name()}})
	switch {
	case err != nil:
		return err
	case s.Form == session.FormJSON:
		return s.RemoteJSON(&op)
	case len(op.Failed()) == 0:
		printFiles(s, &op, true)
	}
	return s.RemoteEnd(t.What(), &op)
}

// SyncCollections synchronises file collections.
func SyncCollections(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return collections(ctx, s, t, false)
}

// VerifyCollections reports differences and changes nothing.
func VerifyCollections(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return collections(ctx, s, t, true)
}

func collections(ctx context.Context, s *session.Session, t *grammar.Target, compare bool) error {
	names := t.Names
	if len(names) == 0 {
		short, cancel := s.Limited(ctx)
		defer cancel()
		d, _, err := s.Definition(short)
		if err != nil {
			return err
		}
		if names = grammar.ClassNamed("file_collection").Names(d); len(names) == 0 {
			return exit.Fail(exit.NotFound, "there are no file collections. To add one, run: clmgr add file_collection NAME FILES=/etc/hosts,...")
		}
	}
	r := api.RemoteRequest{Collection: &api.CollectionSync{Names: names, CompareOnly: compare}}
	if r.Collection.Source, _ = s.Take("SOURCE"); r.Collection.Source == "" && !compare && len(t.Names) > 0 {
		r.Collection.Source = localSource(ctx, s, names)
	}
	if v, ok := s.Take("NODES"); ok {
		if r.Nodes = cluster.SplitList(v); len(r.Nodes) == 0 {
			return exit.Fail(exit.Missing, "NODES= is empty; name at least one node")
		}
	}
	r.ID, _ = s.Take("ID")
	var err error
	if r.Collection.Overwrite, err = s.TakeYes("OVERWRITE"); err != nil {
		return err
	}
	return Copy(ctx, s, t.What(), r)
}

// Copy copies files with a request for a collection, and prints what was done where.
func Copy(ctx context.Context, s *session.Session, what string, r api.RemoteRequest) error {
	op, err := s.Remote(ctx, what, r)
	if err != nil {
		return err
	}
	return collectionsEnd(s, what, &op, r.Collection.CompareOnly)
}

// collectionsEnd prints what was done where.
func collectionsEnd(s *session.Session, what string, op *api.RemoteOperation, compare bool) error {
	if s.Form == session.FormJSON {
		return s.RemoteJSON(op)
	}
	changed := printFiles(s, op, s.Verbose)
	failed := op.Failed()
	switch {
	case len(failed) > 0 && compare:
		return exit.Fail(exit.Failed, "%s: different or not known on %s", what, strings.Join(failed, ", "))
	case len(failed) > 0:
		return exit.Fail(exit.Failed, "%s: not done on %d of %s: %s", what, len(failed), console.Count(len(op.Nodes), "node"), strings.Join(failed, ", "))
	case compare:
		fmt.Fprintf(s.Out, "the files are the same on %s\n", console.Count(len(op.Nodes), "node"))
	default:
		fmt.Fprintf(s.Out, "the files are the same on %s; copies written: %d\n", console.Count(len(op.Nodes), "node"), changed)
	}
	return nil
}

// printFiles prints a line for each file, and returns how many were changed.
func printFiles(s *session.Session, op *api.RemoteOperation, alsoSame bool) (changed int) {
	for i := range op.Nodes {
		for _, f := range op.Nodes[i].Files {
			if f.Changed() {
				changed++
			}
			if f.State == api.FileSame && !alsoSame {
				continue
			}
			detail := ""
			if f.Detail != "" {
				detail = ": " + f.Detail
			}
			fmt.Fprintln(s.Out, console.Printable(fmt.Sprintf("%-12s %-9s %s%s", op.Nodes[i].Node, f.State, f.Path, detail)))
			if f.Undo != "" {
				fmt.Fprintln(s.Out, console.Printable("  To undo this: "+f.Undo))
			}
		}
	}
	return changed
}

// SyncWithCluster synchronises the collections that accompany each cluster sync. The definition is already active, and
// stays so even if the files fail.
func SyncWithCluster(ctx context.Context, s *session.Session) error {
	short, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Definition(short)
	if err != nil {
		return err
	}
	var names []string
	for i := range d.FileCollections {
		if d.FileCollections[i].SyncWithCluster {
			names = append(names, d.FileCollections[i].Name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	what := "sync file_collection " + strings.Join(names, ",")
	op, err := s.Remote(ctx, what, api.RemoteRequest{Collection: &api.CollectionSync{Names: slices.Clone(names)}})
	if err == nil && s.Form == session.FormJSON { // print only one answer, that of the sync
		if failed := op.Failed(); len(failed) > 0 {
			err = fmt.Errorf("%s: not done on %s", what, strings.Join(failed, ", "))
		}
	} else if err == nil {
		err = collectionsEnd(s, what, &op, false)
	}
	if err != nil && !errors.Is(err, exit.ErrSilent) {
		return exit.Fail(exit.Failed, "the definition is active, but: %w", err)
	}
	return err
}

// localSource returns this node if none of the collections has a source, as PowerHA copies from where it is called.
// A client on another machine is on no node.
func localSource(ctx context.Context, s *session.Session, names []string) string {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	d, _, err := s.Definition(ctx)
	if err != nil || s.Client.OverNetwork() ||
		slices.ContainsFunc(d.FileCollections, func(c cluster.FileCollection) bool { return c.Source != "" && slices.Contains(names, c.Name) }) {
		return ""
	}
	st, err := s.Client.Status(ctx)
	if err != nil {
		return ""
	}
	s.Notice("there is no SOURCE, so the files of this node (%s) are copied", st.Cluster.LocalNode)
	return st.Cluster.LocalNode
}
