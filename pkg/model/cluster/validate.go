package cluster

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a definition. They keep every check and every message bounded.
const (
	MaxNodes   = 32
	MaxObjects = 1024 // per class
	MaxText    = 4096 // bytes per value

	MaxFenceLevel = 9

	maxProblems     = 500
	maxRepositories = 8
)

// A Problem is one thing that is wrong with a definition.
type Problem struct {
	Path string // location: resource_groups[2].nodes[0]; empty for the whole definition
	Text string // what is wrong
	Want string // the remedy; empty if Text gives it
	// Refers is the class of a referenced object that does not exist. It is empty for other problems.
	Refers string
}

// ListOf is the key of the list in which a definition keeps the objects of a class: node -> nodes.
func ListOf(class string) string {
	switch class {
	case "dependency":
		return "dependencies"
	case "repository":
		return "repositories"
	case "cluster":
		return ""
	}
	return class + "s"
}

// String returns the location, the problem and the remedy on one line.
func (p Problem) String() string {
	if p.Path != "" {
		return p.Path + ": " + p.Sentence()
	}
	return p.Sentence()
}

// instructions are the first words that mark a Want as an instruction. Any other Want names a value to use.
var instructions = []string{"define", "did", "leave", "name", "remove", "write"}

// Sentence returns the problem and its remedy: "no node nod1 is defined; use one of node1, node2".
func (p Problem) Sentence() string {
	first, _, _ := strings.Cut(p.Want, " ")
	switch {
	case p.Want == "":
		return p.Text
	case slices.Contains(instructions, first):
		return p.Text + "; " + p.Want
	}
	return p.Text + "; use " + p.Want
}

// Validate lists all problems of the definition itself, without inspecting any machine: names, references, incompatible
// policies, addresses and times. It returns nil if the definition is usable. An unset value counts as its default. The
// definition is not changed.
func (d *Definition) Validate() []Problem {
	v := validator{d: d.Clone(), known: map[string]map[string]int{}, usedBy: map[string]map[string]int{}}
	v.sizes()
	v.texts()
	v.d.Defaults()
	v.d = v.d.Indexed()

	v.names()
	v.knownReferences()
	topology, resources, groups, methods := topologyRules{&v}, resourceRules{&v}, groupRules{&v}, methodRules{&v}
	topology.nodes()
	topology.witnesses()
	topology.networks()
	topology.addresses()
	topology.interfaces()
	resources.volumeGroups()
	resources.fileSystems()
	resources.rawDisks()
	resources.mirroredDisks()
	resources.nfsExports()
	resources.controllers()
	resources.monitors()
	resources.conditions()
	resources.routers()
	resources.backups()
	topology.fenceDevices()
	topology.repositories()
	groups.groups()
	groups.sharedResources()
	groups.replicated()
	groups.ordersInGroups()
	dependencyRules{&v}.dependencies()
	siteRules{&v}.sites()
	topology.timers()
	methods.methods()
	methods.events()
	methods.userEvents()
	methods.waivers()
	methods.collections()
	topology.settings()
	return v.problems
}

// A validator collects the problems of one definition.
type validator struct {
	d        *Definition
	problems []Problem
	known    map[string]map[string]int // class -> name -> index of the first of that name
	usedBy   map[string]map[string]int // class -> name -> index of the first group that lists it
}

// The rules, grouped by topic. Each type embeds the validator.
type (
	topologyRules   struct{ *validator } // nodes, networks, addresses, fence devices, repositories, timers, settings
	resourceRules   struct{ *validator } // storage, applications, monitors
	groupRules      struct{ *validator } // a group's resources, policies and order
	dependencyRules struct{ *validator } // relations between groups
	methodRules     struct{ *validator } // custom programs, waivers, file collections
)

// add records a problem. It stops at maxProblems, since nobody would read further.
func (v *validator) add(path, want, format string, args ...any) {
	switch {
	case len(v.problems) < maxProblems:
		v.problems = append(v.problems, Problem{Path: path, Text: fmt.Sprintf(format, args...), Want: want})
	case len(v.problems) == maxProblems:
		v.problems = append(v.problems, Problem{Text: fmt.Sprintf("there are more than %d problems; the rest is not listed", maxProblems)})
	}
}

