package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// updateCommands are the commands for rolling updates.
func updateCommands() commands {
	return commands{
		"update": {
			{Class: "cluster", Usage: "COMMAND=/path/to/program | LPP_SOURCE=name [DISK=[node:]hdiskN,...] [SOAK=seconds] [DRY_RUN=yes]",
				Names: grammar.NamesNone, Run: updateCluster,
				Doc: "run a program of yours on each node, one node after another and the leader last. Before that, the groups of the node move away and its cluster services stop; " +
					"if a group does not stay healthy elsewhere, it comes back and the node is not touched. " +
					"Afterwards the services start again, and the cluster is verified. The first failure stops the update. If you interrupt clmgr, the update goes on",
				Attrs: []grammar.Argument{
					{"COMMAND", "path", "the program. It must be on all nodes, and only root may be able to change it. Exit status 0: done; 100: done, and the node must reboot; all others: failed"},
					{"SOAK", "SECONDS", "how long the cluster must stay quiet before the next node (default 60)"},
					{"DRY_RUN", "yes|no", "only check whether the update could begin, and show the order of the nodes (default no)"},
					{"LPP_SOURCE", "name", "on AIX, in place of COMMAND: install all updates of this lpp_source or " +
						"directory, and reboot. rootvg is copied to DISK first, as the way back"},
					{"DISK", "[node:]hdiskN,...", "the blank disk for the copy of each node's rootvg, or none (default: the disk with the last update's copy)"},
					grammar.AtAttr, grammar.TimeoutAttr}},
		},
		"query": {
			{Class: "update", Names: grammar.NamesNone, Run: queryUpdate,
				Doc: "how far the newest update of the cluster is, and after a failure how to go on and how to go back"},
		},
		"online": {
			{Class: "update", Names: grammar.NamesNone, Run: resumeUpdate, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "go on with an update that was stopped or has failed, and wait for its end"},
		},
		"offline": {
			{Class: "update", Names: grammar.NamesNone, Run: stopUpdate, Attrs: []grammar.Argument{grammar.TimeoutAttr},
				Doc: "stop the update as soon as the node that is being updated is done. After a failure: give the update up, which ends the warning about it"},
		},
	}
}

// soakDefault is how long the cluster must stay quiet after each node.
const soakDefault = time.Minute

func updateCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	q := api.NewUpdate{Soak: soakDefault.Seconds(), LPPSource: take(s, "LPP_SOURCE")}
	q.Command, _ = s.Take("COMMAND")
	q.Disks = strings.Join(cluster.SplitList(take(s, "DISK")), ",")
	switch {
	case q.LPPSource != "" || q.Disks != "":
		if err := q.Check(); err != nil {
			return exit.Fail(exit.Incorrect, "%s: %v", t.What(), err)
		}
	case q.Command == "":
		return exit.Fail(exit.Missing, "%s needs either COMMAND=/path/to/program or, on AIX, LPP_SOURCE=name", t.What())
	case !strings.HasPrefix(q.Command, "/"):
		return exit.Fail(exit.Incorrect, "%s: COMMAND=%s must be an absolute path", t.What(), q.Command)
	}
	if v, ok := s.Take("SOAK"); ok {
		d, err := cluster.ParseSeconds(v)
		if err != nil {
			return exit.Fail(exit.Incorrect, "SOAK: %v", err)
		}
		q.Soak = d.Seconds()
	}
	if v, ok := s.Take("DRY_RUN"); ok {
		yes, err := cluster.ParseBool(v)
		if err != nil {
			return exit.Fail(exit.Incorrect, "DRY_RUN: %v", err)
		}
		q.DryRun = yes
	}
	r := api.Request{Op: api.OpUpdate, Update: &q}
	if !s.At.IsZero() {
		return s.Do(ctx, t.What(), r, goal.Goal{})
	}
	return followUpdate(ctx, s, t, r)
}

func resumeUpdate(ctx context.Context, s *session.Session, t *grammar.Target) error {
	return followUpdate(ctx, s, t, api.Request{Op: api.OpStartUpdate})
}

