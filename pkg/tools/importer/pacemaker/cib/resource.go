package cib

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// A Kind is a kind of resource.
type Kind string

// The kinds of resources. A master of an old schema is a promotable Clone.
const (
	Primitive Kind = "primitive"
	Group     Kind = "group"
	Clone     Kind = "clone"
	Bundle    Kind = "bundle"
)

// A Role is the role of a promotable instance. It is empty for "started", which means any role.
type Role string

// The roles.
const (
	Promoted   Role = "promoted"
	Unpromoted Role = "unpromoted"
	Stopped    Role = "stopped"
)

// ParseRole reads a role by its old or new name.
func ParseRole(text string) Role {
	switch strings.ToLower(text) {
	case "master", "promoted":
		return Promoted
	case "slave", "unpromoted":
		return Unpromoted
	case "stopped":
		return Stopped
	}
	return ""
}

// A Resource is a primitive, or something that contains primitives. Its values include those that it inherits.
type Resource struct {
	Element               *Element
	ID                    string
	Kind                  Kind
	Promotable            bool
	Class, Provider, Type string
	Parent                *Resource
	Children              []*Resource

	Params, Meta, Utilization Values
	// Varying lists the parameters whose values differ between the nodes.
	Varying []string
	// Ops has the enabled operations. Start and stop are always there.
	Ops []*Op
	// Fault says why the resource cannot be understood, if so.
	Fault Fault

	paramSets []*set
}

// An Op is an operation of a primitive.
type Op struct {
	Element  *Element // nil if the operation is only implied
	Name     string
	Role     Role
	Interval time.Duration
	// Meta has the options, such as timeout, with their defaults. Params has the parameters for this operation alone.
	Meta, Params Values
}

// Timeout returns the operation's time limit.
func (o *Op) Timeout() time.Duration {
	return cmp.Or(ParseDuration(o.Meta.Text("timeout")), 20*time.Second)
}

// Agent returns the name of a primitive's agent, such as ocf:heartbeat:apache.
func (r *Resource) Agent() string {
	if r.Class == "ocf" {
		return r.Class + ":" + r.Provider + ":" + r.Type
	}
	return r.Class + ":" + r.Type
}

// Top returns the outermost resource that contains this one, or the resource itself.
func (r *Resource) Top() *Resource {
	for r.Parent != nil {
		r = r.Parent
	}
	return r
}

// Walk calls f for the resource and all that it contains.
func (r *Resource) Walk(f func(*Resource)) {
	f(r)
	for _, c := range r.Children {
		c.Walk(f)
	}
}

func (r *Resource) fail(f Fault) {
	if r.Fault.Why == "" {
		r.Fault = f
	}
}

var resourceElements = []string{"primitive", "group", "clone", "master", "master_slave", "bundle"}

// misplacedOptions are the options that old schemas allow among the parameters.
var misplacedOptions = strings.Fields(`target-role is-managed resource-stickiness resource-failure-stickiness migration-threshold
	multiple-active restart-type allow-migrate clone-max clone-node-max promoted-max promoted-node-max globally-unique`)

// IsOption reports whether a parameter is really one of Pacemaker's own options.
func IsOption(parameter string) bool {
	return slices.Contains(misplacedOptions, strings.Replace(strings.ReplaceAll(parameter, "_", "-"), "master-", "promoted-", 1))
}

func (r *reader) readResources(conf *Element) {
	r.Templates = section(conf, "resources", "template")
	r.strangeIn = map[*Element]string{}
	for _, e := range r.Templates {
		r.tagged[e.ID()] = []*Resource{}
		r.resource(e, nil) // so that an unused one is understood too
		r.strangeIn[e] = e.strange()
		spare(e)
	}
	for _, e := range section(conf, "resources", resourceElements...) {
		top := r.resource(e, nil)
		if what := e.strange(); what != "" {
			top.fail(Fault{e, "it has " + what})
		}
		r.Resources = append(r.Resources, top)
	}
}

