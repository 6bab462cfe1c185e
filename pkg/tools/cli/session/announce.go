package session

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// PreviewPatience is how long an operation waits for its optional preview.
const PreviewPatience = 2 * time.Second

// Announce shows a user at a terminal what an operation will do. It never prompts, and prints nothing if the preview
// fails, because the operation itself reports errors.
func Announce(ctx context.Context, s *Session, r api.Request) {
	announceIf(ctx, s, r, func(p api.Preview) bool { return len(p.Steps)+len(p.Groups) > 0 })
}

// announceStops announces any request that will stop a group, as a resume does if a fallback is due.
func announceStops(ctx context.Context, s *Session, r api.Request) {
	announceIf(ctx, s, r, func(p api.Preview) bool {
		return slices.ContainsFunc(p.Steps, func(step api.PreviewStep) bool { return step.Op == "release" })
	})
}

func announceIf(ctx context.Context, s *Session, r api.Request, worthShowing func(api.Preview) bool) {
	if s.Form != FormText || s.Env.Columns == 0 || s.PlanOnly || s.previewed || r.Placement != "" {
		return
	}
	s.previewed = true
	ctx, cancel := context.WithTimeout(ctx, PreviewPatience)
	defer cancel()
	if p, err := Preview(ctx, s, r); err == nil && p.Refused == "" && worthShowing(p) {
		fmt.Fprintln(s.Out, cmp.Or(phrase.If(!s.At.IsZero(), "If it were due now, this would happen:"), "This will happen:"))
		PrintPreview(s, p)
	}
}
