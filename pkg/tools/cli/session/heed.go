package session

import (
	"context"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Heed sends a write that may move groups. If warnings speak against a move, a person is asked first, and --strict
// refuses. A script goes on and is told, unless data would be left behind.
func (s *Session) Heed(ctx context.Context, what string, write func(ctx context.Context, strict bool) (api.Reply, error)) (api.Reply, error) {
	send := func(strict bool) (api.Reply, error) {
		return Send(ctx, s, what, func(ctx context.Context) (api.Reply, error) { return write(ctx, strict) })
	}
	reply, err := send(!s.Force && (!s.Yes || s.Strict))
	if err != nil || !reply.Strict {
		return reply, err
	}
	if s.Strict {
		for _, w := range reply.Warnings {
			s.Warn("%s", w)
		}
		return reply, exit.Refused(what, reply.Refused)
	}
	if s.answers() || reply.LeavesData {
		if err := s.Consent(ctx, "A warning is open: "+strings.Join(reply.Warnings, "; ")+".", what); err != nil {
			return reply, err
		}
	}
	return send(false)
}

// Request sends an operator's request in that way.
func (s *Session) Request(ctx context.Context, what string, r api.Request) (api.Reply, error) {
	return s.Heed(ctx, what, func(ctx context.Context, strict bool) (api.Reply, error) {
		r.Strict = strict
		return s.Client.Do(ctx, r)
	})
}
