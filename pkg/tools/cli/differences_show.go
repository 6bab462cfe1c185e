package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/shellwords"
)

var labels = map[api.DifferenceState]string{api.DifferenceWarns: "WARNING", api.DifferenceNotReviewed: "not reviewed",
	api.DifferenceAccepted: "accepted", api.DifferenceNote: "note"}

func compare(ctx context.Context, s *session.Session, t *grammar.Target) error {
	lines, _ := s.Take("LINES")
	if (&api.DifferencesQuery{Group: t.Name(), Lines: api.Lines(lines)}).Check() != nil {
		return exit.Fail(exit.Incorrect, "LINES=%s is not known; use public, all or none", lines)
	}
	all, err := ask(ctx, s, t, api.Lines(lines))
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, all)
	}
	s.Verbatim()
	p := printer{Session: s, group: all.Group, holder: all.Holder}
	for i := range all.Nodes {
		if all.Nodes[i].Node == all.Holder {
			p.ofHolder(all.Group, &all.Nodes[i])
		}
	}
	for i := range all.Nodes {
		if all.Nodes[i].Node != all.Holder {
			p.ofStandby(&all.Nodes[i])
		}
	}
	if p.private {
		p.line("To see the lines of those files too: clmgr compare resource_group %s LINES=all", all.Group)
	}
	if p.copies {
		p.line("To copy the files of the node that has the right ones: clmgr sync differences %s SOURCE=NODE [FILES=PATH,...]", all.Group)
	}
	if p.open {
		p.line("To accept the differences: clmgr accept differences %s [FILES=PATH,...]", all.Group)
	}
	return nil
}

type printer struct {
	*session.Session
	group, holder         string
	open, copies, private bool // whether it has shown such a difference
}

func (p *printer) line(format string, args ...any) {
	fmt.Fprintln(p.Out, console.Printable(fmt.Sprintf(format, args...)))
}

func (p *printer) ofHolder(group string, n *api.NodeDifferences) {
	p.line("%s runs on %s%s", group, n.Node, phrase.If(n.Compared != nil, ", where the content of "+phrase.Count(len(n.Compared), "file")+" counts"))
	for i := 0; p.Verbose && i < len(n.Compared); i++ {
		p.line("  %s", n.Compared[i])
	}
	p.differences(n)
}

func (p *printer) ofStandby(n *api.NodeDifferences) {
	started := "no start there is on record"
	if !n.LastStart.IsZero() {
		started = "the group last started there at " + n.LastStart.In(p.Env.Location).Format("2006-01-02 15:04:05")
	}
	count := map[bool]int{}
	for i := range n.Differences {
		count[isOpen(&n.Differences[i])]++
	}
	if n.Unknown != "" {
		p.line("%s: not known, because %s", n.Node, n.Unknown)
		return
	}
	state := "no open difference"
	if count[true] > 0 {
		state = phrase.Count(count[true], "open difference")
	}
	p.line("%s: %s%s; %s", n.Node, state, phrase.If(count[false] > 0 && !p.Verbose, fmt.Sprintf(" (-v shows %d accepted or normal)", count[false])), started)
	p.differences(n)
	for _, text := range n.Unchecked {
		p.line("  Not checked: %s", text)
	}
}

func (p *printer) differences(n *api.NodeDifferences) {
	for i := range n.Differences {
		d := &n.Differences[i]
		if !isOpen(d) && !p.Verbose {
			continue
		}
		p.open, p.copies = p.open || isOpen(d), p.copies || isOpen(d) && d.Copies && d.File && !d.PartlyAccepted
		p.line("  %s: %s %s", labels[d.State], d.Subject, d.Fault)
		if d.PartlyAccepted {
			p.line("    an earlier difference of this file was accepted, and a copy would undo it. Make the new change by hand")
		}
		switch {
		case d.OpenOn != "" && d.Copies:
			source := map[bool]string{true: n.Node, false: p.holder}[d.OpenOn == p.holder]
			p.line("    To give it the rights that it has on %s: clmgr sync differences %s SOURCE=%[1]s FILES=%[3]s", source, p.group, shellwords.QuoteIfNeeded(d.Subject))
		case d.OpenOn != "":
			p.line("    Take those rights away on %s, with chmod, chown or setfacl", d.OpenOn)
		case d.Numbers != nil:
			p.private = true
			p.line("    %s; not shown, because %s", strings.Join(slices.Concat(lineNumbers(d.Numbers.Holder, p.holder), lineNumbers(d.Numbers.Standby, n.Node)), ", and "), d.Withheld)
		case d.Withheld != "":
			p.line("    its content is not shown, because %s", d.Withheld)
		case d.Texts == nil:
		case d.Texts.Holder == d.Texts.Standby && d.Texts.Holder != "":
			p.line("    only values that look like secrets differ, and those are not shown")
		default:
			for text := range strings.Lines(udiff.Unified(p.holder+":"+d.Subject, n.Node+":"+d.Subject, d.Texts.Holder, d.Texts.Standby)) {
				p.line("    %s", strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\t", "    "))
			}
		}
	}
}

// lineNumbers returns a phrase such as "lines 1, 4-6 on node1", or none.
func lineNumbers(numbers []int, node string) []string {
	var ranges []string
	for i, n := range numbers {
		first, last := i == 0 || numbers[i-1] != n-1, i == len(numbers)-1 || numbers[i+1] != n+1
		if first {
			ranges = append(ranges, strconv.Itoa(n))
		} else if last {
			ranges[len(ranges)-1] += "-" + strconv.Itoa(n)
		}
	}
	if len(ranges) == 0 {
		return nil
	}
	return []string{phrase.Plural(len(numbers), "line ", "lines ") + strings.Join(ranges, ", ") + " on " + node}
}
