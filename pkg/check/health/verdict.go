package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Verdict is the judgement of one status.
type Verdict struct {
	Severity api.Severity // api.SeverityOK, SeverityWarning, SeverityError or SeverityUnknown
	Headline string       // one line: the first thing that anybody should read
	// Summary and Detail are the two parts of the headline.
	Summary Summary
	Detail  string
	// Problems lists the worst first; information (api.SeverityInfo) comes last.
	Problems []api.Problem

	st   *api.Status               // nil if there is none
	also map[subject][]api.Problem // problems that affect an object without being only about it
}

// A Summary is the verdict in a few words.
type Summary string

// The summaries.
const (
	Well               Summary = "All is well"
	NoProblems         Summary = "No problems"
	InProgress         Summary = "In progress"
	ServingWithWarning Summary = "Services run, with a warning"
	Warning            Summary = "Warning"
	Problem            Summary = "Problem"
	NotKnown           Summary = "The state is not known"
	NotKnownYet        Summary = "The state is not known yet"
)

// Unknown returns the verdict of a client that has no current status.
func Unknown(summary Summary, detail string, problems ...api.Problem) Verdict {
	v := Verdict{Severity: api.SeverityUnknown, Problems: problems}
	v.setHeadline(summary, detail)
	return v
}

func (v *Verdict) setHeadline(summary Summary, detail string) {
	v.Summary, v.Detail, v.Headline = summary, detail, string(summary)+": "+detail
}

// A subject is an object, or without a name all objects of a class.
type subject struct{ class, name string }

