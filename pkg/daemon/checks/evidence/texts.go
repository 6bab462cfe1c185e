package evidence

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// An administrator sees the lines of a file only if both nodes say that every user may read it, or if the request asks
// for private files. A node that is not asked so gives out no such line, even to another daemon.

// A textsRequest asks for the content of some files of a group.
type textsRequest struct {
	Group   string   `json:"group"`
	Paths   []string `json:"paths"`
	Standby string   `json:"standby,omitempty"`
	Private bool     `json:"private,omitempty"`
}

func (e *Evidence) addTexts(ctx context.Context, q textsRequest, holder string, n *api.NodeDifferences) {
	for _, d := range n.Differences {
		if d.File && d.State != api.DifferenceNote && len(q.Paths) < maxTexts {
			q.Paths = append(q.Paths, d.Subject)
		}
	}
	if len(q.Paths) == 0 || holder == "" {
		return
	}
	texts, silent := member.AskAll[map[string]drift.Text](ctx, e.Member, []string{holder, n.Node}, rpcTexts, q)
	for i := range n.Differences {
		d := &n.Differences[i]
		if !d.File || !slices.Contains(q.Paths, d.Subject) {
			continue
		}
		if d.Withheld = cmp.Or(silent[holder], silent[n.Node]); d.Withheld == "" {
			show(d, texts[holder][d.Subject], texts[n.Node][d.Subject])
		}
	}
}

func show(d *api.Difference, holder, standby drift.Text) {
	judged := func(t drift.Text) bool { return t.Public || t.Private }
	switch d.Withheld = cmp.Or(holder.Withheld, standby.Withheld); {
	case d.Withheld == "":
		d.Texts = &api.Texts{Holder: holder.Content, Standby: standby.Content}
	case judged(holder) && judged(standby) && !holder.Unnumbered && !standby.Unnumbered:
		d.Numbers = differingLines(holder.Lines, standby.Lines)
	}
}

// differingLines returns the lines that only one text has. If both have the same ones, it returns those that have moved.
func differingLines(holder, standby []byte) *api.LineNumbers {
	a, b := slices.Collect(slices.Chunk(holder, drift.LineDigest)), slices.Collect(slices.Chunk(standby, drift.LineDigest))
	first := 1
	for ; len(a) > 0 && len(b) > 0 && slices.Equal(a[0], b[0]); first++ {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && slices.Equal(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	if len(a)+len(b) == 0 {
		return nil
	}
	n := &api.LineNumbers{Holder: onlyIn(a, b, first), Standby: onlyIn(b, a, first)}
	if n.Holder == nil && n.Standby == nil {
		for i := range a {
			if !slices.Equal(a[i], b[i]) {
				n.Holder, n.Standby = append(n.Holder, first+i), append(n.Standby, first+i)
			}
		}
	}
	return n
}

func onlyIn(lines, others [][]byte, first int) (numbers []int) {
	left := map[string]int{}
	for _, line := range others {
		left[string(line)]++
	}
	for i, line := range lines {
		if left[string(line)]--; left[string(line)] < 0 {
			numbers = append(numbers, first+i)
		}
	}
	return numbers
}

// serveTexts gives out only files that this node knows to differ.
func (e *Evidence) serveTexts(ctx context.Context, _ string, q textsRequest) (map[string]drift.Text, error) {
	known := slices.DeleteFunc(slices.Clone(q.Paths), func(path string) bool { return !e.Known(q.Group, path, "").Differs })
	texts := map[string]drift.Text{}
	for _, path := range q.Paths {
		texts[path] = drift.Text{Withheld: e.Name() + " does not know of this difference yet"}
	}
	if len(known) == 0 {
		return texts, nil
	}
	e.acceptance.noteShown(q.Group, q.Standby, known)
	s := e.sight(ctx, e.View().Definition)
	maps.Copy(texts, see(s, drift.Texts, drift.ToRead{Paths: known, Private: q.Private}))
	return texts, s.err
}

// PrivateLines lists the lines of the groups' files that not every user may read, so that logs can be shown without them.
func (e *Evidence) PrivateLines(ctx context.Context) ([]string, error) {
	d := e.View().Definition
	if e.needs.Looker == nil || d == nil || len(d.ResourceGroups) == 0 {
		return nil, nil
	}
	s := e.sight(ctx, d)
	lines := see(s, drift.PrivateLines, struct{}{})
	return lines, s.err
}

// shownCounts is how long a copy is taken to follow from what an administrator was shown.
const shownCounts = time.Hour

type pairFile struct{ pair, path string }

// A sighting is this node's version of a file when an administrator was last shown its difference.
type sighting struct {
	version string
	at      time.Time
}

func (l *acceptance) noteShown(group, standby string, paths []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, p := range l.Pairs {
		if name != pairOf(group, standby) && (standby != l.m.Name() || !strings.HasPrefix(name, group+"/")) {
			continue
		}
		for _, path := range paths {
			if r, differs := p.Find(path); differs {
				l.shown[pairFile{name, path}] = sighting{r.Versions[l.m.Name()], time.Now()}
			}
		}
	}
}

// Known says how a file of a group differs between this node and another. An empty node stands for any.
// Without a group, it says only whether a difference was accepted.
func (e *Evidence) Known(group, path, other string) drift.Known {
	k := e.acceptance.known(e.View().Definition, group, path, other)
	e.holder.mu.Lock()
	if h := e.holder.groups[group]; h != nil && h.latest != nil {
		_, k.Compared = h.latest.File(path)
	}
	e.holder.mu.Unlock()
	e.mu.Lock()
	defer e.mu.Unlock()
	if f := e.facts[key{api.FactStandby, group}]; f != nil && !k.Compared {
		k.Compared = slices.ContainsFunc(f.findings, func(x finding) bool { return x.subject == path && x.openOn != "" })
	}
	return k
}

func (l *acceptance) known(d *cluster.Definition, group, path, other string) (k drift.Known) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for name, p := range l.Pairs {
		g, node, _ := strings.Cut(name, "/")
		if other != "" && node != other || d == nil || d.Group(g) == nil {
			continue
		}
		r, differs := p.Find(path)
		if r.Protected() { // several groups may use one file
			k.AcceptedFor = max(k.AcceptedFor, g)
		}
		if g == group {
			seen, shown := l.shown[pairFile{name, path}]
			k.Differs, k.Looked = k.Differs || differs, max(k.Looked, p.Looked[l.m.Name()])
			k.Unseen = k.Unseen || shown && time.Since(seen.at) < shownCounts && seen.version != r.Versions[l.m.Name()]
		}
	}
	return k
}
