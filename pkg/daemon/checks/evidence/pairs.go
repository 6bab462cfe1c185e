package evidence

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Both nodes of a pair keep its records, because either may be the one that is left.

// lookedKept is how much older than the last look its stored time may be.
const lookedKept = 2 * time.Minute

func (l *acceptance) pair(group, node string) (p drift.Pair, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, known = l.Pairs[pairOf(group, node)]
	return p, known
}

// keepPair takes a pair unless this node's is newer. It writes the file when the records change, and else now and then.
func (l *acceptance) keepPair(group, node string, p drift.Pair) {
	l.mu.Lock()
	defer l.mu.Unlock()
	old, known := l.Pairs[pairOf(group, node)]
	if known && p.Revision < old.Revision || len(p.Looked) == 0 {
		return
	}
	if !known {
		l.others[group] = append(l.others[group], node)
	}
	if l.Pairs[pairOf(group, node)] = p; !known || p.Revision != old.Revision || time.Since(l.saved) > lookedKept {
		l.save()
	}
	maps.DeleteFunc(l.shown, func(f pairFile, _ sighting) bool {
		_, differs := p.Find(f.path)
		return f.pair == pairOf(group, node) && !differs
	})
}

// records lists those of a group, by the other node.
func (l *acceptance) records(group string) map[string][]drift.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[string][]drift.Record{}
	for _, node := range l.others[group] {
		if p := l.Pairs[pairOf(group, node)]; len(p.Records) > 0 {
			out[node] = p.Records
		}
	}
	return out
}

// drifted lists the files of a group that stay in its description until their warning has ended.
func (l *acceptance) drifted(group string) (paths []string) {
	for _, list := range l.records(group) {
		for i := range list {
			if list[i].State == drift.Drifted {
				paths = append(paths, list[i].Subject)
			}
		}
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// judge turns the differences of a comparison into findings.
func (s *standby) judge(group string, w *watched, c *drift.Compared, accepted func(drift.Difference) bool) (found []finding) {
	pair, known := s.acceptance.pair(group, w.holder)
	if !known || w.Pair.Revision > pair.Revision || w.Pair.Revision == pair.Revision && w.Pair.Looked[w.holder] > pair.Looked[w.holder] {
		pair = w.Pair
	}
	if w.idle == 0 {
		w.idle = c.At
	}
	ran, home := s.acceptance.lastStartOfFiles(group), dataFallsBack(s.View().Definition, group, w.holder, s.Name())
	next := pair.Judge(&drift.Comparison{Standby: s.Name(), Holder: w.holder, At: drift.Times{s.Name(): c.At, w.holder: w.At},
		Ahead: w.clockAhead, Ran: ran, Idle: w.idle,
		Now: w.Description, Last: w.last, Anew: !known && len(pair.Looked) > 0, Found: c.Found, Accepted: accepted})
	for i := range c.Found {
		d := &c.Found[i]
		x := finding{kind: problem.StandbyDiffers, subject: d.Subject, fault: d.Fault, patience: likelyAfter, id: d.ID, aspect: d.Aspect, mark: d.Mark,
			accepted: accepted(*d), copies: d.Copies, mend: d.Mend, file: d.Here.Digest != d.There.Digest}
		if !d.Config {
			x.oldMark = markOfLack(d.Fault, w.holder)
		}
		r, recorded := next.Find(d.Subject)
		switch recorded = recorded && x.file; {
		case d.OpenHere:
			x.kind, x.openOn, x.mend = problem.SecretOpen, s.Name(), drift.ByRights
			if d.Weight == drift.Note {
				x.kind = nil
			} else if d.Weight == drift.Certain {
				x.patience = certainAfter
			}
		case d.ClosedSince != 0:
			x.copies = x.copies && d.ClosedSince < ran // only a start here shows that the application can do with these rights
			if x.kind, x.openOn = problem.SecretOpenOnHolder, w.holder; d.Weight == drift.Note {
				x.kind = nil
			}
		case recorded && r.State == drift.Unreviewed && home && d.Written > ran:
			// No start is known to have tried it. A change on both nodes may hide a second one here, which may choose other data.
			x.kind, x.patience = problem.ConfigDiffers, 0
		case recorded && r.State == drift.Unreviewed:
			x.kind, x.patience = problem.NotReviewed, 0
		case recorded && r.State == drift.OfNode, !recorded && d.Weight == drift.Note:
			x.kind = nil
		case recorded && r.State == drift.Drifted && r.Holder == s.Name():
			x.kind, x.patience, x.former = problem.RunsWithOtherFile, 0, s.Name()
		case d.DeniedSince != 0 && d.DeniedSince < ran: // the group has run here like this, so the holder may be the wrong one
			x.kind = problem.RunsWithOtherRights
		case d.Weight == drift.Certain:
			x.kind, x.patience = problem.StandbyLacks, certainAfter
		case d.Weight == drift.WhileItLasts:
			x.kind = problem.StandbyLacks
		case d.Config:
			x.kind = problem.ConfigDiffers
		}
		if old, _ := pair.Find(d.Subject); recorded && old.State == drift.Drifted && time.Duration(c.At-old.Seen[s.Name()]) > likelyAfter {
			x.patience = 0 // it has waited before the group was restarted, or this daemon was
		}
		x.accepted = x.accepted || recorded && r.State == drift.Accepted
		x.protected = recorded && r.Protected()
		if recorded && x.kind != nil && x.waived(s.View().Definition, s.Name(), s.Wall()) {
			next = next.Waive(d.Subject)
		}
		found = append(found, x)
	}
	s.acceptance.keepPair(group, w.holder, next)
	w.last, w.untold = w.Description, w.At != 0 && next.Revision != w.Pair.Revision
	return found
}

// dataFallsBack reports whether a group with disks would go from one node to the other without being asked.
func dataFallsBack(d *cluster.Definition, group, from, to string) bool {
	return hasData(d, group) && d.FallsBack(d.Group(group), from, to)
}

// runsWithOtherFiles warns of the files that had drifted when the group came here, until their other node compares itself
// again. That one may have crashed. It reports whether there are any.
func (s *standby) runsWithOtherFiles(view *state.State, group string) bool {
	var latest *drift.Description
	var asked []string
	s.holder.mu.Lock()
	if h := s.holder.groups[group]; h != nil {
		latest, asked = h.latest, h.askedBy
	}
	s.holder.mu.Unlock()
	f := fact{holder: s.Name(), text: "has taken the group over, and was not compared since"}
	for node, list := range s.acceptance.records(group) {
		for i := range list {
			r := &list[i]
			if r.State != drift.Drifted || r.Holder != node || !view.Definition.Group(group).Has(node) || slices.Contains(asked, node) && view.Node(node).Alive() {
				continue
			}
			if latest != nil {
				if file, _ := latest.File(r.Subject); file.Version().Digest == r.Versions[node] && (file.Path != "" || !latest.Starting) {
					continue
				}
			}
			f.findings = append(f.findings, finding{kind: problem.RunsWithOtherFile, subject: r.Subject, former: node, id: r.ID, mark: r.Mark, aspect: "content",
				file: true, fault: phrase.If(r.Versions[s.Name()] == "", "is missing here, and so ") + "differs from the one on " + node})
		}
	}
	if len(f.findings) > 0 {
		slices.SortFunc(f.findings, func(a, b finding) int { return strings.Compare(a.former+a.subject, b.former+b.subject) })
		s.set(key{api.FactStandby, group}, f)
	}
	return len(f.findings) > 0
}
