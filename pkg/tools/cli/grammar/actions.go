package grammar

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// Actions is the table from which the parser, help and completion are made.
var Actions []Action

// An Action is the first word of a command line. Its operations say which classes it takes.
type Action struct {
	Name    string
	Aliases []string
	Doc     string
	// Operations lists the classes with handlers of their own; AnyClass handles every other class of the definition.
	Operations []Operation
	AnyClass   *Operation
	// Bare handles an action without a class (export, explain GROUP). All following words are its names.
	Bare *Operation
}

// An Operation is an action applied to a class.
type Operation struct {
	Class   string   // canonical name; empty for AnyClass and Bare
	Aliases []string // for classes that the definition does not have
	Usage   string   // what follows the class
	Doc     string
	Attrs   []Argument
	Options []Argument // one-letter options of its own
	Names   Arity
	Sets    bool // ATTR=VALUE words are the class's own attributes too, as with anyClass
	// Verbatim means that the output comes from a file or another program, and is never reformatted for a terminal.
	Verbatim bool
	Run      func(ctx context.Context, s *session.Session, t *Target) error
}

// An Argument is one ATTR=VALUE or option that an operation takes and that is not an attribute of the class. It has no type of its own, so that
// tables of them can be written without the names of its fields.
type Argument = struct {
	Name   string
	Values string // the values allowed after '='
	Doc    string
}

// Arity says how many names an operation takes.
type Arity int

const (
	NamesNone Arity = iota
	NamesOptional
	NamesOne     // exactly one
	NamesList    // one word with a list: RG[,RG]
	NamesListOpt // such a list or nothing
	NamesUpToTwo // one or two words
	NamesAll     // any number
)

// A Target identifies the objects that a command acts on.
type Target struct {
	Action    *Action
	Operation *Operation
	Class     *attribute.Class // nil for the tables' own classes
	Names     []string
	ClassWord string // as it was typed
	node      string // of move, when it was typed without NODE=
}

// Name returns the only name, or "".
func (t *Target) Name() string {
	if len(t.Names) == 0 {
		return ""
	}
	return t.Names[0]
}

// isClass reports whether the word names something that can be queried: people type `clmgr events`.
func isClass(word string) bool {
	for i := range Actions {
		for _, o := range Actions[i].Operations {
			if Actions[i].Name == "query" && (o.Class == word || slices.Contains(o.Aliases, word)) {
				return true
			}
		}
	}
	return slices.ContainsFunc(attribute.Classes(), func(c attribute.Class) bool { return c.Name == word || slices.Contains(c.Aliases, word) })
}

// FindAction finds an action by name, alias or unambiguous prefix, ignoring case.
func FindAction(word string) (*Action, error) {
	w := strings.ToLower(word)
	var starts []*Action
	var names []string
	for i := range Actions {
		a := &Actions[i]
		names = append(names, a.Name)
		if a.Name == w || slices.Contains(a.Aliases, w) {
			return a, nil
		}
		if w != "" && (strings.HasPrefix(a.Name, w) || hasPrefix(a.Aliases, w)) {
			starts = append(starts, a)
		}
	}
	switch len(starts) {
	case 1:
		return starts[0], nil
	case 0:
		if w == "lpm" {
			return nil, exit.Fail(exit.Failed, "%s", noMigration)
		}
		if f := findForeign(ForeignActions, word); f != nil {
			return nil, exit.Fail(exit.NotFound, "the action %s of PowerHA does not exist here: %s", f.Name, f.Why)
		}
		if isClass(w) {
			return nil, exit.Fail(exit.NotFound, "%q is a class and not an action. Put an action before it, for example: clmgr query %s", word, w)
		}
		if near := cluster.DidYouMean(w, names); near != "" {
			return nil, exit.Fail(exit.NotFound, "there is no action %q%s", word, near)
		}
		return nil, exit.Fail(exit.NotFound, "there is no action %q; clmgr help actions lists them", word)
	}
	var could []string
	for _, a := range starts {
		could = append(could, a.Name)
	}
	return nil, exit.Fail(exit.NotFound, "the action %q is ambiguous; it could be %s", word, strings.Join(could, " or "))
}

func hasPrefix(list []string, w string) bool {
	for _, l := range list {
		if len(w) > 1 && strings.HasPrefix(l, w) {
			return true
		}
	}
	return false
}

// Dispatch finds the operation and validates its arguments.
func (a *Action) Dispatch(ctx context.Context, s *session.Session, words []string) error {
	t, err := a.read(s, words)
	if err != nil {
		return err
	}
	return t.run(ctx, s)
}

// read checks what it can without the cluster.
func (a *Action) read(s *session.Session, words []string) (*Target, error) {
	t, err := a.Target(words)
	if err != nil {
		return nil, err
	}
	return t, t.readArguments(s)
}

