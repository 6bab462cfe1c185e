package cib

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A Config is a CIB.
type Config struct {
	Root       *Element
	Status     []*Element
	Properties Values
	Nodes      []*Node
	// Resources lists those that are in no group, clone or bundle.
	Resources   []*Resource
	Templates   []*Element
	Tags        []*Element
	Locations   []Location
	Colocations []Colocation
	Orders      []Order
	Tickets     []Ticket
	// Unusable lists constraints that could not be understood, with the resources that they name.
	Unusable []Unusable
	// Void lists constraints that Pacemaker ignores too.
	Void   []Fault
	Levels []Level
	Alerts []Alert
	ACLs   []*Element
	// Faults are those of the properties and the nodes.
	Faults []Fault

	fixed map[string]bool
	work  int
}

// A Fault says why an element cannot be used.
type Fault struct {
	Element *Element
	Why     string
}

// A Node is a machine.
type Node struct {
	Element     *Element // nil if the CIB does not list the node
	ID, Name    string
	Type        string // member, remote or ping
	Attributes  Values
	Utilization Values
}

// A Level is a step of the fencing topology.
type Level struct {
	Element *Element
	Index   int
	Devices []string
	// One of these selects the nodes.
	Target, Pattern, Attribute, Value string
}

// An Alert is a program that Pacemaker calls for events.
type Alert struct {
	Element    *Element
	Path       string
	Recipients []string
}

// maxWork bounds what references, patterns and sets may multiply a file to. A real CIB of 16 MiB needs a fifth of it.
const maxWork = 5_000_000

// ErrTooComplex is the error for a CIB that would take too long.
var ErrTooComplex = errors.New("its references, patterns and resource sets expand to more than any real cluster has")

// Spend accounts for work that can grow faster than the file, and reports whether it may be done.
func (c *Config) Spend(work int) bool {
	c.work = min(c.work+work, maxWork+1)
	return c.work <= maxWork
}

type reader struct {
	*Config
	old        bool // a schema before 3.0, which allows _ in the names of options, and options among the parameters
	byID       map[string]*Element
	readSets   map[*Element]*set
	readRules  map[*Element]*Rule
	resources  map[string]*Resource
	tagged     map[string][]*Resource // by tags and by templates
	strangeIn  map[*Element]string    // by template: what is unknown in it
	defaults   struct{ meta, params, op []*set }
	properties struct{ meta, op Values } // the defaults that old schemas have among the properties
}

// Read reads a CIB, or its configuration section alone. nodes is called with the nodes that it lists, and the names of
// those that it only mentions. It returns the nodes for which rules are evaluated.
func Read(text []byte, nodes func(listed []*Node, mentioned []string) []*Node) (*Config, error) {
	if err := notXML(text); err != nil {
		return nil, err
	}
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	r := &reader{Config: &Config{Root: root, Properties: Values{}, fixed: map[string]bool{}}, byID: map[string]*Element{},
		readSets: map[*Element]*set{}, readRules: map[*Element]*Rule{}, resources: map[string]*Resource{}, tagged: map[string][]*Resource{}}
	conf, err := r.configuration()
	if err != nil {
		return nil, err
	}
	mentioned := r.index(conf)
	r.readNodes(conf)
	r.Nodes = nodes(r.Nodes, mentioned)
	r.readProperties(conf)
	r.readDefaults(conf)
	r.readResources(conf)
	r.readTags(conf)
	r.readConstraints(conf)
	r.readRest(conf)
	if !r.Spend(0) {
		return nil, ErrTooComplex
	}
	return r.Config, nil
}

func (r *reader) configuration() (*Element, error) {
	root := r.Root
	root.known, root.Part = true, true
	root.acceptAttributes() // versions and counters
	if root.Name == "configuration" {
		return root, nil
	}
	found := root.parts("configuration")
	if root.Name != "cib" || len(found) != 1 {
		return nil, fmt.Errorf("it is not a whole CIB, which has one <configuration> in a <cib>, but a <%.40s>; %s", root.Name, howToSave)
	}
	r.Status = root.all("status")
	for _, s := range r.Status {
		s.accept()
	}
	_, schema, numbered := strings.Cut(root.Get("validate-with"), "-")
	r.old = numbered && schema != "next" && ParseScore(schema) < 3
	return found[0], nil
}

