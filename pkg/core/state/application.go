package state

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// This file handles a node's reports on the applications of a group that it holds, and the operator's requests to
// restart them in place.
//
// Safety. Nothing here changes a group's holder, its generation or its node's lease. A request is a note on an instance
// that is held and ONLINE, and disappears with it (turn, begins). The node restarts under the same rules as its own
// monitors: only what it has started or adopted at this very generation, and not once its lease is running out or the
// group is to leave. So a restart can start an application only where the log says that it runs.

// Trouble says what is wrong with an application.
type Trouble string

const (
	TroubleFailed     Trouble = "failed"     // stopped or unhealthy, and the cluster takes no further action
	TroubleRestarting Trouble = "restarting" // it has failed, and its node is restarting it
	TroubleUnwatched  Trouble = "unwatched"  // its monitors do not work
)

// An AppState is the latest report on an unhealthy application.
type AppState struct {
	Trouble  Trouble   `json:"trouble"`
	Sentence string    `json:"sentence,omitempty"`
	At       time.Time `json:"at"` // when this trouble began
}

// A Restart is the operator's request to restart applications of an instance in place.
type Restart struct {
	Number       uint64   `json:"number"`                 // log index of the request
	Applications []string `json:"applications,omitempty"` // empty means all in the group
	// IfFailed skips applications that are found running, because someone may have repaired and started them.
	IfFailed bool   `json:"if_failed,omitempty"`
	By       string `json:"by,omitempty"`
}

// AppReport is a node's report on one application of a group that it holds. An empty trouble means that it is healthy.
type AppReport struct {
	Node        string  `json:"node"`
	Incarnation uint64  `json:"incarnation"`
	Group       string  `json:"group"`
	Generation  uint64  `json:"generation"`
	Application string  `json:"application"`
	Trouble     Trouble `json:"trouble,omitempty"`
	Sentence    string  `json:"sentence,omitempty"`
}

// RestartGroup requests an in-place restart of the group's applications, or of one of them. The rest of the group is
// not touched.
type RestartGroup struct {
	Group       string `json:"group"`
	Application string `json:"application,omitempty"`
}

// Restarted is a node's report that it has carried out a Restart, or could not.
type Restarted struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Group       string `json:"group"`
	Generation  uint64 `json:"generation"`
	Number      uint64 `json:"number"`
	Sentence    string `json:"sentence"`
	Failed      bool   `json:"failed,omitempty"`
}

// serving returns the instance that a node reports on, if it is ONLINE there at that generation. Otherwise it refuses
// the command.
func (t *tx) serving(what, group, node string, incarnation, generation uint64) *Instance {
	if t.subject(node, incarnation, what) == nil {
		return nil
	}
	if t.s.Groups[group] == nil {
		t.refuse("%s: there is no group %s in the definition", what, group)
		return nil
	}
	i := t.s.Groups[group].Instances[node]
	if i == nil || !i.Held || i.State != Online || i.Generation != generation || i.Incarnation != incarnation {
		t.refuse("%s: group %s is not ONLINE on node %s at generation %d", what, group, node, generation)
		return nil
	}
	return i
}

func (t *tx) appReport(c *AppReport) {
	i := t.serving("the report about application "+c.Application, c.Group, c.Node, c.Incarnation, c.Generation)
	if i == nil {
		return
	}
	old := i.Apps[c.Application]
	sentence := bounded(c.Sentence)
	switch {
	case c.Trouble == "" && old == nil, old != nil && old.Trouble == c.Trouble && old.Sentence == sentence:
		return // already known
	case c.Trouble != "" && !slices.Contains(t.s.definition(c.Group).Applications, c.Application):
		t.refuse("group %s has no application %s", c.Group, c.Application)
		return
	}
	w := t.instance(c.Group, c.Node)
	w.Apps = copyMap(w.Apps)
	delete(w.Apps, c.Application)
	if c.Trouble != "" {
		fresh := &AppState{Trouble: c.Trouble, Sentence: sentence, At: t.at()}
		if old != nil && (old.Trouble == c.Trouble || old.Trouble == TroubleRestarting) {
			fresh.At = old.At // it has not recovered in between
		}
		w.Apps[c.Application] = fresh
		w.AfterFailure = w.AfterFailure || w.Starting && c.Trouble != TroubleUnwatched
	}
	if len(w.Apps) == 0 {
		w.Apps = nil
	}
}