func (t *Target) readArguments(s *session.Session) error {
	if t.node != "" {
		if slices.ContainsFunc(s.Set, func(a attribute.Assignment) bool { return strings.EqualFold(a.Attribute, "NODE") }) {
			return exit.Fail(exit.Incorrect, "%s: unexpected word %q (separate several names by commas only); usage: %s", t.What(), t.node, t.Usage())
		}
		s.Set = append(s.Set, attribute.Assignment{Attribute: "NODE", Value: t.node})
	}
	if err := t.takeReason(s); err != nil {
		return err
	}
	if err := checkListChanges(s, t); err != nil {
		return err
	}
	if err := withPrefixLengths(s); err != nil {
		return err
	}
	FileSpelling(s, t)
	if err := ForeignAttributes(s, t); err != nil {
		return err
	}
	if err := CheckOptions(s, t); err != nil {
		return err
	}
	return checkRestraint(s, t)
}

func (t *Target) run(ctx context.Context, s *session.Session) error {
	idleOptions(s, t)
	warnOfJoinedParams(s, t)
	if t.Operation.Verbatim {
		s.Verbatim()
	}
	// Some classes have their own TIMEOUT attribute, which takes precedence; --timeout still sets the wait.
	if own := t.SetsAttributes() && t.Class != nil && t.Class.Attribute("TIMEOUT") != nil; !own {
		if err := waitingTime(s); err != nil {
			return err
		}
	}
	if slices.Contains(t.Operation.Attrs, AtAttr) || slices.Contains(t.Operation.Attrs, UntilAttr) {
		if err := s.TakeTimes(); err != nil {
			return err
		}
	}
	s.Subject = session.Subject{Names: t.Names}
	if err := t.Operation.Run(ctx, s, t); !errors.Is(err, session.ErrPlanShown) {
		return err
	}
	return nil
}

// checkListChanges refuses += and -= where they would be taken for a plain =.
func checkListChanges(s *session.Session, t *Target) error {
	for _, a := range s.Set {
		if a.Op == "" {
			continue
		}
		name := strings.ToUpper(a.Attribute)
		if !t.Action.modifies() || !t.SetsAttributes() {
			return exit.Fail(exit.Incorrect, "%s: %s%s= works only when you modify an object of the cluster's definition; give the whole list with %s=",
				t.What(), name, a.Op, name)
		}
		if t.Class.Spelled(name) == nil {
			return cmp.Or(t.KnownAttributes([]attribute.Assignment{a}), exit.Fail(exit.Incorrect, "%s: %s is not a list", t.What(), name))
		}
		if !t.Class.Spelled(name).IsList() {
			return exit.Fail(exit.Incorrect, "%s: %s is not a list, so %s= does not work with it; use %s=VALUE", t.What(), name, a.Op, name)
		}
	}
	return nil
}

// waitingTime takes TIMEOUT=, which says how long to wait for the effect.
func waitingTime(s *session.Session) error {
	if v, ok := s.Take("TIMEOUT"); ok {
		if err := s.SetTimeout(v, "TIMEOUT"); err != nil {
			return err
		}
	}
	return nil
}

// Target parses the words after the action.
func (a *Action) Target(words []string) (*Target, error) {
	t := &Target{Action: a}
	if a.Bare != nil {
		t.Operation = a.Bare
		t.Names = words
		return t, t.checkNames()
	}
	if len(words) == 0 {
		if names := a.ClassNames(); len(names) <= fewClasses {
			return nil, exit.Fail(exit.Missing, "%s needs a class: %s", a.Name, strings.Join(names, ", "))
		}
		return nil, exit.Fail(exit.Missing, "%s needs a class, for example clmgr %s resource_group; clmgr help %s lists the classes", a.Name, a.Name, a.Name)
	}
	if err := t.Find(a, words[0]); err != nil {
		// Only the full name of a class counts, because a group may have an alias as its name, such as app.
		w := strings.ToLower(words[0])
		if class, _ := ownClass(w); class == w && !slices.Contains(likelyGroupNames, w) || foreignClass(a, words[0]) != nil || !a.meansGroups(words) || t.bind(a, "resource_group", "") != nil {
			return nil, err
		}
		words = append([]string{t.Class.Name}, words...)
	}
	t.Names, t.ClassWord = words[1:], words[0]
	return t, t.checkNames()
}

// likelyGroupNames are classes after which a group may well be named.
var likelyGroupNames = []string{"agent", "condition", "copy", "differences", "file", "order", "script", "site", "takeover", "timeline", "turn"}

