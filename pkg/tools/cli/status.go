package cli

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/tools/overview"
)

func statusAction() grammar.Action {
	return grammar.Action{Name: "status", Doc: "the whole cluster on one screen", Bare: &grammar.Operation{
		Names: grammar.NamesNone, Run: showStatus,
		Doc: "show the groups, nodes, votes and fencing, and each problem with its cause and the next step. With many groups, only " +
			"those in trouble have a row; -v shows all. The exit status is 0 whenever there is an answer; for scripts, use clmgr check"}}
}

// statusPatience is short, because somebody is waiting who may have an outage.
const statusPatience = 10 * time.Second

func showStatus(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	wait := statusPatience
	if s.Timeout != nil && *s.Timeout > 0 {
		wait = *s.Timeout
	}
	ctx, cancel := context.WithTimeoutCause(ctx, wait, fmt.Errorf("the daemon did not answer within %v", wait))
	defer cancel()
	st, err := s.Client.Newest(ctx)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	if st.Cluster.State == api.ClusterNotConfigured {
		if err := s.BesideWitness(); err != nil {
			return err
		}
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, st)
	}
	v := health.Judge(&st)
	screen := overview.Screen{Width: cmp.Or(s.Env.Columns, 80) - 1, All: s.Verbose, Place: s.Env.Location, Now: st.Time}
	for _, l := range screen.Lines(&st, &v) {
		fmt.Fprintln(s.Out, l.Text)
	}
	return nil
}
