package cluster

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sort"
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

// TwoNodeSentence is the message for a two-node cluster that has no repository volume.
const TwoNodeSentence = "a cluster of two nodes needs a repository volume, which has the third vote. Without it neither node can tell whether the " +
	"other one has failed or only cannot be reached. Name a disk or a file that both nodes can use (clmgr add cluster ... REPOSITORIES=path, or repositories in a " +
	"cluster file), or use three or more nodes, or a single node to try Holdfast"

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
	v := validator{d: d.Clone()}
	v.sizes()
	v.texts()
	v.d.Defaults()
	v.index()

	v.names()
	v.knownReferences()
	topology, resources, groups, methods := topologyRules{&v}, resourceRules{&v}, groupRules{&v}, methodRules{&v}
	topology.nodes()
	topology.networks()
	topology.addresses()
	topology.interfaces()
	resources.volumeGroups()
	resources.fileSystems()
	resources.rawDisks()
	resources.nfsExports()
	resources.controllers()
	resources.monitors()
	resources.backups()
	topology.fenceDevices()
	topology.repositories()
	groups.groups()
	groups.sharedResources()
	groups.ordersInGroups()
	dependencyRules{&v}.dependencies()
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
	cut(v, &d.Nodes, "nodes", MaxNodes)
	cut(v, &d.Networks, "networks", MaxObjects)
	cut(v, &d.ServiceIPs, "service_ips", MaxObjects)
	cut(v, &d.PersistentIPs, "persistent_ips", MaxObjects)
	cut(v, &d.VolumeGroups, "volume_groups", MaxObjects)
	cut(v, &d.FileSystems, "file_systems", MaxObjects)
	cut(v, &d.RawDisks, "raw_disks", MaxObjects)
	cut(v, &d.NFSExports, "nfs_exports", MaxObjects)
	cut(v, &d.ApplicationControllers, "application_controllers", MaxObjects)
	cut(v, &d.ApplicationMonitors, "application_monitors", MaxObjects)
	cut(v, &d.FenceDevices, "fence_devices", MaxObjects)
	cut(v, &d.Repositories, "repositories", maxRepositories)
	cut(v, &d.ResourceGroups, "resource_groups", MaxObjects)
	cut(v, &d.Dependencies, "dependencies", MaxObjects)
	cut(v, &d.FallbackTimers, "fallback_timers", MaxObjects)
	cut(v, &d.Methods, "methods", MaxObjects)
	cut(v, &d.UserEvents, "user_events", MaxObjects)
	cut(v, &d.Events, "events", MaxObjects)
	cut(v, &d.Waivers, "waivers", MaxObjects)
	cut(v, &d.FileCollections, "file_collections", MaxCollections)
	cut(v, &d.Stores, "stores", MaxCollections)
	cut(v, &d.Conditions, "conditions", MaxObjects)
	cut(v, &d.Backups, "backups", MaxCollections)
	for i := range d.ResourceGroups {
		g, p := &d.ResourceGroups[i], fmt.Sprintf("resource_groups[%d].", i)
		cut(v, &g.Nodes, p+"nodes", MaxNodes)
		cut(v, &g.ServiceIPs, p+"service_ips", MaxObjects)
		cut(v, &g.VolumeGroups, p+"volume_groups", MaxObjects)
		cut(v, &g.FileSystems, p+"file_systems", MaxObjects)
		cut(v, &g.RawDisks, p+"raw_disks", MaxObjects)
		cut(v, &g.NFSExports, p+"nfs_exports", MaxObjects)
		cut(v, &g.Conditions, p+"conditions", MaxObjects)
		cut(v, &g.Applications, p+"applications", MaxObjects)
	}
	for i := range d.Dependencies {
		x, p := &d.Dependencies[i], fmt.Sprintf("dependencies[%d].", i)
		cut(v, &x.Apart, p+"apart_if_possible", MaxObjects)
		cut(v, &x.SameNode, p+"same_node", MaxObjects)
		if t := x.DifferentNodes; t != nil {
			cut(v, &t.High, p+"different_nodes.high", MaxObjects)
			cut(v, &t.Intermediate, p+"different_nodes.intermediate", MaxObjects)
			cut(v, &t.Low, p+"different_nodes.low", MaxObjects)
		}
	}
}

func cut[T any](v *validator, list *[]T, path string, most int) {
	if len(*list) > most {
		v.add(path, fmt.Sprintf("at most %d", most), "there are %d entries", len(*list))
		*list = (*list)[:most]
	}
}

