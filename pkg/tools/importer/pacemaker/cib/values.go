package cib

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Score weighs a preference. Infinity means "must", and -Infinity "must not".
type Score int

// Infinity is the highest score.
const Infinity Score = 1_000_000

// ParseScore reads a score as Pacemaker does: the digits at its start count, and anything else is 0.
func ParseScore(text string) Score {
	text = strings.TrimSpace(text)
	sign := Score(1)
	if strings.HasPrefix(text, "-") {
		sign = -1
	}
	text = strings.TrimLeft(text, "+-")
	if strings.EqualFold(text, "infinity") {
		return sign * Infinity
	}
	digits, _ := leadingDigits(text)
	n, _ := strconv.ParseInt(digits, 10, 32) // too large a number gives the largest
	return sign * Score(min(n, int64(Infinity)))
}

// Plus adds two scores. "Must not" wins over "must".
func (s Score) Plus(other Score) Score {
	switch {
	case s <= -Infinity || other <= -Infinity:
		return -Infinity
	case s >= Infinity || other >= Infinity:
		return Infinity
	}
	return max(-Infinity, min(Infinity, s+other))
}

func leadingDigits(text string) (digits, rest string) {
	rest = strings.TrimLeft(text, "0123456789")
	return text[:len(text)-len(rest)], rest
}

const maxDuration = 366 * 24 * time.Hour

var isoDuration = regexp.MustCompile(`^P(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$`)

// ParseDuration reads a time such as 20, 500ms, 5min or PT1M. It returns 0 for anything else.
func ParseDuration(text string) time.Duration {
	times := func(digits string, unit time.Duration) time.Duration {
		n, _ := strconv.ParseInt(digits, 10, 64)
		return min(time.Duration(n), maxDuration/unit) * unit
	}
	text = strings.TrimSpace(text)
	if strings.HasPrefix(text, "P") {
		var sum time.Duration
		if m := isoDuration.FindStringSubmatch(text); m != nil {
			for i, unit := range []time.Duration{7 * 24 * time.Hour, 24 * time.Hour, time.Hour, time.Minute, time.Second} {
				sum += times(m[i+1], unit)
			}
		}
		return sum
	}
	digits, unit := leadingDigits(text)
	if fraction, ok := strings.CutPrefix(unit, "."); ok {
		_, unit = leadingDigits(fraction)
	}
	switch unit = strings.ToLower(strings.TrimSpace(unit)); {
	case strings.HasPrefix(unit, "ms"):
		return times(digits, time.Millisecond)
	case strings.HasPrefix(unit, "us"):
		return times(digits, time.Microsecond).Truncate(time.Millisecond)
	case unit == "" || unit[0] == 's':
		return times(digits, time.Second)
	case unit[0] == 'm':
		return times(digits, time.Minute)
	case unit[0] == 'h':
		return times(digits, time.Hour)
	}
	return 0
}

// ParseBool reads a truth value, and returns otherwise for any other text.
func ParseBool(text string, otherwise bool) bool {
	switch strings.ToLower(text) {
	case "true", "on", "yes", "y", "1":
		return true
	case "false", "off", "no", "n", "0":
		return false
	}
	return otherwise
}

// A Value is a parameter, option or attribute.
type Value struct {
	Text string
	From *Element // an nvpair, or the element that has it as an XML attribute; nil if it is not set
}

// Values are values by their names.
type Values map[string]Value

// Find returns the value of the first name that is set.
func (v Values) Find(names ...string) Value {
	for _, name := range names {
		if value, ok := v[name]; ok {
			return value
		}
	}
	return Value{}
}

// Text returns the text of the first name that is set.
func (v Values) Text(names ...string) string { return v.Find(names...).Text }

// Bool returns a truth value, or otherwise if there is none.
func (v Values) Bool(name string, otherwise bool) bool { return ParseBool(v[name].Text, otherwise) }

// Int returns the number of the first name that is set, or otherwise.
func (v Values) Int(otherwise int, names ...string) int {
	if text := v.Text(names...); text != "" {
		return int(ParseScore(text))
	}
	return otherwise
}

