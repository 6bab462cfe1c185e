package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim/outpost"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// nimOutpostCommands are the commands that serve, join and leave the outpost on a NIM master.
func nimOutpostCommands() commands {
	return commands{
		"online": {
			{Class: "nim_outpost", Usage: "[ADDRESS=[host]:port]", Run: serveOutpost,
				Verbatim: true,
				Doc:      "on a NIM master: answer its peers, and print a log, until clmgr is ended. See docs/tasks/nim.md",
				Attrs: []grammar.Argument{{"ADDRESS", "[host]:port",
					"where to listen (default :" + outpost.DefaultPort + ")"}}},
		},
		"join": {
			{Class: "nim_outpost", Usage: "[TOKEN=token]", Run: joinOutpost,
				Doc: "send the NIM commands of this node to the outpost on a NIM master from now on. clmgr reads the token " +
					"that add nim_peer printed from standard input",
				Attrs: []grammar.Argument{{"TOKEN", "token",
					"the token itself. Other users can then see it in the process list"}}},
		},
		"leave": {
			{Class: "nim_outpost", Run: leaveOutpost,
				Doc: "delete this node's key for the outpost on a NIM master (asks, or needs -f)"},
		},
	}
}

func outpostDir() outpost.Dir { return outpost.Dir(filepath.Join(nimOptions.Root, outpost.DefaultDir)) }

// findMaster returns this machine if it is a master, and otherwise its outpost. Without one, a NIM client has read-only
// access.
func findMaster(o nim.Options, changes bool) (nim.Master, error) {
	m := nim.New(o)
	if m.IsMaster() {
		return m, nil
	}
	link, err := outpostDir().Link()
	if err == nil {
		return link.Master(o), nil
	}
	if !errors.Is(err, outpost.ErrNoLink) {
		return nil, err
	}
	if err := m.NeedMaster(); changes || errors.Is(err, nim.ErrNoNIM) {
		return nil, fmt.Errorf("%w, or as root after clmgr join nim_outpost", err)
	}
	return m, nil
}

func serveOutpost(ctx context.Context, s *session.Session, t *grammar.Target) error {
	address := cmp.Or(take(s, "ADDRESS"), ":"+outpost.DefaultPort)
	if _, _, err := net.SplitHostPort(address); err != nil {
		return exit.Fail(exit.Incorrect, "%s: ADDRESS=%s must be host:port or :port", said(t.What()), address)
	}
	return withNIMOptions(ctx, s, t, func(ctx context.Context, o nim.Options) error {
		if err := nim.New(o).NeedMaster(); err != nil {
			return err
		}
		l, err := net.Listen("tcp", address)
		if err != nil {
			return fmt.Errorf("%w. Unless the outpost runs already, choose another ADDRESS=", err)
		}
		return outpost.Serve(ctx, l, outpostDir(), o, slog.New(slog.NewTextHandler(s.Env.Stdout, nil)))
	})
}

func joinOutpost(ctx context.Context, s *session.Session, t *grammar.Target) error {
	token := take(s, "TOKEN")
	if token == "" || token == "-" {
		if s.AtTerminal() {
			fmt.Fprint(s.Env.Stderr, "token (from the output of clmgr add nim_peer): ")
		}
		token = s.Answer()
	}
	if token == "" {
		return exit.Fail(exit.Missing, "%s needs a token. On the NIM master, run clmgr add nim_peer NAME", t.What())
	}
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	link, err := outpostDir().Join(ctx, token)
	if err != nil {
		return nimError(t, err)
	}
	return done(s, t, "NIM commands on this node now go to %s. Try clmgr verify nim", link.Address)
}

func leaveOutpost(_ context.Context, s *session.Session, t *grammar.Target) error {
	if err := s.Sure("This node will need a new token to use the outpost again.", t.What()); err != nil {
		return err
	}
	if err := outpostDir().Leave(); err != nil {
		return nimError(t, err)
	}
	return done(s, t, "this node no longer uses the outpost. On the NIM master, run clmgr delete nim_peer NAME")
}
