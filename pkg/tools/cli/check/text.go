package check

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// lineLength is what a short message holds, and about what the lists of monitoring systems show.
const lineLength = 160

// line returns the text in at most so many characters. A command is given only with all its advice, whose condition
// may protect data. None is given that silences a warning: whoever reads only this line has not seen the cause.
func (c *Checked) line(room int) string {
	text, end := oneField(c.brief), ""
	if c.first != nil {
		if end = "; " + oneField(health.Next(c.first)); len(text+end) > room || health.Silences(c.first) {
			end = "; see clmgr check -v"
			step, _, more := strings.Cut(oneField(c.first.Advice), ". ")
			if more && !c.first.Risky && !strings.Contains(step, "clmgr") && len(text+"; "+step+end) <= room {
				end = "; " + step + end
			}
		}
	}
	const dots = " ..."
	if room -= len(end); len(text) > room {
		text = strings.ToValidUTF8(text[:max(room-len(dots), 0)], "")
		if at := strings.LastIndexByte(text, ' '); at > room/2 {
			text = text[:at]
		}
		if at := strings.LastIndex(text, " ("); at > strings.LastIndexByte(text, ')') {
			text = text[:at]
		}
		text += dots
	}
	return text + end
}

// details returns the lines of -v and -vv.
func details(ctx context.Context, s *session.Session, v *health.Verdict, c *Checked, now time.Time) (out []string) {
	if !s.Verbose {
		return nil
	}
	parts := [][]api.Problem{c.Problems}
	if s.Thorough {
		parts = slices.Collect(slices.Chunk(c.Problems, 1))
	}
	for _, problems := range parts {
		for _, l := range v.Only(problems).Lines(0, s.Env.Location, now) {
			out = append(out, l.Text)
		}
	}
	switch {
	case c.Class != "cluster" && c.Class != "resource_group", v.Severity == api.SeverityUnknown:
		return out
	case s.Thorough:
		return append(out, s.Evidence(ctx, phrase.If(c.Class != "cluster", c.Object))...)
	}
	return append(out, "For what the nodes have seen, and not checked: clmgr check -vv")
}
