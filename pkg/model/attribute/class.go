package attribute

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

// Errors returned by operations on a class. Callers branch with errors.Is; the text names the class, the object, the
// attribute and the expected value.
var (
	ErrNotFound  = errors.New("not found")       // no such class, object or attribute value's target
	ErrExists    = errors.New("exists already")  // add of a name that is taken
	ErrMissing   = errors.New("missing input")   // a required attribute was not given
	ErrIncorrect = errors.New("incorrect input") // an attribute or a value that does not exist
	ErrInUse     = errors.New("in use")          // delete of an object to which others refer
)

// A refusal is an error of one of these kinds. Its text is complete, so the kind is not appended to it.
type refusal struct {
	text string
	kind error
}

func (r *refusal) Error() string { return r.text }

func (r *refusal) Unwrap() error { return r.kind }

func because(kind error, format string, args ...any) error {
	return &refusal{fmt.Sprintf(format, args...), kind}
}

// A Class is a kind of object that the administrator adds, queries, modifies and deletes.
type Class struct {
	Name    string
	Aliases []string
	Doc     string
	// Singleton classes have one object (the cluster itself); its name may be left out.
	Singleton bool
	// Derived classes have names that follow from their attributes (dependencies); add takes none.
	Derived    bool
	Attributes []Attribute

	names  func(d *cluster.Definition) []string
	create func(d *cluster.Definition, name string)
	remove func(d *cluster.Definition, name string)
	// addAll replaces create for classes where one add creates several objects.
	addAll func(d *cluster.Definition, set []Assignment) error
	// rename is nil for classes whose objects cannot be renamed.
	rename func(d *cluster.Definition, from, to string)
	// settle runs on the object after its attributes were set, before defaults are filled.
	settle func(d *cluster.Definition, name string)
	// checkElements refuses a += or -= that would change the meaning of the whole object. It may be nil.
	checkElements func(before, after *cluster.Definition, name string) error
}

// Kind says what an attribute's value is, for completion and help.
type Kind string

// The kinds of values.
const (
	KindText    Kind = "text"
	KindName    Kind = "name"    // the name of one object of the class in Refers
	KindNames   Kind = "names"   // a list of names of that class, comma or space separated
	KindList    Kind = "list"    // a list of words
	KindEnum    Kind = "enum"    // one of Values
	KindBool    Kind = "bool"    // yes/no, true/false, enabled/disabled, on/off
	KindInt     Kind = "integer" // a whole number
	KindSeconds Kind = "seconds" // a plain number of seconds, or Go's form plus d: 500ms, 2m, 1d
	KindPath    Kind = "path"    // an absolute path
	KindCommand Kind = "command" // an absolute path and arguments, quoted as in the shell
	KindAddress Kind = "address" // an IP address, with a prefix length where the text says so
	KindPairs   Kind = "pairs"   // a list of name:value
)

// An Attribute is one ATTR=VALUE of a class.
type Attribute struct {
	Name    string
	Aliases []string
	Doc     string
	Kind    Kind
	// Default is the value that a query shows if nothing was set, and that ATTR= (an empty value) restores. It is empty
	// if there is none.
	Default string
	// PowerHA takes the place of Default under DIALECT=powerha, unless it is empty.
	PowerHA string
	// Values lists the legal values of an enumeration in canonical spelling.
	Values []string
	// Refers is the class whose objects the value names.
	Refers string
	// Required attributes must be given when an object is added.
	Required bool
	// Unless names the attribute that, when it is set, takes the place of this required one.
	Unless string
	// Implied says when this required attribute may be left out, because it follows from the definition.
	Implied string
	// ReadOnly attributes can be queried only.
	ReadOnly bool
	// Quoted pairs are separated by blanks alone, and quoted as in the shell (SplitCommand).
	Quoted bool

	// syntax is that of a list whose elements are not simply separated by commas.
	syntax *listSyntax
	// isMap means that names in a list of pairs are unique.
	isMap bool
	// emptyMeansAll means that an empty list stands for all possible elements.
	emptyMeansAll bool
	// normalise writes a typed element as the list shows it.
	normalise func(d *cluster.Definition, element string) string

	// show hides the secrets of a typed value in a message. It is nil if the attribute has none.
	show func(typed string) string

	// noDefault reports whether Default does not apply to the object.
	noDefault func(d *cluster.Definition, name string) bool

	// getAt is like get, but takes an index into the class's names and avoids a search. It is nil if the class has no
	// such list.
	getAt func(d *cluster.Definition, i int) string

	get func(d *cluster.Definition, name string) string
	set func(d *cluster.Definition, name, value string) error
}

