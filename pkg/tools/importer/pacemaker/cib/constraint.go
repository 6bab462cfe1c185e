package cib

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A Location is a location constraint for one resource, or one rule of it.
type Location struct {
	Element  *Element
	Resource *Resource
	Role     Role
	// Either Node or Rule selects the nodes.
	Node string
	Rule *Rule
	// If ScoreAttribute is set, that attribute of each node is its score.
	Score          Score
	ScoreAttribute string
	// Exclusive keeps the resource off all nodes that no exclusive constraint selects.
	Exclusive bool

	submatches []string
}

// Expand replaces %1 and the like in the name of a node attribute with what the constraint's pattern matched.
func (l *Location) Expand(name string) string {
	for i, match := range l.submatches[:min(len(l.submatches), 10)] {
		name = strings.Replace(name, "%"+strconv.Itoa(i), match, 2)
	}
	return name
}

// An End is one of the two resources of a colocation or an order.
type End struct {
	Resource *Resource
	Role     Role   // of a colocation
	Action   string // of an order: start, stop, promote or demote
}

// A Colocation places Dependent with Primary, or away from it if the score is negative.
type Colocation struct {
	Element            *Element
	Dependent, Primary End
	Score              Score
	// NodeAttribute is set if the nodes only need the same value of it.
	NodeAttribute string
	// NoInfluence means that Primary does not move for the sake of Dependent.
	NoInfluence bool
}

// An Order puts an action of one resource before an action of another.
type Order struct {
	Element     *Element
	First, Then End
	Kind        string // Mandatory, Optional or Serialize
	Symmetrical bool
	// AnyOf means that First is one of several, of which one is enough.
	AnyOf bool
}

// A Ticket ties a resource to the site that holds a ticket.
type Ticket struct {
	Element  *Element
	Resource *Resource
	Name     string
}

// An Unusable is a constraint that could not be understood.
type Unusable struct {
	Fault
	Resources []*Resource
}

// pairWork is the work that one relation between two resources is counted as.
const pairWork = 25

// A constraint is an element that is being read.
type constraint struct {
	*reader
	e       *Element
	named   []*Resource
	missing string // a resource that does not exist
	fault   string
}

func (r *reader) readConstraints(conf *Element) {
	for _, e := range section(conf, "constraints", "rsc_location", "rsc_colocation", "rsc_order", "rsc_ticket") {
		c, before := &constraint{reader: r, e: e}, *r.Config
		for _, lifetime := range e.parts("lifetime") {
			lifetime.accept()
			c.fault = "it has a lifetime, and Holdfast has no rules on the date or time"
		}
		switch e.Name {
		case "rsc_location":
			c.location()
		case "rsc_colocation":
			c.colocation()
		case "rsc_order":
			c.order()
		default:
			c.ticket()
		}
		if what := e.strange(); what != "" {
			c.fault = "it has " + what
		}
		switch {
		case c.fault != "":
			r.Locations, r.Colocations, r.Orders, r.Tickets = before.Locations, before.Colocations, before.Orders, before.Tickets
			r.Unusable = append(r.Unusable, Unusable{Fault{e, c.fault}, c.named})
		case c.missing != "":
			r.Void = append(r.Void, Fault{e, "it names " + c.missing + ", which the CIB does not define"})
		case r.constraints() == before.constraints():
			r.Void = append(r.Void, Fault{e, "it applies to no resource"})
		}
	}
}

func (c *Config) constraints() int {
	return len(c.Locations) + len(c.Colocations) + len(c.Orders) + len(c.Tickets)
}

// resolve returns the resource of that id, or those of a tag or a template.
func (c *constraint) resolve(id string) []*Resource {
	found, isTag := c.tagged[id]
	if r := c.resources[id]; r != nil {
		found = []*Resource{r}
	} else if !isTag {
		c.missing = id
	}
	if !c.Spend(len(found)) {
		return nil
	}
	c.named = append(c.named, found...)
	return found
}

// A resourceSet is a list of resources in a constraint.
type resourceSet struct {
	element    *Element
	ends       []End
	sequential bool
}

