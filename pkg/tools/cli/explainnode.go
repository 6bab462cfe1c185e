package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/goal"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// explainNode says what a node does, and what its failure would do.
func explainNode(ctx context.Context, s *session.Session, st *api.Status, n *api.Node) error {
	e := api.Explanation{Node: n.Name, Sentences: []string{goal.NodeIs(st, n.Name)}}
	var runs, standsBy []string
	for i := range st.Groups {
		g := &st.Groups[i]
		if in := g.On(n.Name); in != nil && in.State != api.GroupOffline {
			runs = append(runs, goal.GroupIs(st, g.Name, n.Name))
		} else if len(g.OnlineOn()) == 1 && slices.Contains(health.Standbys(st, g), n.Name) {
			standsBy = append(standsBy, g.Name)
		}
	}
	switch {
	case n.Witness:
		runs = []string{"it is a witness, which only votes"}
	case len(runs) == 0:
		runs = []string{"it runs no group"}
	}
	e.Sentences = append(e.Sentences, health.Condense(st, runs)...)
	if len(standsBy) > 0 && !st.Cluster.Stale() {
		e.Sentences = append(e.Sentences, "it stands by for "+health.Some(standsBy))
	}
	if !goal.Away(n) && !st.Cluster.Stale() {
		e.Sentences = append(e.Sentences, ifItFails(ctx, s, n.Name)...)
	}
	if s.Form == session.FormJSON {
		return console.WriteJSON(s.Out, e)
	}
	for _, sentence := range e.Sentences {
		fmt.Fprintln(s.Out, s.Env.Sentence(sentence))
	}
	v := health.Judge(st)
	for _, l := range v.Only(v.About("node", n.Name)).Lines(0, s.Env.Location, st.Time) {
		fmt.Fprintln(s.Out, l.Text)
	}
	return nil
}

func ifItFails(ctx context.Context, s *session.Session, node string) []string {
	ctx, cancel := s.Limited(ctx)
	defer cancel()
	answer, err := s.Client.WhatIf(ctx)
	if err != nil {
		return []string{"it is not known what happens if it fails: " + err.Error()}
	}
	var out []string
	groups := map[string][]string{}
	for i, l := range slices.Concat(answer.Losses, answer.Restarts) {
		if l.Node != node {
			continue
		}
		fate := "would run on " + cmp.Or(strings.Join(l.To, ", "), "no node")
		if i >= len(answer.Losses) {
			fate = "would restart"
		}
		if groups[fate] == nil {
			out = append(out, fate)
		}
		groups[fate] = append(groups[fate], l.Group)
	}
	for i, fate := range out {
		out[i] = "if it fails, " + health.Some(groups[fate]) + " " + fate
	}
	if len(out) == 0 {
		return []string{"if it fails, no group is affected"}
	}
	return out
}
