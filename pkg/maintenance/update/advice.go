package update

import (
	"slices"
	"strings"
	"time"
)

const goOn = "Repair the cause, then run clmgr start update to go on"

// Advice says how to continue or roll back after a failure, given the cluster's current state. It returns "" if there
// is no advice.
func (r *Run) Advice(s *Seen) string {
	if p := r.FailedPart(); p != nil {
		sentences := []string{r.done(p), standing(p, s), down(p, s), r.wayOn(p, s), r.wayBack(p, s)}
		return strings.Join(slices.DeleteFunc(sentences, func(text string) bool { return text == "" }), ". ")
	}
	if r.State() == Stopped {
		return "To go on, run clmgr start update"
	}
	return ""
}

// work names what runs on each node.
func (r *Run) work() string {
	if r.Source != "" {
		return "installation"
	}
	return "program"
}

// changed reports whether the update may have changed the node.
func (r *Run) changed(p *Part) bool {
	if r.Source != "" && p.Over && !p.Reached.Installs {
		return false
	}
	return p.Touched || p.Over || p.Step != Waiting && p.Step != Leaving
}

// done says what the update has done to the node.
func (r *Run) done(p *Part) string {
	switch {
	case p.Untouched && !p.Touched:
		return "Nothing was changed on node " + p.Node
	case !r.changed(p) && p.Over:
		return "No update was installed on node " + p.Node
	case !r.changed(p):
		return "The " + r.work() + " did not run on node " + p.Node
	case p.Step == Running && !p.Over:
		return "The " + r.work() + " may still be running on node " + p.Node
	case r.updated(p.Node):
		return "The " + r.work() + " has run on node " + p.Node
	}
	return ""
}

// standing describes the node's current state.
func standing(p *Part, s *Seen) string {
	n, known := s.Nodes[p.Node]
	switch {
	case !known || p.Untouched:
		return ""
	case n.Off:
		return "Cluster services of node " + p.Node + " are stopped"
	case !n.Up:
		return "Node " + p.Node + " is " + n.State
	}
	var here []string
	for i := range s.Groups {
		if g := &s.Groups[i]; slices.Contains(g.On, p.Node) {
			here = append(here, g.Name)
		}
	}
	text := "Cluster services run on node " + p.Node
	if len(here) > 0 {
		text += ", and " + groupsAre(here) + " online there"
	}
	return text
}

// down names the groups that should be working but are not.
func down(p *Part, s *Seen) string {
	var names []string
	for _, g := range p.watched(s) {
		if len(g.On) == 0 || g.Failure.Node != "" && !g.Concurrent {
			names = append(names, g.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "Right now " + groupsAre(names) + " down; see clmgr check"
}

func groupsAre(names []string) string {
	const most = 5
	switch {
	case len(names) == 1:
		return "group " + names[0] + " is"
	case len(names) > most:
		return "groups " + strings.Join(names[:most], ", ") + " and others are"
	}
	return "groups " + strings.Join(names, ", ") + " are"
}

func (r *Run) wayOn(p *Part, s *Seen) string {
	if g := s.group(p.Victim); g != nil && slices.Contains(g.On, p.Suspect) { // it could not move, so nothing has restarted it
		return "Repair the cause. If group " + g.Name + " still does not work on node " + p.Suspect +
			", run clmgr stop node " + p.Suspect + " MANAGE=move and clmgr start node " + p.Suspect +
			". Then run clmgr start update to go on"
	}
	if p.Over && !r.updated(p.Node) {
		return goOn + ": the " + r.work() + " then runs again"
	}
	return goOn
}

// wayBack says how to undo the update of the node that failed, or on which a group failed.
func (r *Run) wayBack(p *Part, s *Seen) string {
	if i := slices.IndexFunc(r.Parts, func(o Part) bool { return o.Node == p.Suspect }); i >= 0 {
		p = &r.Parts[i]
	}
	n, up := p.Node, s.Nodes[p.Node].Up
	if !r.changed(p) {
		if up || p.Untouched {
			return ""
		}
		return "To go back, run clmgr start node " + n
	}
	first, end := "", ", or restore its newest backup (clmgr query image). Then run clmgr start node "+n
	if up {
		first = "Before you go back, run clmgr stop node " + n + " MANAGE=move. "
	}
	switch {
	case r.Source == "":
		return first + "To go back, undo the change on node " + n + end
	case !p.Reached.Copied:
		return first + "To go back, reject the updates on node " + n + " (installp -C, then smit reject)" + end
	}
	return first + "To go back, boot node " + n + " from the copy of its old system: bootlist -m normal " + p.Disk.Name +
		"; shutdown -Fr. Then let it join again: clmgr add token " + n + " on another node, clmgr join cluster on " +
		n + ", and clmgr start node " + n
}

// programPatience is how long a program may run before a warning is raised. All other steps have timeouts.
const programPatience = time.Hour

// Stuck returns why an unfinished run needs attention and what to do. Both are empty if it does not.
func (r *Run) Stuck(now time.Time) (why, advice string) {
	p := r.Current()
	if r.Ended() || p == nil || p.Step != Running || now.Sub(p.Since) < programPatience {
		return "", ""
	}
	why = "the " + r.work() + " has been running on node " + p.Node + " since " +
		p.Since.UTC().Format("2006-01-02 15:04") + " UTC"
	return why, "If it hangs, end it on node " + p.Node + ". The update then fails, and shows how to go on"
}
