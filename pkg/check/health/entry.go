package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// An Entry is a cause as people read it. The problems in it that differ only in their names have become one.
type Entry struct {
	Severity api.Severity // of the worst problem
	Root     api.Problem
	Effects  []api.Problem // the worst first
	Groups   []string      // all that the problems affect
}

// Entries returns one entry for each cause of these problems, the worst first.
func Entries(st *api.Status, problems []api.Problem) []Entry {
	var out []Entry
	for _, c := range Causes(st, problems) {
		var keys, groups []string
		sets := map[string][]api.Problem{}
		for _, p := range c.inOrder() {
			key := sameWords(st, &p)
			keys, sets[key], groups = union(keys, key), append(sets[key], p), union(groups, GroupsOf(st, &p)...)
		}
		e := Entry{Severity: c.Worst().Severity, Root: asOne(sets[keys[0]], nil), Groups: groups}
		for _, key := range keys[1:] {
			e.Effects = append(e.Effects, asOne(sets[key], sets[keys[0]]))
		}
		out = append(out, e)
	}
	return out
}

// sameWords is equal for the problems that differ only in names.
func sameWords(st *api.Status, p *api.Problem) string {
	return p.Code + string(p.Severity) + pattern(st, st.Group(p.Group), p.What)
}

// inOrder returns the root and then the effects. Of several groups with the root's problem, the one that is worst off
// stands for all.
func (c *Cause) inOrder() []api.Problem {
	all, worst := append([]api.Problem{c.Root}, c.Effects...), c.Worst()
	if at := slices.IndexFunc(all, func(p api.Problem) bool { return p.Code == c.Root.Code && p.Group == worst.Group }); at > 0 && c.Root.Group != "" {
		all[0], all[at] = all[at], all[0]
	}
	return all
}

// Urgent returns the problem whose remedy comes first: that of the root, unless a service is down because of it.
func (e *Entry) Urgent() *api.Problem {
	if len(e.Effects) > 0 && e.Effects[0].Severity == api.SeverityError && e.Root.Severity != api.SeverityError {
		return &e.Effects[0]
	}
	return cmp.Or(e.waiting(), &e.Root)
}

// waiting returns the effect that a group does not run, unless the root says that.
func (e *Entry) waiting() *api.Problem {
	at := slices.IndexFunc(e.Effects, func(p api.Problem) bool { return p.Code == problem.GroupNotRunning.Code })
	if at < 0 || e.Root.Code == problem.GroupNotRunning.Code {
		return nil
	}
	return &e.Effects[at]
}

// asOne returns the first problem, which names the groups, nodes or resources of the others too. Those of the problems in
// above have been named already.
func asOne(set, above []api.Problem) api.Problem {
	p := set[0]
	var groups, nodes, objects []string
	for _, o := range set {
		groups = union(groups, o.Group)
		if o.Class == p.Class && o.Object != o.Node {
			objects = union(objects, o.Object)
		}
		if o.Node != "" {
			nodes = union(nodes, o.Node)
		}
	}
	var named []string
	for _, o := range above {
		named = union(named, o.Group)
	}
	switch {
	case len(groups) > namedAtMost && len(named) == len(groups) && len(union(named, groups...)) == len(groups):
		p.What += "; likewise the others"
	case len(groups) > 1:
		p.What += "; likewise " + Some(groups[1:])
		if len(nodes) > 1 {
			p.What += ", on " + count(len(nodes), "node")
		}
	case len(objects) > 1:
		p.What += "; likewise " + someOf(objects[1:], "resources")
		if len(nodes) > 1 {
			p.What += ", on " + count(len(nodes), "node")
		}
	case len(nodes) > 1:
		p.What += "; likewise on " + someOf(nodes[1:], "nodes")
	}
	if p.Code == problem.GroupError.Code && len(groups) > 1 && p.Command == problem.GroupError.About(p.Group).Command() {
		p.Command = strings.TrimSuffix(p.Command, p.Group) + strings.Join(groups, ",")
		if len(groups) > namedAtMost {
			p.Command = "clmgr recover cluster"
		}
	}
	return p
}

// Only returns the verdict with these problems alone, and without a headline.
func (v *Verdict) Only(problems []api.Problem) *Verdict {
	return &Verdict{Problems: problems, st: v.st}
}

// Entries returns the entries for all problems of the verdict.
func (v *Verdict) Entries() []Entry { return Entries(cmp.Or(v.st, &api.Status{}), v.Problems) }

// Brief is like Detail, but counts the causes instead of the problems.
func (v *Verdict) Brief() string {
	alarms := v.Alarms()
	if len(alarms) < 2 || v.st == nil {
		return v.Detail
	}
	first, alike := &alarms[0], []string{alarms[0].Group}
	for _, p := range alarms {
		if p.Group != "" && first.Group != "" && sameWords(v.st, &p) == sameWords(v.st, first) {
			alike = union(alike, p.Group)
		}
	}
	text := first.What
	if n := len(alike) - 1; n > 0 {
		text += "; likewise " + count(n, "more group")
	}
	return text + andMore(v.CountCauses()-1) + v.updating()
}

// CountCauses returns how many causes need attention.
func (v *Verdict) CountCauses() int {
	all := Causes(cmp.Or(v.st, &api.Status{}), v.Problems)
	return len(slices.DeleteFunc(all, func(c Cause) bool { return c.Worst().Severity == api.SeverityInfo }))
}

func andMore(problems int) string {
	if problems == 0 {
		return ""
	}
	return " (and " + count(problems, "more problem") + ")"
}

func count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

// Silences reports whether the remedy of a problem offers to accept it as it is.
func Silences(p *api.Problem) bool {
	words := strings.Fields(p.Command)
	return slices.Contains(words, "waiver") || slices.Contains(words, "compare") ||
		p.Code == problem.ServiceUnreachable.Code || p.Code == problem.NotStartedAtBoot.Code
}
