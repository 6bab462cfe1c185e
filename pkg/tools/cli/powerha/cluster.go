package powerha

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/define"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func nothingToDo(_ context.Context, s *session.Session, t *grammar.Target) error {
	if word := strings.ToLower(t.Name()); word != "" && word != "discover" && word != "unlock" {
		return exit.Fail(exit.NotFound, "%s %s of PowerHA does not exist here. TLS is always on, and ATTR= resets an attribute", t.What(), console.Printable(word))
	}
	return s.Say(session.Result{What: t.WhatOf(""), Result: "already", Sentence: "nothing has to be done: each query asks the nodes, and no lock outlives a command"})
}

func recoverCluster(ctx context.Context, s *session.Session, t *grammar.Target) error {
	st, err := s.Look(ctx, nil, nil)
	if err != nil {
		return err
	}
	if err := t.ClusterName(st); err != nil {
		return err
	}
	var failed []string
	for i := range st.Groups {
		if g := &st.Groups[i]; len(goal.ErrorsOf(st, g)) > 0 {
			failed = append(failed, g.Name)
		}
	}
	if len(failed) == 0 {
		return s.Say(session.Result{What: t.What(), Result: "already", Sentence: "no group is in ERROR"})
	}
	return s.Do(ctx, t.What(), api.Request{Op: api.OpClear, Groups: failed}, goal.ClearGoal(st, failed))
}

// withRepository formats the first repository of a cluster in PowerHA's dialect, as PowerHA's first sync does. A disk
// with any known content is refused.
func withRepository(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	short, cancel := s.Limited(ctx)
	defer cancel()
	if d, _, err := s.Definition(short); err == nil && speaksPowerHA(d) && !s.PlanOnly && s.At.IsZero() && len(d.Repositories) > 0 &&
		!slices.ContainsFunc(d.Repositories, func(r cluster.Repository) bool { return r.UUID != "" }) {
		st, err := s.Look(ctx, nil, nil)
		if err != nil {
			return err
		}
		if err := t.ClusterName(st); err != nil {
			return err
		}
		if at := slices.IndexFunc(st.Nodes, func(n api.Node) bool { return n.Incarnation == 0 }); at >= 0 {
			return exit.Fail(exit.Failed, "%s: node %s has not joined yet; nothing was done. Run clmgr add token %[2]s here, and clmgr join cluster there",
				t.What(), st.Nodes[at].Name)
		}
		quiet := s.Quiet()
		quiet.Force = true
		if err := define.FormatVolume(ctx, quiet, &grammar.Target{Names: []string{d.Repositories[0].Name}}); err != nil {
			return err
		}
		s.Notice("repository %s was formatted, as at PowerHA's first sync", d.Repositories[0].Name)
	}
	return own(ctx, s, t)
}

// services adds WHEN to the start and the stop of cluster services.
func services(ctx context.Context, s *session.Session, t *grammar.Target, own command) error {
	when, _ := s.Take("WHEN")
	starts := t.Action.Name == "online"
	switch when = strings.ToLower(when); {
	case when != "" && when != "now" && when != "restart" && when != "both":
		return exit.Fail(exit.Incorrect, "WHEN=%s: use now, restart or both", console.Printable(when))
	case (when == "restart" || when == "both") && !s.At.IsZero(), when == "restart" && !s.Until.IsZero():
		return exit.Fail(exit.Incorrect, "%s: AT and UNTIL work only with WHEN=now", t.What())
	case (when == "restart" || when == "both") && s.PlanOnly:
		return exit.Fail(exit.Incorrect, "%s: --plan works only with WHEN=now", t.What())
	}
	nodes := t.Names
	if t.Class.Name == "cluster" {
		nodes = nil
		if a := valueOf(s, t, "NODES"); a != nil {
			nodes = cluster.SplitList(a.Value)
		}
	}
	if when != "restart" {
		run := own
		if starts {
			run = func(ctx context.Context, s *session.Session, t *grammar.Target) error {
				return withRepository(ctx, s, t, own)
			}
		}
		if err := run(ctx, s, t); err != nil || when != "both" {
			return err
		}
		s = s.Quiet()
	}
	s.Live = true
	sentence := "after a boot, cluster services stay stopped (START_ON_BOOT=false)"
	if starts {
		sentence = "after a boot, cluster services start if they ran before it (START_ON_BOOT=true)"
	}
	return change(ctx, s, t.WhatOf("")+" WHEN="+when, sentence, func(d *cluster.Definition) (err error) {
		if len(nodes) == 0 {
			nodes = d.ServingNodes()
		}
		for _, node := range nodes {
			err = errors.Join(err, grammar.ClassNamed("node").Set(d, node, "START_ON_BOOT", strconv.FormatBool(starts)))
		}
		return err
	})
}