// An Assignment is one ATTR=VALUE, ATTR+=VALUE or ATTR-=VALUE as it was typed. Only Modify takes the last two.
type Assignment struct {
	Attribute, Value string
	Op               Op
}

// Classes lists all classes, in the order in which a cluster is usually defined. The caller owns the slice; the data it
// points to is shared and must not be changed.
func Classes() []Class {
	out := make([]Class, len(classTable))
	copy(out, classTable)
	return out
}

// FindClass finds a class by name, alias or unambiguous prefix of its name, ignoring case. The error names the
// candidates.
func FindClass(word string) (*Class, error) {
	w := strings.ToLower(word)
	var starts []*Class
	for i := range classTable {
		c := &classTable[i]
		if c.Name == w || slices.Contains(c.Aliases, w) {
			return c, nil
		}
		if w != "" && strings.HasPrefix(c.Name, w) {
			starts = append(starts, c)
		}
	}
	switch len(starts) {
	case 1:
		return starts[0], nil
	case 0:
		var all []string
		for _, c := range classTable {
			all = append(all, c.Name)
		}
		return nil, because(ErrNotFound, "unknown class %q%s; use one of %s", word, cluster.DidYouMean(w, all), strings.Join(all, ", "))
	}
	var could []string
	for _, c := range starts {
		could = append(could, c.Name)
	}
	return nil, because(ErrIncorrect, "%q is ambiguous; it can mean %s", word, strings.Join(could, " or "))
}

// Attribute finds an attribute by name or alias, ignoring case. It returns nil if there is none.
func (c *Class) Attribute(name string) *Attribute {
	n := strings.ToUpper(name)
	for i := range c.Attributes {
		a := &c.Attributes[i]
		if a.Name == n || slices.Contains(a.Aliases, n) {
			return a
		}
	}
	return nil
}

// Names lists the objects of the class in the order of the definition.
func (c *Class) Names(d *cluster.Definition) []string { return c.names(d) }

// Renames reports whether objects of the class can be renamed (Modify with NAME=).
func (c *Class) Renames() bool { return c.rename != nil }

// Has reports whether the object exists.
func (c *Class) Has(d *cluster.Definition, name string) bool {
	return slices.Contains(c.names(d), name)
}

// Get returns an attribute's value as a query shows it; where nothing is set, the default. Secrets are shown as "***".
func (c *Class) Get(d *cluster.Definition, name, attribute string) (string, error) {
	name, err := c.object(d, name)
	if err != nil {
		return "", err
	}
	a := c.Attribute(attribute)
	if a == nil {
		return "", c.NoAttribute(attribute)
	}
	return a.shown(d, name, a.get(d, name)), nil
}

// Values returns the result of Get for each attribute of the class. i is the object's index in Names, so that a query
// of all objects need not search for each one.
func (c *Class) Values(d *cluster.Definition, i int, name string) []string {
	out := make([]string, len(c.Attributes))
	for k := range c.Attributes {
		if a := &c.Attributes[k]; a.getAt != nil {
			out[k] = a.shown(d, name, a.getAt(d, i))
		} else {
			out[k] = a.shown(d, name, a.get(d, name))
		}
	}
	return out
}

// shown substitutes the default for an unset value.
func (a *Attribute) shown(d *cluster.Definition, name, value string) string {
	if value != "" || a.noDefault != nil && a.noDefault(d, name) {
		return value
	}
	return a.Default
}

