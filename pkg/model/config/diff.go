package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// A Change is one difference between two definitions, expressed in clmgr's terms.
type Change struct {
	Op        string // add, delete or modify; for a list whose order changed, reorder
	Class     string
	Name      string
	Attribute string // empty for an object that is deleted
	Old, New  string // secrets are shown as ***
}

// String formats the change as one line: "resource_group app_rg: FALLBACK: NFB -> FBHPN".
func (c Change) String() string {
	s := c.Class + " " + c.Name
	switch {
	case c.Op == "add" && c.Attribute == "":
		return "add " + s
	case c.Op == "add":
		return "add " + s + ": " + c.Attribute + ": " + c.New
	case c.Op == "delete":
		return "delete " + s
	case c.Op == "reorder":
		return c.Class + " order: " + c.Old + " -> " + c.New
	}
	return s + ": " + c.Attribute + ": " + cmp.Or(c.Old, `""`) + " -> " + cmp.Or(c.New, `""`)
}

// Diff lists the changes that turn a into b, class by class in the table's order: deletions first, then modifications,
// then additions. The result is empty if and only if the definitions are equal. A nil definition counts as empty.
// The values have no secrets, because plans end up in logs.
func Diff(a, b *cluster.Definition) []Change {
	a, b = filled(a), filled(b)
	if a.Equal(b) {
		return nil
	}
	var out []Change
	maskedA, maskedB := maskedOnDemand(a), maskedOnDemand(b)
	for _, c := range attribute.Classes() {
		for _, change := range diffClass(&c, a, b) {
			out = append(out, withoutSecrets(change, &c, maskedA, maskedB))
		}
	}
	if len(out) == 0 {
		out = append(out, Change{Op: "modify", Class: "cluster", Name: b.Name, Attribute: noAttribute, New: "the configurations differ in a value that has no attribute"})
	}
	return out
}

// maskedOnDemand puts the work off, because most changes concern no text.
func maskedOnDemand(d *cluster.Definition) func() *cluster.Definition {
	return sync.OnceValue(func() *cluster.Definition {
		masked, found := d.Masked()
		if !found {
			return nil
		}
		return masked
	})
}

// withoutSecrets takes the values of a change from the masked definitions. Those are nil if they have no secret.
func withoutSecrets(change Change, c *attribute.Class, before, after func() *cluster.Definition) Change {
	at := slices.IndexFunc(c.Attributes, func(a attribute.Attribute) bool { return a.Name == change.Attribute })
	if at < 0 || c.Singleton || !slices.Contains(mayHoldSecrets, c.Attributes[at].Kind) {
		return change
	}
	shown := func(masked *cluster.Definition, value string) string {
		if masked == nil || value == "" {
			return value
		}
		return c.Values(masked, slices.Index(c.Names(masked), change.Name), change.Name)[at]
	}
	change.Old, change.New = shown(before(), change.Old), shown(after(), change.New)
	if change.Old == change.New {
		change.New += anotherSecret
	}
	return change
}

var mayHoldSecrets = []attribute.Kind{attribute.KindText, attribute.KindList, attribute.KindCommand, attribute.KindPairs}

const anotherSecret = " (another secret)"

// noAttribute stands for a difference that no attribute shows. Valid definitions have no such differences.
const noAttribute = "DEFINITION"

func filled(d *cluster.Definition) *cluster.Definition {
	if d == nil {
		return &cluster.Definition{}
	}
	c := d.Clone()
	c.Defaults()
	return c.Indexed()
}

func diffClass(c *attribute.Class, a, b *cluster.Definition) []Change {
	before, after := c.Names(a), c.Names(b)
	if c.Singleton && len(before) == 1 && len(after) == 1 {
		return modified(c, a, b, before[0], c.Values(a, 0, before[0]), c.Values(b, 0, after[0]))
	}
	wasAt, isAt := firstPlaces(before), firstPlaces(after)
	var deleted, changed, fresh []Change
	var keptBefore, keptAfter []string
	for _, n := range before {
		if at, kept := isAt[n]; kept {
			keptBefore = append(keptBefore, n)
			changed = append(changed, modified(c, a, b, n, c.Values(a, wasAt[n], n), c.Values(b, at, n))...)
		} else {
			deleted = append(deleted, Change{Op: "delete", Class: c.Name, Name: n})
		}
	}
	for _, n := range after {
		if _, kept := wasAt[n]; kept {
			keptAfter = append(keptAfter, n)
		} else {
			fresh = append(fresh, added(c, n, c.Values(b, isAt[n], n))...)
		}
	}
	return slices.Concat(deleted, changed, fresh, reordered(c, keptBefore, keptAfter))
}

