package attribute

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/backup"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/util/timezone"
)

// A field is an attribute bound to objects of one type. The constructors below bind one to a struct's field by its kind.
type field[T any] struct {
	Attribute
	read  func(d *cluster.Definition, o *T) string
	write func(d *cluster.Definition, o *T, value string) error
}

// newClass builds a class from the objects in one list of the definition.
func newClass[T any](c Class, list func(*cluster.Definition) *[]T, name func(*T) *string, fields ...field[T]) Class {
	find := func(d *cluster.Definition, n string) *T {
		l := *list(d)
		for i := range l {
			if *name(&l[i]) == n {
				return &l[i]
			}
		}
		return nil
	}
	c.names = func(d *cluster.Definition) []string {
		var out []string
		l := *list(d)
		for i := range l {
			out = append(out, *name(&l[i]))
		}
		return out
	}
	c.create = func(d *cluster.Definition, n string) {
		var o T
		*name(&o) = n
		l := list(d)
		*l = append(*l, o)
	}
	c.remove = func(d *cluster.Definition, n string) {
		l := list(d)
		*l = slices.DeleteFunc(*l, func(o T) bool { return *name(&o) == n })
	}
	class := c.Name
	c.rename = func(d *cluster.Definition, from, to string) {
		if o := find(d, from); o != nil {
			*name(o) = to
			d.RenameReferences(class, from, to)
		}
	}
	c.Attributes = append(c.Attributes, nameAttribute("NAME", c.Name))
	for _, f := range fields {
		a := bind(f, find)
		a.getAt = func(d *cluster.Definition, i int) string { return f.read(d, &(*list(d))[i]) }
		c.Attributes = append(c.Attributes, a)
	}
	return c
}

// bind turns a field into an attribute of objects that are found by name.
func bind[T any](f field[T], find func(*cluster.Definition, string) *T) Attribute {
	a := f.Attribute
	a.get = func(d *cluster.Definition, name string) string {
		if o := find(d, name); o != nil {
			return f.read(d, o)
		}
		return ""
	}
	a.set = func(d *cluster.Definition, name, value string) error {
		o := find(d, name)
		if o == nil {
			return ErrNotFound
		}
		if f.write == nil {
			return fmt.Errorf("it is read-only")
		}
		return f.write(d, o, value)
	}
	return a
}

// nameAttribute returns the attribute for the object's own name, which Modify handles.
func nameAttribute(label, class string) Attribute {
	return Attribute{Name: label, Kind: KindText, Doc: "the name of the " + strings.ReplaceAll(class, "_", " "), ReadOnly: true,
		get: func(_ *cluster.Definition, name string) string { return name }}
}

func text[T any](a Attribute, at func(*T) *string) field[T] {
	a.Kind = cmp.Or(a.Kind, KindText)
	check := func(string) error { return nil }
	switch a.Kind {
	case KindPath:
		check = func(v string) error {
			if !strings.HasPrefix(v, "/") {
				return fmt.Errorf("use an absolute path, for example /opt/app/bin/start")
			}
			return nil
		}
	case KindAddress:
		check = func(v string) error {
			if _, err := netip.ParseAddr(v); err != nil {
				return fmt.Errorf("%q is not an IP address; write it without a prefix length, for example 10.1.1.10 or fd00::10", v)
			}
			return nil
		}
	}
	return field[T]{a, func(_ *cluster.Definition, o *T) string { return *at(o) }, func(_ *cluster.Definition, o *T, v string) error {
		if v != "" {
			if err := check(v); err != nil {
				return err
			}
		}
		*at(o) = v
		return nil
	}}
}

// enum binds one of a.Values, ignoring case. If stored has an entry for the canonical spelling, that entry is stored
// instead.
func enum[T any, S ~string](a Attribute, at func(*T) *S, stored map[string]string) field[T] {
	a.Kind = KindEnum
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		for shown, kept := range stored {
			if kept == string(*at(o)) {
				return shown
			}
		}
		return string(*at(o))
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = ""
			return nil
		}
		for _, legal := range a.Values {
			if strings.EqualFold(v, legal) {
				if kept, ok := stored[legal]; ok {
					legal = kept
				}
				*at(o) = S(legal)
				return nil
			}
		}
		return fmt.Errorf("use one of %s%s", strings.Join(a.Values, ", "), cluster.DidYouMean(v, a.Values))
	}}
}

