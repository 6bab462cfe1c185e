package health

import (
	"cmp"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// ProblemOf returns a cause in the form that the API shows.
func ProblemOf(c problem.Cause) api.Problem {
	p := api.Problem{Code: c.Kind.Code, Severity: api.Severity(c.Kind.Severity), Class: cmp.Or(c.Class, c.Kind.Class), Object: c.Object,
		Group: c.Group, Node: c.Node, What: c.What(), Why: c.Why(), Advice: c.Advice(), Command: c.Command(), Risky: c.Kind.Risky}
	switch p.Class {
	case aGroup:
		p.Group = p.Object
	case aNode:
		p.Node = p.Object
	}
	return p
}

// WarningOf returns the problem for one of a daemon's warnings.
func WarningOf(c *api.Cluster, text string) api.Problem {
	kind := problem.OtherWarning
	if slices.Contains(c.Remarks, text) {
		kind = problem.Remark
	}
	return ProblemOf(kind.About(c.Name).With("text", text))
}

// takeRemedy gives a problem the reason and the remedy of the one behind it.
func takeRemedy(p, behind *api.Problem) {
	p.Why, p.Advice, p.Command, p.Risky = behind.Why, behind.Advice, behind.Command, behind.Risky
}
