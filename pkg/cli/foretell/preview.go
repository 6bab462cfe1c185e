// Package foretell tells an operator what a request will do, before it is sent.
package foretell

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cli/session"
)

// previewPatience is how long an operation waits for its optional preview.
const previewPatience = 2 * time.Second

// Steps shows a user at a terminal what an operation will do. It never prompts, and prints nothing if the preview
// fails, because the operation itself reports errors.
func Steps(ctx context.Context, s *session.Session, r api.Request) {
	if s.Form != session.FormText || s.Env.Columns == 0 || s.PlanOnly {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, previewPatience)
	defer cancel()
	p, err := session.Preview(ctx, s, r)
	if err != nil || p.Refused != "" || len(p.Steps)+len(p.Groups) == 0 {
		return
	}
	fmt.Fprintln(s.Out, "This will happen:")
	session.PrintPreview(s, p)
}
