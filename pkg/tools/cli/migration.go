package cli

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// migrationCommands are the commands that announce live migrations.
func migrationCommands() commands {
	return commands{
		"online": {
			{Class: "migration", Usage: "[NODE]", Names: grammar.NamesOptional,
				Run: migrate(api.OpStartMigration), Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "announce a live migration of a node (default: this one), so that it may stand still for two minutes. Returns when that is in force. " +
					"It ends after 10 minutes, unless it is announced again"},
		},
		"offline": {
			{Class: "migration", Usage: "[NODE]", Names: grammar.NamesOptional,
				Run: migrate(api.OpStopMigration), Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "give a node (default: this one) its usual timings again after its live migration, and check that its power switch still finds it"},
		},
	}
}

func migrate(op api.Op) func(context.Context, *session.Session, *grammar.Target) error {
	return func(ctx context.Context, s *session.Session, t *grammar.Target) error {
		ctx, cancel := s.Limited(ctx)
		defer cancel()
		node, err := namedOrLocalNode(ctx, s, t)
		if err == nil {
			_, err = askUpdate(ctx, s, t, api.Request{Op: op, Node: node})
		}
		return err
	}
}

func namedOrLocalNode(ctx context.Context, s *session.Session, t *grammar.Target) (string, error) {
	if t.Name() != "" {
		return t.Name(), nil
	}
	st, err := s.Client.Status(ctx)
	return st.Cluster.LocalNode, err
}
