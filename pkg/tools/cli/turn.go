package cli

import (
	"context"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// turnCommands are the commands with which jobs that patch machines keep out of each other's way.
func turnCommands() commands {
	return commands{
		"online": {
			{Class: "turn", Usage: "[NODE] [OWNER=name] [MAY_STOP=RG,...]", Names: grammar.NamesOptional, Run: startTurn,
				Doc: "ask for the turn to take a machine (default: this one) out for maintenance. It is refused during another turn or a rolling update and, " +
					"without -f, unless the majority and every service would survive. It moves and stops nothing, and lasts until it is ended",
				Attrs: []grammar.Argument{
					{"OWNER", "name", "whose turn it is. Give each job a name of its own (default: your user and node)"},
					{"MAY_STOP", "RG,...", "the groups that may be down meanwhile, because no other node can take them"},
					{"REPLACES", "name", "take the turn over from this owner, who is gone"},
					grammar.TimeoutAttr}},
		},
		"offline": {
			{Class: "turn", Usage: "[NODE] [OWNER=name]", Names: grammar.NamesOptional, Run: stopTurn,
				Doc:   "end the turn for the maintenance of a machine (default: of any), so that the next can begin. It starts nothing",
				Attrs: []grammar.Argument{{"OWNER", "name", "end it only if it is this owner's"}, grammar.TimeoutAttr}},
		},
	}
}

func startTurn(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	r := api.Request{Op: api.OpStartTurn, Groups: cluster.SplitList(take(s, "MAY_STOP")),
		Turn: api.TurnClaim{Owner: take(s, "OWNER"), Replaces: take(s, "REPLACES")}}
	var err error
	if r.Node, err = namedOrLocalNode(ctx, s, t); err != nil {
		return err
	}
	return askForTurn(ctx, s, t, r)
}

func stopTurn(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	return askForTurn(ctx, s, t, api.Request{Op: api.OpStopTurn, Node: t.Name(), Turn: api.TurnClaim{Owner: take(s, "OWNER")}})
}

func askForTurn(ctx context.Context, s *session.Session, t *grammar.Target, r api.Request) error {
	what := said(t.What())
	if err := r.Turn.Check(); err != nil {
		return exit.Fail(exit.Incorrect, "%s: %v", what, err)
	}
	r.Force = s.Force
	reply, err := s.Request(ctx, what, r)
	if err != nil {
		return err
	}
	if reply.Refused != "" {
		return exit.Refused(what, reply.Refused)
	}
	return s.Say(session.Result{What: what, Result: "done", Index: reply.Index, Sentence: reply.Sentence, Changed: !reply.Already})
}