func (t *tx) restartGroup(c *RestartGroup) {
	d, g := t.requested(c.Group)
	switch {
	case d == nil:
		return
	case len(d.Applications) == 0:
		t.refuse("group %s has no application", c.Group)
		return
	case c.Application != "" && !slices.Contains(d.Applications, c.Application):
		t.refuse("group %s has no application %s", c.Group, c.Application)
		return
	case g.Suspended:
		t.refuse("group %s is suspended: the cluster does not touch it", c.Group)
		return
	}
	var apps []string
	if c.Application != "" {
		apps = []string{c.Application}
	}
	if !t.wantRestart(d, func(*Instance) ([]string, bool) { return apps, true }, false) {
		t.refuse("group %s is ONLINE on no node: there is nothing to restart", c.Group)
	}
}

// wantRestart records the request on each serving instance for which pick returns true, with the applications that pick
// names (none means all).
func (t *tx) wantRestart(d *cluster.ResourceGroup, pick func(*Instance) ([]string, bool), ifFailed bool) bool {
	asked := false
	for _, node := range d.Nodes {
		i := t.s.Groups[d.Name].Instances[node]
		if i == nil || !i.Held || i.State != Online || !t.s.Current(node, i.Incarnation) || t.s.Nodes[node].Lost != nil {
			continue
		}
		apps, ok := pick(i)
		if !ok {
			continue
		}
		asked = true
		r := &Restart{Number: t.e.Index, Applications: apps, IfFailed: ifFailed, By: t.by()}
		if old := i.Restart; old != nil { // keep the earlier request
			r.IfFailed = r.IfFailed && old.IfFailed
			if len(old.Applications) == 0 || len(r.Applications) == 0 {
				r.Applications = nil
			} else {
				for _, a := range old.Applications {
					r.Applications = with(r.Applications, a)
				}
			}
		}
		t.instance(d.Name, node).Restart = r
		what := "the applications of group " + d.Name + " are"
		if len(r.Applications) == 1 {
			what = "application " + r.Applications[0] + " of group " + d.Name + " is"
		}
		t.event(EventExternalStateChange, node, d.Name, "%s to be started again on node %s: asked by %s", what, node, t.by())
	}
	return asked
}

// restartFailed asks the nodes to restart the failed, abandoned applications that the operator has cleared.
func (t *tx) restartFailed(d *cluster.ResourceGroup, restarting bool) {
	t.wantRestart(d, func(i *Instance) ([]string, bool) {
		if i.Failed { // it should have failed over, but could not
			return nil, true
		}
		failed := i.troubled(restarting)
		return failed, len(failed) > 0
	}, true)
}

func (t *tx) restarted(c *Restarted) {
	i := t.serving("the report of a restart", c.Group, c.Node, c.Incarnation, c.Generation)
	if i == nil || i.Restart == nil || i.Restart.Number != c.Number {
		return // superseded by a newer request, or already known
	}
	w := t.instance(c.Group, c.Node)
	if w.Failed && !c.Failed && mends(i.Restart, i) {
		w.Failed = false // no failover needed now; the node reports again if the application still fails
		t.unmark(c.Group, c.Node)
	}
	w.Restart = nil
	name := EventServerRestartComplete
	if c.Failed {
		name = EventServerDown
	}
	t.event(name, c.Node, c.Group, "%s", c.Sentence)
}

// mends reports whether a successful restart leaves no application of the instance in trouble.
func mends(r *Restart, i *Instance) bool {
	for name := range i.Apps {
		if len(r.Applications) > 0 && !slices.Contains(r.Applications, name) {
			return false
		}
	}
	return true
}

// FailedApps lists the applications that have failed and are left alone, by name.
func (i *Instance) FailedApps() []string { return i.troubled(false) }

// troubled is like FailedApps. With restarting, it also lists those that are being restarted.
func (i *Instance) troubled(restarting bool) []string {
	var out []string
	for name, a := range i.Apps {
		if a.Trouble == TroubleFailed || restarting && a.Trouble == TroubleRestarting {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// anyFailed reports whether an application of the group has failed and was left alone.
func anyFailed(g *Group, restarting bool) bool {
	for _, i := range g.Instances {
		if len(i.troubled(restarting)) > 0 {
			return true
		}
	}
	return false
}
