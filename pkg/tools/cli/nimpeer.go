package cli

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/nim/outpost"
	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// nimPeerCommands are the commands that manage who may use the outpost.
func nimPeerCommands() commands {
	const class, usage = "nim_peer", "NAME [CLIENTS=name,...] [DIRECTORIES=path,...] [RESOURCES=yes]"
	rights := []grammar.Argument{
		{"CLIENTS", "name,...", "the NIM clients that it may add, install, update, clear and delete (at first none)"},
		{"DIRECTORIES", "path,...", "it may use files and resources below these (at first " + nim.DefaultDir + ")"},
		{"RESOURCES", "yes|no", "whether it may add, modify and delete resources there (at first no)"}}
	address := grammar.Argument{"ADDRESS", "host:port",
		"where it reaches the outpost (default: the master's host name in NIM, and port " + outpost.DefaultPort + ")"}
	one := grammar.NamesOne
	return commands{
		"add": {
			{Class: class, Usage: usage, Names: one, Run: addNIMPeer, Verbatim: true,
				Attrs: append(rights, address),
				Doc:   "on a NIM master: let a node use the outpost, and print its token. Each peer may verify and query"},
		},
		"modify": {
			{Class: class, Usage: usage, Names: one, Run: modifyNIMPeer, Attrs: rights,
				Doc: "on a NIM master: change what a node may do through the outpost"},
		},
		"delete": {
			{Class: class, Usage: "NAME", Names: one, Run: deleteNIMPeer,
				Doc: "on a NIM master: shut a node out of the outpost. An operation that it has begun goes on"},
		},
		"query": {
			{Class: class, Run: queryNIMPeers,
				Doc: "on a NIM master: the nodes that may use the outpost, and what they may do"},
		},
	}
}

func takeRights(s *session.Session, p *outpost.Peer) (err error) {
	if v, ok := s.Take("CLIENTS"); ok {
		p.Clients = cluster.SplitList(v)
	}
	if v, ok := s.Take("DIRECTORIES"); ok {
		if p.Directories, err = backup.SplitPaths(v); err != nil {
			return exit.Fail(exit.Incorrect, "DIRECTORIES: %v", err)
		}
	}
	p.Resources, err = takeBool(s, "RESOURCES", p.Resources)
	return err
}

func addNIMPeer(ctx context.Context, s *session.Session, t *grammar.Target) error {
	p, address := outpost.Peer{Name: t.Name(), Directories: []string{nim.DefaultDir}}, take(s, "ADDRESS")
	if err := takeRights(s, &p); err != nil {
		return err
	}
	return withNIMOptions(ctx, s, t, func(ctx context.Context, o nim.Options) error {
		m := nim.New(o)
		if err := m.NeedMaster(); err != nil {
			return err
		}
		master, err := m.Objects(ctx, "master")
		if err != nil {
			return err
		}
		if address == "" && len(master) > 0 {
			address = net.JoinHostPort(master[0].Host(), outpost.DefaultPort)
		}
		token, err := outpostDir().Invite(p, address, time.Now())
		if err != nil {
			return err
		}
		return done(s, t, "run on %s, as root, within %.0f minutes:\n  clmgr join nim_outpost\n"+
			"and enter this token:\n  %s", p.Name, outpost.TokenLife.Minutes(), token)
	})
}

func modifyNIMPeer(_ context.Context, s *session.Session, t *grammar.Target) error {
	if len(s.Set) == 0 {
		return exit.Fail(exit.Missing, "%s needs CLIENTS=, DIRECTORIES= or RESOURCES=", t.What())
	}
	p, err := outpostDir().Peer(t.Name())
	if err == nil {
		err = takeRights(s, &p)
	}
	if err == nil {
		err = outpostDir().Save(p)
	}
	if err != nil {
		return nimError(t, err)
	}
	return done(s, t, "%s has its new rights from its next command on", p.Name)
}

func deleteNIMPeer(_ context.Context, s *session.Session, t *grammar.Target) error {
	if err := outpostDir().Remove(t.Name()); err != nil {
		return nimError(t, err)
	}
	return done(s, t, "%s can no longer use the outpost", t.Name())
}

func queryNIMPeers(_ context.Context, s *session.Session, t *grammar.Target) error {
	if err := nim.New(nimOptions).NeedMaster(); err != nil {
		return nimError(t, err)
	}
	peers, err := outpostDir().Peers()
	if err != nil {
		return nimError(t, err)
	}
	var records []session.Record
	for _, p := range peers {
		state := "invited"
		if p.Joined {
			state = "joined"
		} else if time.Now().After(p.Expires) {
			state = "expired"
		}
		records = append(records, session.Record{{"NAME", p.Name}, {"STATE", state},
			{"CLIENTS", strings.Join(p.Clients, ",")}, {"DIRECTORIES", strings.Join(p.Directories, ",")},
			{"RESOURCES", fmt.Sprint(p.Resources)}})
	}
	return s.PrintChosen(t.Operation.Class, records)
}
