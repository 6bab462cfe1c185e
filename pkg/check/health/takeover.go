package health

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// noTakeover warns of groups that run now, but would be lost with their node.
func noTakeover(j *judge) {
	j.addUnprotected(false)
}

// lastResort reports whether a standby is ruled out by a condition that is not required. A takeover still goes there if
// there is no better node.
func (j *judge) lastResort(g *api.Group) bool {
	return slices.ContainsFunc(j.st.Conditions, func(c api.Condition) bool {
		return !c.Required && len(c.Where(api.ConditionFails)) > 0 && hinders(g, aCondition, c.Name)
	})
}

// noStandby notes the groups that have no standby by design.
func noStandby(j *judge) {
	j.addUnprotected(true)
}

// addUnprotected makes one problem of all groups with the same cause, so that one missing standby is one alarm.
func (j *judge) addUnprotected(byDesign bool) {
	var causes []api.NoTakeover
	groups := map[api.NoTakeover][]string{}
	for i := range j.st.Groups {
		g := &j.st.Groups[i]
		if t := g.NoTakeover; t != nil && t.ByDesign == byDesign && !g.Suspended && (byDesign || !j.onlyStandbyFails(g) && !j.lacksStandby(g)) {
			if groups[*t] == nil {
				causes = append(causes, *t)
			}
			groups[*t] = append(groups[*t], g.Name)
		}
	}
	for _, t := range causes {
		names, kind := groups[t], problem.NoTakeover
		if byDesign {
			kind = problem.NoStandby
		} else if j.lastResort(j.st.Group(names[0])) {
			kind = problem.TakeoverAsLastResort
		}
		about := func(groups ...string) api.Problem {
			p := ProblemOf(kind.About(groups[0]).With("groups", Some(groups)).With("holder", t.Node).Because(t.Why))
			p.Advice, p.Command = cmp.Or(t.Advice, p.Advice), cmp.Or(t.Command, p.Command)
			return p
		}
		p := about(names...)
		if len(names) > 1 {
			p.Class, p.Object, p.Group, p.IfFails = aCluster, j.st.Cluster.Name, "", t.Node
			for _, name := range names {
				j.alsoAbout(aGroup, name, about(name))
			}
		}
		j.found = append(j.found, p)
	}
}

// namedAtMost is the length of the longest list that is written out.
const namedAtMost = 4

// Some names a few groups, and counts the rest.
func Some(groups []string) string { return someOf(groups, "groups") }

func someOf(names []string, kind string) string {
	const named = namedAtMost - 1
	if len(names) <= namedAtMost {
		return join(names)
	}
	return join(append(names[:named:named], fmt.Sprintf("%d more %s", len(names)-named, kind)))
}
