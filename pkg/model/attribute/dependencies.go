package attribute

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

func dependencyClass() Class {
	find := func(d *cluster.Definition, name string) *cluster.Dependency {
		for i := range d.Dependencies {
			if d.Dependencies[i].Name() == name {
				return &d.Dependencies[i]
			}
		}
		return nil
	}
	c := Class{Name: "dependency", Aliases: []string{"de"}, Derived: true,
		Doc: "a relation between groups: PARENT= CHILD=; START= AFTER=; STOP= AFTER=; SAME=NODE|SITE GROUPS=; SEPARATE=NODE HIGH= INTERMEDIATE= LOW=; APART="}
	c.names = func(d *cluster.Definition) []string {
		var out []string
		for i := range d.Dependencies {
			out = append(out, d.Dependencies[i].Name())
		}
		return out
	}
	c.remove = func(d *cluster.Definition, name string) {
		d.Dependencies = slices.DeleteFunc(d.Dependencies, func(x cluster.Dependency) bool { return x.Name() == name })
	}
	c.addAll = func(d *cluster.Definition, set []Assignment) error { return addDependencies(&c, d, set) }
	tier := func(at func(*cluster.DifferentNodes) *[]string) func(x *cluster.Dependency) *[]string {
		return func(x *cluster.Dependency) *[]string {
			if x.DifferentNodes == nil {
				return new([]string)
			}
			return at(x.DifferentNodes)
		}
	}
	c.Attributes = append(c.Attributes, nameAttribute("NAME", "dependency"))
	for _, f := range []field[cluster.Dependency]{
		text(Attribute{Name: "PARENT", Kind: KindName, Refers: "resource_group", Doc: "the group that CHILD needs; CHILD is online only while it is"}, func(x *cluster.Dependency) *string { return &x.Parent }),
		text(Attribute{Name: "CHILD", Kind: KindNames, Refers: "resource_group", Doc: "the group, or several, that need PARENT"}, func(x *cluster.Dependency) *string { return &x.Child }),
		text(Attribute{Name: "START", Kind: KindNames, Refers: "resource_group", Doc: "the group, or several, that start only when AFTER is online"}, func(x *cluster.Dependency) *string { return &x.Start }),
		text(Attribute{Name: "STOP", Kind: KindNames, Refers: "resource_group", Doc: "the group, or several, that stop only after AFTER is offline"}, func(x *cluster.Dependency) *string { return &x.Stop }),
		text(Attribute{Name: "AFTER", Kind: KindName, Refers: "resource_group", Doc: "the target of START or STOP"}, func(x *cluster.Dependency) *string { return &x.After }),
		{Attribute{Name: "SAME", Kind: KindEnum, Values: []string{"NODE", "SITE"}, Doc: "GROUPS run on the same node, or in the same site"},
			func(_ *cluster.Definition, x *cluster.Dependency) string {
				return phrase.If(len(x.SameNode) > 0, "NODE") + phrase.If(len(x.SameSite) > 0, "SITE")
			}, nil},
		names(Attribute{Name: "GROUPS", Refers: "resource_group", Doc: "the members of a set with SAME"}, func(x *cluster.Dependency) *[]string {
			if len(x.SameSite) > 0 {
				return &x.SameSite
			}
			return &x.SameNode
		}),
		{Attribute{Name: "SEPARATE", Kind: KindEnum, Values: []string{"NODE"}, Doc: "no two of HIGH, INTERMEDIATE and LOW run on one node"},
			func(_ *cluster.Definition, x *cluster.Dependency) string {
				return phrase.If(x.DifferentNodes != nil, "NODE")
			}, nil},
		names(Attribute{Name: "HIGH", Refers: "resource_group", Doc: "these groups may displace those of INTERMEDIATE and LOW"}, tier(func(t *cluster.DifferentNodes) *[]string { return &t.High })),
		names(Attribute{Name: "INTERMEDIATE", Refers: "resource_group", Doc: "these groups may displace those of LOW"}, tier(func(t *cluster.DifferentNodes) *[]string { return &t.Intermediate })),
		names(Attribute{Name: "LOW", Refers: "resource_group", Doc: "does not displace other groups"}, tier(func(t *cluster.DifferentNodes) *[]string { return &t.Low })),
		names(Attribute{Name: "APART", Aliases: []string{"APART_IF_POSSIBLE"}, Refers: "resource_group",
			Doc: "two groups, the more important one first, that run on different nodes if there are enough"},
			func(x *cluster.Dependency) *[]string { return &x.Apart }),
	} {
		a := bind(f, find)
		if a.Name == "SAME" || a.Name == "SEPARATE" {
			a.set = func(_ *cluster.Definition, _, v string) error {
				if !slices.Contains(a.Values, strings.ToUpper(v)) {
					return fmt.Errorf("use %s", strings.Join(a.Values, " or "))
				}
				return nil
			}
		}
		c.Attributes = append(c.Attributes, a)
	}
	return c
}

