package cli

import (
	"context"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/cspoc"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func copyFiles(ctx context.Context, s *session.Session, t *grammar.Target) error {
	source, _ := s.Take("SOURCE")
	if source == "" {
		return exit.Fail(exit.Missing, "%s needs SOURCE=node, the node that has the right files; usage: %s", t.What(), t.Usage())
	}
	overwrite, err := s.TakeYes("OVERWRITE")
	if err != nil {
		return err
	}
	var again []string
	if yes, err := s.TakeYes("RELOAD"); err != nil {
		return err
	} else if yes {
		again = t.Names
	}
	all, err := ask(ctx, s, t, api.LinesNone, source)
	if err != nil {
		return err
	}
	named, err := chosen(s, &all)
	if err != nil {
		return err
	}
	r, err := request(&all, source, named)
	if err != nil {
		return err
	}
	r.Collection.Overwrite = overwrite
	if err := thenReload(ctx, s, t, again, func() error { return cspoc.Copy(ctx, s, t.What(), r) }); err != nil {
		return err
	}
	if _, _ = ask(ctx, s, t, api.LinesNone); source != all.Holder && again == nil && s.Form == session.FormText { // a new comparison ends the warning at once
		s.Notice("%s runs on %s, and may need clmgr reload resource_group %[1]s to use the new files", all.Group, all.Holder)
	}
	return nil
}

// request asks each node to take only what differs there. named is nil for all that has a warning.
func request(all *api.Differences, source string, named []string) (api.RemoteRequest, error) {
	c := &api.CollectionSync{Group: all.Group, Source: source}
	var targets []string
	for i := range all.Nodes {
		n, target := &all.Nodes[i], all.Nodes[i].Node
		if n.Node == all.Holder || source != all.Holder && n.Node != source { // a third node compares itself anew afterwards
			continue
		} else if n.Node == source {
			target = all.Holder
		}
		parts, err := partsFor(target, n.Differences, named)
		if err != nil {
			return api.RemoteRequest{}, err
		}
		for _, p := range parts {
			c.Parts, c.Files, targets = append(c.Parts, p), append(c.Files, p.Path), append(targets, target)
		}
	}
	if len(targets) == 0 {
		return api.RemoteRequest{}, exit.Fail(exit.NoMatch, "no file of %s has a warning that a copy from %s would end. To copy one that is not reviewed, name it with FILES=", all.Group, source)
	}
	c.Files, targets = slices.Compact(slices.Sorted(slices.Values(c.Files))), slices.Compact(slices.Sorted(slices.Values(targets)))
	return api.RemoteRequest{Nodes: append(targets, source), Collection: c}, nil
}

// partsFor returns what the target takes of the differences between two nodes.
func partsFor(target string, list []api.Difference, named []string) (parts []api.CopyPart, err error) {
	for _, d := range list {
		wanted := slices.Contains(named, d.Subject) || named == nil && d.State == api.DifferenceWarns
		if !wanted || slices.ContainsFunc(parts, func(p api.CopyPart) bool { return p.Path == d.Subject }) {
			continue
		}
		content := slices.IndexFunc(list, func(x api.Difference) bool { return x.Subject == d.Subject && x.File })
		open := slices.IndexFunc(list, func(x api.Difference) bool { return x.Subject == d.Subject && x.OpenOn == target })
		staysOpen := open >= 0 && !list[open].Copies && list[open].State == api.DifferenceWarns
		if open < 0 {
			open = slices.IndexFunc(list, func(x api.Difference) bool { return x.Subject == d.Subject && x.OpenOn != "" })
		}
		closes := open >= 0 && list[open].OpenOn == target && list[open].Copies
		p := api.CopyPart{Node: target, Path: d.Subject}
		switch {
		case content < 0:
		case named == nil:
			p.Content = list[content].State == api.DifferenceWarns
		default: // the command that closes a secret must not replace a node's own key, or lines that were accepted
			p.Content = !closes && !staysOpen || list[open].State == api.DifferenceAccepted ||
				list[content].State == api.DifferenceWarns && list[content].Copies && !list[content].PartlyAccepted
		}
		p.Rights = closes && (list[open].State != api.DifferenceAccepted || named != nil && !p.Content)
		switch {
		case named != nil && content < 0 && open < 0:
			return nil, exit.Fail(exit.Failed, "%s cannot be copied, so nothing was done: it %s, and no copy would change that. Repair it by hand", d.Subject, d.Fault)
		case p.Content && !list[content].Copies:
			return nil, exit.Fail(exit.Failed, "%s cannot be copied, so nothing was done: the cluster copies only regular files that name no node, "+
				"in directories that only root can change. Copy it by hand, and name any others with FILES=", d.Subject)
		case p.Content || p.Rights:
			parts = append(parts, p)
		case named != nil && list[open].OpenOn != target && list[open].Copies:
			return nil, exit.Fail(exit.Failed, "%s is more open on %s, and a copy never opens a secret further, so nothing was done. To close it, use SOURCE=%s",
				d.Subject, list[open].OpenOn, target)
		case named != nil:
			return nil, exit.Fail(exit.Failed, "a copy cannot safely close %s, so nothing was done. Take the rights away on %s, with chmod, chown or setfacl",
				d.Subject, list[open].OpenOn)
		}
	}
	return parts, nil
}
