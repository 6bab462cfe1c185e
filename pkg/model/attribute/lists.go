package attribute

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// ATTR+=VALUE and ATTR-=VALUE add elements to a list and remove them. They are turned into an ordinary assignment of
// the whole list, so that every rule of the attribute applies to them too.

// An Op says how an assignment changes its attribute. The zero value replaces it.
type Op string

// The list operations.
const (
	OpAdd    Op = "+"
	OpRemove Op = "-"
)

// listSyntax defines how the text of a list is split and joined.
type listSyntax struct {
	split func(string) ([]string, error)
	join  func([]string) string
}

var (
	commaList = listSyntax{func(s string) ([]string, error) { return cluster.SplitList(s), nil }, func(l []string) string { return strings.Join(l, ",") }}
	pathList  = listSyntax{backup.SplitPaths, backup.JoinPaths}
	wordList  = listSyntax{cluster.SplitCommand, cluster.JoinCommand}
	// The elements of a pairList keep their quotes, because a quoted *** is a value and a plain one is not.
	pairList = listSyntax{quotedPairs, commaList.join}
)

// IsList reports whether the attribute takes += and -=.
func (a *Attribute) IsList() bool {
	return !a.ReadOnly && (a.Kind == KindNames || a.Kind == KindList || a.Kind == KindPairs)
}

func (a *Attribute) listSyntax() listSyntax { return *cmp.Or(a.syntax, &commaList) }

// key returns the identity of an element, which in a map is its name.
func (a *Attribute) key(element string) string {
	if a.isMap {
		element, _, _ = strings.Cut(element, ":")
	}
	return element
}

// printable returns an element in a form that a message may show.
func (a *Attribute) printable(element string) string {
	if key := a.key(element); key != element && cluster.Secret(key) {
		return key + ":" + cluster.Hidden
	}
	return cluster.Shortened(element)
}

// elements returns an object's list. Secrets appear as ***, which an assignment reads as the stored value.
func (a *Attribute) elements(d *cluster.Definition, name string) []string {
	list, _ := a.listSyntax().split(a.get(d, name)) // the output of get always parses
	return list
}

// A listEdit is one list of an object while elements are added and removed.
type listEdit struct {
	attr     *Attribute
	object   string // its class and name
	was, now []string
	notes    []string
}

// resolveLists turns += and -= into assignments of the whole list. The notes point out possible surprises: an element
// that is already present or absent, and elements that a whole assignment drops.
func (c *Class) resolveLists(d *cluster.Definition, name string, set []Assignment) (whole []Assignment, notes []string, err error) {
	var edits []*listEdit
	var bad []error
	for _, s := range set {
		a := c.Attribute(s.Attribute)
		switch {
		case s.Op == "", a == nil:
			whole = append(whole, s)
		case !a.IsList():
			bad = append(bad, because(ErrIncorrect, "%s %s: %s is not a list, so %s= does not work with it; use %s=VALUE", c.Name, name, a.Name, s.Op, a.Name))
		default:
			i := slices.IndexFunc(edits, func(e *listEdit) bool { return e.attr == a })
			if i < 0 {
				list := a.elements(d, name)
				i, edits = len(edits), append(edits, &listEdit{attr: a, object: c.Name + " " + name, was: list, now: slices.Clone(list)})
			}
			bad = append(bad, edits[i].apply(d, s))
		}
	}
	for _, e := range edits {
		bad = append(bad, e.checkMeaning())
		whole = append(whole, Assignment{Attribute: e.attr.Name, Value: e.attr.listSyntax().join(e.now)})
		notes = append(notes, e.notes...)
	}
	return whole, notes, errors.Join(bad...)
}

func (e *listEdit) note(format string, args ...any) {
	e.notes = append(e.notes, e.object+": "+e.attr.Name+" "+fmt.Sprintf(format, args...))
}

func (e *listEdit) apply(d *cluster.Definition, s Assignment) error {
	a := e.attr
	given, err := a.listSyntax().split(strings.TrimSpace(s.Value))
	if err != nil {
		return because(ErrIncorrect, "%s: %s%s=: %v", e.object, a.Name, s.Op, bounded(err))
	}
	if len(given) == 0 {
		return because(ErrMissing, "%s: %s%s= needs an element", e.object, a.Name, s.Op)
	}
	for _, element := range given {
		if a.normalise != nil {
			element = a.normalise(d, element)
		}
		at := slices.IndexFunc(e.now, func(x string) bool { return a.key(x) == a.key(element) })
		if s.Op == OpRemove {
			e.remove(element, at)
		} else {
			e.add(element, at)
		}
	}
	return nil
}

func (e *listEdit) add(element string, at int) {
	switch {
	case at < 0:
		e.now = append(e.now, element)
	case e.now[at] == element:
		e.note("already has %s", e.attr.printable(element))
	default:
		if !cluster.Secret(e.attr.key(element)) { // whether a secret differs is not known here
			e.note("had %s, which is replaced", e.attr.printable(e.now[at]))
		}
		e.now[at] = element
	}
}

func (e *listEdit) remove(element string, at int) {
	key := e.attr.key(element)
	switch {
	case at < 0:
		keys := make([]string, len(e.now))
		for i, x := range e.now {
			keys[i] = e.attr.key(x)
		}
		e.note("does not have %s%s", cluster.Shortened(key), cluster.DidYouMean(key, keys))
	case element != key && element != e.now[at] && cluster.Secret(key):
		e.note("keeps %s, because secrets are not compared. To remove it, use %s-=%s", key, e.attr.Name, key)
	case element != key && element != e.now[at]:
		e.note("does not have %s, but %s", e.attr.printable(element), e.attr.printable(e.now[at]))
	default:
		e.now = slices.Delete(e.now, at, at+1)
	}
}

// checkMeaning refuses a change that would do the opposite of what it says. Where an empty list means all, adding the
// first element takes the others away, and removing the last one brings them all.
func (e *listEdit) checkMeaning() error {
	a := e.attr
	switch {
	case !a.emptyMeansAll:
	case len(e.was) == 0:
		return because(ErrIncorrect, "%s: %s is not set, which means all. To limit it, give the whole list: %s=VALUE,...", e.object, a.Name, a.Name)
	case len(e.now) == 0 && !a.Required:
		return because(ErrIncorrect, "%s: %s would be empty, which means all. If you want that, use %s=", e.object, a.Name, a.Name)
	}
	return nil
}

// dropped returns notes on the elements that whole-list assignments in set removed from an object's lists.
func (c *Class) dropped(before, after *cluster.Definition, name string, set []Assignment) (notes []string) {
	for _, s := range set {
		a := c.Attribute(s.Attribute)
		if a == nil || s.Op != "" || !a.IsList() || strings.TrimSpace(s.Value) == "" {
			continue
		}
		kept := a.elements(after, name)
		var gone []string
		for _, x := range a.elements(before, name) {
			if !slices.ContainsFunc(kept, func(k string) bool { return a.key(k) == a.key(x) }) {
				gone = append(gone, a.key(x))
			}
		}
		if len(gone) > 0 {
			notes = append(notes, fmt.Sprintf("%s %s: %s= replaces the whole list, and drops %s. To add to a list, use %s+=",
				c.Name, name, a.Name, strings.Join(gone, ", "), a.Name))
		}
	}
	return notes
}