// meansGroups reports whether words without a class are about groups: clmgr move db node2, clmgr stop db. A word that
// is nearly a class is more likely a typing error.
func (a *Action) meansGroups(words []string) bool {
	if a.Name == "move" && len(words) == 2 {
		return true
	}
	return len(words) == 1 && cluster.DidYouMean(strings.ToLower(words[0]), a.ClassNames()) == "" &&
		slices.Contains([]string{"move", "online", "offline", "restart", "reload", "clear", "suspend", "resume"}, a.Name)
}

// Find resolves the class word: first an exact name or alias from any table, then a prefix that matches only one class.
func (t *Target) Find(a *Action, word string) error {
	w := strings.ToLower(word)
	for i := range a.Operations {
		if o := &a.Operations[i]; o.Class == w || slices.Contains(o.Aliases, w) {
			t.Operation = o
			t.Class = ClassNamed(o.Class)
			return nil
		}
	}
	for _, c := range attribute.Classes() {
		if c.Name == w || slices.Contains(c.Aliases, w) {
			return t.bind(a, c.Name, word)
		}
	}
	if t.Operation = queryOfNone(a, word); t.Operation != nil {
		return nil
	}
	if err := foreignClass(a, word); err != nil {
		return err
	}
	var could []string
	for _, n := range a.ClassNames() {
		if w != "" && strings.HasPrefix(n, w) {
			could = append(could, n)
		}
	}
	switch len(could) {
	case 1:
		return t.bind(a, could[0], word)
	case 0:
		if class := looselyNamed(a, w); class != "" {
			return t.bind(a, class, word)
		}
		if near := cluster.DidYouMean(w, a.ClassNames()); near != "" {
			return exit.Fail(exit.NotFound, "%s does not work with the class %q%s", a.Name, word, near)
		}
		return a.noClass(word)
	}
	return exit.Fail(exit.NotFound, "the class %q is ambiguous; it could be %s", word, strings.Join(could, " or "))
}

func (t *Target) bind(a *Action, class, word string) error {
	t.Class = ClassNamed(class)
	for i := range a.Operations {
		if a.Operations[i].Class == class {
			t.Operation = &a.Operations[i]
			return nil
		}
	}
	if a.AnyClass == nil || t.Class == nil {
		if err := foreignClass(a, class); err != nil {
			return err
		}
		return a.noClass(word)
	}
	t.Operation = a.AnyClass
	return nil
}

// fewClasses is how many classes an error lists. An action with more lists them in its help.
const fewClasses = 8

func (a *Action) noClass(word string) error {
	if names := a.ClassNames(); len(names) <= fewClasses {
		return exit.Fail(exit.NotFound, "%s does not work with the class %q; use one of: %s", a.Name, word, strings.Join(names, ", "))
	}
	return exit.Fail(exit.NotFound, "%s does not work with the class %q; clmgr help %s lists the classes", a.Name, word, a.Name)
}

// ClassNamed finds a class of the definition by its exact name.
func ClassNamed(name string) *attribute.Class {
	for _, c := range attribute.Classes() {
		if c.Name == name {
			return &c
		}
	}
	return nil
}

// ClassNames lists the classes that the action takes.
func (a *Action) ClassNames() []string {
	seen := map[string]bool{}
	var out []string
	for _, o := range a.Operations {
		seen[o.Class] = true
		out = append(out, o.Class)
	}
	if a.AnyClass != nil {
		for _, c := range attribute.Classes() {
			if !seen[c.Name] {
				out = append(out, c.Name)
			}
		}
	}
	sort.Strings(out)
	return out
}

// What names the operation for messages: "move resource_group".
func (t *Target) What() string {
	switch {
	case t.Class != nil:
		return t.Action.Name + " " + t.Class.Name
	case t.Operation.Class != "":
		return t.Action.Name + " " + t.Operation.Class
	}
	return t.Action.Name
}

