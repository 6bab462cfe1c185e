package draw

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Witness adds a witness.
func Witness(d *cluster.Definition) {
	k := len(d.Nodes) + 1
	d.Nodes = append(d.Nodes, cluster.Node{Name: fmt.Sprintf("w%d", k), Witness: true,
		Addresses: map[string]string{"net1": fmt.Sprintf("10.0.1.%d", k), "net2": fmt.Sprintf("10.0.2.%d", k)}})
}

// WithExtras generates a cluster of about that many members. It has conditions, and often witnesses, groups that stay
// apart, or a long chain of parents.
func WithExtras(r *rand.Rand, members int) *cluster.Definition {
	witnesses := Pick(r, 0, 1, 1)
	d := Definition(r, max(1, members-witnesses))
	if len(d.Nodes) == 2 && r.IntN(4) == 0 {
		witnesses++ // a spare
	}
	for range witnesses {
		Witness(d)
	}
	if r.IntN(4) == 0 {
		d = try(r, d, chain)
	}
	for range 2 + r.IntN(5) {
		d = try(r, d, condition)
	}
	for range r.IntN(3) {
		d = try(r, d, func(r *rand.Rand, d *cluster.Definition) {
			d.Dependencies = append(d.Dependencies, cluster.Dependency{Apart: []string{someGroup(r, d).Name, someGroup(r, d).Name}})
		})
	}
	for range r.IntN(3) {
		d = try(r, d, rivals)
	}
	return d
}

// try returns a changed copy of the definition, or the definition itself if a few attempts give no valid one.
func try(r *rand.Rand, old *cluster.Definition, change func(*rand.Rand, *cluster.Definition)) *cluster.Definition {
	for range 5 {
		d := old.Clone()
		change(r, d)
		if d.Defaults(); len(d.Validate()) == 0 {
			return d
		}
	}
	return old
}

func someGroup(r *rand.Rand, d *cluster.Definition) *cluster.ResourceGroup {
	return &d.ResourceGroups[r.IntN(len(d.ResourceGroups))]
}

// chain gives a group four to six generations of descendants.
func chain(r *rand.Rand, d *cluster.Definition) {
	parent := someGroup(r, d).Name
	for i := range 4 + r.IntN(3) {
		g := randomGroup(r, d, 0)
		g.Name = fmt.Sprintf("c%d", i+1)
		d.ResourceGroups = append(d.ResourceGroups, g)
		d.Dependencies = append(d.Dependencies, cluster.Dependency{Parent: parent, Child: g.Name})
		parent = g.Name
	}
}

// rivals makes one group depend on another, and also keeps the two apart. A move of the one then stops the other, which
// changes where it may go.
func rivals(r *rand.Rand, d *cluster.Definition) {
	first, second := someGroup(r, d), someGroup(r, d)
	if r.IntN(2) == 0 { // each is at home on the other's only standby, so they have to change places
		first.Nodes = slices.Clone(first.Nodes[:min(2, len(first.Nodes))])
		second.Nodes = slices.Clone(first.Nodes)
		slices.Reverse(second.Nodes)
		for _, g := range []*cluster.ResourceGroup{first, second} {
			g.Fallback, g.FallbackAt = cluster.FallbackToHigherPriority, ""
		}
	}
	a, b := first.Name, second.Name
	order := Pick(r, cluster.Dependency{Parent: a, Child: b}, cluster.Dependency{Parent: a, Child: b}, cluster.Dependency{Start: b, After: a})
	d.Dependencies = append(d.Dependencies, order, Pick(r,
		cluster.Dependency{Apart: []string{a, b}},
		cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: []string{a}, Low: []string{b}}},
		cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: []string{b}, Low: []string{a}}},
		cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{Intermediate: []string{a, b}}}))
}

// condition gives a group a new condition, or one that another group has.
func condition(r *rand.Rand, d *cluster.Definition) {
	g := someGroup(r, d)
	if len(d.Conditions) > 0 && r.IntN(3) == 0 {
		g.Conditions = append(g.Conditions, Pick(r, d.Conditions...).Name)
		return
	}
	c := cluster.Condition{Name: fmt.Sprintf("k%d", len(d.Conditions)+1), Required: r.IntN(4) == 0}
	switch r.IntN(5) {
	case 0, 1:
		c.Processes = []string{"proxy"}
	case 2:
		c.Script = "/opt/check"
	case 3:
		c.Ping = []string{"10.0.1.254"}
	default:
		c.Group = someGroup(r, d).Name
	}
	if c.Reported() {
		c.Interval, c.Fall, c.Rise = Pick(r, 500*time.Millisecond, time.Second), r.IntN(3), r.IntN(3)
	}
	d.Conditions, g.Conditions = append(d.Conditions, c), append(g.Conditions, c.Name)
}

// changeCondition edits a condition under its running groups, takes it from one, or adds one.
func changeCondition(r *rand.Rand, d *cluster.Definition) {
	switch c := &d.Conditions[r.IntN(len(d.Conditions))]; r.IntN(4) {
	case 0:
		c.Required = !c.Required
	case 1:
		c.Args = []string{fmt.Sprint(r.IntN(100))} // valid only for a script
	case 2:
		g := someGroup(r, d)
		g.Conditions = slices.DeleteFunc(g.Conditions, func(name string) bool { return name == c.Name })
	default:
		condition(r, d)
	}
}

// Pair replaces the groups with two that have the same list. The first has a condition, and the second stays apart from it.
func Pair(d *cluster.Definition, required bool) {
	d.Conditions = []cluster.Condition{{Name: "k1", Processes: []string{"proxy"}, Interval: 500 * time.Millisecond, Required: required}}
	d.ResourceGroups = nil
	for _, name := range []string{"g1", "g2"} {
		d.ResourceGroups = append(d.ResourceGroups, cluster.ResourceGroup{Name: name, Nodes: d.ServingNodes(),
			Startup: cluster.OnlineOnFirstAvailable, Fallback: cluster.NeverFallback})
	}
	d.ResourceGroups[0].Conditions = []string{"k1"}
	d.Dependencies = []cluster.Dependency{{Apart: []string{"g1", "g2"}}}
	d.Defaults()
}
