package evidence

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

const (
	rpcDifferences = "evidence-differences"
	rpcTexts       = "evidence-texts"
	rpcAccept      = "evidence-accept"

	// A holder describes a group only some seconds after its start. With the answers, this stays below the client's patience.
	personWaitsAtMost = 5 * time.Second
	maxTexts          = 50
)

// Differences answers api.CallDifferences.
func (e *Evidence) Differences(ctx context.Context, who api.Caller, q api.DifferencesQuery) (api.Differences, error) {
	view := e.View()
	g, err := e.groupOf(q.Group)
	if err != nil {
		return api.Differences{}, err
	}
	isAdmin := who.Role.Allows(api.RoleAdmin)
	if q.Lines == api.LinesAll {
		if !isAdmin {
			return api.Differences{}, api.Errorf(api.CodeForbidden, "only the role admin may see the lines of files")
		}
		e.Log().Info("the lines of private files were asked for", "group", g.Name, "by", who.String())
	}
	out := api.Differences{Group: g.Name, Nodes: []api.NodeDifferences{}}
	if !g.Concurrent() {
		out.Holder, _ = view.Group(g.Name).Holder()
	}
	ctx, cancel := context.WithTimeout(ctx, personWaitsAtMost+2*answerLimit)
	defer cancel()
	answers, silent := member.AskAll[api.NodeDifferences](ctx, e.Member, e.livingOf(g), rpcDifferences, g.Name)
	for _, node := range g.Nodes {
		n, answered := answers[node]
		if n.Node = node; !answered {
			n.Unknown = cmp.Or(silent[node], "it is down")
		}
		if isAdmin && q.Lines != api.LinesNone && node != out.Holder {
			e.addTexts(ctx, textsRequest{Group: g.Name, Standby: node, Private: q.Lines == api.LinesAll}, out.Holder, &n)
		}
		out.Nodes = append(out.Nodes, n)
	}
	return out, nil
}

func (e *Evidence) groupOf(name string) (*cluster.ResourceGroup, error) {
	if d := e.View().Definition; d != nil && d.Group(name) != nil {
		return d.Group(name), nil
	}
	return nil, api.Errorf(api.CodeNotFound, "there is no resource group %q", name)
}

func (e *Evidence) livingOf(g *cluster.ResourceGroup) []string {
	return slices.DeleteFunc(e.alive(e.View()), func(node string) bool { return !g.Has(node) })
}

// compareFirst waits for a new comparison, and for the holder to hear of it. If that takes too long, the last one will do.
func (e *Evidence) compareFirst(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, personWaitsAtMost)
	defer cancel()
	for i := 0; i < 2 && e.needs.Looker != nil; i++ {
		select {
		case <-e.compareNow():
		case <-ctx.Done():
		}
	}
}

func (e *Evidence) serveDifferences(ctx context.Context, _ string, group string) (n api.NodeDifferences, err error) {
	if e.compareFirst(ctx); e.needs.Looker == nil {
		return api.NodeDifferences{Unknown: "it compares nothing"}, nil
	}
	view := e.View()
	n.LastStart = e.acceptance.lastStart(group)
	e.holder.mu.Lock()
	if h := e.holder.groups[group]; h != nil && h.latest != nil {
		for i := range h.latest.Files {
			if f := &h.latest.Files[i]; f.Role == drift.Config && !f.Optional && f.Digest != "" {
				n.Compared = append(n.Compared, f.Path)
			}
		}
	}
	e.holder.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	f := e.facts[key{api.FactStandby, group}]
	if f == nil || f.text == "" {
		if !view.Instance(group, e.Name()).Held {
			n.Unknown = "the group is stopped, suspended or has just started"
		}
		if f != nil && len(f.unchecked) > 0 {
			n.Unknown = "it has not checked " + f.unchecked[0]
		}
		return n, nil
	}
	n.Unchecked = f.unchecked
	for i := range f.findings {
		x := &f.findings[i]
		d := api.Difference{Subject: x.subject, Fault: x.fault, State: api.DifferenceWarns, File: x.file, Copies: x.copies,
			OpenOn: x.openOn, PartlyAccepted: x.protected}
		switch {
		case x.kind == nil:
			d.State = api.DifferenceNote
		case x.accepted || x.waived(view.Definition, e.Name(), e.Wall()):
			d.State = api.DifferenceAccepted
		case x.kind == problem.NotReviewed:
			d.State = api.DifferenceNotReviewed
		}
		d.PartlyAccepted = d.PartlyAccepted && d.State != api.DifferenceAccepted
		n.Differences = append(n.Differences, d)
	}
	return n, nil
}

// Accept answers api.CallAccept.
func (e *Evidence) Accept(ctx context.Context, who api.Caller, q api.Acceptance) (api.Accepted, error) {
	g, err := e.groupOf(q.Group)
	if err != nil {
		return api.Accepted{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, personWaitsAtMost+answerLimit)
	defer cancel()
	answers, silent := member.AskAll[[]string](ctx, e.Member, e.livingOf(g), rpcAccept, q)
	out := api.Accepted{Subjects: []string{}, Silent: silent}
	for _, subjects := range answers {
		out.Subjects = append(out.Subjects, subjects...)
	}
	out.Subjects = slices.Compact(slices.Sorted(slices.Values(out.Subjects)))
	e.Log().Info("differences were accepted", "group", g.Name, "by", who.String(), "subjects", strings.Join(out.Subjects, ", "))
	return out, nil
}

// serveAccept accepts what this node's last comparison has found, and not what may have changed since.
func (e *Evidence) serveAccept(ctx context.Context, _ string, q api.Acceptance) (subjects []string, err error) {
	chosen := func(subject string) bool { return len(q.Subjects) == 0 || slices.Contains(q.Subjects, subject) }
	var ids []string
	var holder string
	e.mu.Lock()
	if f := e.facts[key{api.FactStandby, q.Group}]; f != nil {
		holder = f.holder
		for i := range f.findings {
			if x := &f.findings[i]; x.kind != nil && !x.accepted && chosen(x.subject) {
				ids, subjects = append(ids, x.identity()), append(subjects, x.subject)
			}
		}
	}
	e.mu.Unlock()
	if len(ids) > 0 {
		e.acceptance.accept(q.Group, holder, ids)
		e.compareFirst(ctx)
	}
	return subjects, nil
}