func (c *constraint) resourceSets() []resourceSet {
	var sets []resourceSet
	for _, reference := range c.e.parts("resource_set") {
		e := c.follow(reference)
		if e == nil {
			c.fault = dangling(reference)
			continue
		}
		if !c.Spend(len(e.Children)) {
			break
		}
		s := resourceSet{element: e, sequential: ParseBool(e.Get("sequential"), true)}
		for _, name := range []string{"require-all", "ordering", "score", "kind", "symmetrical"} {
			e.Get(name) // Each kind of constraint reads those that count for it.
		}
		role, action := ParseRole(e.Get("role")), cmp.Or(e.Get("action"), "start")
		for _, ref := range e.parts("resource_ref") {
			s.ends = append(s.ends, c.ends(ref.ID(), role, action)...)
		}
		sets = append(sets, s)
	}
	return sets
}

func (c *constraint) ends(id string, role Role, action string) []End {
	var ends []End
	for _, r := range c.resolve(id) {
		ends = append(ends, End{r, role, strings.ToLower(action)})
	}
	return ends
}

// first returns the set's first resource, or all if they have no order. last is its counterpart.
func (s resourceSet) first() []End {
	if s.sequential && len(s.ends) > 0 {
		return s.ends[:1]
	}
	return s.ends
}

func (s resourceSet) last() []End {
	if s.sequential && len(s.ends) > 0 {
		return s.ends[len(s.ends)-1:]
	}
	return s.ends
}

// pairs calls f for each end of one list with each end of the other.
func (c *constraint) pairs(these, those []End, f func(a, b End)) {
	for _, a := range these {
		if !c.Spend(pairWork * len(those)) {
			return
		}
		for _, b := range those {
			f(a, b)
		}
	}
}

// subjects returns the resources of a location or a ticket.
func (c *constraint) subjects(role Role) []End {
	var ends []End
	if id := c.e.Get("rsc"); id != "" {
		ends = c.ends(id, role, "")
	}
	for _, s := range c.resourceSets() {
		ends = append(ends, s.ends...)
	}
	return ends
}

func (c *constraint) ticket() {
	c.e.Get("loss-policy")
	name := c.e.Get("ticket")
	for _, end := range c.subjects(ParseRole(c.e.Get("rsc-role"))) {
		c.Tickets = append(c.Tickets, Ticket{c.e, end.Resource, name})
	}
}

func (c *constraint) location() {
	e := c.e
	plain := Location{Element: e, Role: ParseRole(e.Get("role")), Node: e.Get("node"), Score: ParseScore(e.Get("score")),
		Exclusive: e.Get("resource-discovery") == "exclusive"}
	var forms []Location
	if plain.Node != "" {
		forms = append(forms, plain)
	}
	for _, reference := range e.parts("rule") {
		l := plain
		l.Node, l.Rule = "", c.rule(reference, 0)
		rule := l.Rule.element
		l.Role, l.Score = cmp.Or(ParseRole(rule.Get("role")), l.Role), ParseScore(rule.Get("score"))
		if rule.Get("score") == "" {
			l.ScoreAttribute = rule.Get("score-attribute")
		}
		c.fault = cmp.Or(c.fault, l.Rule.Fault)
		forms = append(forms, l)
	}
	add := func(end End, submatches []string) {
		if !c.Spend(pairWork * len(forms)) {
			return
		}
		for _, l := range forms {
			l.Resource, l.Role, l.submatches = end.Resource, cmp.Or(l.Role, end.Role), submatches
			c.Locations = append(c.Locations, l)
		}
	}
	for _, end := range c.subjects("") {
		add(end, nil)
	}
	if pattern := e.Get("rsc-pattern"); pattern != "" {
		c.matching(pattern, add)
	}
}

// maxPattern is the length of the longest regular expression that is tried.
const maxPattern = 1000

// Pattern compiles a regular expression of the CIB. It returns nil for one that cannot be used.
func (c *Config) Pattern(text string) *regexp.Regexp {
	if len(text) > maxPattern || !c.Spend(pairWork+len(text)+1000*strings.Count(text, "{")) {
		return nil
	}
	expression, _ := regexp.CompilePOSIX(text)
	return expression
}

