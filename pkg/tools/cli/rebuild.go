package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// rebuildCommands are the commands that restore a dead node from its image.
func rebuildCommands() commands {
	return commands{
		"add": {
			{Class: "rescue_iso", Usage: "NODE[,NODE] [STORE=name]", Names: grammar.NamesList, Run: addRescueISO,
				Doc: "make the rescue ISO of nodes, and put it into the store with their images. It restores a node after its system disk was lost. Make it while the node is well, " +
					"and again when its disks or network interfaces have changed. Needs the package rear on the node (Linux)",
				Attrs: []grammar.Argument{{"STORE", "name", "another store (default: the one with the node's images)"}, grammar.TimeoutAttr}},
		},
		"rebuild": {
			{Class: "node", Usage: "NODE CODE=code [DISK=serial] [IMAGE=image] [UNSIGNED=yes]", Names: grammar.NamesOne, Run: rebuildNode,
				Doc: "restore the system of a node that is down, and wait until the node is a member again. Boot the node from its rescue ISO first: it shows the code. If you interrupt clmgr, the rebuild goes on",
				Attrs: []grammar.Argument{{"CODE", "code", "what the rescue system shows on the node's console"},
					{"DISK", "serial", "the serial number or WWN of a new disk, if the old system disk was replaced"},
					{"IMAGE", "image", "another image than the newest good one; clmgr query image shows them"},
					{"UNSIGNED", "yes|no", "use an image of a version that did not sign; whoever can write to the store could have made it (default no)"},
					grammar.TimeoutAttr}},
		},
		"online": {
			{Class: "network_boot", Usage: "NODE [STORE=name]", Names: grammar.NamesOne, Run: networkBoot,
				Doc: "let a dead node boot its rescue system over the network instead of from the ISO. This node answers only that machine, until you run clmgr rebuild node or interrupt clmgr, " +
					"and for 30 minutes at most",
				Attrs: []grammar.Argument{{"STORE", "name", "the store with the node's rescue ISO (default: the one with its images)"}, grammar.TimeoutAttr}},
		},
		"query": {
			{Class: "rebuild", Usage: "[NODE[,NODE]]", Names: grammar.NamesListOpt, Run: queryRebuilds,
				Doc: "how far the newest rebuild of each node is"},
		},
	}
}

func addRescueISO(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	store, _ := s.Take("STORE")
	var failed []string
	isos := []api.RescueISO{}
	for _, node := range t.Names {
		p := s.Progress()
		if s.Env.Terminal {
			p.Show("making the rescue ISO of " + node + ", which takes some minutes")
		}
		iso, err := s.Client.RescueISO(ctx, api.NewRescueISO{Node: node, Store: store})
		p.End()
		if err != nil && len(t.Names) == 1 {
			return err
		}
		if err != nil {
			failed = append(failed, node)
			s.Warn("%s: %v", node, err)
			continue
		}
		isos = append(isos, iso)
		if s.Form != session.FormJSON {
			fmt.Fprintf(s.Out, "%s: %s (%s)\n", node, console.Printable(iso.Path), byteSize(iso.Size))
		}
	}
	if s.Form == session.FormJSON {
		if err := console.WriteJSON(s.Out, isos); err != nil {
			return err
		}
	}
	if len(failed) > 0 {
		return exit.Fail(exit.Failed, "%s: not done for %s", t.WhatOf(""), strings.Join(failed, ", "))
	}
	return nil
}

func networkBoot(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	store, _ := s.Take("STORE")
	if err := knownNodes(ctx, s, t.Names); err != nil {
		return err
	}
	if s.Env.Terminal {
		fmt.Fprintf(s.Env.Stderr, "Switch node %s on and let it boot over the network. Its console shows how to go on. To end this, press Ctrl-C.\n", t.Name())
	}
	reply, err := s.Client.NetworkBoot(ctx, api.NetworkBoot{Node: t.Name(), Store: store})
	if err != nil {
		return err
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, reply)
	}
	fmt.Fprintln(s.Out, reply.Sentence)
	return nil
}

