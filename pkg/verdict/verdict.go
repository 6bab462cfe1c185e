package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// A Verdict is the judgement of one status.
type Verdict struct {
	Severity api.Severity // api.SeverityOK, SeverityWarning, SeverityError or SeverityUnknown
	Headline string       // one line: the first thing that anybody should read
	// Problems lists the worst first; information (api.SeverityInfo) comes last.
	Problems []api.Problem

	also map[subject][]api.Problem // problems that affect an object without being only about it
}

// A subject is an object, or without a name all objects of a class.
type subject struct{ class, name string }

// Judge applies the rules to a status.
func Judge(st *api.Status) Verdict {
	j := &judge{st: st, seen: map[string]bool{}, also: map[subject][]api.Problem{}}
	for _, r := range rules {
		j.rule = r
		r.look(j)
		if j.blind { // the rest of the status cannot be trusted
			break
		}
	}
	worstFirst(j.found)
	v := Verdict{Severity: api.SeverityOK, Problems: j.found, also: j.also}
	if len(j.found) > 0 && j.found[0].Severity != api.SeverityInfo {
		v.Severity = j.found[0].Severity
	}
	v.Headline = headline(&v, st)
	return v
}

// Alarms returns the problems that need attention.
func (v *Verdict) Alarms() []api.Problem {
	n := slices.IndexFunc(v.Problems, func(p api.Problem) bool { return p.Severity == api.SeverityInfo })
	if n < 0 {
		return v.Problems
	}
	return v.Problems[:n]
}

// About returns the problems of one object or, without a name, of all objects of a class. A group's include those of
// its applications, and a node's those of its networks. A problem that makes the state unknown applies to every object.
func (v *Verdict) About(class, object string) []api.Problem {
	var out []api.Problem
	for _, p := range v.Problems {
		same := p.Class == class && (p.Object == object || object == "")
		part := class == aGroup && p.Class == aApp && (p.Group == object || object == "") || class == aNode && p.Class == aNetwork && (p.Node == object || object == "")
		if p.Severity == api.SeverityUnknown || same || part {
			out = append(out, p)
		}
	}
	out = append(out, v.also[subject{class, object}]...)
	worstFirst(out)
	return out
}

func worstFirst(list []api.Problem) {
	slices.SortStableFunc(list, func(a, b api.Problem) int { return cmp.Compare(rank(a.Severity), rank(b.Severity)) })
}

func rank(severity api.Severity) int {
	return slices.Index([]api.Severity{api.SeverityUnknown, api.SeverityError, api.SeverityWarning, api.SeverityInfo}, severity)
}

// Worst returns the overall severity of a list of problems.
func Worst(list []api.Problem) api.Severity {
	out := api.SeverityOK
	for _, p := range list {
		if p.Severity != api.SeverityInfo && (out == api.SeverityOK || rank(p.Severity) < rank(out)) {
			out = p.Severity
		}
	}
	return out
}

func headline(v *Verdict, st *api.Status) string {
	alarms := v.Alarms()
	if len(alarms) == 0 {
		return calm(v, st)
	}
	first, more := alarms[0].What, ""
	switch n := len(alarms) - 1; {
	case n == 1:
		more = " (and 1 more problem)"
	case n > 1:
		more = fmt.Sprintf(" (and %d more problems)", n)
	}
	switch v.Severity {
	case api.SeverityUnknown:
		return "The state is not known: " + first + more
	case api.SeverityWarning:
		if serving(st) {
			return "Services run, with a warning: " + first + more
		}
		return "Warning: " + first + more
	}
	return "Problem: " + first + more
}

// AllIsWell reports whether the headline makes the promise of docs/all-is-well.md. A verdict without it can still be OK.
func (v *Verdict) AllIsWell() bool { return strings.HasPrefix(v.Headline, allIsWell) }

const allIsWell = "All is well: "

// calm returns the headline for a cluster that needs no action. It says "All is well" only if every group runs and
// would survive a crash, which is not so in the middle of a move, or if the operator has chosen otherwise.
func calm(v *Verdict, st *api.Status) string {
	first := func(codes ...string) *api.Problem {
		if k := slices.IndexFunc(v.Problems, func(p api.Problem) bool { return slices.Contains(codes, p.Code) }); k >= 0 {
			return &v.Problems[k]
		}
		return nil
	}
	if p := first("group_moving", "change_waiting", "condition_awaited"); p != nil {
		return "In progress: " + p.What + "; " + numbers(st)
	}
	if st.Cluster.State == api.ClusterUnstable {
		return "In progress: the cluster has steps left to do; " + numbers(st)
	}
	if p := first("group_offline", "no_standby"); p != nil {
		return "No problems: " + Counts(st) + "; " + p.What
	}
	return allIsWell + Counts(st)
}

// Counts summarises the cluster in numbers: "2 of 2 groups online, 3 of 3 nodes up, one more failure is survived".
func Counts(st *api.Status) string {
	if st.Cluster.Quorum.Sentence != "" && len(st.ServingNodes()) > 1 {
		return numbers(st) + ", " + st.Cluster.Quorum.Sentence
	}
	return numbers(st)
}

func numbers(st *api.Status) string {
	n := Count(st)
	return fmt.Sprintf("%d of %d groups online, %d of %d nodes up", n.Online, n.Groups, n.Up, n.Nodes) + witnesses(st)
}

// Numbers holds the counts that monitoring systems graph.
type Numbers struct{ Groups, Online, Nodes, Up int }

// Count counts groups and nodes; groups that the operator wants offline, and witnesses, are left out.
func Count(st *api.Status) Numbers {
	var n Numbers
	for i := range st.Groups {
		g := &st.Groups[i]
		if g.Wanted == api.GroupOffline {
			continue
		}
		n.Groups++
		if serves(g) {
			n.Online++
		}
	}
	for _, node := range st.ServingNodes() {
		n.Nodes++
		if s := node.State; s == api.NodeNormal || s == api.NodeUnmanaged {
			n.Up++
		}
	}
	return n
}

// serves reports whether the group runs somewhere.
func serves(g *api.Group) bool {
	return slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State == api.GroupOnline || i.State == api.GroupUnmanaged })
}

func serving(st *api.Status) bool {
	n := Count(st)
	// Nothing monitors a suspended group, so nobody knows whether its service runs.
	unknown := slices.ContainsFunc(st.Groups, func(g api.Group) bool { return g.Suspended && g.Wanted != api.GroupOffline })
	return n.Online > 0 && n.Online == n.Groups && !unknown
}

// A judge collects the findings of the rules.
type judge struct {
	st    *api.Status
	rule  rule
	found []api.Problem
	seen  map[string]bool // objects that a more severe rule has already reported
	also  map[subject][]api.Problem
	blind bool
}

// alsoAbout lets About find a problem under an object that it does not name as its own.
func (j *judge) alsoAbout(class, name string, p api.Problem) {
	for _, s := range []subject{{class, name}, {class, ""}} {
		j.also[s] = append(j.also[s], p)
	}
}

// add records a problem found by the current rule.
func (j *judge) add(p api.Problem) {
	if p.Code == "" {
		p.Code = j.rule.code
	}
	if p.Severity == "" {
		p.Severity = j.rule.severity
	}
	if p.Class == "" {
		p.Class = j.rule.class
	}
	switch p.Class {
	case aGroup:
		p.Group = p.Object
	case aNode:
		p.Node = p.Object
	}
	j.seen[p.Class+" "+p.Object] = true
	j.found = append(j.found, p)
}

// told reports whether an earlier rule has reported the object.
func (j *judge) told(class, object string) bool { return j.seen[class+" "+object] }