// followUpdate sends the request and shows the update's progress until it ends.
func followUpdate(ctx context.Context, s *session.Session, t *grammar.Target, r api.Request) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	reply, err := askUpdate(ctx, s, t, r)
	if err != nil || s.NoWait || reply.Run == "" {
		return err
	}
	p := s.Progress()
	defer p.End()
	tick := time.NewTicker(backupPace)
	defer tick.Stop()
	told := map[string]bool{}
	goesOn := r.Op == api.OpStartUpdate // do not report earlier steps again
	for {
		u, err := s.Client.Update(ctx)
		if err == nil && !u.Copy { // otherwise another node is becoming leader
			if u.ID != reply.Run {
				return exit.Fail(exit.Failed, "%s: another update has begun meanwhile; see clmgr query update", said(t.What()))
			}
			for _, n := range u.Nodes {
				if n.State == "done" && !told[n.Node] && !goesOn && s.Form == session.FormText {
					p.End()
					fmt.Fprintln(s.Out, console.Printable(updateLine(&n)))
				}
				told[n.Node] = n.State == "done"
			}
			goesOn = false
			if u.State != "running" && u.State != "stopping" {
				p.End()
				return updateVerdict(s, t, &u)
			}
			if s.Env.Terminal {
				p.Show(cmp.Or(u.Waits, "the update goes on"))
			}
		}
		select {
		case <-ctx.Done():
			return exit.Fail(exit.Failed, "%s: the update still runs; see clmgr query update", said(t.What()))
		case <-tick.C:
		}
	}
}

func askUpdate(ctx context.Context, s *session.Session, t *grammar.Target, r api.Request) (api.Reply, error) {
	r.Force = s.Force
	reply, err := s.Request(ctx, said(t.What()), r)
	if err != nil {
		return reply, err
	}
	if reply.Refused != "" {
		return reply, exit.Fail(exit.Failed, "%s: %s", said(t.What()), reply.Refused)
	}
	for _, w := range reply.Warnings {
		s.Warn("%s", w)
	}
	if reply.Sentence != "" && s.Form == session.FormText {
		fmt.Fprintln(s.Out, console.Printable(reply.Sentence))
	}
	return reply, nil
}

func updateLine(n *api.UpdateNode) string {
	text := "SUCCESS " + n.Node
	if n.Begun != nil && n.Ended != nil {
		text += "  in " + cluster.FormatDuration(max(time.Second, n.Ended.Sub(*n.Begun).Round(time.Second)))
	}
	if n.OldSystem != "" {
		text += "; " + oldSystem(n)
	}
	return text
}

func oldSystem(n *api.UpdateNode) string {
	if n.OldSystem == "" {
		return ""
	}
	return "its old system is on " + n.OldSystem
}

func updateVerdict(s *session.Session, t *grammar.Target, u *api.Update) error {
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, u); err != nil {
			return err
		}
	}
	switch u.State {
	case "failed":
		i := slices.IndexFunc(u.Nodes, func(n api.UpdateNode) bool { return n.State == "failed" })
		return exit.Fail(exit.Failed, "%s: %s. %s", said(t.What()), u.Nodes[max(0, i)].Reason, u.Advice)
	case "stopped":
		return exit.Fail(exit.Failed, "%s: an operator has stopped the update. %s", said(t.What()), u.Advice)
	}
	return nil
}

func stopUpdate(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	_, err := askUpdate(ctx, s, t, api.Request{Op: api.OpStopUpdate})
	return err
}

func queryUpdate(ctx context.Context, s *session.Session, _ *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	u, err := s.Client.Update(ctx)
	if err != nil {
		return err
	}
	if u.Copy {
		s.Warn("no node leads the update at this moment. This is the copy of node %s, which may be old", u.Node)
	}
	switch {
	case s.Form == session.FormJSON:
		return console.WriteJSON(s.Out, u)
	case s.Form != session.FormText || len(s.Attrs) > 0:
		var records []session.Record
		for _, n := range u.Nodes {
			records = append(records, session.Record{{"NAME", n.Node}, {"STATE", n.State}, {"SINCE", utcTime(n.Since)}, {"REASON", n.Reason}})
		}
		return s.PrintChosen("update", records)
	case u.ID == "":
		_, err := fmt.Fprintln(s.Out, "no update has begun; to begin one, run: clmgr update cluster COMMAND=/path/to/program")
		return err
	}
	rows := [][]string{{"NODE", "STATE", "SINCE (UTC)", "REASON"}}
	for _, n := range u.Nodes {
		reason := cmp.Or(n.Reason, oldSystem(&n), n.Warning, "-")
		rows = append(rows, []string{n.Node, strings.ToUpper(n.State), utcTime(n.Since), reason})
	}
	fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
	state := "The update with " + cmp.Or(u.Command, u.LPPSource) + " is " + strings.ToUpper(u.State)
	for _, line := range []string{state, u.Waits, u.Advice} {
		if line != "" {
			fmt.Fprintln(s.Out, console.Printable(line))
		}
	}
	return nil
}