func (t *Target) checkNames() error {
	n, most := len(t.Names), 1
	switch t.Operation.Names {
	case NamesNone:
		most = 0
	case NamesUpToTwo:
		most = 2
	case NamesAll:
		most = n
	}
	need := t.Operation.Names == NamesOne || t.Operation.Names == NamesList || t.Operation.Names == NamesUpToTwo
	switch {
	case need && (n == 0 || strings.TrimSpace(t.Names[0]) == ""):
		return exit.Fail(exit.Missing, "%s needs a name; usage: %s", t.What(), t.Usage())
	case n > most && most == 0:
		return exit.Fail(exit.Incorrect, "%s does not take a name, but %q was given; usage: %s", t.What(), t.Names[0], t.Usage())
	case n == 2 && n > most && t.Action.Name == "move":
		t.node, t.Names = t.Names[1], t.Names[:1] // move rg rg1 node2
	case n == 2 && n > most && slices.ContainsFunc(t.Operation.Attrs, func(a Argument) bool { return a.Name == "NODE" }):
		return exit.Fail(exit.Incorrect, "%s: unexpected word %q. To name a node, use: clmgr %s %s NODE=%s",
			t.What(), t.Names[1], t.What(), t.Names[0], t.Names[1])
	case n > most:
		return exit.Fail(exit.Incorrect, "%s: unexpected word %q (separate several names by commas only); usage: %s", t.What(), t.Names[most], t.Usage())
	}
	for _, name := range t.Names {
		if strings.ContainsAny(name, "\x00\r\n") {
			return exit.Fail(exit.Incorrect, "%s: the name %q contains invalid characters", t.What(), name)
		}
	}
	if t.Operation.Names == NamesList || t.Operation.Names == NamesListOpt {
		var list []string
		for _, w := range t.Names {
			list = append(list, cluster.SplitList(w)...)
		}
		if need && len(list) == 0 {
			return exit.Fail(exit.Missing, "%s needs a name; usage: %s", t.What(), t.Usage())
		}
		t.Names = list
	}
	return nil
}

// CheckOptions refuses options and attributes that the operation does not know. Attributes of the definition's classes are
// checked where they are set.
func CheckOptions(s *session.Session, t *Target) error {
	var known []string
	for _, o := range t.Operation.Options {
		known = append(known, o.Name)
	}
	for _, l := range slices.Sorted(maps.Keys(s.Options)) {
		if !slices.Contains(known, l) && !(l == "live" && t.Action.Name == "simulate") {
			return exit.Fail(exit.NotFound, "%s has no option -%s; usage: %s", t.What(), l, t.Usage())
		}
	}
	if t.SetsAttributes() {
		return nil
	}
	known = nil
	for _, a := range t.Operation.Attrs {
		known = append(known, a.Name)
	}
	for i, a := range s.Set {
		if !slices.Contains(known, strings.ToUpper(a.Attribute)) {
			return exit.Fail(exit.NotFound, "%s has no attribute %s%s; usage: %s", t.What(), strings.ToUpper(a.Attribute),
				cluster.DidYouMean(strings.ToUpper(a.Attribute), known), t.Usage())
		}
		for _, b := range s.Set[:i] {
			if strings.EqualFold(a.Attribute, b.Attribute) {
				return errTwice(t, a.Attribute)
			}
		}
	}
	return nil
}

func errTwice(t *Target, name string) error {
	return exit.Fail(exit.Incorrect, "%s: %s is given twice", t.What(), strings.ToUpper(name))
}

// SetsAttributes reports whether the ATTR=VALUE words are the class's own attributes.
func (t *Target) SetsAttributes() bool {
	return t.Operation == t.Action.AnyClass || t.Operation.Sets
}

// TimeoutAttr is the argument of every command that waits for its effect.
var TimeoutAttr = Argument{"TIMEOUT", "SECONDS", "how long to wait for the effect; 0 waits without a limit (default 360)"}

// ClassAttribute returns the named attribute of the class, if the operation sets attributes.
func (t *Target) ClassAttribute(name string) *attribute.Attribute {
	if t.Class == nil || !t.SetsAttributes() {
		return nil
	}
	return t.Class.Attribute(name)
}

// KnownAttributes rejects attributes that the class does not have, with an input error that lists the valid ones.
func (t *Target) KnownAttributes(set []attribute.Assignment) error {
	for _, a := range set {
		if t.knows(a.Attribute) {
			continue
		}
		var known []string
		for _, x := range t.Operation.Attrs {
			known = append(known, x.Name)
		}
		for _, x := range t.Class.Attributes {
			known = append(known, x.Name)
		}
		name := strings.ToUpper(a.Attribute)
		if near := cluster.DidYouMean(name, known); near != "" && attribute.FindForeign(name, t.Class.Name) == nil {
			return exit.Fail(exit.NotFound, "%s has no attribute %s%s", t.Class.Name, name, near)
		}
		return exit.Fail(exit.NotFound, "%v", t.Class.NoAttribute(a.Attribute))
	}
	return nil
}

// ClusterName checks that a cluster's name, if one was given, is this cluster's.
func (t *Target) ClusterName(st *api.Status) error {
	if t.Class != nil && t.Class.Name == "cluster" && t.Name() != "" && t.Name() != st.Cluster.Name {
		return exit.Fail(exit.NotFound, "this node does not belong to the cluster %q, but to %q", t.Name(), st.Cluster.Name)
	}
	return nil
}

// WhatOf names the command with its objects, for messages.
func (t *Target) WhatOf(node string) string {
	s := strings.TrimSpace(t.What() + " " + strings.Join(t.Names, ","))
	if node != "" {
		s += " NODE=" + node
	}
	return s
}
