package cib

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

const (
	maxRuleDepth = 16
	maxRuleSize  = 500
)

// A Rule is a condition on a node, a resource or an operation.
type Rule struct {
	// Attributes lists the node attributes that the rule tests.
	Attributes []string
	// Fault says why the rule cannot be evaluated, if so.
	Fault string

	element *Element
	terms   []*Rule
	size    int
}

// A Context is what a rule is evaluated for. Each field may be left out.
type Context struct {
	Attribute func(name string) (value string, defined bool)
	Resource  *Resource
	Op        *Op
}

func (r *reader) rule(reference *Element, depth int) *Rule {
	e := r.follow(reference)
	switch {
	case e == nil:
		return &Rule{element: reference, Fault: dangling(reference)}
	case r.readRules[e] != nil:
		return r.readRules[e]
	}
	rule := &Rule{element: e, size: 1, Fault: "its rule contains itself"} // until it has been read
	r.readRules[e] = rule
	e.accept()
	e.Part = true
	fault := ""
	switch {
	case depth > maxRuleDepth:
		fault = "its rules are nested too deeply"
	case e.Name == "date_expression":
		fault = "its rule depends on the date or time, and Holdfast has no such rules"
	case e.Name == "expression":
		rule.Attributes = []string{e.Get("attribute")}
	case e.Name == "rule":
		for _, c := range e.Children {
			term := r.rule(c, depth+1)
			fault = cmp.Or(fault, term.Fault)
			if rule.size += term.size; rule.size > maxRuleSize {
				fault = "its rule is too long"
				break
			}
			rule.terms, rule.Attributes = append(rule.terms, term), append(rule.Attributes, term.Attributes...)
		}
		slices.Sort(rule.Attributes)
		rule.Attributes = slices.Compact(rule.Attributes)
	case e.Name != "rsc_expression" && e.Name != "op_expression":
		fault = "its rule has the unknown element <" + e.Name + ">"
	}
	rule.Fault = fault
	return rule
}

// Holds evaluates a rule that has no fault.
func (c *Config) Holds(r *Rule, in Context) bool { return c.Spend(r.size) && r.holds(in) }

func (r *Rule) holds(in Context) bool {
	e := r.element
	fits := func(attribute, value string) bool { return e.Get(attribute) == "" || e.Get(attribute) == value }
	switch e.Name {
	case "expression":
		return attributeFits(e, in)
	case "rsc_expression":
		return in.Resource != nil && fits("class", in.Resource.Class) && fits("provider", in.Resource.Provider) && fits("type", in.Resource.Type)
	case "op_expression":
		return in.Op != nil && fits("name", in.Op.Name) && (e.Get("interval") == "" || ParseDuration(e.Get("interval")) == in.Op.Interval)
	}
	decisive := strings.EqualFold(e.Get("boolean-op"), "or")
	for _, term := range r.terms {
		if term.holds(in) == decisive {
			return decisive
		}
	}
	return !decisive
}

func attributeFits(e *Element, in Context) bool {
	have, defined := "", false
	if in.Attribute != nil {
		have, defined = in.Attribute(e.Get("attribute"))
	}
	want := e.Get("value")
	switch source := e.Get("value-source"); {
	case in.Resource != nil && source == "param":
		want = in.Resource.Params.Text(want)
	case in.Resource != nil && source == "meta":
		want = in.Resource.Meta.Text(want)
	}
	operation, kind := strings.ToLower(e.Get("operation")), strings.ToLower(e.Get("type"))
	switch operation {
	case "defined", "not_defined":
		return defined == (operation == "defined")
	case "eq", "ne":
		return (defined && compare(have, want, cmp.Or(kind, "string")) == 0) == (operation == "eq")
	}
	order := compare(have, want, kind)
	return defined && (order < 0 && strings.HasPrefix(operation, "lt") || order > 0 && strings.HasPrefix(operation, "gt") ||
		order == 0 && strings.HasSuffix(operation, "te"))
}

// compare compares two values of a type. Numbers are the default, and what is no number is compared as text.
func compare(a, b, kind string) int {
	if kind == "version" {
		return slices.Compare(version(a), version(b))
	}
	x, errA := strconv.ParseFloat(a, 64)
	y, errB := strconv.ParseFloat(b, 64)
	switch {
	case kind == "string" || errA != nil || errB != nil:
		return strings.Compare(strings.ToLower(a), strings.ToLower(b))
	case kind == "integer":
		return cmp.Compare(int64(x), int64(y))
	}
	return cmp.Compare(x, y)
}

func version(text string) []Score {
	var numbers []Score
	for part := range strings.SplitSeq(text, ".") {
		numbers = append(numbers, ParseScore(part))
	}
	for len(numbers) > 0 && numbers[len(numbers)-1] == 0 {
		numbers = numbers[:len(numbers)-1]
	}
	return numbers
}