// firstPlaces returns where each name stands first.
func firstPlaces(names []string) map[string]int {
	places := make(map[string]int, len(names))
	for i, name := range slices.Backward(names) {
		places[name] = i
	}
	return places
}

// modified compares two objects attribute by attribute.
func modified(c *attribute.Class, a, b *cluster.Definition, from string, before, after []string) []Change {
	var out []Change
	for i := range c.Attributes {
		at := &c.Attributes[i]
		if derived(c.Name, at.Name) {
			continue
		}
		was, is := before[i], after[i]
		if was == is {
			is += unseen(c.Name, at.Name, a, b, from)
		}
		if was != is {
			out = append(out, Change{Op: "modify", Class: c.Name, Name: from, Attribute: at.Name, Old: was, New: is})
		}
	}
	return out
}

// unseen describes a change that leaves the displayed value the same: a secret, or a timing that is now set explicitly
// to the profile's value. It returns "" if there is no such change.
func unseen(class, attribute string, a, b *cluster.Definition, name string) string {
	switch {
	case attribute == "PARAMS":
		if !maps.Equal(paramsOf(a, class, name), paramsOf(b, class, name)) {
			return anotherSecret
		}
	case attribute == "URL":
		if urlOf(a, class, name) != urlOf(b, class, name) {
			return anotherSecret
		}
	case attribute == "WRITES_REACH":
		if a.Group(name).WritesReach != b.Group(name).WritesReach {
			return phrase.If(b.Group(name).WritesReach == "", " (until it spans sites)") + phrase.If(a.Group(name).WritesReach == "", " (also across sites)")
		}
	case class == "cluster":
		_, was := a.Settings.Timings[strings.ToLower(attribute)]
		_, is := b.Settings.Timings[strings.ToLower(attribute)]
		switch {
		case is && !was:
			return " (set, whatever the profile says)"
		case was && !is:
			return " (the profile's)"
		}
	}
	return ""
}

func urlOf(d *cluster.Definition, class, name string) string {
	if m := d.ApplicationMonitor(name); class == "application_monitor" && m != nil {
		return m.URL
	}
	if c := d.Condition(name); class == "condition" && c != nil {
		return c.URL
	}
	return ""
}

func paramsOf(d *cluster.Definition, class, name string) map[string]string {
	if class == "application_controller" {
		if a := d.ApplicationController(name); a != nil {
			return a.Params
		}
	}
	for _, f := range d.FenceDevices {
		if class == "fence_device" && f.Name == name {
			return f.Params
		}
	}
	return nil
}

// added lists the attributes of a new object that differ from their defaults.
func added(c *attribute.Class, name string, values []string) []Change {
	out := []Change{{Op: "add", Class: c.Name, Name: name}}
	for i := range c.Attributes {
		at := &c.Attributes[i]
		if at.ReadOnly || derived(c.Name, at.Name) {
			continue
		}
		if v := values[i]; v != at.Default && v != "" {
			out = append(out, Change{Op: "add", Class: c.Name, Name: name, Attribute: at.Name, New: v})
		}
	}
	return out
}

// derived reports whether an attribute only repeats other attributes.
func derived(class, attribute string) bool {
	return class == "node" && attribute == "COMMPATH" || class == "application_monitor" && attribute == "APPLICATIONS" ||
		class == "cluster" && attribute == "NODES" || class == "condition" && attribute == "ARGS"
}

func reordered(c *attribute.Class, before, after []string) []Change {
	for i := range before {
		if before[i] != after[i] {
			return []Change{{Op: "reorder", Class: c.Name, Old: strings.Join(before, ","), New: strings.Join(after, ",")}}
		}
	}
	return nil
}
