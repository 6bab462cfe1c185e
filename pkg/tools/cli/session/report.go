package session

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Shown says how much of a report is printed.
type Shown struct {
	All    bool // remarks too
	Errors int  // 0: all
	CopyTo string
}

// Verdict prints a report and ends the command with it.
func (s *Session) Verdict(r api.VerifyReport, show Shown) error {
	if s.Form == FormJSON {
		if err := console.WriteJSON(s.Out, r); err != nil {
			return err
		}
	} else {
		text := ReportText(&r, show)
		fmt.Fprint(s.Out, s.Unfold(text))
		if show.CopyTo != "" {
			if err := AppendFile(show.CopyTo, text); err != nil {
				return err
			}
		}
	}
	if r.Failed() {
		return exit.Silently(exit.Failed)
	}
	return nil
}

// AppendFile appends to a file that only its owner can read.
func AppendFile(name, text string) error {
	f, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY|NoFollow, 0o600)
	if err != nil {
		return exit.Fail(exit.Failed, "LOGFILE: %w", err)
	}
	_, werr := f.WriteString(text)
	if err := errors.Join(werr, f.Close()); err != nil {
		return exit.Fail(exit.Failed, "LOGFILE: %w", err)
	}
	return nil
}

// ReportText formats a report for people: each finding with its reason and fix, errors first, then one line of counts,
// then the line that scripts look for.
func ReportText(r *api.VerifyReport, show Shown) string {
	var b strings.Builder
	p := func(format string, args ...any) {
		b.WriteString(console.Printable(fmt.Sprintf(format, args...)) + "\n")
	}
	for _, f := range r.Fixed {
		p("FIXED    %s", f)
	}
	printed := 0
	for _, sev := range []api.Severity{api.SeverityError, api.SeverityWarning, api.SeverityInfo} {
		if sev == api.SeverityInfo && !show.All {
			continue
		}
		for _, g := range together(r.Findings, sev) {
			if printed++; sev != api.SeverityError || show.Errors == 0 || printed <= show.Errors {
				g.write(p)
			}
		}
	}
	waived := 0
	for i := range r.Findings {
		if f := &r.Findings[i]; f.Waived != "" {
			waived++
			until := ""
			if f.WaivedUntil != "" {
				until = " until " + f.WaivedUntil
			}
			p("%-8s %s %s%s: waived%s: %s", "WAIVED", f.Check, Where(f), f.Saw, until, f.Waived)
		}
	}
	if show.All {
		for _, n := range r.NotChecked {
			p("not checked: %s", n)
		}
	}
	p("%s: %s, %s, %s; %d checks on %s in %.1f s, %d of them found nothing", subjectOf(r), console.Count(r.Count(api.SeverityError), "error"),
		console.Count(r.Count(api.SeverityWarning), "warning")+console.IfAny(waived, " (%d waived)"), console.Count(r.Count(api.SeverityInfo), "remark")+
			console.Hint(!show.All && r.Count(api.SeverityInfo) > 0, " (-v shows them)"), r.Checks, console.Count(len(r.Nodes), "node"), r.TookSeconds, r.Passed)
	if r.Failed() {
		p("Check: FAILED")
	} else {
		p("Check: PASSED")
	}
	return b.String()
}

func subjectOf(r *api.VerifyReport) string {
	if r.DefinitionVersion == 0 {
		return r.Subject
	}
	return fmt.Sprintf("%s (version %d)", r.Subject, r.DefinitionVersion)
}

// Where returns a finding's prefix, which names its node and object.
func Where(f *api.Finding) string {
	s := ""
	if f.Node != "" {
		s = f.Node + ": "
	}
	if f.Object != "" && f.Object != "node "+f.Node {
		s += f.Object + ": "
	}
	return s
}

// A findingGroup holds the findings of one check with the same advice. It is printed once, with all locations.
type findingGroup struct {
	*api.Finding
	lines []string
	nodes map[string][]string // by line
}

// together groups the findings of a severity, in their order.
func together(list []api.Finding, sev api.Severity) []*findingGroup {
	var out []*findingGroup
	for i := range list {
		f := &list[i]
		if f.Severity != sev || f.Waived != "" {
			continue
		}
		if n := len(out); n == 0 || out[n-1].Check != f.Check || out[n-1].Fix != f.Fix {
			out = append(out, &findingGroup{Finding: f, nodes: map[string][]string{}})
		}
		g := out[len(out)-1]
		line := f.Saw
		if f.Object != "" && f.Object != "node "+f.Node {
			line = f.Object + ": " + f.Saw
		}
		if _, seen := g.nodes[line]; !seen {
			g.lines = append(g.lines, line)
		}
		if !slices.Contains(g.nodes[line], f.Node) { // two scripts of one application in one directory
			g.nodes[line] = append(g.nodes[line], f.Node)
		}
	}
	return out
}

func (g *findingGroup) write(p func(string, ...any)) {
	for _, line := range g.lines {
		nodes := strings.Join(g.nodes[line], ", ")
		if nodes != "" {
			nodes += ": "
		}
		p("%-8s %s %s%s", g.Severity, g.Check, nodes, line)
	}
	for _, l := range console.Wrap("why: "+g.Why, 100) {
		p("               %s", l)
	}
	fix := g.Fix
	if g.Fixable && !strings.Contains(fix, "FIX=yes") {
		fix += " (FIX=yes repairs it)"
	}
	for _, l := range console.Wrap("fix: "+fix, 100) {
		p("               %s", l)
	}
}