func rebuildNode(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := patient(ctx, s)
	defer cancel()
	if err := knownNodes(ctx, s, t.Names); err != nil {
		return err
	}
	q := api.RebuildNode{Node: t.Name()}
	q.Code, _ = s.Take("CODE")
	q.Disk, _ = s.Take("DISK")
	q.Image, _ = s.Take("IMAGE")
	if v, ok := s.Take("UNSIGNED"); ok {
		var err error
		if q.Unsigned, err = cluster.ParseBool(v); err != nil {
			return exit.Fail(exit.Incorrect, "UNSIGNED: %v", err)
		}
	}
	q.Force = s.Force
	now, err := s.Client.RebuildNode(ctx, q)
	if err != nil {
		return err
	}
	if s.NoWait {
		return nil
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for shown := ""; ; {
		if now.Step != shown && s.Form != session.FormJSON {
			fmt.Fprintln(s.Out, console.Printable(rebuildLine(&now)))
		}
		shown = now.Step
		switch now.Step {
		case "failed":
			return exit.Fail(exit.Failed, "%s: %s", t.WhatOf(""), now.Sentence)
		case "joined":
			if s.Form == session.FormJSON {
				return console.WriteJSON(s.Out, now)
			}
			return nil
		}
		select {
		case <-ctx.Done():
			return exit.Fail(exit.Failed, "%s: the rebuild goes on; see clmgr query rebuild %s", t.WhatOf(""), t.Name())
		case <-tick.C:
		}
		list, err := s.Client.Rebuilds(ctx)
		if err != nil {
			continue // another node is becoming leader, or this daemon is restarting
		}
		i := slices.IndexFunc(list.Rebuilds, func(r api.NodeRebuild) bool { return r.Node == now.Node })
		if i < 0 || list.Rebuilds[i].Begun.Before(now.Begun) {
			continue // a daemon that has just started has not read all of the log yet
		}
		if !list.Rebuilds[i].Begun.Equal(now.Begun) {
			return exit.Fail(exit.Failed, "%s: another rebuild of the node has begun", t.WhatOf(""))
		}
		now = list.Rebuilds[i]
	}
}

func rebuildLine(r *api.NodeRebuild) string {
	switch r.Step {
	case "admitted":
		return r.Node + ": admitted, image " + r.Image
	case "restoring":
		return r.Node + ": restoring image " + r.Image
	case "restored":
		return r.Node + ": restored. It boots from its disk now, and joins the cluster"
	case "joined":
		return r.Node + ": is a member again. Its groups return as their fallback policies say"
	}
	return r.Node + ": " + r.Step
}

func queryRebuilds(ctx context.Context, s *session.Session, t *grammar.Target) error {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	list, err := s.Client.Rebuilds(ctx)
	if err != nil {
		return err
	}
	if len(t.Names) > 0 {
		if err := knownNodes(ctx, s, t.Names); err != nil {
			return err
		}
		list.Rebuilds = slices.DeleteFunc(list.Rebuilds, func(r api.NodeRebuild) bool { return !slices.Contains(t.Names, r.Node) })
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, list)
	}
	if len(list.Rebuilds) == 0 {
		return nil
	}
	rows := [][]string{{"NODE", "IMAGE", "BEGUN (UTC)", "CHANGED (UTC)", "STATE"}}
	for _, r := range list.Rebuilds {
		state := strings.ToUpper(r.Step)
		if r.Sentence != "" {
			state += ": " + r.Sentence
		}
		rows = append(rows, []string{r.Node, r.Image, utcTime(&r.Begun), utcTime(&r.Changed), state})
	}
	fmt.Fprint(s.Out, console.Columns(rows, s.Wrap))
	return nil
}

// knownNodes refuses names that the definition does not have.
func knownNodes(ctx context.Context, s *session.Session, names []string) error {
	d, _, err := s.Definition(ctx)
	if err != nil {
		return err
	}
	for _, n := range names {
		if d.Node(n) == nil {
			return exit.Fail(exit.NotFound, "there is no node %q%s", n, cluster.DidYouMean(n, d.NodeNames()))
		}
	}
	return nil
}