// Set sets one attribute of an object: Modify with one assignment.
func (c *Class) Set(d *cluster.Definition, name, attribute, value string) error {
	return c.Modify(d, name, []Assignment{{Attribute: attribute, Value: value}})
}

// Add creates an object. It changes nothing unless every assignment succeeds, and reports all errors at once. It checks
// each value in isolation; Validate checks the relations between objects.
func (c *Class) Add(d *cluster.Definition, name string, set []Assignment) error {
	work := d.Clone()
	if c.addAll != nil {
		if err := c.addAll(work, set); err != nil {
			return err
		}
		work.Defaults()
		*d = *work
		return nil
	}
	if err := cluster.CheckName(name); err != nil {
		return At("NAME", because(ErrIncorrect, "add %s %q: %v", c.Name, cluster.Shortened(name), err))
	}
	if c.Singleton && len(c.names(work)) > 0 {
		return because(ErrExists, "add %s %s: the %s %s already exists", c.Name, name, c.Name, c.names(work)[0])
	}
	if c.Has(work, name) {
		return At("NAME", because(ErrExists, "add %s %s: it already exists; to change it: clmgr modify %s %s", c.Name, name, c.Name, name))
	}
	c.create(work, name)
	var bad []error
	given := map[string]bool{}
	for _, s := range set {
		if a := c.Attribute(s.Attribute); a != nil {
			given[a.Name] = strings.TrimSpace(s.Value) != ""
		}
	}
	for _, a := range c.Attributes {
		if a.Required && !given[a.Name] && !given[a.Unless] && a.get(work, name) == "" {
			or := ""
			if a.Unless != "" {
				or = "; " + a.Unless + " can replace it"
			}
			bad = append(bad, At(a.Name, because(ErrMissing, "add %s %s: %s is required (%s)%s", c.Name, name, a.Name, a.Doc, or)))
		}
	}
	bad = append(bad, c.assign(work, name, set))
	if err := errors.Join(bad...); err != nil {
		return err
	}
	*d = *work
	return nil
}

// Modify sets attributes of an object. NAME=new renames it, and every reference to it follows. Nothing is changed unless
// everything can be done.
func (c *Class) Modify(d *cluster.Definition, name string, set []Assignment) error {
	_, err := c.ModifyWithNotes(d, name, set)
	return err
}

// ModifyWithNotes is like Modify, but also returns notes about list changes that may be unintended.
func (c *Class) ModifyWithNotes(d *cluster.Definition, name string, set []Assignment) (notes []string, err error) {
	if name, err = c.object(d, name); err != nil {
		return nil, err
	}
	if c.Derived && slices.ContainsFunc(set, func(s Assignment) bool { return s.Op == "" }) {
		return nil, because(ErrIncorrect, "modify %s %s: it cannot be modified; delete it and add a new one. To change the groups of a set, use += or -=", c.Name, name)
	}
	whole, notes, err := c.resolveLists(d, name, set)
	if err != nil {
		return nil, err
	}
	if c.Derived {
		return notes, changeMembers(c, d, name, whole)
	}
	work := d.Clone()
	var rest []Assignment
	to := ""
	for _, s := range whole {
		if strings.EqualFold(s.Attribute, "NAME") && s.Op == "" && c.rename != nil {
			to = strings.TrimSpace(s.Value)
			continue
		}
		rest = append(rest, s)
	}
	if err := c.assign(work, name, rest); err != nil {
		return nil, err
	}
	if c.checkElements != nil && slices.ContainsFunc(set, func(s Assignment) bool { return s.Op != "" }) {
		if err := c.checkElements(d, work, name); err != nil {
			return nil, err
		}
	}
	notes = append(notes, c.dropped(d, work, name, set)...)
	if to != "" && to != name {
		if err := cluster.CheckName(to); err != nil {
			return nil, At("NAME", because(ErrIncorrect, "rename %s %s: NAME=%s: %v", c.Name, name, cluster.Shortened(to), err))
		}
		if !c.Singleton && c.Has(work, to) {
			return nil, At("NAME", because(ErrExists, "rename %s %s: the %s %s already exists", c.Name, name, c.Name, to))
		}
		c.rename(work, name, to)
	}
	*d = *work
	return notes, nil
}

