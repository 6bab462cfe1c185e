package adoption

import (
	"fmt"
	"slices"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/resource/executor"
)

// A plan says what becomes of one unclaimed group.
type plan struct {
	keep    []string // the nodes that take over what they run
	clear   []string // the nodes that stop leftovers, before the group starts in the usual way
	refused string
}

func refuse(format string, args ...any) plan { return plan{refused: fmt.Sprintf(format, args...)} }

// decide plans a group from the surveys of its nodes, which are given in its order. A node without a survey has not
// answered.
//
// A service that may have clients is never stopped: it is kept, or a person must decide. Leftovers that serve nobody,
// such as a unit that its package has started, are stopped, because a disk must not be mounted under them.
func decide(g *cluster.ResourceGroup, nodes []string, surveys map[string]survey) plan {
	other := "" // the manager that has had the group
	for _, node := range nodes {
		s := surveys[node]
		if s.Unreadable != "" {
			return refuse("node %s cannot %s. Repair that file, or switch the program off", node, s.Unreadable)
		}
		for _, c := range s.Claims {
			if c.Group == g.Name && c.Acts() {
				return refuse("on node %s %s. The two would undo each other's work. %s", node, c.Sentence(), c.Remedy())
			} else if c.Group == g.Name {
				other = c.Manager
			}
		}
	}
	var p plan
	for _, node := range nodes {
		things := surveys[node].Groups[g.Name]
		switch {
		case serves(things, other != ""):
			p.keep = append(p.keep, node)
		case slices.ContainsFunc(things, func(t thing) bool { return t.Status != executor.Stopped }):
			p.clear = append(p.clear, node)
		}
	}
	if len(p.keep) == 0 && other != "" {
		if why := mayServeUnseen(g, nodes, surveys, other); why != "" {
			return plan{refused: why}
		}
	}
	if len(p.keep) > 0 && !g.Concurrent() {
		if why := twice(g, nodes, surveys); why != "" {
			return plan{refused: why}
		}
		p.keep, p.clear = p.keep[:1], nil // the others stop what they have once the group is held
	}
	for _, node := range p.keep {
		if why := unfit(g, node, surveys[node]); why != "" {
			return plan{refused: why}
		}
	}
	return p
}

// serves reports whether a node may be serving clients with what it has of a group.
func serves(things []thing, managedBefore bool) bool {
	whole := len(things) > 0 && !slices.ContainsFunc(things, func(t thing) bool { return !t.runs() })
	return whole || slices.ContainsFunc(things, hasSole) && (managedBefore || slices.ContainsFunc(things, runningApp))
}

func hasSole(t thing) bool    { return t.Sole && t.there() }
func runningApp(t thing) bool { return t.App && t.runs() }

// mayServeUnseen says why a group that another manager has had must not simply be started, although no node was found
// to serve it, or returns "".
func mayServeUnseen(g *cluster.ResourceGroup, nodes []string, surveys map[string]survey, manager string) string {
	for _, node := range nodes {
		things, answered := surveys[node].Groups[g.Name]
		if !answered && !g.Concurrent() {
			return fmt.Sprintf("%[1]s has had group %[2]s, which may still run on node %[3]s, and that node has not joined or does not answer. "+
				"Bring it into the cluster. If it is switched off, run: clmgr modify resource_group %[2]s NODES-=%[3]s", manager, g.Name, node)
		}
		if slices.ContainsFunc(things, runningApp) {
			return inPart(g, node, things)
		}
	}
	return ""
}

// twice says why a group cannot be given to one node because two have its address or disk, or returns "".
func twice(g *cluster.ResourceGroup, nodes []string, surveys map[string]survey) string {
	var has []string
	for _, node := range nodes {
		if list := names(surveys[node].Groups[g.Name], hasSole); list != "" {
			has = append(has, node+" has "+list)
		}
	}
	if len(has) < 2 {
		return ""
	}
	return fmt.Sprintf("group %s runs on more than one node: %s, and %s. Stop it on all but one, and try again", g.Name, has[0], has[1])
}

// unfit says why a node cannot keep a group, or returns "". A group that runs in part is kept only if its start just
// has to go on, so that nothing is started beneath something that runs.
func unfit(g *cluster.ResourceGroup, node string, s survey) string {
	if len(g.MirroredDisks) > 0 {
		return fmt.Sprintf("group %s runs on node %s, and a group with a mirrored disk cannot be taken over while it runs. Stop it, and try again", g.Name, node)
	}
	things := s.Groups[g.Name]
	for _, t := range things {
		if !t.runs() && (t.Status != executor.Stopped || slices.ContainsFunc(things, func(o thing) bool { return o.Stage > t.Stage && o.there() })) {
			return inPart(g, node, things)
		}
	}
	switch {
	case s.SBD:
		return fmt.Sprintf("group %s runs on node %s, where sbd has the watchdog. With Pacemaker in maintenance mode, run on all nodes: "+
			"systemctl disable --now pacemaker corosync; systemctl disable sbd; systemctl restart holdfast-deadman", g.Name, node)
	case s.Unguarded:
		return fmt.Sprintf("group %s runs on node %s, which has no deadman to guard it. To see why, run there: systemctl status holdfast-deadman", g.Name, node)
	}
	return ""
}

func inPart(g *cluster.ResourceGroup, node string, things []thing) string {
	missing := things[slices.IndexFunc(things, func(t thing) bool { return !t.runs() })]
	return fmt.Sprintf("group %s runs only in part on node %s: it has %s, but %s is %s (%s). Correct the definition, start what is missing, "+
		"or stop the rest, and try again", g.Name, node, names(things, thing.there), missing.Name, missing.Status, missing.Detail)
}