// texts reports values that no configuration needs and that could break a line of a log, a fence agent's input or a mount
// table: control characters, and more than MaxText bytes.
func (v *validator) texts() { v.walkTexts("", reflect.ValueOf(v.d).Elem()) }

func (v *validator) walkTexts(path string, x reflect.Value) {
	switch x.Kind() {
	case reflect.String:
		v.text(path, x.String())
	case reflect.Struct:
		for i := range x.NumField() {
			key, _, _ := strings.Cut(x.Type().Field(i).Tag.Get("json"), ",")
			v.walkTexts(joinPath(path, key), x.Field(i))
		}
	case reflect.Pointer:
		if !x.IsNil() {
			v.walkTexts(path, x.Elem())
		}
	case reflect.Slice:
		for i := range x.Len() {
			v.walkTexts(fmt.Sprintf("%s[%d]", path, i), x.Index(i))
		}
	case reflect.Map:
		keys := x.MapKeys()
		sort.Slice(keys, func(i, j int) bool { return keys[i].String() < keys[j].String() })
		for _, k := range keys {
			v.text(path, k.String())
			v.walkTexts(joinPath(path, k.String()), x.MapIndex(k))
		}
	}
}

func (v *validator) text(path, s string) {
	switch {
	case len(s) > MaxText:
		v.add(path, fmt.Sprintf("at most %d", MaxText), "the value has %d bytes", len(s))
	case !utf8.ValidString(s):
		v.add(path, "UTF-8", "the value %q is not text", s)
	case strings.ContainsFunc(s, unicode.IsControl):
		v.add(path, "printable characters on one line", "the value %q has control characters", s)
	}
}

