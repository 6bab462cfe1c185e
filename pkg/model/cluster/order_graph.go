package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file computes the order in which the resources of one group are acquired. It knows a resource only by class
// and name; order.go supplies the dependencies and the group's rules. It also finds circles among
// groups that wait for each other.

// OrderPhases is how many phases the default order has.
const OrderPhases = 8

// FileSystemsOf is the class of the step that mounts all file systems of a volume group.
const FileSystemsOf = "file_systems_of"

// A Step is one resource of a group, by its class and name.
type Step struct{ Class, Name string }

func (s Step) String() string { return strings.ReplaceAll(s.Class, "_", " ") + " " + s.Name }

// OrderRules are a group's constraints on the order of its resources.
type OrderRules struct {
	After               map[string][]string
	Serial, Parallel    []string
	FileSystemsOneByOne bool
}

// An OrderGraph holds the resources of one group and their dependencies. It can be used for only one call of Explicit or
// Stages.
type OrderGraph struct {
	rules   OrderRules
	suggest func(word string, candidates []string) string
	steps   []Step
	phase   []int // in the default order
	waits   [][]wait
}

// A wait says that a resource comes after another one of the group.
type wait struct {
	on   int
	path string // the rule's path below the group; empty for an inherent dependency
}

// newOrderGraph returns an empty graph. suggest produces the hint for a misspelt name.
func newOrderGraph(rules OrderRules, suggest func(word string, candidates []string) string) *OrderGraph {
	return &OrderGraph{rules: rules, suggest: suggest}
}

// Add appends a resource, with its phase in the default order.
func (o *OrderGraph) Add(s Step, phase int) {
	o.steps, o.phase, o.waits = append(o.steps, s), append(o.phase, phase), append(o.waits, nil)
}

// Steps lists the resources as they were added. Need and Find refer to them by their index in this list.
func (o *OrderGraph) Steps() []Step { return o.steps }

// Need records that one resource requires another.
func (o *OrderGraph) Need(at, on int) { o.waits[at] = append(o.waits[at], wait{on: on}) }

// way returns the shortest chain of waits from one resource to another, including both, or nil if there is none.
func (o *OrderGraph) way(from, to int) []int {
	came := o.reach(from)
	if came[to] < 0 {
		return nil
	}
	out := []int{to}
	for at := to; at != from; at = came[at] {
		out = append(out, came[at])
	}
	slices.Reverse(out)
	return out
}

// reach returns each resource's predecessor on the shortest chain of waits from the given one, or -1 if it is
// unreachable.
func (o *OrderGraph) reach(from int) []int {
	came := slices.Repeat([]int{-1}, len(o.steps))
	came[from] = from
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		for _, w := range o.waits[queue[0]] {
			if came[w.on] < 0 {
				came[w.on] = queue[0]
				queue = append(queue, w.on)
			}
		}
	}
	return came
}

// Find looks up a resource by NAME, or by CLASS/NAME if several in the group share a name.
func (o *OrderGraph) Find(name string) (at int, want string, err error) {
	class, plain, qualified := strings.Cut(name, "/")
	if !qualified {
		class, plain = "", name
	}
	var found []int
	var all []string
	for i, s := range o.steps {
		if s.Class != FileSystemsOf {
			all = append(all, s.Name)
		}
		if s.Name == plain && (class == s.Class || class == "" && s.Class != FileSystemsOf) { // those have their volume group's name
			found = append(found, i)
		}
	}
	switch {
	case len(found) == 1:
		return found[0], "", nil
	case len(found) == 0:
		return -1, "a resource of the group" + o.suggest(plain, all), fmt.Errorf("the group has no resource %q", name)
	}
	var words []string
	for _, i := range found {
		words = append(words, o.steps[i].Class+"/"+plain)
	}
	return -1, "one of " + strings.Join(words, ", "), fmt.Errorf("several resources of the group have the name %q", plain)
}

// Explicit adds the group's ordering rules. It reports and skips each impossible rule, giving its path below the group,
// the expected value and the error.
func (o *OrderGraph) Explicit(report func(path, want, format string, args ...any)) {
	resolve := func(path, name string) int {
		at, want, err := o.Find(name)
		if err != nil {
			report(path, want, "%v", err)
		}
		return at
	}
	order := func(path string, later, earlier int) {
		switch circle := o.way(earlier, later); {
		case later == earlier:
			report(path, "another resource of the group", "%s cannot come after itself", o.steps[later])
		case circle != nil:
			report(path, "remove one of these rules", "the order is impossible, because %s comes after %s, but %s", o.steps[later], o.steps[earlier], o.say(circle))
		default:
			o.waits[later] = append(o.waits[later], wait{earlier, path})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.rules.After)) {
		later := resolve("after."+name, name)
		if len(o.rules.After[name]) == 0 {
			report("after."+name, "the resources that it comes after", "the list is empty")
		}
		for k, earlier := range o.rules.After[name] {
			path := fmt.Sprintf("after.%s[%d]", name, k)
			if e := resolve(path, earlier); later >= 0 && e >= 0 {
				order(path, later, e)
			}
		}
	}
	last := -1
	for k, name := range o.rules.Serial {
		path := fmt.Sprintf("serial[%d]", k)
		at := resolve(path, name)
		if at >= 0 && last >= 0 {
			order(path, at, last)
		}
		if at >= 0 {
			last = at
		}
	}
	o.beside(resolve, report)
}

