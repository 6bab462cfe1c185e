package grammar

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/check/verify"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// IsHelp reports whether the word asks for help.
func IsHelp(word string) bool { return strings.EqualFold(word, "help") }

// Usage returns the one-line syntax summary.
func (t *Target) Usage() string {
	class := t.Operation.Class
	if t.Class != nil {
		class = t.Class.Name
	}
	return UsageLine(t.Action, class, t.Operation)
}

// UsageLine returns the one-line syntax summary.
func UsageLine(a *Action, class string, o *Operation) string {
	parts := []string{"clmgr", a.Name}
	if class != "" {
		parts = append(parts, class)
	}
	if o.Usage != "" {
		parts = append(parts, o.Usage)
	}
	return strings.Join(parts, " ")
}

const Grammar = `clmgr {[-c|-d X] [-S] | [-x] | [-o json|yaml]} [-v] [-f] [-a ATTR,...]
      [-l LEVEL] [-T ID] ACTION CLASS [NAME] [ATTR=VALUE ...]
clmgr -M "ACTION CLASS NAME ATTR=VALUE ..."     several, one on each line
clmgr help [ACTION [CLASS [ATTR]]]              clmgr help CLASS [ATTR]
clmgr help actions|classes|options|status       clmgr help checks [NUMBER]
`

// OptionHelp explains the options that all actions have.
var OptionHelp = [][2]string{
	{"-c, -d X", "query: values separated by colons or by X; -S omits the heading"},
	{"-x", "query: XML"},
	{"-o json, -o yaml", "JSON or YAML, for every action; -o json/1 requests a fixed form, see docs/reference/output.md"},
	{"-a A,B", "query: show only these attributes"},
	{"-v", "query without a name: show the objects, not only their names. status, check: show more; check -vv shows all"},
	{"-f", "force: do not ask, and override refusals where this is possible"},
	{"-l LEVEL", "how much clmgr writes to clutils.log. error: only failures; standard, low: start and end (the default); med, high, max: " +
		"also the duration and the cause of a failure"},
	{"-T ID", "a ticket for the history. Every change also takes REASON=text"},
	{"-M TEXT", "several operations, one on each line; clmgr stops at the first failure"},
	{"-D", "accepted, but has no effect"},
	{"--timeout T", "how long to wait for the effect, in seconds, or for example 90s or 2m; 0 waits without a limit (default 360). The " +
		"attribute TIMEOUT=T is the same"},
	{"--no-wait", "do not wait for the effect; end when the cluster has accepted the command"},
	{"--confirmed", "query, explain, status: include every change that the cluster has accepted so far, as export does. Without a quorum there is no answer"},
	{"--local", "export: print this node's own copy of the definition, which may be old"},
	{"--stage", "add, modify, delete, set: stage the change until clmgr sync cluster. A command that would act at once refuses it"},
	{"--plan", "only show what a change of the definition, or online, offline or move, would do. A command that has no plan refuses it"},
	{"--yes", "agree that a service stops, or that data is lost or left behind. Without a terminal, such a command is refused otherwise"},
	{"--strict", "refuse a move, a change or an update if a warning speaks against the node that a group would go to"},
	{"--socket PATH", "the daemon's socket (default /run/holdfast/clstrmgrd.sock, or $HOLDFAST_SOCKET)"},
	{"--connect HOST[,HOST]", "ask a cluster over the network at these nodes or addresses (or $HOLDFAST_CONNECT); this needs an access file"},
	{"--access FILE", "the access file from clmgr add client (default $HOLDFAST_ACCESS, or ~/.holdfast/access.json if no daemon runs on this machine)"},
	{"--version", "the version of clmgr"},
}

// showActions answers help actions.
func showActions(s *session.Session) {
	paragraph(s, "Actions (you can shorten them as long as they are unambiguous; clmgr help ACTION lists the classes):", "", "")
	for i := range Actions {
		console.TwoColumns(s.Out, withAliases(Actions[i].Name, Actions[i].Aliases), Actions[i].Doc, termWidth)
	}
}

// showOptions answers help options.
func showOptions(s *session.Session) {
	fmt.Fprint(s.Out, Grammar)
	fmt.Fprintln(s.Out, "\nOptions:")
	for _, o := range OptionHelp {
		console.TwoColumns(s.Out, o[0], o[1], 22)
	}
}

// Topics lists the help topics other than actions and classes.
var Topics = []string{"actions", "classes", "options", "status", "checks"}