// index finds the elements by their ids, and returns the names of nodes that constraints mention.
func (r *reader) index(conf *Element) (nodes []string) {
	conf.Walk(func(e *Element) {
		if id := e.ID(); id != "" && r.byID[id] == nil {
			r.byID[id] = e
		}
		switch {
		case e.Name == "attributes" && isSet(e.Parent):
			r.old = true
		case e.Name == "rsc_location" && e.Get("node") != "":
			nodes = append(nodes, e.Get("node"))
		case e.Name == "expression" && e.Get("attribute") == "#uname" && e.Get("value") != "":
			nodes = append(nodes, e.Get("value"))
		}
	})
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// section returns the elements of some kinds in a section of the configuration.
func section(conf *Element, name string, kinds ...string) []*Element {
	var found []*Element
	for _, s := range conf.parts(name) {
		found = append(found, s.all(kinds...)...)
	}
	return found
}

func (r *reader) note(f Fault) {
	if f.Why != "" {
		r.Faults = append(r.Faults, f)
	}
}

func (r *reader) readNodes(conf *Element) {
	for _, e := range section(conf, "nodes", "node") {
		n := &Node{Element: e, ID: e.ID(), Name: cmp.Or(e.Get("uname"), e.ID()), Type: "member", Attributes: Values{}, Utilization: Values{}}
		if kind := e.Get("type"); kind == "remote" || kind == "ping" {
			n.Type = kind
		}
		e.Get("score") // an order for equal nodes that Pacemaker no longer uses
		r.note(r.collect(n.Attributes, r.sets(e, "instance_attributes"), Context{}, asWritten))
		r.note(r.collect(n.Utilization, r.sets(e, "utilization"), Context{}, asWritten))
		for name := range n.Attributes {
			r.fixed[name] = !setByAgents(name)
		}
		r.Nodes = append(r.Nodes, n)
	}
	for _, s := range r.Status {
		s.Walk(func(e *Element) {
			if e.Name == "nvpair" {
				delete(r.fixed, e.Get("name"))
			}
		})
	}
}

// setByAgents recognises the permanent node attributes in which common agents keep their state.
func setByAgents(name string) bool {
	return strings.HasSuffix(name, "-status") || slices.ContainsFunc([]string{"master-", "hana_", "lpa_", "azure-events", "#health"},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// Fixed reports whether a node attribute is part of the configuration, and is not set by a program.
func (c *Config) Fixed(name string) bool {
	return c.fixed[name] || slices.Contains([]string{"#uname", "#id", "#kind", "#cluster-name", "#site-name"}, name)
}

// Attribute returns a fixed attribute of a node.
func (c *Config) Attribute(n *Node, name string) (value string, defined bool) {
	switch name {
	case "#uname":
		return n.Name, true
	case "#id":
		return n.ID, true
	case "#kind":
		return "cluster", true
	case "#cluster-name", "#site-name":
		value = c.Properties.Text("cluster-name")
		if name == "#site-name" {
			value = cmp.Or(n.Attributes.Text("site-name"), value)
		}
		return value, value != ""
	}
	v, defined := n.Attributes[name]
	return v.Text, defined
}

// renamedProperties has the names that Pacemaker 3 gave to properties, and those that they had before.
var renamedProperties = map[string]string{
	"fencing-enabled": "stonith-enabled", "fencing-action": "stonith-action", "fencing-timeout": "stonith-timeout",
	"fencing-watchdog-timeout": "stonith-watchdog-timeout", "fencing-max-attempts": "stonith-max-attempts",
	"fencing-reaction": "fence-reaction",
}

func (r *reader) readProperties(conf *Element) {
	for _, s := range conf.parts("crm_config") {
		r.note(r.collect(r.Properties, r.sets(s, "cluster_property_set"), Context{}, func(name string) string {
			return cmp.Or(renamedProperties[name], r.option(name))
		}))
	}
}

func (r *reader) readDefaults(conf *Element) {
	for _, s := range conf.parts("rsc_defaults") {
		r.defaults.meta = append(r.defaults.meta, r.sets(s, "meta_attributes")...)
		r.defaults.params = append(r.defaults.params, r.sets(s, "instance_attributes")...)
		spare(s)
	}
	for _, s := range conf.parts("op_defaults") {
		r.defaults.op = append(r.defaults.op, r.sets(s, "meta_attributes")...)
		spare(s)
	}
	r.properties.meta, r.properties.op = Values{}, Values{}
	for property, option := range map[string]string{"default-resource-stickiness": "resource-stickiness",
		"is-managed-default": "is-managed", "default-migration-threshold": "migration-threshold",
		"default-failure-timeout": "failure-timeout", "default-action-timeout": "timeout"} {
		v, set := r.Properties[property]
		switch {
		case !set:
			continue
		case option == "timeout":
			r.properties.op[option] = v
		default:
			r.properties.meta[option] = v
		}
		delete(r.Properties, property)
		v.From.Spare = true
	}
}

func spare(e *Element) { e.Walk(func(c *Element) { c.Spare = true }) }

func (r *reader) readTags(conf *Element) {
	r.Tags = section(conf, "tags", "tag")
	for _, tag := range r.Tags {
		members := []*Resource{}
		for _, ref := range tag.parts("obj_ref") {
			if resource := r.resources[ref.ID()]; resource != nil {
				members = append(members, resource)
			}
		}
		r.tagged[tag.ID()] = members
	}
}

func (r *reader) readRest(conf *Element) {
	for _, e := range section(conf, "fencing-topology", "fencing-level") {
		r.Levels = append(r.Levels, Level{Element: e, Index: int(ParseScore(e.Get("index"))), Devices: strings.Split(e.Get("devices"), ","),
			Target: e.Get("target"), Pattern: e.Get("target-pattern"), Attribute: e.Get("target-attribute"), Value: e.Get("target-value")})
	}
	for _, e := range section(conf, "alerts", "alert") {
		e.accept()
		a := Alert{Element: e, Path: e.Get("path")}
		for _, recipient := range e.all("recipient") {
			a.Recipients = append(a.Recipients, recipient.Get("value"))
		}
		r.Alerts = append(r.Alerts, a)
	}
	r.ACLs = section(conf, "acls", "acl_role", "acl_target", "acl_user", "acl_group")
	for _, e := range r.ACLs {
		e.accept()
	}
}
