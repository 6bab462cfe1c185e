package conditions

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/core/state"
	"github.com/holdfast-ha/holdfast/pkg/core/state/concern"
	"github.com/holdfast-ha/holdfast/pkg/daemon/member"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/problem"
)

// Conditions watches the conditions on this node. Use it only from the loop goroutine.
type Conditions struct {
	*member.Member
	checker Checker

	origin   time.Time           // of the beat on which missing processes are searched for
	defined  *cluster.Definition // which the watches follow
	services state.Services      // and this node's services, for which detached conditions pause
	watches  map[string]*watch
}

// A watch is the loop's side of one condition.
type watch struct {
	condition cluster.Condition
	stop      context.CancelFunc
	verdict   *verdict // nil until the checks have led to one
	trouble   string   // why the last check could not be made
	loaded    string   // how it fails, if that is put down to the group's load
	leaves    bool     // the script passes, but leaves processes at each check
	retold    int      // reports of this verdict that only corrected the cause
	retoldAt  time.Time
}

// A new cause of a failure changes no decision, so it is sent only a few times.
const (
	retellLimit = 3
	retellPause = 5 * time.Second
)

// New returns Conditions that answer Try, and watch nothing before the first Pass.
func New(own *member.Member, checker Checker) *Conditions {
	cs := &Conditions{Member: own, checker: checker, origin: time.Now(), watches: map[string]*watch{}}
	member.Serve(own, rpcTry, cs.serveTry)
	return cs
}

// Of lists the conditions that a node checks: those of the groups that may run there.
func Of(d *cluster.Definition, node string) []cluster.Condition {
	if d.IsWitness(node) {
		return nil
	}
	used := map[string]bool{}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; g.Has(node) {
			for _, name := range g.Conditions {
				used[name] = true
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(d.Conditions), func(c cluster.Condition) bool { return !used[c.Name] || !c.Reported() })
}

// Pass makes the watches follow the definition, and sends their verdicts to the log until the log shows them. Call it
// only after an earlier daemon's commands have been ended, or a check would be ended with them.
func (cs *Conditions) Pass(view *state.State) {
	self, inc := view.Node(cs.Name()), cs.Incarnation(view)
	if view.Definition == nil || inc == 0 {
		return
	}
	if cs.defined != view.Definition || cs.services != self.Services {
		cs.defined, cs.services = view.Definition, self.Services
		cs.follow(view)
	}
	if self.Dead != nil {
		return
	}
	for name, w := range cs.watches {
		if logged, ok := self.Conditions[name]; w.due(logged, ok) {
			cs.Once("condition/"+name, &state.Command{ConditionState: &state.ConditionState{Node: cs.Name(), Incarnation: inc,
				Condition: name, Passing: w.verdict.passing, Sentence: w.verdict.why, Version: view.DefinitionVersion, Applied: view.Index}})
		}
	}
}

// due reports whether the verdict must be sent, given what the log has.
func (w *watch) due(logged state.ConditionResult, known bool) bool {
	switch {
	case w.verdict == nil:
		return false
	case !known || logged.Passing != w.verdict.passing:
		return true
	case logged.Passing || logged.Sentence == w.verdict.why || w.retold == retellLimit || time.Since(w.retoldAt) < retellPause:
		return false
	}
	w.retold, w.retoldAt = w.retold+1, time.Now()
	return true
}

// follow starts and stops watches. That of an unchanged condition goes on undisturbed.
func (cs *Conditions) follow(view *state.State) {
	old, now := cs.watches, time.Now()
	cs.watches = map[string]*watch{}
	for _, c := range Of(view.Definition, cs.Name()) {
		if view.Node(cs.Name()).Pauses(&c) {
			continue
		}
		if w := old[c.Name]; w != nil && reflect.DeepEqual(w.condition, c) {
			cs.watches[c.Name] = w
			delete(old, c.Name)
		} else {
			cs.watches[c.Name] = cs.begin(view, c, now)
		}
	}
	for _, w := range old {
		w.stop()
	}
	cs.raise()
}

// raise shows the conditions that cannot be checked. A script that cannot run also fails. If the fault is the daemon's,
// the last verdict stands.
func (cs *Conditions) raise() {
	var list []concern.Concern
	for _, name := range slices.Sorted(maps.Keys(cs.watches)) {
		if why := cs.watches[name].trouble; why != "" {
			list = append(list, concern.Of(problem.ConditionUnchecked.About(name).On(cs.Name()).Because(why)))
		}
		if why := cs.watches[name].loaded; why != "" {
			list = append(list, concern.Of(problem.ConditionFollowsGroup.About(name).On(cs.Name()).Because(why)))
		}
		if cs.watches[name].leaves {
			list = append(list, concern.Of(problem.ConditionLeavesProcesses.About(name).On(cs.Name())))
		}
	}
	cs.Concerns.Raise("conditions", list)
}

func (cs *Conditions) begin(view *state.State, c cluster.Condition, now time.Time) *watch {
	ctx, stop := context.WithCancel(cs.Context())
	w := &watch{condition: c, stop: stop}
	l := &looker{Member: cs.Member, checker: cs.checker, condition: &w.condition, origin: cs.origin,
		tally:  tally{wary: holdsGroupWith(view, cs.Name(), c.Name)},
		tell:   func(v verdict) { cs.OnLoop(func() { w.verdict, w.retold = &v, 0 }) },
		leaves: func(always bool) { cs.OnLoop(func() { w.leaves = always; cs.raise() }) },
		loaded: func(why string) { cs.OnLoop(func() { w.loaded = why; cs.raise() }) },
		unable: func(why string) { cs.OnLoop(func() { w.trouble = why; cs.raise() }) }}
	if logged, ok := view.Node(cs.Name()).Conditions[c.Name]; ok { // an earlier daemon of this boot has reported it
		l.tally = tally{known: true, passing: logged.Passing, wary: true}
	}
	cs.Go(func(context.Context) { l.run(ctx, now) })
	return w
}

// holdsGroupWith reports whether the node holds a group that has the condition.
func holdsGroupWith(view *state.State, node, condition string) bool {
	return slices.ContainsFunc(view.Definition.ResourceGroups, func(g cluster.ResourceGroup) bool {
		if !slices.Contains(g.Conditions, condition) || view.Groups[g.Name] == nil {
			return false
		}
		holder, _ := view.Groups[g.Name].Holder()
		return holder == node
	})
}
