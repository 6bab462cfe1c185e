// Package differences has the commands that show, copy and accept how the standbys of a group differ from its holder.
package differences

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/internal/phrase"
)

// Commands returns the operations by their action.
func Commands() map[string][]grammar.Operation {
	return map[string][]grammar.Operation{
		"compare": {{Class: "resource_group", Since: grammar.Release5, Usage: "RG", Names: grammar.NamesOne, Run: compare,
			Doc: "show how each standby differs from the node that runs the group, and when the group last started there. Administrators " +
				"see the lines that differ. With -v, also show what was accepted, and which files are compared"}},
		"sync": {{Class: "differences", Since: grammar.Release5, Usage: "RG SOURCE=node [FILES=path,...]", Names: grammar.NamesOne, Run: copyFiles,
			Doc: "copy files that clmgr compare resource_group shows from one node to the others. The last former copy of each is kept, as for a file collection. Nothing is reloaded",
			Attrs: []grammar.Argument{{"SOURCE", "node", "the node that has the right files"},
				{"FILES", "path,...", "only these files (default: all that have a warning)"}, grammar.TimeoutAttr}}},
		"accept": {{Class: "differences", Since: grammar.Release5, Usage: "RG [FILES=path,...]", Names: grammar.NamesOne, Run: accept,
			Doc:   "accept what clmgr compare resource_group shows. A file is reported again when it changes on one node only",
			Attrs: []grammar.Argument{{"FILES", "path,...", "only these files, or other subjects (default: all)"}, grammar.TimeoutAttr}}},
	}
}

func ask(ctx context.Context, s *session.Session, t *grammar.Target, nodes ...string) (api.Differences, error) {
	if _, err := s.Look(ctx, t.Names, nodes); err != nil {
		return api.Differences{}, err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	return s.Client.Differences(ctx, t.Name())
}

func isOpen(d *api.Difference) bool {
	return d.State == api.DifferenceWarns || d.State == api.DifferenceNotReviewed
}

// chosen returns the subjects that FILES names, or nil without it. Each must be a difference.
func chosen(s *session.Session, all *api.Differences) ([]string, error) {
	list, given := s.Take("FILES")
	subjects := cluster.SplitList(list)
	if given && len(subjects) == 0 {
		return nil, exit.Fail(exit.Missing, "FILES= is empty; name at least one file, or leave it out")
	}
	for _, subject := range subjects {
		if !slices.ContainsFunc(all.Nodes, func(n api.NodeDifferences) bool {
			return slices.ContainsFunc(n.Differences, func(d api.Difference) bool { return d.Subject == subject })
		}) {
			return nil, exit.Fail(exit.NotFound, "%s is not a difference of group %s, so nothing was done. To see them: clmgr compare resource_group %[2]s", subject, all.Group)
		}
	}
	return subjects, nil
}

func accept(ctx context.Context, s *session.Session, t *grammar.Target) error {
	all, err := ask(ctx, s, t)
	if err != nil {
		return err
	}
	subjects, err := chosen(s, &all)
	if err != nil {
		return err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	done, err := s.Client.Accept(ctx, api.Acceptance{Group: all.Group, Subjects: subjects})
	if err != nil {
		return err
	}
	for _, node := range slices.Sorted(maps.Keys(done.Silent)) {
		err = exit.Fail(exit.Failed, "%s: %s has accepted nothing: %s", t.What(), node, done.Silent[node])
	}
	if err != nil {
		return err
	}
	sentence := "no difference of " + all.Group + " is open"
	if len(done.Subjects) > 0 {
		sentence = fmt.Sprintf("accepted %s of %s: %s", phrase.Count(len(done.Subjects), "difference"), all.Group, strings.Join(done.Subjects, ", "))
	}
	return s.Say(session.Result{What: t.What(), Result: "done", Sentence: console.Printable(sentence), Changed: len(done.Subjects) > 0})
}

func copyFiles(ctx context.Context, s *session.Session, t *grammar.Target) error {
	source, _ := s.Take("SOURCE")
	if source == "" {
		return exit.Fail(exit.Missing, "%s needs SOURCE=node, the node that has the right files; usage: %s", t.What(), t.Usage())
	}
	all, err := ask(ctx, s, t, source)
	if err != nil {
		return err
	}
	named, err := chosen(s, &all)
	if err != nil {
		return err
	}
	r := api.RemoteRequest{Collection: &api.CollectionSync{Group: all.Group, Source: source}}
	for _, n := range all.Nodes {
		if n.Node == all.Holder || source != all.Holder && n.Node != source { // a third node compares itself anew afterwards
			continue
		}
		for _, d := range n.Differences {
			if named == nil && (!d.File || d.State != api.DifferenceWarns) || named != nil && !slices.Contains(named, d.Subject) {
				continue
			}
			if !d.Copies {
				return exit.Fail(exit.Failed, "%s cannot be copied, so nothing was done: the cluster copies only regular files that name no node, "+
					"in directories that only root can change. Copy it by hand, and name any others with FILES=", d.Subject)
			}
			r.Collection.Files, r.Nodes = append(r.Collection.Files, d.Subject), append(r.Nodes, n.Node, all.Holder)
		}
	}
	if len(r.Nodes) == 0 {
		return exit.Fail(exit.NoMatch, "no file of %s has a warning that a copy from %s would end. To copy one that is not reviewed, name it with FILES=", all.Group, source)
	}
	r.Collection.Files, r.Nodes = slices.Compact(slices.Sorted(slices.Values(r.Collection.Files))), slices.Compact(slices.Sorted(slices.Values(r.Nodes)))
	if err := cspoc.Copy(ctx, s, t.What(), r); err != nil {
		return err
	}
	if _, _ = ask(ctx, s, t); source != all.Holder && s.Form == session.FormText { // a new comparison ends the warning at once
		s.Notice("%s runs on %s, and may need a reload to use the new files", all.Group, all.Holder)
	}
	return nil
}
