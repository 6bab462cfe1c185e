package standby

import (
	"context"
	"errors"
	"fmt"

	"github.com/holdfast-ha/holdfast/pkg/core/state/copies"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
	"github.com/holdfast-ha/holdfast/pkg/util/redact"
	"github.com/holdfast-ha/holdfast/pkg/util/sleep"
)

// Overwrite implements replica.Cluster.
func (s *Standbys) Overwrite(ctx context.Context, group string, empty bool) (primary string, err error) {
	s.mu.Lock()
	if r := &s.group(group).report; r.now.State == copies.Running { // repeating that report would undo the log's mark
		r.set(copies.Standby{State: copies.Starting, Partial: r.now.Partial})
	}
	s.mu.Unlock()
	for {
		res, err := try(ctx, s.own, s.command(s.own.View(), group, 0, copies.Command{Overwrite: &copies.Overwrite{Empty: empty}}))
		if err != nil {
			if ended := errors.Join(sleep.For(ctx, refusePause), s.own.Context().Err()); ended != nil {
				return "", fmt.Errorf("ask whether the copy may be overwritten: %w", errors.Join(ended, err))
			}
			continue
		}
		if res.Refused != "" {
			return "", errors.New(res.Refused)
		}
		if s.own.Await(ctx, res.Index); ctx.Err() != nil {
			return "", context.Cause(ctx)
		}
		if v := s.View(group); v.Online && v.Holder != v.Self {
			return v.Holder, nil
		}
		return "", fmt.Errorf("group %s is no longer online on another node", group)
	}
}

// Keep implements replica.Arbiter.
func (s *Standbys) Keep(ctx context.Context, group, why string) error {
	view := s.own.View()
	c := s.command(view, group, 0, copies.Command{Keep: &copies.Keep{Sentence: redact.ForLog(phrase.OneLine(why))}})
	res, err := try(ctx, s.own, c)
	if err != nil {
		return err
	}
	if res.Refused != "" {
		return errors.New(res.Refused)
	}
	s.own.Await(ctx, res.Index)
	return context.Cause(ctx)
}
