package session

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Plan returns what a definition would do. Its new conditions are tried if the user may have that done and the change
// is not merely staged; otherwise the plan names them as untried. With --plan no change follows that could be refused,
// so the nodes are also asked for their objections.
func (s *Session) Plan(ctx context.Context, text api.DefinitionText) (api.Diff, error) {
	if s.PlanOnly {
		s.WarnIfOld(ctx)
	}
	plan, err := s.Client.Diff(ctx, text)
	if err != nil || plan.Same || len(plan.Untried) == 0 && !s.PlanOnly || s.Staged {
		return plan, err
	}
	if tried, err := s.Client.Trial(ctx, text); err == nil {
		return tried, nil
	}
	return plan, nil
}

// weigh shows what a change of the definition would stop or move, and gets the user's consent. It
// returns the text shown, so that a change that is retried after a concurrent one
// prompts again only if its effect is now different.
func (s *Session) weigh(ctx context.Context, what, yaml, shown string) (string, error) {
	if s.Staged {
		return "", nil // nothing stops before the sync
	}
	plan, err := s.Plan(ctx, api.DefinitionText{YAML: yaml})
	if err != nil {
		return "", nil // the change itself will hit the same error and report it
	}
	stops := strings.Join(plan.Disruptive, "\n")
	if stops == "" || stops == shown {
		return stops, nil
	}
	asks := s.answers() && !s.Yes && !s.Force
	if s.Env.Confirm != nil && asks {
		if !s.asked(console.Printable(what) + lost(plan)) {
			return "", exit.Fail(exit.Failed, "%s: nothing was changed", what)
		}
		return stops, nil
	}
	if s.Form != FormJSON || asks { // a program expects JSON there
		s.writePlan(s.Env.Stderr, plan)
	}
	if asks {
		return stops, s.goOn(what)
	} else if !s.Yes && !s.Force {
		return stops, s.withoutAnswer(ctx, what)
	}
	return stops, nil
}

// goOn asks, and refuses unless the answer is yes.
func (s *Session) goOn(what string) error {
	fmt.Fprint(s.Env.Stderr, "Type yes to continue: ")
	if answer := s.Answer(); !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		return exit.Fail(exit.Failed, "%s: nothing was changed", what)
	}
	return nil
}

// answers reports whether a user can answer a prompt. That is not so in a loop that reads names from a file, even on a
// terminal, because the answer would come from the file.
func (s *Session) answers() bool {
	return s.Env.Confirm != nil || s.AtTerminal()
}

// AtTerminal reports whether a person is typing at a terminal.
func (s *Session) AtTerminal() bool {
	f, file := s.Env.Stdin.(*os.File)
	return s.Env.Terminal && (!file || term.IsTerminal(int(f.Fd())))
}

func (s *Session) writePlan(w io.Writer, d api.Diff) {
	fmt.Fprintln(w, "Plan:")
	s.PrintDiff(w, d)
	fmt.Fprintln(w, Summary(d))
}

// Summary says in one line what a plan changes and stops.
func Summary(d api.Diff) string {
	add, change, remove := counts(d)
	return fmt.Sprintf("%d to add, %d to change, %d to delete; %s", add, change, remove, disruption(d))
}
