package session

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/moment"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// ErrPlanShown ends a command with --plan at the point where it would have changed something. It is not a failure.
var ErrPlanShown = errors.New("nothing was changed (--plan)")

// showEdit shows what a changed definition would do.
func showEdit(ctx context.Context, s *Session, what, yaml string) error {
	plan, err := s.Plan(ctx, api.DefinitionText{YAML: yaml})
	if err != nil {
		return err
	}
	return ShowPlanOnly(s, what, plan)
}

// ShowPlanOnly prints the plan of a change of the definition, and returns ErrPlanShown.
func ShowPlanOnly(s *Session, what string, plan api.Diff) error {
	if s.Planned != nil {
		s.Planned(plan)
		return ErrPlanShown
	}
	if s.Form == FormJSON {
		return planShown(s, what, console.WriteJSON(s.Out, plan))
	}
	s.writePlan(s.Out, plan)
	PrintRefusal(s.Out, plan)
	return planShown(s, what, nil)
}

// showRequest shows what an operator's request would do. It fails if the cluster would refuse the request.
func showRequest(ctx context.Context, s *Session, what string, r api.Request) error {
	if r.Placement != "" {
		return exit.Fail(exit.Incorrect, "%s: --plan does not work with -o %s; nothing was done", what, r.Placement)
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	p, err := Preview(ctx, s, r)
	switch {
	case err != nil:
		return fmt.Errorf("%s: could not get the plan; nothing was done: %w", what, err)
	case p.Refused != "" && s.Force:
		return exit.FailAs(api.CodeRefused, "%s: --plan cannot show what -f does. Without -f, this would be refused: %s", what, p.Refused)
	case p.Refused != "":
		return exit.FailAs(api.CodeRefused, "%s: this would be refused: %s", what, p.Refused)
	case len(p.Warnings) > 0 && s.Strict:
		return exit.FailAs(api.CodeRefused, "%s: this would be refused, because of --strict: %s", what, strings.Join(p.Warnings, "; "))
	case s.Form == FormJSON:
		return planShown(s, what, console.WriteJSON(s.Out, p))
	}
	for _, w := range p.Warnings {
		s.Warn("%s", w)
	}
	fmt.Fprintf(s.Out, "Plan%s:\n", phrase.If(!s.At.IsZero(), " for "+s.At.Format(moment.Shown)+", if nothing changes until then"))
	if len(p.Steps)+len(p.Groups) == 0 {
		fmt.Fprintln(s.Out, "  no group starts or stops")
	}
	PrintPreview(s, p)
	return planShown(s, what, nil)
}

func planShown(s *Session, what string, err error) error {
	if err != nil {
		return err
	}
	if s.Form != FormJSON {
		fmt.Fprintf(s.Out, "%s: %v\n", console.Printable(what), ErrPlanShown)
	}
	return ErrPlanShown
}

// Preview asks what a request would do.
func Preview(ctx context.Context, s *Session, r api.Request) (api.Preview, error) {
	return s.Client.Preview(ctx, r.Preview())
}

// PrintPreview prints the steps of a preview, and where the groups are afterwards.
func PrintPreview(s *Session, p api.Preview) {
	if len(p.Steps) > health.FewSteps {
		for _, line := range health.Summarise(p) {
			fmt.Fprintln(s.Out, "  in short: "+console.Printable(line))
		}
	}
	for _, step := range p.Steps {
		fmt.Fprintln(s.Out, "  "+console.Printable(step.String()))
		for w := range strings.Lines(step.Warning) {
			fmt.Fprintln(s.Out, "    "+console.Printable(strings.TrimSpace(w)))
		}
	}
	for _, g := range p.Groups {
		text := g.String()
		if g.Why != "" {
			text += ": " + g.Why
		}
		fmt.Fprintln(s.Out, "  then "+console.Printable(text))
	}
}