// addDependencies creates the dependencies that one add describes. PARENT with several CHILD groups, or START or STOP
// with several groups, yields more than one.
func addDependencies(class *Class, d *cluster.Definition, set []Assignment) error {
	v, err := dependencyValues(class, set)
	if err != nil {
		return err
	}
	groups := func(key string) []string { return cluster.SplitList(v[key]) }
	var made []cluster.Dependency
	form := ""
	for _, f := range []struct{ key, needs string }{{"PARENT", "CHILD"}, {"START", "AFTER"}, {"STOP", "AFTER"}, {"SAME", "GROUPS"}, {"SEPARATE", "HIGH"}, {"APART", ""}} {
		if _, ok := v[f.key]; !ok {
			continue
		}
		if form != "" {
			return because(ErrIncorrect, "add dependency: %s and %s cannot be used together", form, f.key)
		}
		form = f.key
		if len(groups(f.needs)) == 0 && f.key != "SEPARATE" && f.key != "APART" {
			return because(ErrMissing, "add dependency: %s= needs %s=", f.key, f.needs)
		}
	}
	switch form {
	case "":
		return because(ErrMissing, "add dependency: use one of PARENT=, START=, STOP=, SAME=, SEPARATE= or APART=")
	case "PARENT":
		for _, child := range groups("CHILD") {
			made = append(made, cluster.Dependency{Parent: v["PARENT"], Child: child})
		}
	case "START":
		for _, g := range groups("START") {
			made = append(made, cluster.Dependency{Start: g, After: v["AFTER"]})
		}
	case "STOP":
		for _, g := range groups("STOP") {
			made = append(made, cluster.Dependency{Stop: g, After: v["AFTER"]})
		}
	case "SAME":
		if strings.EqualFold(v["SAME"], "SITE") {
			return appendDependencies(d, []cluster.Dependency{{SameSite: groups("GROUPS")}})
		}
		made = append(made, cluster.Dependency{SameNode: groups("GROUPS")})
	case "APART":
		if len(v) > 1 || len(groups("APART")) != 2 {
			return because(ErrIncorrect, "add dependency: use only APART=GROUP,GROUP, with the more important group first")
		}
		made = append(made, cluster.Dependency{Apart: groups("APART")})
	case "SEPARATE":
		made = append(made, cluster.Dependency{DifferentNodes: &cluster.DifferentNodes{High: groups("HIGH"), Intermediate: groups("INTERMEDIATE"), Low: groups("LOW")}})
	}
	return appendDependencies(d, made)
}

// dependencyValues indexes the assignments by canonical name and checks each in isolation.
func dependencyValues(class *Class, set []Assignment) (map[string]string, error) {
	var bad []error
	v := map[string]string{}
	for _, s := range set {
		a := class.Attribute(s.Attribute)
		switch {
		case a == nil:
			bad = append(bad, class.NoAttribute(s.Attribute))
		case a.ReadOnly:
			bad = append(bad, because(ErrIncorrect, "add dependency: %s is read-only", a.Name))
		case v[a.Name] != "":
			bad = append(bad, because(ErrIncorrect, "add dependency: %s is given twice", a.Name))
		case a.Kind == KindEnum && !slices.Contains(a.Values, strings.ToUpper(strings.TrimSpace(s.Value))):
			bad = append(bad, because(ErrIncorrect, "add dependency: %s=%s: only %s is possible", a.Name, s.Value, strings.Join(a.Values, " or ")))
		default:
			v[a.Name] = strings.TrimSpace(s.Value)
		}
	}
	return v, errors.Join(bad...)
}

func appendDependencies(d *cluster.Definition, made []cluster.Dependency) error {
	var bad []error
	for i := range made {
		x := &made[i]
		if !x.Whole() {
			bad = append(bad, because(ErrMissing, "add dependency: name at least two groups"))
			continue
		}
		for _, old := range d.Dependencies {
			if old.Name() == x.Name() {
				bad = append(bad, because(ErrExists, "add dependency %s: it already exists", x.Name()))
			}
		}
		for _, g := range x.Groups() {
			if d.Group(g) == nil {
				bad = append(bad, because(ErrNotFound, "add dependency: no resource_group %q is defined", g))
			}
		}
		d.Dependencies = append(d.Dependencies, *x)
	}
	return errors.Join(bad...)
}

// changeMembers replaces the members of a set of groups. The set keeps its position, and its name follows the members.
func changeMembers(class *Class, d *cluster.Definition, name string, set []Assignment) error {
	at := slices.Index(class.names(d), name)
	form, scope, lists := "SAME", "NODE", []string{"GROUPS"}
	if d.Dependencies[at].DifferentNodes != nil {
		form, lists = "SEPARATE", []string{"HIGH", "INTERMEDIATE", "LOW"}
	} else if len(d.Dependencies[at].SameSite) > 0 {
		scope = "SITE"
	} else if len(d.Dependencies[at].SameNode) == 0 {
		return because(ErrIncorrect, "modify dependency %s: it is between two groups; for another group, add another dependency", name)
	}
	for _, s := range set {
		if !slices.Contains(lists, s.Attribute) {
			return because(ErrIncorrect, "modify dependency %s: it has no list %s; use %s", name, s.Attribute, strings.Join(lists, ", "))
		}
	}
	for _, list := range lists {
		if !slices.ContainsFunc(set, func(s Assignment) bool { return s.Attribute == list }) {
			set = append(set, Assignment{Attribute: list, Value: class.Attribute(list).get(d, name)})
		}
	}
	work := d.Clone()
	class.remove(work, name)
	if err := class.Add(work, "", append(set, Assignment{Attribute: form, Value: scope})); err != nil {
		return err
	}
	last := len(work.Dependencies) - 1
	work.Dependencies = slices.Insert(work.Dependencies[:last:last], at, work.Dependencies[last])
	*d = *work
	return nil
}
