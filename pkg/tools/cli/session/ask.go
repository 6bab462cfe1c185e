package session

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Sure asks the user for confirmation, unless -f was given. Without a terminal, -f is required.
func (s *Session) Sure(consequence, what string) error {
	if s.Force {
		return nil
	}
	if s.Env.Confirm != nil {
		if !s.asked(console.Printable(consequence)) {
			return exit.Fail(exit.Failed, "%s: not confirmed; nothing was done", what)
		}
		return nil
	}
	fmt.Fprintln(s.Env.Stderr, console.Printable(consequence))
	if !s.Env.Terminal {
		return exit.Fail(exit.Missing, "%s asks for confirmation on a terminal; in a script, use -f. Nothing was done", what)
	}
	fmt.Fprint(s.Env.Stderr, "Type yes to continue: ")
	if answer := s.Answer(); !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		return exit.Fail(exit.Failed, "%s: not confirmed; nothing was done", what)
	}
	return nil
}

// ShowPlan prints what would be done, and what that costs.
func (s *Session) ShowPlan(d api.Diff) error {
	if s.Form == FormJSON {
		return console.WriteJSON(s.Out, d)
	}
	if d.Same {
		return nil // the output that follows covers it
	}
	s.writePlan(s.Out, d)
	return nil
}

// counts counts objects, not attributes.
func counts(d api.Diff) (add, change, remove int) {
	changed := map[string]bool{}
	for _, c := range d.Changes {
		switch {
		case c.Op == "add" && c.Attr == "":
			add++
		case c.Op == "delete":
			remove++
		case c.Op != "add":
			changed[c.Class+" "+c.Name] = true
		}
	}
	return add, len(changed), remove
}

func disruption(d api.Diff) string {
	switch len(d.Disruptive) {
	case 0:
		if len(d.Untried) > 0 {
			return "a service may stop if a new condition fails"
		}
		if len(d.FailingMonitors) > 0 {
			return "no service stops now, but monitor " + d.FailingMonitors[0] + " fails, and would restart one after a takeover"
		}
		return "no service stops"
	case 1:
		return "1 service stops (!!)"
	}
	return fmt.Sprintf("%d services stop (!!)", len(d.Disruptive))
}

// lost lists what a plan deletes and stops, one on a line.
func lost(d api.Diff) string {
	out := ""
	for _, c := range d.Changes {
		if c.Op == "delete" {
			out += "\n- " + console.Printable(c.Class+" "+c.Name)
		}
	}
	for _, x := range d.Disruptive {
		out += "\n!! " + console.Printable(x)
	}
	return out
}

// Confirm asks a person before an object is deleted or a service stops. A script needs consent only for the stop, because
// a snapshot keeps the objects.
func (s *Session) Confirm(ctx context.Context, what string, d api.Diff, file string) error {
	_, _, remove := counts(d)
	if remove == 0 && len(d.Disruptive) == 0 || s.Yes || s.Force || s.Staged {
		return nil
	}
	if !s.answers() || file == "standard input" {
		if len(d.Disruptive) == 0 {
			return nil
		}
		return s.withoutAnswer(ctx, what)
	}
	if s.Env.Confirm != nil {
		if !s.asked(console.Printable(what) + lost(d)) {
			return exit.Fail(exit.Failed, "%s: nothing was changed", what)
		}
		return nil
	}
	return s.goOn(what)
}

// Answer reads the user's reply. It restarts the command's timeout, because a prompt may stay open for a long time.
func (s *Session) Answer() string {
	defer func() { s.Began = time.Now() }()
	return console.ReadLine(s.Env.Stdin)
}

// asked is like Answer, for programs that prompt in their own way.
func (s *Session) asked(consequence string) bool {
	defer func() { s.Began = time.Now() }()
	return s.Env.Confirm(consequence)
}
