package status

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Explain answers api.CallExplain.
func (bd *Board) Explain(_ context.Context, _ api.Caller, q api.ExplainQuery) (api.Explanation, error) {
	view := bd.View()
	if view.Definition == nil || view.Definition.Group(q.Group) == nil {
		return api.Explanation{}, api.Errorf(api.CodeNotFound, "no resource group %q; there are: %s", q.Group, phrase.ListOr(view.GroupNames(), "none"))
	}
	if q.Node != "" && view.Definition.Node(q.Node) == nil {
		return api.Explanation{}, api.Errorf(api.CodeNotFound, "no node %q; there are: %s", q.Node, phrase.ListOr(view.NodeNames(), "none"))
	}
	e := bd.explained(view, q.Group)
	out := api.Explanation{Group: q.Group, Node: q.Node, Sentences: e.Sentences}
	for _, n := range e.Nodes {
		if q.Node == "" || q.Node == n.Node {
			out.Nodes = append(out.Nodes, api.NodeVerdict{Node: n.Node, State: string(view.Shown(q.Group, n.Node).State), Can: n.Can, Reason: n.Reason})
		}
	}
	s := bd.Status()
	explainCopies(view, &s, &out)
	if g := s.Group(q.Group); g != nil && health.Unserved(&s, g) != "" {
		out.Sentences = slices.Insert(out.Sentences, min(1, len(out.Sentences)), "but "+health.Unserved(&s, g)+"; clmgr status has the cause")
	}
	return out, nil
}

// Events lists up to limit events with an id above since, oldest first. since = 0 with a limit lists the newest ones.
func (bd *Board) Events(since uint64, limit int) api.EventList {
	view := bd.View()
	events := view.Events(since + 1)
	var out api.EventList
	if since > 0 && len(events) > 0 && events[0].ID > since+1 {
		out.Lost = true
	}
	if limit > 0 && len(events) > limit {
		if since == 0 {
			events = events[len(events)-limit:]
		} else {
			events = events[:limit]
		}
	}
	out.Next = since
	for i := range events {
		e := &events[i]
		out.Events = append(out.Events, EventOf(e))
		out.Next = e.ID
	}
	return out
}

// EventOf converts an event.
func EventOf(e *state.Event) api.Event {
	return api.Event{ID: e.ID, Time: e.At, Kind: e.Name, Node: e.Node, Group: e.Group, Sentence: e.Sentence}
}