func (c *constraint) matching(pattern string, add func(End, []string)) {
	pattern, inverted := strings.CutPrefix(pattern, "!")
	expression := c.Pattern(pattern)
	if expression == nil {
		c.fault, c.named = "its pattern is not a regular expression that Holdfast can read", c.Resources
		c.Spend(len(c.Resources))
		return
	}
	for _, r := range c.Resources {
		if !c.Spend(1 + len(r.ID)*len(pattern)/200) {
			return
		}
		if match := expression.FindStringSubmatch(r.ID); (match != nil) != inverted {
			c.named = append(c.named, r)
			add(End{Resource: r}, match)
		}
	}
}

func (c *constraint) colocation() {
	e := c.e
	e.Get("symmetrical") // Pacemaker ignores it.
	noInfluence := !ParseBool(e.Get("influence"), true)
	score, attribute := ParseScore(e.Get("score")), e.Get("node-attribute")
	if attribute == "#uname" || attribute == "#id" {
		attribute = ""
	}
	add := func(dependents, primaries []End, score Score) {
		c.pairs(dependents, primaries, func(a, b End) {
			c.Colocations = append(c.Colocations, Colocation{e, a, b, score, attribute, noInfluence})
		})
	}
	if id := cmp.Or(e.Get("rsc"), e.Get("from")); id != "" {
		add(c.ends(id, ParseRole(cmp.Or(e.Get("rsc-role"), e.Get("from-role"))), ""),
			c.ends(cmp.Or(e.Get("with-rsc"), e.Get("to")), ParseRole(cmp.Or(e.Get("with-rsc-role"), e.Get("to-role"))), ""), score)
	}
	sets := c.resourceSets()
	for i, s := range sets {
		within := score
		if own := s.element.Get("score"); own != "" {
			within = ParseScore(own)
		}
		for k := 1; s.sequential && k < len(s.ends); k++ {
			switch {
			case within < 0:
				add(s.ends[k:k+1], s.ends[:k], within)
			case s.element.Get("ordering") == "listed":
				add(s.ends[k-1:k], s.ends[k:k+1], within)
			default:
				add(s.ends[k:k+1], s.ends[k-1:k], within)
			}
		}
		if i > 0 {
			add(sets[i-1].first(), s.last(), score)
		}
	}
}

func orderKind(e *Element, otherwise string) string {
	kinds := []string{"Mandatory", "Optional", "Serialize"}
	kind, score := e.Get("kind"), e.Get("score")
	switch i := slices.IndexFunc(kinds, func(k string) bool { return strings.EqualFold(k, kind) }); {
	case i >= 0:
		return kinds[i]
	case score != "" && ParseScore(score) == 0:
		return "Optional"
	}
	return otherwise
}

func (c *constraint) order() {
	e := c.e
	o := Order{Element: e, Kind: orderKind(e, "Mandatory"), Symmetrical: ParseBool(e.Get("symmetrical"), true)}
	e.Get("require-all") // false: one instance of a clone is enough, as it is for Holdfast
	add := func(o Order, firsts, thens []End) {
		c.pairs(firsts, thens, func(a, b End) {
			o.First, o.Then = a, b
			c.Orders = append(c.Orders, o)
		})
	}
	if id := e.Get("first"); id != "" {
		action := cmp.Or(e.Get("first-action"), "start")
		add(o, c.ends(id, "", action), c.ends(e.Get("then"), "", cmp.Or(e.Get("then-action"), action)))
	}
	if id := e.Get("from"); id != "" { // schema 0.6: "from" starts after "to", unless the type is "before"
		action := cmp.Or(e.Get("action"), "start")
		then, first := c.ends(id, "", action), c.ends(e.Get("to"), "", cmp.Or(e.Get("to-action"), action))
		if e.Get("type") == "before" {
			first, then = then, first
		}
		add(o, first, then)
	}
	sets := c.resourceSets()
	for i, s := range sets {
		within := o
		within.Kind, within.Symmetrical = orderKind(s.element, o.Kind), ParseBool(s.element.Get("symmetrical"), o.Symmetrical)
		for k := 1; (s.sequential || within.Kind == "Serialize") && k < len(s.ends); k++ {
			add(within, s.ends[k-1:k], s.ends[k:k+1])
		}
		if i > 0 {
			between, firsts := o, sets[i-1].last()
			between.AnyOf = len(firsts) > 1 && !ParseBool(sets[i-1].element.Get("require-all"), true)
			add(between, firsts, s.first())
		}
	}
}