func (r *reader) resource(e *Element, parent *Resource) *Resource {
	res := &Resource{Element: e, ID: e.ID(), Kind: Kind(e.Name), Parent: parent, Params: Values{}, Meta: Values{}, Utilization: Values{}}
	switch {
	case e.Name == "template":
		res.Kind = Primitive
	case res.ID == "":
		res.fail(Fault{e, "it has no id"})
	case r.resources[res.ID] != nil:
		res.fail(Fault{e, "another resource has the same id"})
	default:
		r.resources[res.ID] = res
	}
	sources := r.withTemplate(res)
	for _, source := range sources {
		res.Class, res.Provider = cmp.Or(res.Class, source.Get("class")), cmp.Or(res.Provider, source.Get("provider"))
		res.Type = cmp.Or(res.Type, source.Get("type"))
	}
	res.Class = strings.ToLower(res.Class)
	r.readValues(res, sources)
	if strings.HasPrefix(e.Name, "master") {
		res.Kind, res.Promotable = Clone, true
	}
	var inner []string
	switch res.Kind {
	case Primitive:
		r.readOps(res, sources)
	case Bundle:
		for _, part := range e.parts("docker", "podman", "rkt", "network", "storage") {
			part.accept()
		}
		inner = []string{"primitive"}
	case Clone:
		res.Promotable = res.Promotable || res.Meta.Bool("promotable", false)
		inner = []string{"primitive", "group"}
	case Group:
		inner = []string{"primitive"}
	}
	for _, child := range e.all(inner...) {
		res.Children = append(res.Children, r.resource(child, res))
	}
	return res
}

// withTemplate returns the resource's element, followed by that of its template.
func (r *reader) withTemplate(res *Resource) []*Element {
	e := res.Element
	if e.Name != "primitive" || e.Get("template") == "" {
		return []*Element{e}
	}
	id := e.Get("template")
	template := r.byID[id]
	what, defined := r.strangeIn[template]
	if what != "" {
		res.fail(Fault{e, "its template has " + what})
	}
	if !defined {
		res.fail(Fault{e, "its template " + id + " is not defined"})
		return []*Element{e}
	}
	if !r.Spend(len(template.Children)) {
		return []*Element{e}
	}
	r.tagged[id] = append(r.tagged[id], res)
	return []*Element{e, template}
}

// optionAttributes are the options that schema 0.6 has as XML attributes.
var optionAttributes = append(strings.Fields("priority ordered collocated interleave notify"), misplacedOptions...)

func (r *reader) readValues(res *Resource, sources []*Element) {
	in := Context{Resource: res}
	for _, e := range sources {
		for _, name := range optionAttributes {
			if text := e.Get(name); text != "" {
				res.Meta.offer(name, Value{text, e})
			}
		}
		res.fail(r.collect(res.Meta, r.sets(e, "meta_attributes"), in, r.option))
		res.fail(r.collect(res.Utilization, r.sets(e, "utilization"), in, asWritten))
		res.paramSets = append(res.paramSets, r.sets(e, "instance_attributes")...)
	}
	inherited := r.defaults.params
	if res.Parent != nil {
		inherited = res.Parent.paramSets
	}
	if r.Spend(len(inherited)) {
		res.paramSets = append(res.paramSets, inherited...)
	}
	r.readParams(res)
	if res.Parent != nil && r.Spend(len(res.Parent.Meta)) {
		for name, v := range res.Parent.Meta {
			if !r.isDefault(v) { // defaults can depend on the agent, so they are evaluated again
				res.Meta.offer(name, v)
			}
		}
	}
	res.fail(r.collect(res.Meta, r.defaults.meta, in, r.option))
	for name, v := range r.properties.meta {
		res.Meta.offer(name, v)
	}
}