// Names returns the sorted names.
func (v Values) Names() []string { return slices.Sorted(maps.Keys(v)) }

// offer sets a value unless it is set already.
func (v Values) offer(name string, value Value) {
	if _, set := v[name]; set || value.Text == "#default" {
		value.From.Spare = true
		return
	}
	v[name] = value
}

// A set is a list of values, which counts where its rules hold.
type set struct {
	element *Element
	score   Score
	rules   []*Rule
	pairs   []pair
	fault   string
}

type pair struct {
	name string
	Value
}

// sets returns the element's sets of one kind, in the order of their precedence.
func (r *reader) sets(e *Element, kind string) []*set {
	var list []*set
	for _, s := range e.parts(kind) {
		list = append(list, r.set(s))
	}
	slices.SortStableFunc(list, func(a, b *set) int { return cmp.Compare(b.score, a.score) })
	return list
}

func (r *reader) set(reference *Element) *set {
	e := r.follow(reference)
	if e == nil {
		return &set{element: reference, fault: dangling(reference)}
	}
	if s := r.readSets[e]; s != nil {
		return s
	}
	s := &set{element: e, score: ParseScore(e.Get("score"))}
	r.readSets[e] = s
	if e.ID() == "cib-bootstrap-options" {
		s.score = Infinity + 1
	}
	for _, rule := range e.parts("rule") {
		s.rules = append(s.rules, r.rule(rule, 0))
	}
	pairs := e.all("nvpair")
	for _, wrapper := range e.parts("attributes") {
		pairs = append(pairs, wrapper.all("nvpair")...)
	}
	for _, p := range pairs {
		target := r.follow(p)
		if target == nil {
			s.fault = dangling(p)
			continue
		}
		p.Spare = p.Spare || len(s.rules) > 0
		s.pairs = append(s.pairs, pair{cmp.Or(p.Get("name"), target.Get("name")), Value{cmp.Or(p.Get("value"), target.Get("value")), p}})
	}
	return s
}

// follow returns the element that an id-ref names, the element itself if it has none, or nil.
func (r *reader) follow(e *Element) *Element {
	id := e.Get("id-ref")
	if id == "" {
		return e
	}
	target := r.byID[id]
	if target == nil || target.Get("id-ref") != "" || target.Name != e.Name && !(isSet(target) && isSet(e)) {
		return nil
	}
	return target
}

func isSet(e *Element) bool { return strings.HasSuffix(e.Name, "_attributes") }

func dangling(e *Element) string {
	return "it refers to " + e.Get("id-ref") + ", which the CIB does not define"
}

// collect offers the values of the sets whose rules hold. It returns the first fault of a set.
func (r *reader) collect(into Values, sets []*set, in Context, rename func(string) string) (fault Fault) {
	for _, s := range sets {
		if !r.Spend(1 + len(s.pairs)) {
			break
		}
		why, holds := s.fault, len(s.rules) == 0
		for _, rule := range s.rules {
			why = cmp.Or(why, rule.Fault, r.unsteady(rule))
			holds = holds || why == "" && r.Holds(rule, in)
		}
		if why != "" && fault.Why == "" {
			fault = Fault{s.element, why}
		}
		if !holds {
			continue
		}
		for _, p := range s.pairs {
			into.offer(rename(p.name), p.Value)
		}
	}
	return fault
}

// unsteady says why a rule's answer can change while the cluster runs, or returns "".
func (r *reader) unsteady(rule *Rule) string {
	for _, name := range rule.Attributes {
		if !r.Fixed(name) {
			return "its rule depends on the node attribute " + name + ", which a program sets"
		}
	}
	return ""
}

func asWritten(name string) string { return name }

// option returns today's name of an option.
func (r *reader) option(name string) string {
	if r.old {
		name = strings.ReplaceAll(name, "_", "-")
	}
	if rest, ok := strings.CutPrefix(name, "master-"); ok && strings.HasSuffix(rest, "max") {
		return "promoted-" + rest
	}
	return name
}