// beside checks the resources that need not wait for each other.
func (o *OrderGraph) beside(resolve func(path, name string) int, report func(path, want, format string, args ...any)) {
	var members []int
	places := map[int]string{}
	for k, name := range o.rules.Parallel {
		path := fmt.Sprintf("parallel[%d]", k)
		if at := resolve(path, name); at >= 0 && places[at] == "" {
			members, places[at] = append(members, at), path
		}
	}
	for _, at := range members {
		came := o.reach(at)
		for _, other := range members {
			if at != other && came[other] >= 0 {
				report(places[at], "remove it, or the rule that orders them", "the order is impossible, because %s and %s are parallel, but %s", o.steps[other], o.steps[at],
					o.say(o.way(at, other)))
				break
			}
		}
	}
}

// say describes a chain of waits, truncating a long one.
func (o *OrderGraph) say(way []int) string {
	var parts []string
	for k := 0; k+1 < len(way); k++ {
		if k == 8 {
			parts = append(parts, "...")
			break
		}
		verb := "comes after"
		for _, w := range o.waits[way[k]] {
			if w.on == way[k+1] && w.path == "" {
				verb = "needs"
			}
		}
		parts = append(parts, fmt.Sprintf("%s %s %s", o.steps[way[k]], verb, o.steps[way[k+1]]))
	}
	return strings.Join(parts, ", ")
}

// serve keeps the addresses after the exports even if the exports come later than usual (after an NFS server that the
// group starts), unless the group's rules say otherwise.
func (o *OrderGraph) serve() {
	for address, a := range o.steps {
		for export, e := range o.steps {
			if a.Class == "service_ip" && e.Class == "nfs_export" && o.reach(export)[address] < 0 {
				o.waits[address] = append(o.waits[address], wait{on: export})
			}
		}
	}
}

// Stages splits the resources into stages, within which they do not wait for each other. Rules that cannot be satisfied
// are ignored.
func (o *OrderGraph) Stages() [][]Step {
	o.Explicit(func(string, string, string, ...any) {})
	o.serve()
	phase := o.settled()
	line := o.line(phase)
	o.oneByOne(phase, line)
	level := make([]int, len(o.steps))
	most := 0
	for _, at := range line {
		for _, w := range o.waits[at] {
			if phase[w.on] == phase[at] {
				level[at] = max(level[at], level[w.on]+1)
			}
		}
		most = max(most, level[at])
	}
	byPlace := map[[2]int][]int{}
	for at := range o.steps {
		place := [2]int{phase[at], level[at]}
		byPlace[place] = append(byPlace[place], at)
	}
	var out [][]Step
	for p := range OrderPhases {
		for l := range most + 1 {
			var stage []Step
			for _, at := range byPlace[[2]int{p, l}] {
				stage = append(stage, o.steps[at])
			}
			if len(stage) > 0 {
				out = append(out, stage)
			}
		}
	}
	return out
}

// settled returns the phase of each resource: that of its kind, or that of the last resource it waits for.
func (o *OrderGraph) settled() []int {
	phase := slices.Clone(o.phase)
	for _, at := range o.line(make([]int, len(phase))) {
		for _, w := range o.waits[at] {
			phase[at] = max(phase[at], phase[w.on])
		}
	}
	return phase
}

// line sorts the resources so that all waits are satisfied: by phase, and within a phase in listed order unless a rule
// says otherwise. Among file systems that form a cycle, the first listed comes first.
func (o *OrderGraph) line(phase []int) []int {
	var out []int
	left := make([]int, len(o.steps)) // remaining dependencies; -1 once placed
	for at := range o.steps {
		left[at] = len(o.waits[at])
	}
	waiters := make([][]int, len(o.steps))
	for at, list := range o.waits {
		for _, w := range list {
			waiters[w.on] = append(waiters[w.on], at)
		}
	}
	for len(out) < len(o.steps) {
		best, first := -1, -1
		for at, n := range left {
			if n == 0 && (best < 0 || phase[at] < phase[best]) {
				best = at
			}
			if n > 0 && first < 0 {
				first = at
			}
		}
		if best < 0 {
			best = first
		}
		left[best] = -1
		out = append(out, best)
		for _, w := range waiters[best] {
			if left[w] > 0 {
				left[w]--
			}
		}
	}
	return out
}

// oneByOne chains the resources of serial kinds, except those marked parallel.
func (o *OrderGraph) oneByOne(phase, line []int) {
	beside := map[int]bool{}
	for _, name := range o.rules.Parallel {
		if at, _, err := o.Find(name); err == nil {
			beside[at] = true
		}
	}
	type place struct {
		class string
		phase int
	}
	last, before := map[place][]int{}, map[place][]int{} // the latest resources of a place, and their predecessors
	for _, at := range line {
		s := o.steps[at]
		if s.Class == "service_ip" || s.Class == "file_system" && !o.rules.FileSystemsOneByOne {
			continue
		}
		p := place{s.Class, phase[at]}
		if now := last[p]; beside[at] && len(now) > 0 && beside[now[0]] {
			last[p] = append(now, at)
		} else {
			before[p], last[p] = now, []int{at}
		}
		for _, b := range before[p] {
			o.waits[at] = append(o.waits[at], wait{on: b})
		}
	}
}