func (r *reader) isDefault(v Value) bool {
	for e := v.From; e != nil; e = e.Parent {
		if e.Name == "rsc_defaults" || e.Name == "crm_config" {
			return true
		}
	}
	return false
}

func (r *reader) readParams(res *Resource) {
	if !slices.ContainsFunc(res.paramSets, func(s *set) bool { return len(s.rules) > 0 }) {
		res.fail(r.collect(res.Params, res.paramSets, Context{}, asWritten))
	} else {
		r.readParamsByNode(res)
	}
	if !r.old {
		return
	}
	for _, name := range res.Params.Names() {
		option := r.option(name)
		if IsOption(name) || res.Kind != Primitive && slices.Contains(optionAttributes, option) {
			res.Meta.offer(option, res.Params[name])
			delete(res.Params, name)
		}
	}
	if res.Parent != nil { // what the parent has as its option is no parameter here
		maps.DeleteFunc(res.Params, func(name string, v Value) bool { return res.Parent.Meta[r.option(name)].From == v.From })
	}
}

func (r *reader) readParamsByNode(res *Resource) {
	seen := map[string]int{}
	for _, n := range r.Nodes {
		here := Values{}
		in := Context{Resource: res, Attribute: func(name string) (string, bool) { return r.Attribute(n, name) }}
		res.fail(r.collect(here, res.paramSets, in, asWritten))
		for name, v := range here {
			if res.Params.offer(name, v); res.Params[name].Text == v.Text {
				seen[name]++
			}
		}
	}
	res.Varying = slices.DeleteFunc(res.Params.Names(), func(name string) bool { return seen[name] == len(r.Nodes) })
}

var opAttributes = strings.Fields("timeout on-fail start-delay interval-origin record-pending requires prereq enabled disabled")

func (r *reader) readOps(res *Resource, sources []*Element) {
	type key struct {
		name     string
		promoted bool
	}
	owner := map[key]*Element{}
	add := func(op *Op) {
		res.fail(r.collect(op.Meta, r.defaults.op, Context{Resource: res, Op: op}, r.option))
		for name, v := range r.properties.op {
			op.Meta.offer(name, v)
		}
		res.Ops = append(res.Ops, op)
	}
	for _, source := range sources {
		for _, e := range r.opElements(res, source) {
			op := r.op(res, e)
			k := key{op.Name, op.Role == Promoted}
			if !op.Meta.Bool("enabled", true) || op.Meta.Bool("disabled", false) || owner[k] != nil && owner[k] != source {
				spare(e)
				continue
			}
			owner[k] = source
			add(op)
		}
	}
	for _, name := range []string{"start", "stop"} {
		if owner[key{name, false}] == nil && owner[key{name, true}] == nil {
			add(&Op{Name: name, Meta: Values{}})
		}
	}
}

func (r *reader) opElements(res *Resource, source *Element) []*Element {
	var ops []*Element
	for _, reference := range source.parts("operations") {
		if list := r.follow(reference); list == nil {
			res.fail(Fault{res.Element, dangling(reference)})
		} else if r.Spend(5 * len(list.Children)) {
			ops = append(ops, list.all("op")...)
		}
	}
	return ops
}

func (r *reader) op(res *Resource, e *Element) *Op {
	op := &Op{Element: e, Name: e.Get("name"), Role: ParseRole(e.Get("role")), Interval: ParseDuration(e.Get("interval")), Meta: Values{}}
	for _, name := range opAttributes {
		if text := e.Get(name); text != "" {
			op.Meta[name] = Value{text, e}
		}
	}
	if len(e.Children) > 0 && r.Spend(len(e.Children)) {
		op.Params = Values{}
		in := Context{Resource: res, Op: op}
		res.fail(r.collect(op.Meta, r.sets(e, "meta_attributes"), in, r.option))
		res.fail(r.collect(op.Params, r.sets(e, "instance_attributes"), in, asWritten))
	}
	return op
}
