package session

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// Consent gets the user's agreement that a service stops, or that data is lost or left behind. A person is asked, and a
// script must have given --yes.
func (s *Session) Consent(ctx context.Context, consequence, what string) error {
	switch {
	case s.Yes || s.Force:
		return nil
	case s.answers():
		return s.Sure(consequence, what)
	}
	s.Warn("%s", consequence)
	return s.withoutAnswer(ctx, what)
}

// withoutAnswer refuses a script that has been shown what it would cause. PowerHA asks nothing, so its clients go on.
func (s *Session) withoutAnswer(ctx context.Context, what string) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	if d, _, err := s.Definition(ctx); err == nil && d.Settings.Dialect == cluster.DialectPowerHA {
		return nil
	}
	return exit.FailAs(exit.CodeWouldStop, "%s: nothing was done, because a service would stop or lose data, and nobody can be asked. "+
		"To see the plan, add --plan. To go on, add --yes", what)
}
