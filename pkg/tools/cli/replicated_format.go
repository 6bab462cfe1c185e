package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// formatOperation returns clmgr format mirrored_disk.
func formatOperation() grammar.Operation {
	return grammar.Operation{Class: "mirrored_disk", Usage: "NAME [FROM=node] [CONFIRM=NAME]", Names: grammar.NamesOne, Run: format,
		Doc: "prepare the disks of a mirrored disk on both nodes of its group, and create the group's file system on it. clmgr first " +
			"checks both disks and says what it erases. See docs/guides/recipes/mirrored-disk.md",
		Attrs: []grammar.Argument{{"FROM", "node", "keep the data on this node's disk, and copy it to the other. It may be the disk of an existing DRBD device"},
			{"CONFIRM", "NAME", "the disk's name again, for scripts. On a terminal, clmgr asks for it. -f does not replace this"}, grammar.TimeoutAttr}}
}

func format(ctx context.Context, s *session.Session, t *grammar.Target) error {
	what := t.What() + " " + t.Name()
	from, given := s.Take("FROM")
	typed, scripted := s.Take("CONFIRM")
	q := api.FormatMirror{Name: t.Name(), From: strings.TrimSpace(from), Look: true}
	if given && q.From == "" { // more likely an unset shell variable than the wish to erase both disks
		return exit.Fail(exit.Missing, "%s: FROM is empty. Name the node whose data is kept, or leave it out", what)
	}
	plan, err := session.Send(ctx, s, what, func(ctx context.Context) (api.MirrorFormatting, error) { return s.Client.FormatMirror(ctx, q) })
	if err != nil {
		return err
	}
	steps := console.Printable(strings.Join(plan.Steps, "\n"))
	if s.PlanOnly {
		return s.Say(session.Result{What: what, Result: "planned", Sentence: fmt.Sprintf("%s\n%s: %v", steps, what, session.ErrPlanShown)})
	}
	fmt.Fprintln(s.Env.Stderr, steps)
	if q.Confirm, err = confirmName(s, what, q.Name, typed, scripted); err != nil {
		return err
	}
	q.Look, q.Plan = false, plan.Plan
	limited, cancel := s.Limited(ctx)
	defer cancel()
	done, err := s.Client.FormatMirror(limited, q) // sent only once: a repeat could erase the new data
	if err != nil && limited.Err() != nil {
		return exit.Fail(exit.Failed, "%s: the nodes have not finished yet, and go on. To see the result: clmgr explain %s", what, plan.Group)
	}
	if err != nil {
		return err
	}
	return s.Finish(ctx, what, api.Reply{Index: done.Index}, formatGoal(q.Name, done))
}

// formatGoal is reached when the group runs on the source, if it should. The first copy may take hours.
func formatGoal(disk string, f api.MirrorFormatting) goal.Goal {
	g := goal.LossGoal(f.Group, f.Source)
	g.Failed = func(st *api.Status) string {
		if group := st.Group(f.Group); group != nil {
			// The cluster plans nothing while the source attaches its disk, and its report from before still stands.
			if c := group.Copies.On(f.Source); c != nil && slices.Contains([]string{api.StandbyStopped, api.StandbyStarting, api.StandbyUnknown}, c.Standby) {
				return ""
			}
		}
		return "the disks are formatted, but " + f.Group + " does not start: " + strings.Join(g.Missing(st), "; ")
	}
	g.Done = func(st *api.Status) string {
		return fmt.Sprintf("mirrored disk %s is formatted; %s. The other node gets its copy while the group is online; to follow that: clmgr explain %s",
			disk, goal.GroupIs(st, f.Group, ""), f.Group)
	}
	return g
}

// confirmName has the user type a name, unless a script has given it.
func confirmName(s *session.Session, what, name, typed string, scripted bool) (string, error) {
	if !scripted {
		if !s.Env.Terminal || s.Env.Confirm != nil {
			return "", exit.Fail(exit.Missing, "%s asks for confirmation on a terminal; in a script, use CONFIRM=%s. Nothing was done", what, name)
		}
		fmt.Fprintf(s.Env.Stderr, "Type %s to go on: ", console.Printable(name))
		typed = s.Answer()
	}
	if typed = strings.TrimSpace(typed); typed != name {
		return "", exit.Fail(exit.Failed, "%s: not confirmed, because %q is not %q; nothing was done", what, typed, name)
	}
	return typed, nil
}
