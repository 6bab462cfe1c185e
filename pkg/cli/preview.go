package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/cli/session"
)

// previewPatience is how long an operation waits for its optional preview.
const previewPatience = 2 * time.Second

// foretell shows a user at a terminal what an operation will do. It never prompts, and prints nothing if the preview
// fails, because the operation itself reports errors.
func foretell(ctx context.Context, s *session.Session, r api.Request) {
	if s.Form != session.FormText || s.Env.Columns == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, previewPatience)
	defer cancel()
	p, err := s.Client.Preview(ctx, api.PreviewRequest{Op: r.Op, Groups: r.Groups, Node: r.Node, Nodes: r.Nodes, Manage: r.Manage})
	if err != nil || p.Refused != "" || len(p.Steps)+len(p.Groups) == 0 {
		return
	}
	fmt.Fprintln(s.Out, "This will happen:")
	for _, step := range p.Steps {
		fmt.Fprintln(s.Out, "  "+console.Printable(step.String()))
	}
	for _, g := range p.Groups {
		text := g.String()
		if g.Why != "" {
			text += ": " + g.Why
		}
		fmt.Fprintln(s.Out, "  then "+console.Printable(text))
	}
}