// Judge applies the rules to a status.
func Judge(st *api.Status) Verdict {
	j := newJudge(st)
	for _, apply := range rules {
		apply(j)
		if j.blind { // the rest of the status cannot be trusted
			break
		}
	}
	for i := range j.found {
		j.weighOutage(&j.found[i])
	}
	followOffers(st, j.found)
	respectTurn(st, j.found)
	for _, list := range j.also {
		for i := range list {
			j.weighOutage(&list[i])
		}
		followOffers(st, list)
		respectTurn(st, list)
	}
	ownGroupsFirst(j)
	conflictsFirst(st, j.found)
	worstFirst(j.found)
	v := Verdict{Severity: api.SeverityOK, Problems: j.found, st: st, also: j.also}
	if len(j.found) > 0 && j.found[0].Severity != api.SeverityInfo {
		v.Severity = j.found[0].Severity
	}
	v.setHeadline(headline(&v, st))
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

// conflictsFirst puts an address conflict before its consequences, whose advice would mislead. Outages come next.
func conflictsFirst(st *api.Status, list []api.Problem) {
	place := func(p api.Problem) int {
		if p.Code == problem.AddressConflict.Code {
			return 0
		}
		if p.Severity == api.SeverityWarning && isOutage(st, p) {
			return 1
		}
		return 2
	}
	slices.SortStableFunc(list, func(a, b api.Problem) int { return cmp.Compare(place(a), place(b)) })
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

func headline(v *Verdict, st *api.Status) (Summary, string) {
	alarms := v.Alarms()
	if len(alarms) == 0 {
		return calm(v, st)
	}
	first, more := alarms[0].What, andMore(len(alarms)-1)+v.updating()
	if !slices.ContainsFunc(alarms, func(p api.Problem) bool { return !isPlannedWork(p) }) {
		return InProgress, first + v.updating() + "; " + numbers(st)
	}
	switch v.Severity {
	case api.SeverityUnknown:
		return NotKnown, first + more
	case api.SeverityWarning:
		if serving(st) && !slices.ContainsFunc(alarms, func(p api.Problem) bool { return isOutage(st, p) || hidesNews(st, p) }) {
			return ServingWithWarning, first + more
		}
		return Warning, first + more
	}
	return Problem, first + more
}

// updating names a running update or a turn. It causes warnings, such as a missing standby, which nobody should set out to repair.
func (v *Verdict) updating() string {
	if k := slices.IndexFunc(v.Problems, func(p api.Problem) bool {
		return p.Code == problem.UpdateRunning.Code || p.Code == problem.TurnTaken.Code
	}); k >= 0 {
		return "; " + v.Problems[k].What
	}
	return ""
}

// AllIsWell reports whether the headline makes the promise of docs/reference/all-is-well.md. A verdict without it can still be OK.
func (v *Verdict) AllIsWell() bool { return v.Summary == Well }

// calm returns the headline for a cluster that needs no action. It says "All is well" only if every group runs and
// would survive a crash, which is not so in the middle of a move, or if the operator has chosen otherwise.
func calm(v *Verdict, st *api.Status) (Summary, string) {
	first := func(codes ...string) *api.Problem {
		if k := slices.IndexFunc(v.Problems, func(p api.Problem) bool { return slices.Contains(codes, p.Code) }); k >= 0 {
			return &v.Problems[k]
		}
		return nil
	}
	if p := first(problem.UpdateRunning.Code, problem.TurnTaken.Code, problem.GroupStarting.Code, problem.ChangeWaiting.Code, problem.ConditionAwaited.Code,
		problem.VoteAwaited.Code); p != nil {
		return InProgress, p.What + "; " + numbers(st)
	}
	if st.Cluster.State == api.ClusterUnstable {
		return InProgress, "the cluster has steps left to do; " + numbers(st)
	}
	if p := first(problem.GroupOffline.Code, problem.NoStandby.Code, problem.NoFailover.Code, problem.NotReviewed.Code); p != nil {
		return NoProblems, Counts(st) + "; " + p.What
	}
	return Well, Counts(st)
}

// Counts summarises the cluster in numbers: "2 of 2 groups online, 3 of 3 nodes up, one more failure is survived".
func Counts(st *api.Status) string {
	if st.Cluster.Quorum.Sentence != "" && len(st.ServingNodes()) > 1 && Count(st).Up > 0 {
		return numbers(st) + ", " + st.Cluster.Quorum.Sentence
	}
	return numbers(st)
}

func numbers(st *api.Status) string {
	n := Count(st)
	stopped := phrase.If(n.Groups < len(st.Groups), fmt.Sprintf(" (%d stopped)", len(st.Groups)-n.Groups))
	return fmt.Sprintf("%d of %d groups online%s, %d of %d nodes up", n.Online, len(st.Groups), stopped, n.Up, n.Nodes) + witnesses(st)
}

// Numbers holds the counts that monitoring systems graph.
type Numbers struct{ Groups, Online, Nodes, Up int }

// Count counts groups and nodes; groups that the operator wants offline, and witnesses, are left out. A group that is
// known not to serve is not counted as online.
func Count(st *api.Status) Numbers {
	var n Numbers
	services := Services(st)
	for i := range st.Groups {
		g := &st.Groups[i]
		if g.Wanted == api.GroupOffline {
			continue
		}
		n.Groups++
		if runs(g) && !services[g.Name].Is.Down() {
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

// runs reports whether the group runs somewhere.
func runs(g *api.Group) bool {
	return slices.ContainsFunc(g.Instances, func(i api.Instance) bool {
		return (i.State == api.GroupOnline || i.State == api.GroupUnmanaged) && i.Observed == ""
	})
}

// isOutage reports whether a warning says that the service of an online group does not answer.
func isOutage(st *api.Status, p api.Problem) bool {
	if p.Code == problem.NetworkDown.Code {
		return len(cutOffBy(st, p.Object, p.Node)) > 0
	}
	if p.Code != problem.DatabaseUnasked.Code && p.Code != problem.ClientsRefused.Code {
		return slices.Contains([]string{problem.ApplicationRestarting.Code, problem.ServiceAwaited.Code, problem.ParentDown.Code,
			problem.ServiceUnreachable.Code, problem.SiteCommandFailed.Code, problem.RouteAwaited.Code}, p.Code)
	}
	return slices.ContainsFunc(st.Groups, func(g api.Group) bool { // a standby serves nobody
		on := g.On(p.Node)
		return (g.Name == p.Group || g.Name == p.Object) && on != nil && on.State == api.GroupOnline
	})
}

// hidesNews reports whether a problem keeps the answering node from learning that a service has stopped.
func hidesNews(st *api.Status, p api.Problem) bool {
	return p.Code == problem.DiskStalled.Code && p.Object == st.Cluster.LocalNode
}

func serving(st *api.Status) bool {
	n := Count(st)
	// Nothing monitors a suspended or unmanaged group, so nobody knows whether its service runs.
	unknown := slices.ContainsFunc(st.Groups, func(g api.Group) bool {
		return g.Suspended && g.Wanted != api.GroupOffline ||
			slices.ContainsFunc(g.Instances, func(i api.Instance) bool { return i.State == api.GroupUnmanaged })
	})
	return n.Online > 0 && n.Online == n.Groups && !unknown
}

// A judge collects the findings of the rules.
type judge struct {
	st       *api.Status
	findings []api.Problem // the daemon's own
	found    []api.Problem
	services map[string]Service
	seen     map[string]bool // objects that a more severe rule has already reported
	also     map[subject][]api.Problem
	blind    bool

	behindFailure map[string]bool // see followsFailure
}

func newJudge(st *api.Status) *judge {
	return &judge{st: st, findings: st.Cluster.Findings, services: Services(st), seen: map[string]bool{}, also: map[subject][]api.Problem{}}
}

// alsoAbout lets About find a problem under an object that it does not name as its own.
func (j *judge) alsoAbout(class, name string, p api.Problem) {
	for _, s := range []subject{{class, name}, {class, ""}} {
		j.also[s] = append(j.also[s], p)
	}
}

// add records a problem. The caller may complete the result until it adds the next.
func (j *judge) add(c problem.Cause) *api.Problem {
	p := ProblemOf(c)
	j.seen[p.Class+" "+p.Object] = true
	j.blind = j.blind || p.Severity == api.SeverityUnknown
	j.found = append(j.found, p)
	return &j.found[len(j.found)-1]
}

// ofCluster returns a cause about the whole cluster, as the answering node sees it.
func (j *judge) ofCluster(kind *problem.Kind) problem.Cause {
	return kind.About(j.st.Cluster.Name).With("self", j.st.Cluster.LocalNode)
}

// reported says whether an earlier rule has reported the object.
func (j *judge) reported(class, object string) bool { return j.seen[class+" "+object] }