// ShowHelp answers help with a topic, a class, or an action, class and attribute, as far as they are given.
func ShowHelp(s *session.Session, words []string) error {
	s.Plain()
	if len(words) == 0 {
		return firstScreen(s)
	}
	switch strings.ToLower(words[0]) {
	case "actions":
		showActions(s)
		return nil
	case "classes":
		showClassList(s)
		return nil
	case "options":
		showOptions(s)
		return nil
	case "status":
		if !s.Help { // clmgr status -h asks about the action
			showStatuses(s)
			return nil
		}
	case "checks":
		return showChecks(s, words[1:])
	}
	a, err := FindAction(words[0])
	if err != nil {
		return helpClass(s, words, err)
	}
	if w := strings.ToLower(words[0]); isClass(w) && w != a.Name && !slices.Contains(a.Aliases, w) {
		return helpClass(s, words, nil) // a whole word goes before an abbreviation: ac is not accept
	}
	if a.Bare != nil {
		showOperation(s, a, "", a.Bare, nil)
		return nil
	}
	if len(words) == 1 {
		showClasses(s, a)
		return nil
	}
	t := &Target{Action: a}
	if err := t.Find(a, words[1]); err != nil {
		return err
	}
	if len(words) > 2 && !s.Help {
		return showAttribute(s, t, words[2])
	}
	class := t.Operation.Class
	if t.Class != nil {
		class = t.Class.Name
	}
	showOperation(s, a, class, t.Operation, t.Class)
	return nil
}

// helpClass implements help CLASS [ATTR] when the word is not an action, as err reports.
func helpClass(s *session.Session, words []string, err error) error {
	class, could := ownClass(words[0])
	switch {
	case class == "" && len(could) > 0:
		return exit.Fail(exit.NotFound, "the class %q is ambiguous; it could be %s", words[0], strings.Join(could, " or "))
	case class == "":
		var known []string
		for i := range Actions {
			known = append(known, Actions[i].Name)
		}
		for _, c := range attribute.Classes() {
			known = append(known, c.Name)
		}
		if near := cluster.DidYouMean(strings.ToLower(words[0]), append(known, Topics...)); near != "" {
			return exit.Fail(exit.NotFound, "there is no help for %q%s", words[0], near)
		}
		return err
	case len(words) > 1 && ClassNamed(class) != nil:
		return showAttribute(s, &Target{Action: &Action{Name: "help"}, Operation: &Operation{}, Class: ClassNamed(class)}, words[1])
	}
	showClass(s, class)
	return nil
}

func showStatuses(s *session.Session) {
	fmt.Fprintln(s.Out, "Exit statuses:")
	for _, m := range exit.Meanings {
		console.TwoColumns(s.Out, fmt.Sprint(m.Status), m.Meaning, 6)
	}
	fmt.Fprintln(s.Out, "For the action status: clmgr status -h")
}

func showClasses(s *session.Session, a *Action) {
	if t := (&Target{Action: a}); t.bind(a, "resource_group", "") == nil {
		showExample(s, OperationExample(a, t.Class.Name, t.Operation))
	} else {
		showExample(s, OperationExample(a, a.Operations[0].Class, &a.Operations[0]))
	}
	paragraph(s, "clmgr "+a.Name+": "+a.Doc, "", "")
	fmt.Fprintln(s.Out, "\nClasses:")
	for _, name := range a.ClassNames() {
		term, doc := name, ""
		if c := ClassNamed(name); c != nil {
			term, doc = withAliases(c.Name, c.Aliases), c.Doc
		}
		for i := range a.Operations {
			if a.Operations[i].Class == name {
				doc = a.Operations[i].Doc
			}
		}
		console.TwoColumns(s.Out, term, doc, termWidth)
	}
}

// helpWidth is the width of help in a pipe or a file. A terminal has its own.
const helpWidth = console.PageWidth

// termWidth is the width of the column of names.
const termWidth = 28

// paragraph prints a text with an indent for its first line, and another for the rest.
func paragraph(s *session.Session, text, first, rest string) {
	for _, l := range s.Wrap(text, helpWidth-len(rest)) {
		fmt.Fprintln(s.Out, first+l)
		first = rest
	}
}

// showExample continues a long command as a shell does, so that it can be copied.
func showExample(s *session.Session, command string) {
	line := "Example: clmgr"
	for _, word := range shellWord.FindAllString(command, -1) {
		if len(line)+len(word)+len("  \\") > helpWidth {
			fmt.Fprintln(s.Out, line+" \\")
			line = "          "
		}
		line += " " + word
	}
	fmt.Fprintln(s.Out, line+"\n")
}

var shellWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|\S)+`)

func showOperation(s *session.Session, a *Action, class string, o *Operation, c *attribute.Class) {
	w := s.Out
	showExample(s, OperationExample(a, class, o))
	paragraph(s, "Usage: "+UsageLine(a, class, o), "", "         ")
	paragraph(s, o.Doc, "  ", "  ")
	if len(o.Options) > 0 {
		fmt.Fprintln(w, "\nOptions:")
		for _, x := range o.Options {
			console.TwoColumns(w, strings.TrimSpace("-"+x.Name+" "+x.Values), x.Doc, 28)
		}
	}
	if len(o.Attrs) > 0 {
		fmt.Fprintln(w, "\nAttributes:")
		for _, x := range o.Attrs {
			console.TwoColumns(w, x.Name+"="+x.Values, x.Doc, termWidth)
		}
	}
	if c == nil {
		return
	}
	t := &Target{Action: a, Operation: o, Class: c}
	if !t.SetsAttributes() {
		return
	}
	fmt.Fprintf(w, "\nAttributes of %s:\n", c.Name)
	for _, x := range c.Attributes {
		if x.ReadOnly && a.Name != "query" {
			continue
		}
		console.TwoColumns(w, AttributeTerm(x), AttributeDoc(x), termWidth)
	}
	if i := slices.IndexFunc(c.Attributes, func(x attribute.Attribute) bool { return x.IsList() }); i >= 0 && a.modifies() {
		fmt.Fprintln(w)
		paragraph(s, "To add to a list or remove from it, use += or -=, as in "+c.Attributes[i].Name+"+=VALUE.", "", "")
	}
	if a.Name != "query" {
		return
	}
	fmt.Fprintln(w, "\nAttributes that only a query has:")
	for _, l := range LiveAttributes[c.Name] {
		console.TwoColumns(w, l.Name, l.Doc, termWidth)
	}
}

// AttributeTerm formats an attribute with its possible values.
func AttributeTerm(a attribute.Attribute) string {
	v := string(a.Kind)
	if len(a.Values) > 0 {
		v = strings.Join(a.Values, "|")
	} else if a.Refers != "" {
		v = a.Refers
		if a.Kind == attribute.KindNames {
			v += "[," + a.Refers + "]"
		}
	}
	return a.Name + "=" + v
}

// AttributeDoc returns an attribute's description with its default and aliases.
func AttributeDoc(a attribute.Attribute) string {
	d := a.Doc
	if a.Required {
		d += "; required"
	}
	if a.Implied != "" {
		d += " unless " + a.Implied
	}
	if a.Unless != "" {
		d += " without " + a.Unless
	}
	if a.Default != "" {
		d += " (default " + a.Default + console.Hint(a.PowerHA != "", "; "+a.PowerHA+" with DIALECT=powerha") + ")"
	}
	if len(a.Aliases) > 0 {
		d += "; also " + strings.Join(a.Aliases, ", ")
	}
	return d
}

// showAttribute prints help for one attribute, which PowerHA's command line does not offer.
func showAttribute(s *session.Session, t *Target, name string) error {
	if t.Class != nil {
		if a := t.Class.Attribute(InTable(t.Class, attribute.Assignment{Attribute: name}).Attribute); a != nil {
			console.TwoColumns(s.Out, AttributeTerm(*a), AttributeDoc(*a), termWidth)
			return nil
		}
		for _, l := range LiveAttributes[t.Class.Name] {
			if strings.EqualFold(l.Name, name) {
				console.TwoColumns(s.Out, l.Name, l.Doc+" (query only)", termWidth)
				return nil
			}
		}
	}
	var known []string
	for _, a := range t.Operation.Attrs {
		known = append(known, a.Name)
		if strings.EqualFold(a.Name, name) {
			console.TwoColumns(s.Out, a.Name+"="+a.Values, a.Doc, termWidth)
			return nil
		}
	}
	if t.Class != nil {
		known = append(known, AttributeNames(t.Class)...)
	}
	return exit.Fail(exit.NotFound, "%s has no attribute %s%s", t.What(), strings.ToUpper(name), cluster.DidYouMean(strings.ToUpper(name), known))
}

// showChecks lists the checks, or explains one.
func showChecks(s *session.Session, words []string) error {
	if len(words) > 0 {
		c := verify.Lookup(words[0])
		if c == nil {
			return exit.Fail(exit.NotFound, "there is no check %q; clmgr help checks lists all checks", words[0])
		}
		paragraph(s, fmt.Sprintf("%s %s: %s", c.ID, c.Severity, c.Title), "", "    ")
		for _, text := range []string{"subject: " + verify.Subjects[c.ID[1:3]], "why: " + c.Why, "fix: " + c.Fix} {
			paragraph(s, text, "  ", "    ")
		}
		return nil
	}
	subject := ""
	for _, c := range verify.Checks() {
		if now := verify.Subjects[c.ID[1:3]]; now != subject {
			subject = now
			fmt.Fprintf(s.Out, "\n%s:\n", strings.ToUpper(subject[:1])+subject[1:])
		}
		console.TwoColumns(s.Out, c.ID+" "+string(c.Severity), c.Title, 20)
	}
	fmt.Fprintln(s.Out)
	paragraph(s, "To accept a finding: clmgr add waiver NAME CHECK=V1801 [NODE=node] [OBJECT=object] REASON=... [EXPIRES=2027-01-31]", "", "  ")
	return nil
}