// sizes reports lists that are too long, and cuts them so that the other checks stay quick.
func (v *validator) sizes() {
	d := v.d
	limits := map[string]int{"nodes": MaxNodes, "sites": MaxNodes, "repositories": maxRepositories, "file_collections": MaxCollections,
		"stores": MaxCollections, "backups": MaxCollections}
	for key, objects := range listsIn(d) {
		v.cut(objects, key, cmp.Or(limits[key], MaxObjects))
	}
	for i := range d.ResourceGroups {
		for key, names := range listsIn(&d.ResourceGroups[i]) {
			if most := cmp.Or(limits[key], MaxObjects); names.Len() > most {
				v.cut(names, fmt.Sprintf("resource_groups[%d].%s", i, key), most)
			}
		}
	}
	for i, x := range d.Dependencies {
		for key, names := range listsIn(&d.Dependencies[i]) {
			v.cut(names, fmt.Sprintf("dependencies[%d].%s", i, key), MaxObjects)
		}
		for key, names := range listsIn(cmp.Or(x.DifferentNodes, &DifferentNodes{})) {
			v.cut(names, fmt.Sprintf("dependencies[%d].different_nodes.%s", i, key), MaxObjects)
		}
	}
}

func (v *validator) cut(list reflect.Value, path string, most int) {
	if list.Len() > most {
		v.add(path, fmt.Sprintf("at most %d", most), "there are %d entries", list.Len())
		list.SetLen(most)
	}
}

// listsIn yields the lists of a struct, with their keys in a cluster file.
func listsIn[T any](object *T) iter.Seq2[string, reflect.Value] {
	return func(yield func(string, reflect.Value) bool) {
		x := reflect.ValueOf(object).Elem()
		for _, f := range structFields[x.Type()] {
			if list := x.Field(f.index); list.Kind() == reflect.Slice && !yield(f.key, list) {
				return
			}
		}
	}
}

// texts reports values that no configuration needs and that could break a line of a log, a fence agent's input or a mount
// table: control characters, and more than MaxText bytes.
func (v *validator) texts() { v.walkTexts(make([]byte, 0, 128), reflect.ValueOf(v.d).Elem()) }

// walkTexts extends the path in place, because it is seldom needed.
func (v *validator) walkTexts(path []byte, x reflect.Value) {
	below := func(key string) []byte {
		if len(path) == 0 || key == "" {
			return append(path, key...)
		}
		return append(append(path, '.'), key...)
	}
	switch x.Kind() {
	case reflect.String:
		v.text(path, x.String())
	case reflect.Struct:
		for _, f := range structFields[x.Type()] {
			if value := x.Field(f.index); !value.IsZero() {
				v.walkTexts(below(f.key), value)
			}
		}
	case reflect.Pointer:
		if !x.IsNil() {
			v.walkTexts(path, x.Elem())
		}
	case reflect.Slice:
		for i := range x.Len() {
			v.walkTexts(append(strconv.AppendInt(append(path, '['), int64(i), 10), ']'), x.Index(i))
		}
	case reflect.Map:
		keys := x.MapKeys()
		sort.Slice(keys, func(i, j int) bool { return keys[i].String() < keys[j].String() })
		for _, k := range keys {
			v.text(path, k.String())
			v.walkTexts(below(k.String()), x.MapIndex(k))
		}
	}
}

func (v *validator) text(path []byte, s string) {
	switch {
	case len(s) > MaxText:
		v.add(string(path), fmt.Sprintf("at most %d", MaxText), "the value has %d bytes", len(s))
	case !utf8.ValidString(s):
		v.add(string(path), "UTF-8", "the value %q is not text", s)
	case strings.ContainsFunc(s, unicode.IsControl):
		v.add(string(path), "printable characters on one line", "the value %q has control characters", s)
	}
}

func joinPath(path, key string) string {
	if path == "" || key == "" {
		return path + key
	}
	return path + "." + key
}

