package scheduler

import (
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// This file puts into sentences what the log says about a group: where it is, and how it has failed.

// describeStanding says where the group is, and since which decision.
func describeStanding(v *state.State, d *cluster.ResourceGroup) []string {
	var out []string
	for _, n := range d.Nodes {
		if inst := v.Instance(d.Name, n); inst.State == state.Offline && !inst.Held {
			continue
		}
		shown := v.Shown(d.Name, n)
		s := d.Name + " is " + string(shown.State) + " on " + n
		if shown.Sentence != "" {
			s += ": " + shown.Sentence
		}
		out = append(out, s)
	}
	if len(out) == 0 {
		out = append(out, d.Name+" is offline on all nodes")
	}
	return out
}

// describePlacement describes the operator's placement of the group, if there is one.
func describePlacement(g *state.Group) []string {
	o := g.Override
	if o == nil {
		return nil
	}
	s := "an operator has placed it on " + o.Node
	if o.By != "" {
		s += " (" + o.By + ")"
	}
	return []string{s + " at " + o.At.UTC().Format(time.RFC3339) + ". It stays there until clmgr unset priority " + g.Name +
		", until another move, or until that node leaves the cluster"}
}

// describeTimers describes the group's running timers. free means that no node holds it.
func describeTimers(v *state.State, d *cluster.ResourceGroup, g *state.Group, free bool, now time.Time) (out []string) {
	if until := g.SettleUntil; free && !until.IsZero() && now.Before(until) {
		out = append(out, "timer: it waits for a better node (settling time) until "+until.UTC().Format(time.RFC3339))
	}
	if t := v.Timers[d.FallbackAt]; t != nil && !t.Due.IsZero() {
		out = append(out, "timer: it can fall back when "+t.Name+" fires at "+t.Due.UTC().Format(time.RFC3339))
	}
	return out
}

// describeTroubles describes the group's earlier failures and its unhealthy applications. runsOn is its node, if it is online.
func describeTroubles(d *cluster.ResourceGroup, g *state.Group, runsOn string) (out []string) {
	for _, n := range d.Nodes {
		if mk := g.Marks[n]; mk != nil && n != runsOn { // a failure is irrelevant on the node where the group runs again
			what := "its application failed on "
			if mk.Kind == state.MarkAcquisition {
				what = "it could not be started on "
			}
			s := what + n + " at " + mk.At.UTC().Format(time.RFC3339)
			if mk.Sentence != "" {
				s += " (" + mk.Sentence + ")"
			}
			out = append(out, s+". It does not fall back there until "+n+" joins again or you run clmgr clear resource_group "+d.Name)
		}
	}
	for _, n := range d.Nodes {
		if i := g.Instances[n]; i != nil {
			out = append(out, unhealthy(d.Name, n, i)...)
		}
	}
	return out
}

// unhealthy describes the unhealthy applications of an ONLINE instance.
func unhealthy(group, node string, i *state.Instance) []string {
	var names, out []string
	for name := range i.Apps {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		a := i.Apps[name]
		s := "its application " + name + " has not been running on " + node + " since " + a.At.UTC().Format(time.RFC3339)
		switch a.Trouble {
		case state.TroubleRestarting:
			s += "; " + node + " is starting it again"
		case state.TroubleUnwatched:
			s = "its application " + name + " is not monitored on " + node
		}
		if a.Sentence != "" {
			s += " (" + a.Sentence + ")"
		}
		if a.Trouble == state.TroubleFailed {
			s += ". Repair it, then: clmgr clear resource_group " + group
		}
		out = append(out, s)
	}
	return out
}

// describeFailure returns why the group failed on the node in the current recovery chain, as the end of a sentence.
func describeFailure(g *state.Group, node string) string {
	why := causeOn(g, node)
	if why == "" {
		return ""
	}
	// One sentence names the causes of all nodes, each once, and the log keeps 512 bytes of it.
	causes := map[string]bool{why: true}
	for _, other := range g.Tried {
		causes[causeOn(g, other)] = true
	}
	return " (" + phrase.ShortenAtWord(why, max(360/len(causes), 120)) + ")"
}

// causeOn returns the node's own report of why the group failed there.
func causeOn(g *state.Group, node string) string {
	if mk := g.Marks[node]; mk != nil && mk.Kind == state.MarkApplication {
		return mk.Sentence
	}
	if i := g.Instances[node]; i != nil {
		return i.Sentence
	}
	return ""
}
