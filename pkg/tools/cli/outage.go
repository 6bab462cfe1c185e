package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// explainAny tells "explain outage GROUP" from the other forms. A group that is called outage keeps its own.
func explainAny(ctx context.Context, s *session.Session, t *grammar.Target) error {
	if len(t.Names) == 0 {
		return exit.Fail(exit.Missing, "explain needs a name; usage: %s", t.Usage())
	}
	if strings.EqualFold(t.Names[0], "outage") {
		look, cancel := s.Limited(ctx)
		defer cancel()
		st, err := s.Client.Status(look)
		switch {
		case err != nil:
			return err
		case st.Group(t.Names[0]) != nil && (len(t.Names) == 1 || len(t.Names) == 2 && st.Node(t.Names[1]) != nil):
		case len(t.Names) > 1:
			return explainOutage(look, s, t.Names[1], strings.Join(t.Names[2:], " "))
		case len(st.Groups) == 1:
			return explainOutage(look, s, st.Groups[0].Name, "")
		default:
			return exit.Fail(exit.Missing, "explain outage needs a group: clmgr explain outage GROUP [TIME]; the groups are: %s", someGroups(goal.GroupNames(&st)))
		}
	}
	if len(t.Names) > 2 {
		return exit.Fail(exit.Incorrect, "explain: unexpected word %q; usage: %s", t.Names[2], t.Usage())
	}
	return explainGroupOrCode(ctx, s, t)
}

// explainOutage tells the newest outage of a group, or the one at a time.
func explainOutage(ctx context.Context, s *session.Session, group, when string) error {
	q := api.OutageQuery{Group: group}
	if when != "" {
		first, last, ok := periodOf(when, time.Now().In(s.Env.Location))
		if !ok {
			return exit.Fail(exit.Incorrect, "explain outage: %q is not a time; %s", when, timeForms)
		}
		q.At = first.Add(last.Sub(first) / 2)
	}
	o, err := s.Client.Outage(ctx, q)
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, o)
	}
	if !q.At.IsZero() && (q.At.Before(o.From.Add(-time.Minute)) || q.At.After(o.To.Add(time.Minute))) {
		fmt.Fprintf(s.Out, "No interruption is recorded at %s. This is the nearest.\n", q.At.In(s.Env.Location).Format(overview.ZonedTime))
	}
	writeOutage(s.Out, &o, s.Env.Location, s.Verbose)
	return nil
}

func writeOutage(w io.Writer, o *api.Outage, zone *time.Location, whole bool) {
	told := overview.TellOutage(o, zone, whole)
	fmt.Fprintf(w, "%s\n\n", console.Printable(told.Headline)+phrase.If(told.Since != "", "\n"+told.Since))
	for _, s := range told.Sections {
		fmt.Fprintln(w, s.Title)
		for _, line := range s.Lines {
			fmt.Fprintln(w, "  "+console.Printable(line))
		}
	}
	if told.Hidden > 0 {
		fmt.Fprintln(w, "To see all lines, add -v.")
	}
}