// names checks that every object's name is well formed and unique in its class, and that no group has the name of a
// node (clRGinfo and clmgr would have to guess which is meant). It also fills v.known, which the other checks use.
func (v *validator) names() {
	d := v.d
	if err := CheckName(d.Name); err != nil {
		v.add("name", "", "the cluster cannot be named %q: %v", d.Name, err)
	}
	irregular := map[string]string{"repositories": "repository", "events": "event_command"}
	for key, objects := range listsIn(d) {
		if key != "dependencies" { // their names follow from their groups
			v.namesOf(cmp.Or(irregular[key], strings.TrimSuffix(key, "s")), key, objects)
		}
	}
	for i, g := range d.ResourceGroups {
		if n, ok := v.known["node"][g.Name]; ok && g.Name != "" {
			v.add(fmt.Sprintf("resource_groups[%d].name", i), "another name", "the name %s already belongs to nodes[%d], and a group must not be named like a node", g.Name, n)
		}
	}
}

func (v *validator) namesOf(class, key string, objects reflect.Value) {
	known := make(map[string]int, objects.Len())
	v.known[class] = known
	for i := range objects.Len() {
		n, path := objects.Index(i).FieldByName("Name").String(), fmt.Sprintf("%s[%d].name", key, i)
		first, twice := known[n]
		if !twice {
			known[n] = i
		}
		if err := CheckName(n); err != nil {
			v.add(path, "", "the name %q is not allowed: %v", n, err)
		} else if twice {
			v.add(path, "another name", "a %s %s already exists, at %s[%d]", class, n, key, first)
		}
	}
}

// knownReferences checks that everything that is named exists.
func (v *validator) knownReferences() {
	v.d.references(func(r reference) {
		if _, ok := v.known[r.class][*r.name]; !ok {
			v.add(r.path(), v.choice(r.class, *r.name), "no %s %q is defined", r.class, *r.name)
			if last := &v.problems[len(v.problems)-1]; last.Path == r.path() {
				last.Refers = r.class
			}
		}
	})
}

// choice lists the existing names and suggests the likely one.
func (v *validator) choice(class, name string) string {
	all := slices.Sorted(maps.Keys(v.known[class]))
	if len(all) == 0 {
		return fmt.Sprintf("define the %s, or leave this out", class)
	}
	const few = 12
	if len(all) > few {
		if n := ""; len(all) <= 200 {
			n = Nearest(name, all)
			if n != "" {
				return fmt.Sprintf("did you mean %s?", n)
			}
		}
		return fmt.Sprintf("one of the %d that are defined", len(all))
	}
	return "one of " + strings.Join(all, ", ") + DidYouMean(name, all)
}

// oneOf checks an enumeration.
func (v *validator) oneOf(path, value string, legal ...string) bool {
	if slices.Contains(legal, value) {
		return true
	}
	v.add(path, "one of "+strings.Join(legal, ", ")+DidYouMean(value, legal), "unknown value %q", value)
	return false
}

// within checks that a duration is positive and does not exceed most.
func (v *validator) within(path string, t, most time.Duration) {
	if t <= 0 || t > most {
		v.add(path, "a time above 0 and at most "+FormatDuration(most), "the time %v is not allowed", t)
	}
}

// distinct checks that a list names nothing twice and has no empty entry.
func (v *validator) distinct(path string, list []string) {
	seen := make(map[string]int, len(list))
	for i, s := range list {
		first, twice := seen[s]
		switch {
		case s == "":
			v.add(fmt.Sprintf("%s[%d]", path, i), "a name", "the entry is empty")
		case twice:
			v.add(fmt.Sprintf("%s[%d]", path, i), "name each once", "%s is listed twice, first as [%d]", s, first)
		default:
			seen[s] = i
		}
	}
}

// absolute checks that a path is absolute and clean, so that one path cannot hide behind two spellings.
func (v *validator) absolute(path, value string) bool {
	switch {
	case !strings.HasPrefix(value, "/"):
		v.add(path, "an absolute path, for example /opt/app/bin/start", "the path %q is not absolute", value)
	case cleanPath(value) != value:
		v.add(path, cleanPath(value), "the path %q has unnecessary parts", value)
	default:
		return true
	}
	return false
}

// cleanPath is path.Clean for absolute paths.
func cleanPath(p string) string {
	var out []string
	for part := range strings.SplitSeq(p, "/") {
		switch part {
		case "", ".":
		case "..":
			if len(out) > 0 {
				out = out[:len(out)-1]
			}
		default:
			out = append(out, part)
		}
	}
	return "/" + strings.Join(out, "/")
}
