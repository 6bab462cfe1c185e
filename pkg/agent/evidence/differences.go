package evidence

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/agent/member"
	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/cause"
	"github.com/holdfast-ha/holdfast/pkg/cluster"
	"github.com/holdfast-ha/holdfast/pkg/look"
	"github.com/holdfast-ha/holdfast/pkg/look/drift"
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
		if who.Role.Allows(api.RoleAdmin) && node != out.Holder {
			e.addTexts(ctx, g.Name, out.Holder, &n)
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
			if f := &h.latest.Files[i]; f.Role == look.Config && !f.Optional && f.Digest != "" {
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
		d := api.Difference{Subject: x.subject, Fault: x.fault, State: api.DifferenceWarns, File: x.file, Copies: x.copies}
		switch {
		case x.kind == nil:
			d.State = api.DifferenceNote
		case x.accepted || x.waived(view.Definition, e.Name(), e.Wall()):
			d.State = api.DifferenceAccepted
		case x.kind == cause.NotReviewed:
			d.State = api.DifferenceNotReviewed
		}
		n.Differences = append(n.Differences, d)
	}
	return n, nil
}

// A textsRequest asks for the content of some files of a group.
type textsRequest struct {
	Group string   `json:"group"`
	Paths []string `json:"paths"`
}

func (e *Evidence) addTexts(ctx context.Context, group, holder string, n *api.NodeDifferences) {
	q := textsRequest{Group: group}
	for _, d := range n.Differences {
		if d.File && d.State != api.DifferenceNote && len(q.Paths) < maxTexts {
			q.Paths = append(q.Paths, d.Subject)
		}
	}
	if len(q.Paths) == 0 || holder == "" {
		return
	}
	texts, silent := member.AskAll[map[string]look.Text](ctx, e.Member, []string{holder, n.Node}, rpcTexts, q)
	for i := range n.Differences {
		d := &n.Differences[i]
		if !d.File || !slices.Contains(q.Paths, d.Subject) {
			continue
		}
		here, there := texts[n.Node][d.Subject], texts[holder][d.Subject]
		if d.Withheld = cmp.Or(silent[holder], silent[n.Node], there.Withheld, here.Withheld); d.Withheld == "" {
			d.Texts = &api.Texts{Holder: there.Content, Standby: here.Content}
		}
	}
}

// serveTexts gives out only files that this node knows to differ.
func (e *Evidence) serveTexts(ctx context.Context, _ string, q textsRequest) (map[string]look.Text, error) {
	known := slices.DeleteFunc(slices.Clone(q.Paths), func(path string) bool { return !e.Differs(q.Group, path) })
	texts := map[string]look.Text{}
	for _, path := range q.Paths {
		texts[path] = look.Text{Withheld: e.Name() + " does not know of this difference yet"}
	}
	if len(known) == 0 {
		return texts, nil
	}
	s := e.sight(ctx, e.View().Definition)
	maps.Copy(texts, see(s, look.Texts, known))
	return texts, s.err
}

// Differs reports whether a file of a group is known to differ between this node and another.
func (e *Evidence) Differs(group, path string) bool {
	for _, list := range e.acceptance.records(group) {
		if slices.ContainsFunc(list, func(r drift.Record) bool { return r.Subject == path }) {
			return true
		}
	}
	return false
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