func joinPath(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

// index builds the map from names to positions, once.
func (v *validator) index() {
	d := v.d
	v.known = map[string]map[string]int{
		"node":                   indexOf(d.Nodes, func(n *Node) string { return n.Name }),
		"network":                indexOf(d.Networks, func(n *Network) string { return n.Name }),
		"service_ip":             indexOf(d.ServiceIPs, func(s *ServiceIP) string { return s.Name }),
		"persistent_ip":          indexOf(d.PersistentIPs, func(p *PersistentIP) string { return p.Name }),
		"volume_group":           indexOf(d.VolumeGroups, func(g *VolumeGroup) string { return g.Name }),
		"raw_disk":               indexOf(d.RawDisks, func(r *RawDisk) string { return r.Name }),
		"nfs_export":             indexOf(d.NFSExports, func(e *NFSExport) string { return e.Name }),
		"file_system":            indexOf(d.FileSystems, func(f *FileSystem) string { return f.Name }),
		"application_controller": indexOf(d.ApplicationControllers, func(a *ApplicationController) string { return a.Name }),
		"application_monitor":    indexOf(d.ApplicationMonitors, func(m *ApplicationMonitor) string { return m.Name }),
		"repository":             indexOf(d.Repositories, func(r *Repository) string { return r.Name }),
		"fence_device":           indexOf(d.FenceDevices, func(f *FenceDevice) string { return f.Name }),
		"resource_group":         indexOf(d.ResourceGroups, func(g *ResourceGroup) string { return g.Name }),
		"fallback_timer":         indexOf(d.FallbackTimers, func(t *FallbackTimer) string { return t.Name }),
		"user_event":             indexOf(d.UserEvents, func(e *UserEvent) string { return e.Name }),
		"method":                 indexOf(d.Methods, func(m *Method) string { return m.Name }),
		"event_command":          indexOf(d.Events, func(e *EventCommands) string { return e.Name }),
		"waiver":                 indexOf(d.Waivers, func(w *Waiver) string { return w.Name }),
		"file_collection":        indexOf(d.FileCollections, func(f *FileCollection) string { return f.Name }),
		"store":                  indexOf(d.Stores, func(s *Store) string { return s.Name }),
		"condition":              indexOf(d.Conditions, func(c *Condition) string { return c.Name }),
		"backup":                 indexOf(d.Backups, func(j *Backup) string { return j.Name }),
	}
	v.usedBy = map[string]map[string]int{}
}

func indexOf[T any](list []T, name func(*T) string) map[string]int {
	m := make(map[string]int, len(list))
	for i := range list {
		if _, twice := m[name(&list[i])]; !twice {
			m[name(&list[i])] = i
		}
	}
	return m
}

// names checks that every object's name is well formed and unique in its class, and that no group has the name of a
// node (clRGinfo and clmgr would have to guess which is meant).
func (v *validator) names() {
	d := v.d
	if err := CheckName(d.Name); err != nil {
		v.add("name", "", "the cluster cannot be named %q: %v", d.Name, err)
	}
	namesOf(v, "node", "nodes", d.Nodes, func(n *Node) string { return n.Name })
	namesOf(v, "network", "networks", d.Networks, func(n *Network) string { return n.Name })
	namesOf(v, "service_ip", "service_ips", d.ServiceIPs, func(s *ServiceIP) string { return s.Name })
	namesOf(v, "persistent_ip", "persistent_ips", d.PersistentIPs, func(p *PersistentIP) string { return p.Name })
	namesOf(v, "volume_group", "volume_groups", d.VolumeGroups, func(g *VolumeGroup) string { return g.Name })
	namesOf(v, "raw_disk", "raw_disks", d.RawDisks, func(r *RawDisk) string { return r.Name })
	namesOf(v, "nfs_export", "nfs_exports", d.NFSExports, func(e *NFSExport) string { return e.Name })
	namesOf(v, "file_system", "file_systems", d.FileSystems, func(f *FileSystem) string { return f.Name })
	namesOf(v, "application_controller", "application_controllers", d.ApplicationControllers, func(a *ApplicationController) string { return a.Name })
	namesOf(v, "application_monitor", "application_monitors", d.ApplicationMonitors, func(m *ApplicationMonitor) string { return m.Name })
	namesOf(v, "repository", "repositories", d.Repositories, func(r *Repository) string { return r.Name })
	namesOf(v, "fence_device", "fence_devices", d.FenceDevices, func(f *FenceDevice) string { return f.Name })
	namesOf(v, "resource_group", "resource_groups", d.ResourceGroups, func(g *ResourceGroup) string { return g.Name })
	namesOf(v, "fallback_timer", "fallback_timers", d.FallbackTimers, func(t *FallbackTimer) string { return t.Name })
	namesOf(v, "user_event", "user_events", d.UserEvents, func(e *UserEvent) string { return e.Name })
	namesOf(v, "method", "methods", d.Methods, func(m *Method) string { return m.Name })
	namesOf(v, "event_command", "events", d.Events, func(e *EventCommands) string { return e.Name })
	namesOf(v, "waiver", "waivers", d.Waivers, func(w *Waiver) string { return w.Name })
	namesOf(v, "file_collection", "file_collections", d.FileCollections, func(f *FileCollection) string { return f.Name })
	namesOf(v, "store", "stores", d.Stores, func(s *Store) string { return s.Name })
	namesOf(v, "condition", "conditions", d.Conditions, func(c *Condition) string { return c.Name })
	namesOf(v, "backup", "backups", d.Backups, func(j *Backup) string { return j.Name })
	for i, g := range d.ResourceGroups {
		if n, ok := v.known["node"][g.Name]; ok && g.Name != "" {
			v.add(fmt.Sprintf("resource_groups[%d].name", i), "another name", "the name %s already belongs to nodes[%d], and a group must not be named like a node", g.Name, n)
		}
	}
}

func namesOf[T any](v *validator, class, list string, objects []T, name func(*T) string) {
	for i := range objects {
		n, path := name(&objects[i]), fmt.Sprintf("%s[%d].name", list, i)
		if err := CheckName(n); err != nil {
			v.add(path, "", "the name %q is not allowed: %v", n, err)
			continue
		}
		if first := v.known[class][n]; first != i {
			v.add(path, "another name", "a %s %s already exists, at %s[%d]", class, n, list, first)
		}
	}
}

// knownReferences checks that everything that is named exists.
func (v *validator) knownReferences() {
	v.d.references(func(r reference) {
		if _, ok := v.known[r.class][*r.name]; !ok {
			v.add(r.path, v.choice(r.class, *r.name), "no %s %q is defined", r.class, *r.name)
			if last := &v.problems[len(v.problems)-1]; last.Path == r.path {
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
		at := fmt.Sprintf("%s[%d]", path, i)
		first, twice := seen[s]
		switch {
		case s == "":
			v.add(at, "a name", "the entry is empty")
		case twice:
			v.add(at, "name each once", "%s is listed twice, first as [%d]", s, first)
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
