package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// The code in differences*.go has the commands that show, copy and accept how the standbys of a group differ from its holder.

// differenceCommands returns the operations by their action.
func differenceCommands() map[string][]grammar.Operation {
	return map[string][]grammar.Operation{
		"compare": {{Class: "resource_group", Usage: "RG [LINES=all]", Names: grammar.NamesOne, Run: compare,
			Doc: "show how each standby differs from the node that runs the group, and when the group last started there. Administrators " +
				"see the lines that differ. With -v, also show what was accepted, and which files are compared",
			Attrs: []grammar.Argument{{"LINES", "public|all|none", "of which files to show the lines. The default is public: those that every user of " +
				"both nodes may read. Of the others, it shows the numbers of the lines"}}}},
		"sync": {{Class: "differences", Usage: "RG SOURCE=node [FILES=path,...]", Names: grammar.NamesOne, Run: copyFiles,
			Doc: "copy files that clmgr compare resource_group shows from one node to the others. " +
				"Each keeps its owner, mode and attributes, unless it is a secret that is too open. clmgr restore file undoes a copy",
			Attrs: []grammar.Argument{{"SOURCE", "node", "the node that has the right files"},
				{"FILES", "path,...", "only these files (default: all that have a warning)"}, cspoc.OverwriteAttr,
				{"RELOAD", "yes|no", "reload the group once all nodes have the files (default no)"}, grammar.TimeoutAttr}},
			{Class: "node", Usage: "NODE", Names: grammar.NamesOne, Run: cspoc.SyncNode, Attrs: []grammar.Argument{cspoc.OverwriteAttr, grammar.TimeoutAttr},
				Doc: "give a new or rebuilt node the directories, links and files that its groups use where they run, with their owners. " +
					"It asks before it replaces one. The exit status is 1 if it leaves something to you, such as a package or a user"}},
		"accept": {{Class: "differences", Usage: "RG [FILES=path,...]", Names: grammar.NamesOne, Run: accept,
			Doc:   "accept what clmgr compare resource_group shows. A file is reported again when it changes on one node only",
			Attrs: []grammar.Argument{{"FILES", "path,...", "only these files, or other subjects (default: all)"}, grammar.TimeoutAttr}}},
	}
}

func ask(ctx context.Context, s *session.Session, t *grammar.Target, lines api.Lines, nodes ...string) (api.Differences, error) {
	if _, err := s.Look(ctx, t.Names, nodes); err != nil {
		return api.Differences{}, err
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	return s.Client.Compare(ctx, api.DifferencesQuery{Group: t.Name(), Lines: lines})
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
	all, err := ask(ctx, s, t, api.LinesNone)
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