func boolean[T any](a Attribute, read func(*T) bool, write func(*T, bool)) field[T] {
	a.Kind, a.Values = KindBool, []string{"true", "false"}
	unset := strings.EqualFold(a.Default, "true")
	return field[T]{a, func(_ *cluster.Definition, o *T) string { return strconv.FormatBool(read(o)) }, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			write(o, unset)
			return nil
		}
		b, err := cluster.ParseBool(v)
		if err != nil {
			return err
		}
		write(o, b)
		return nil
	}}
}

func integer[T any](a Attribute, least, most int, at func(*T) *int) field[T] {
	a.Kind = KindInt
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		if *at(o) == 0 && (a.Default != "" || least > 0) {
			return ""
		}
		return strconv.Itoa(*at(o))
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = 0
			return nil
		}
		n, err := parseInt(v, least, most)
		if err == nil {
			*at(o) = n
		}
		return err
	}}
}

func parseInt(v string, least, most int) (int, error) {
	n, err := strconv.Atoi(v)
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("%q is not a whole number from %d to %d", v, least, most)
	}
	return n, nil
}

// seconds binds a duration. Zero is refused where it would be indistinguishable from "not set".
func seconds[T any](a Attribute, at func(*T) *time.Duration) field[T] {
	a.Kind = KindSeconds
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		if *at(o) == 0 {
			return ""
		}
		return cluster.FormatSeconds(*at(o))
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = 0
			return nil
		}
		t, err := cluster.ParseSeconds(v)
		if err != nil {
			return err
		}
		if t == 0 && a.Default != "0" {
			return fmt.Errorf("it must be above 0; an empty value sets the default")
		}
		*at(o) = t
		return nil
	}}
}

// minutes binds a duration given in minutes, as in PowerHA. A duration that is not a whole number of minutes is shown
// and accepted with its unit, such as 90s.
func minutes[T any](a Attribute, least, most int, at func(*T) *time.Duration) field[T] {
	a.Kind = KindInt
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		switch t := *at(o); {
		case t == 0:
			return ""
		case t%time.Minute == 0:
			return strconv.Itoa(int(t / time.Minute))
		default:
			return cluster.FormatDuration(t)
		}
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = 0
			return nil
		}
		if t, err := time.ParseDuration(v); err == nil && t > 0 {
			*at(o) = t // Validate checks the bounds
			return nil
		}
		n, err := parseInt(v, least, most)
		if err == nil {
			*at(o) = time.Duration(n) * time.Minute
		}
		return err
	}}
}

func names[T any](a Attribute, at func(*T) *[]string) field[T] {
	a.Kind = cmp.Or(a.Kind, KindNames)
	return field[T]{a, func(_ *cluster.Definition, o *T) string { return strings.Join(*at(o), ",") }, func(_ *cluster.Definition, o *T, v string) error {
		list := cluster.SplitList(v)
		for i, n := range list {
			if slices.Contains(list[:i], n) {
				return fmt.Errorf("%s is named twice", n)
			}
		}
		*at(o) = list
		return nil
	}}
}

// paths binds a list of paths, which may contain spaces and commas. check, if given, validates each new path.
func paths[T any](a Attribute, check func(string) error, at func(*T) *[]string) field[T] {
	a.Kind, a.syntax = KindList, &pathList
	return field[T]{a, func(_ *cluster.Definition, o *T) string { return backup.JoinPaths(*at(o)) }, func(_ *cluster.Definition, o *T, v string) error {
		list, err := backup.SplitPaths(v)
		if err != nil {
			return err
		}
		for i, p := range list {
			if slices.Contains(list[:i], p) {
				return fmt.Errorf("%s is named twice", p)
			}
			if check != nil && !slices.Contains(*at(o), p) {
				if err := check(p); err != nil {
					return err
				}
			}
		}
		*at(o) = list
		return nil
	}}
}

// timeZone binds the zone in which an object's times are interpreted.
func timeZone[T any](of string, at func(*T) *string) field[T] {
	a := Attribute{Name: "TIME_ZONE", Aliases: []string{"TIMEZONE", "TZ"}, Kind: KindText, Default: "UTC",
		Doc: "the time zone of " + of + ", for example Europe/Berlin"}
	return field[T]{a, func(_ *cluster.Definition, o *T) string { return *at(o) }, func(_ *cluster.Definition, o *T, v string) error {
		z, err := timezone.Load(v)
		if err != nil {
			return err
		}
		if *at(o) = z.String(); *at(o) == "UTC" { // the default is stored as empty
			*at(o) = ""
		}
		return nil
	}}
}

