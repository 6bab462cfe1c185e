package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// noTakeover warns of groups that run now, but would be lost with their node.
func noTakeover(j *judge) {
	j.unprotected(false, func(groups string, t *api.NoTakeover) string {
		if j.lastResort(t) {
			return fmt.Sprintf("if %s fails, no node that passes the conditions could take over %s", t.Node, groups)
		}
		return fmt.Sprintf("no node could take over %s if %s fails", groups, t.Node)
	})
}

// lastResort reports whether a standby is ruled out by a condition that is not required. A takeover still goes there if
// there is no better node.
func (j *judge) lastResort(t *api.NoTakeover) bool {
	return slices.ContainsFunc(j.st.Conditions, func(c api.Condition) bool {
		return !c.Required && len(c.Where(api.ConditionFails)) > 0 && slices.Contains(strings.Fields(t.Why), c.Name)
	})
}

// noStandby notes the groups that have no standby by design.
func noStandby(j *judge) {
	j.unprotected(true, func(groups string, t *api.NoTakeover) string {
		return fmt.Sprintf("by definition no node takes over %s if %s fails", groups, t.Node)
	})
}

// unprotected makes one problem of all groups with the same cause, so that one missing standby is not a hundred alarms.
func (j *judge) unprotected(byDesign bool, what func(groups string, t *api.NoTakeover) string) {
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
		about := func(group string) api.Problem {
			return api.Problem{Code: j.rule.code, Severity: j.rule.severity, Class: aGroup, Object: group, Group: group, What: what(group, &t), Why: t.Why,
				Advice: cmp.Or(t.Advice, "To see what each node lacks"), Command: cmp.Or(t.Command, "clmgr explain "+group)}
		}
		names := groups[t]
		p := about(names[0])
		if len(names) > 1 {
			p.Class, p.Object, p.Group, p.What = aCluster, j.st.Cluster.Name, "", what(some(names), &t)
			for _, name := range names {
				j.alsoAbout(aGroup, name, about(name))
			}
		}
		j.add(p)
	}
}

// some names a few groups, and counts the rest.
func some(groups []string) string {
	const named = 3
	if len(groups) <= named+1 {
		return join(groups)
	}
	return join(append(groups[:named:named], fmt.Sprintf("%d more groups", len(groups)-named)))
}