// Delete removes an object. If other objects refer to it, Delete fails and names them, unless force is set, in which
// case it removes the references too.
func (c *Class) Delete(d *cluster.Definition, name string, force bool) error {
	name, err := c.object(d, name)
	if err != nil {
		return err
	}
	users := d.Users(c.Name, name)
	if len(users) > 0 && !force {
		return At("FORCE", because(ErrInUse, "delete %s %s: it is used by %s. Use -f to delete it and remove it there too", c.Name, name, strings.Join(users, ", ")))
	}
	work := d.Clone()
	work.Forget(c.Name, name)
	c.remove(work, name)
	*d = *work
	return nil
}

// assign sets attributes in the table's order, so that the result does not depend on the order in which they were typed.
func (c *Class) assign(d *cluster.Definition, name string, set []Assignment) error {
	var bad []error
	seen := map[string]bool{}
	values := map[string]string{}
	for _, s := range set {
		a := c.Attribute(s.Attribute)
		switch {
		case a == nil:
			bad = append(bad, c.NoAttribute(s.Attribute))
		case a.ReadOnly:
			bad = append(bad, because(ErrIncorrect, "%s %s: %s is read-only", c.Name, name, a.Name))
		case seen[a.Name]:
			bad = append(bad, because(ErrIncorrect, "%s %s: %s is given twice", c.Name, name, a.Name))
		default:
			seen[a.Name] = true
			values[a.Name] = strings.TrimSpace(s.Value)
		}
	}
	if c.settle != nil {
		c.settle(d, name)
	}
	for i := range c.Attributes {
		a := &c.Attributes[i]
		if !seen[a.Name] {
			continue
		}
		v := values[a.Name]
		empty := v == "" || a.Kind == KindList && len(cluster.SplitList(v)) == 0
		if empty && a.Required && (a.Unless == "" || values[a.Unless] == "" && c.Attribute(a.Unless).get(d, name) == "") {
			bad = append(bad, At(a.Name, because(ErrMissing, "%s %s: %s cannot be empty", c.Name, name, a.Name)))
			continue
		}
		err := a.checkText(v)
		if err == nil {
			err = a.set(d, name, v)
		}
		if err == nil {
			err = a.checkKept(a.get(d, name))
		}
		if err != nil {
			if a.show != nil {
				v = a.show(v)
			}
			bad = append(bad, At(a.Name, because(ErrIncorrect, "%s %s: %s=%s: %v", c.Name, name, a.Name, cluster.Shortened(v), bounded(err))))
		}
	}
	d.Defaults()
	return errors.Join(bad...)
}

// object resolves the name, which may be left out for a singleton, and reports one that does not exist.
func (c *Class) object(d *cluster.Definition, name string) (string, error) {
	names := c.names(d)
	if c.Singleton && len(names) == 1 && (name == "" || name == names[0]) {
		return names[0], nil
	}
	if slices.Contains(names, name) {
		return name, nil
	}
	if len(names) == 0 {
		return "", because(ErrNotFound, "no %s %q is defined", c.Name, cluster.Shortened(name))
	}
	choice := "use one of " + strings.Join(names, ", ")
	if len(names) > 20 {
		choice = "to list them: clmgr query " + c.Name
	}
	return "", because(ErrNotFound, "no %s %q is defined%s; %s", c.Name, cluster.Shortened(name), cluster.DidYouMean(name, names), choice)
}

// NoAttribute returns the error for an attribute that the class does not have. It knows PowerHA's attributes too.
func (c *Class) NoAttribute(name string) error {
	n := strings.ToUpper(name)
	if f := FindForeign(n, c.Name); f != nil {
		return because(ErrIncorrect, "%s: %s", c.Name, f.Refusal(""))
	}
	var all []string
	for _, a := range c.Attributes {
		all = append(all, a.Name)
	}
	return because(ErrIncorrect, "%s has no attribute %s%s; use one of %s", c.Name, n, cluster.DidYouMean(n, all), strings.Join(all, ", "))
}