// command binds a path with its arguments.
func command[T any](a Attribute, path func(*T) *string, args func(*T) *[]string) field[T] {
	a.Kind = KindCommand
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		if *path(o) == "" {
			return ""
		}
		return cluster.JoinCommand(append([]string{*path(o)}, *args(o)...))
	}, func(_ *cluster.Definition, o *T, v string) error {
		words, err := cluster.SplitCommand(v)
		if err != nil {
			return err
		}
		if len(words) == 0 {
			*path(o), *args(o) = "", nil
			return nil
		}
		if !strings.HasPrefix(words[0], "/") {
			return fmt.Errorf("use an absolute path, for example /opt/app/bin/start")
		}
		*path(o), *args(o) = words[0], slices.Clip(words[1:])
		if len(words) == 1 {
			*args(o) = nil
		}
		return nil
	}}
}

func prefix[T any](a Attribute, at func(*T) *int) field[T] {
	a.Kind = KindText
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		if *at(o) == 0 {
			return ""
		}
		return strconv.Itoa(*at(o))
	}, func(_ *cluster.Definition, o *T, v string) error {
		if v == "" {
			*at(o) = 0
			return nil
		}
		n, err := parsePrefix(v)
		if err == nil {
			*at(o) = n
		}
		return err
	}}
}

// afters binds the order of a group's resources, written later:earlier,later:earlier.
func afters(a Attribute) field[cluster.ResourceGroup] {
	a.Kind = KindPairs
	return field[cluster.ResourceGroup]{a, func(_ *cluster.Definition, g *cluster.ResourceGroup) string {
		var out []string
		for _, later := range slices.Sorted(maps.Keys(g.After)) {
			for _, earlier := range g.After[later] {
				out = append(out, later+":"+earlier)
			}
		}
		return strings.Join(out, ",")
	}, func(_ *cluster.Definition, g *cluster.ResourceGroup, v string) error {
		m := map[string][]string{}
		for _, p := range cluster.SplitList(v) {
			later, earlier, ok := strings.Cut(p, ":")
			if !ok || later == "" || earlier == "" {
				return fmt.Errorf("%q is not of the form LATER:EARLIER", p)
			}
			if slices.Contains(m[later], earlier) {
				return fmt.Errorf("%s is given twice", p)
			}
			m[later] = append(m[later], earlier)
		}
		if g.After = m; len(m) == 0 {
			g.After = nil
		}
		return nil
	}}
}

// words binds a map whose values may hold anything: name:value words, quoted as in the shell where they have blanks.
func words[T any](a Attribute, at func(*T) *map[string]string, hide func(key string) bool) field[T] {
	a.Kind, a.Quoted, a.isMap, a.syntax = KindPairs, true, true, &wordList
	return field[T]{a, func(_ *cluster.Definition, o *T) string {
		var out []string
		for _, k := range slices.Sorted(maps.Keys(*at(o))) {
			value := (*at(o))[k]
			if hide(k) {
				value = cluster.Hidden
			}
			out = append(out, k+":"+value)
		}
		return cluster.JoinCommand(out)
	}, func(_ *cluster.Definition, o *T, v string) error {
		list, err := cluster.SplitCommand(v)
		if err != nil {
			return err
		}
		m := map[string]string{}
		for _, w := range list {
			k, x, ok := strings.Cut(w, ":")
			if !ok || k == "" {
				return fmt.Errorf("%q is not of the form name:value; separate several with blanks, and quote a value that contains blanks", w)
			}
			if _, twice := m[k]; twice {
				return fmt.Errorf("%s is given twice", k)
			}
			if x == cluster.Hidden {
				if x, err = stored(*at(o), k); err != nil {
					return err
				}
			}
			m[k] = x
		}
		if len(m) == 0 {
			m = nil
		}
		*at(o) = m
		return nil
	}}
}

// processes refuses a command line, whose arguments every viewer could read among the names.
func processes[T any](a Attribute, at func(*T) *[]string) field[T] {
	f := names(a, at)
	write := f.write
	f.write = func(d *cluster.Definition, o *T, v string) error {
		if list := cluster.SplitList(v); len(list) > 1 && slices.ContainsFunc(list[1:], func(n string) bool { return strings.HasPrefix(n, "-") }) {
			return errors.New("that is a command, and no list of processes. Put it into a script, and name that by its absolute path")
		}
		return write(d, o, v)
	}
	return f
}
