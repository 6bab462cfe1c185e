package importer

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
)

// leaveOutInvalid validates the definition, and leaves out what is at fault until the rest is valid.
func (b *Builder) leaveOutInvalid() error {
	for {
		problems := withExamples(b.Def).Validate()
		if len(problems) == 0 {
			return nil
		}
		before := len(b.leftOut)
		for _, p := range problems {
			b.blame(p)
		}
		if len(b.leftOut) == before {
			return fmt.Errorf("no valid cluster file can be made: %s", clean(problems[0].String()))
		}
		b.prune()
	}
}

// blame leaves out the object that has a problem, unless the cluster cannot do without it.
func (b *Builder) blame(p cluster.Problem) {
	key, rest, _ := strings.Cut(p.Path, "[")
	number, _, _ := strings.Cut(rest, "]")
	index, err := strconv.Atoi(number)
	if err != nil {
		return
	}
	switch o := objectAt(b.Def, key, index); o.Class {
	case "cluster", "node", "network":
	case "dependency":
		// The groups would run without their rule, so they go with it.
		for _, g := range b.Def.Dependencies[index].Groups() {
			b.LeaveOut(Group(g), "Holdfast does not accept its dependency: %s", p.Sentence())
		}
	default:
		b.LeaveOut(o, "Holdfast does not accept it: %s", p.Sentence())
	}
}

// prune removes what is left out from the definition, with everything that cannot stay without it.
func (b *Builder) prune() {
	d := b.Def
	for before := 0; before != len(b.leftOut); {
		before = len(b.leftOut)
		b.spread()
	}
	needed := map[Object]bool{}
	for i := range d.ResourceGroups {
		if g := &d.ResourceGroups[i]; !b.isOut(Group(g.Name)) {
			for _, part := range partsOf(d, g) {
				needed[part] = true
			}
		}
	}
	rules := map[Object]string{}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		why, out := b.leftOut[Group(g.Name)]
		if !out {
			continue
		}
		for _, part := range partsOf(d, g) {
			if !needed[part] && !b.isOut(part) {
				b.leftOut[part] = why
			}
		}
		for k := range d.Dependencies {
			if slices.Contains(d.Dependencies[k].Groups(), g.Name) {
				rules[Dependency(d.Dependencies[k])] = why
			}
		}
		d.Forget(classGroup, g.Name)
	}
	maps.Copy(b.leftOut, rules)
	for key, list := range lists(d) {
		kept := reflect.Zero(list.Type())
		for i := range list.Len() {
			if !b.isOut(objectOf(key, list.Index(i))) {
				kept = reflect.Append(kept, list.Index(i))
			}
		}
		list.Set(kept)
	}
}

func (b *Builder) isOut(o Object) bool {
	_, out := b.leftOut[o]
	return out
}

// spread leaves out the groups that need something which is left out.
func (b *Builder) spread() {
	d := b.Def
	needs := func(o Object, group string) {
		why, out := b.leftOut[Group(group)]
		switch {
		case !out || b.isOut(o):
		case o.Class == classGroup:
			b.LeaveOut(o, "it needs %s, which is left out", Group(group))
		default:
			b.leftOut[o] = why
		}
	}
	for _, s := range b.helpers {
		if why, out := b.leftOut[s.served]; out && !b.isOut(s.helper) {
			b.leftOut[s.helper] = why
		}
	}
	for _, c := range d.Conditions {
		needs(Object{"condition", c.Name}, c.Group)
	}
	for _, x := range d.Dependencies {
		needs(Group(x.Child), x.Parent)
		needs(Group(x.Start), x.After)
		for _, g := range x.SameNode {
			for _, other := range x.SameNode {
				needs(Group(g), other)
			}
		}
	}
	for i := range d.ResourceGroups {
		g := &d.ResourceGroups[i]
		for _, part := range partsOf(d, g) {
			if why, out := b.leftOut[part]; out {
				b.LeaveOut(Group(g.Name), "%s", why)
			}
		}
	}
}

// withExamples returns a copy of a definition in which each marked place holds its example.
func withExamples(d *cluster.Definition) *cluster.Definition {
	c := d.Clone()
	useExamples(reflect.ValueOf(c).Elem())
	return c
}

func useExamples(v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if example, marked := config.Marked(v.String()); marked {
			v.SetString(example)
		}
	case reflect.Pointer:
		useExamples(v.Elem())
	case reflect.Struct:
		for _, field := range v.Fields() {
			useExamples(field)
		}
	case reflect.Slice:
		for i := range v.Len() {
			useExamples(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			value := reflect.New(v.Type().Elem()).Elem()
			value.Set(v.MapIndex(key))
			useExamples(value)
			v.SetMapIndex(key, value)
		}
	}
}
