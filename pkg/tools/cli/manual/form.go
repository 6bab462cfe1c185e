package manual

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/pkg/util/phrase"
)

// Operations lists all operations of clmgr: an action and a class ("add node"), or an action alone ("export").
func Operations() []string {
	var out []string
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		if a.Bare != nil {
			out = append(out, a.Name)
			continue
		}
		for _, c := range a.ClassNames() {
			out = append(out, a.Name+" "+c)
		}
	}
	return out
}

// A Form describes the input of one operation.
type Form struct {
	Operation string
	Doc       string
	// Subject is the class from which an object must be chosen first, or empty. Load fills in that object's values.
	Subject string
	Fields  []Field
	// Usual is how many of the fields come first because most people need only those.
	Usual int

	target *grammar.Target
	fixed  []string // words of the operation itself, before the names
}

// A Field is one thing that a form asks for.
type Field struct {
	Name string
	Doc  string
	// Value is the initial value. While it is unchanged, the field is left out of the command.
	Value    string
	Required bool
	Choice   bool // there is a list to choose from
	Closed   bool // the list has all possible values
	Many     bool // a list with commas
	Number   bool
	Seconds  bool // the number's unit
	Path     bool

	secret    bool // the whole value is secret
	pairs     bool // name:value, of which some may be secret
	quoted    bool // the pairs are quoted as in the shell
	attribute string
	powerHA   string // its default under PowerHA's dialect, if that differs
	sent      bool   // it is part of the command even if it is unchanged
	place     place
	write     func(value string) []string
	choices   func(c *Completion) []string
}

// A place is the position of a field in a command.
type place int

const (
	atFront place = iota // an option before the action
	atName
	atEnd
)

// NewForm makes the form of an operation, as Operations names it. "simulate --live" is simulate with steps in place of a file.
func NewForm(operation string) (*Form, error) {
	words := strings.Fields(operation)
	if len(words) == 0 {
		return nil, exit.Fail(exit.Missing, "an operation needs an action")
	}
	a, err := grammar.FindAction(words[0])
	if err != nil {
		return nil, err
	}
	t := &grammar.Target{Action: a, Operation: a.Bare}
	if a.Bare == nil {
		if len(words) < 2 {
			return nil, exit.Fail(exit.Missing, "%s needs a class: %s", a.Name, strings.Join(a.ClassNames(), ", "))
		}
		if err := t.Find(a, words[1]); err != nil {
			return nil, err
		}
	}
	f := &Form{Operation: t.What(), Doc: t.Operation.Doc, target: t}
	if a.Name == "simulate" && slices.Contains(words, "--live") {
		f.Operation, f.fixed = operation, []string{"--live"}
		f.Fields = []Field{{Name: "STEPS", Required: true, Many: true, place: atName, write: phrase.SplitList,
			Doc: "the steps, separated by commas: crash node2, wait 10m, join node2"}}
		return f, nil
	}
	f.names()
	f.options()
	f.attributes()
	slices.SortStableFunc(f.Fields, func(a, b Field) int { // required fields come first
		switch {
		case a.Required == b.Required:
			return 0
		case a.Required:
			return -1
		}
		return 1
	})
	f.general()
	f.shorten()
	return f, nil
}

// usualFields begin the long forms, in this order.
var usualFields = map[string]string{
	"add resource_group":            "NAME ADDRESS AGENT PARAMS PORT DEVICE MOUNT_POINT NODES DESCRIPTION",
	"modify resource_group":         "NAME NODES STARTUP FALLOVER FALLBACK SERVICE_LABEL APPLICATIONS FILESYSTEM DESCRIPTION",
	"add application_controller":    "NAME AGENT PARAMS STARTSCRIPT STOPSCRIPT MONITORS",
	"modify application_controller": "NAME AGENT PARAMS STARTSCRIPT STOPSCRIPT MONITORS START_TIMEOUT STOP_TIMEOUT",
	"add application_monitor":       "NAME TYPE APPLICATIONS PORT URL PROCESSES MONITORMETHOD MONITORINTERVAL FAILUREACTION",
	"modify application_monitor":    "NAME TYPE PORT URL PROCESSES MONITORMETHOD MONITORINTERVAL RESTARTCOUNT FAILUREACTION",
	"add service_ip":                "NAME ADDRESS NETWORK PREFIX",
	"modify service_ip":             "NAME ADDRESS NETWORK PREFIX",
	"manage snapshot":               "NAME",
}

// shorten puts the usual fields first, and marks those for which the nodes have lists.
func (f *Form) shorten() {
	usual := strings.Fields(usualFields[f.Operation])
	place := func(x Field) uint { return uint(slices.Index(usual, x.Name)) } //nolint:gosec // -1 comes last
	slices.SortStableFunc(f.Fields, func(a, b Field) int { return cmp.Compare(place(a), place(b)) })
	f.Usual = cmp.Or(len(usual), len(f.Fields))
	_, class, _ := strings.Cut(f.Operation, " ")
	for i := range f.Fields {
		switch x := &f.Fields[i]; class + " " + x.Name {
		case "resource_group AGENT", "application_controller AGENT", "resource_group DEVICE", "file_system DEVICE":
			x.Choice = true
		case "resource_group NODES":
			if f.Operation == "add resource_group" { // the short form takes all nodes
				x.Required, x.Doc = false, x.Doc+" (default with ADDRESS, AGENT or DEVICE: all)"
			}
		}
	}
}

// names adds the words of the usage line that precede attributes and options.
func (f *Form) names() {
	t := f.target
	if t.Class != nil && t.Class.Singleton && t.Action.Name != "add" || t.Operation.Names == grammar.NamesNone || t.Class != nil && t.Class.Derived && t.Action.Name == "add" {
		return
	}
	if t.Action.Name == "modify" && t.Class != nil {
		f.Subject = t.Class.Name
		return
	}
	for w := range strings.FieldsSeq(t.Operation.Usage) {
		label := strings.Trim(w, "[]")
		label, _, many := strings.Cut(label, "[,")
		switch verbs := strings.Split(w, "|"); {
		case w == "suspend|resume":
			f.Fields = append(f.Fields, Field{Name: "ACTION", Doc: "suspend or resume", Required: true, Choice: true, Closed: true, Value: verbs[0], place: atName,
				attribute: "ACTION", write: func(v string) []string { return []string{v} }, choices: func(*Completion) []string { return verbs }})
			continue
		case w == "NAME|ALL":
			label = "NAME"
		case strings.ContainsAny(w, "=|-"):
			return
		case label == strings.ToLower(label):
			f.fixed = append(f.fixed, label)
			continue
		case label != strings.ToUpper(label):
			continue // there is one such object
		}
		field := Field{Name: label, Doc: f.nameDoc(label, many), Required: w[0] != '[', Many: many, place: atName, attribute: label,
			Choice: t.Action.Name != "add" || t.Operation.Class == "token", Path: label == "FILE",
			write: func(v string) []string {
				if many {
					v = strings.Join(cluster.SplitList(v), ",")
				}
				return []string{v}
			}}
		field.choices = func(c *Completion) []string {
			switch label {
			case "GROUP", "RG":
				return c.objects("resource_group")
			case "NODE":
				return c.objects("node")
			}
			return c.names(t, "")
		}
		f.Fields = append(f.Fields, field)
	}
}

// nameDoc returns the help text for a name field.
func (f *Form) nameDoc(label string, many bool) string {
	what := map[string]string{"GROUP": "resource group", "RG": "resource group", "NODE": "node", "METHOD": "method", "FILE": "file"}[label]
	switch {
	case what != "":
	case f.target.Class != nil:
		what = strings.ReplaceAll(f.target.Class.Name, "_", " ")
	default:
		what = strings.ReplaceAll(f.target.Operation.Class, "_", " ")
	}
	if many {
		return "name of the " + what + ", or several separated by commas"
	}
	return "name of the " + what
}

// optionNames maps one-letter options to their labels in forms.
var optionNames = map[string]string{"o": "PLACEMENT", "m": "MODE", "g": "GROUPS", "p": "CHOSEN_BY", "f": "FILE"}

// options adds the operation's own options. Break-glass is not offered in menus, because it needs its own terminal for
// its prompts.
func (f *Form) options() {
	o := f.target.Operation
	glass := slices.ContainsFunc(o.Options, func(a grammar.Argument) bool { return a.Name == session.BreakGlass })
	for _, x := range o.Options {
		if strings.HasPrefix(x.Name, "-") || glass && x.Name == "f" || x.Name == "g" && len(f.Fields) > 0 {
			continue
		}
		field := f.argument(x)
		field.Name = optionNames[x.Name]
		field.Required = strings.Contains(" "+o.Usage, " -"+x.Name+" ")
		field.write = func(v string) []string { return []string{"-" + x.Name, v} }
		f.Fields = append(f.Fields, field)
	}
	for _, x := range o.Attrs {
		if glass && x.Name == "CONFIRM" || x.Values == "ask" { // a prompt needs its own terminal
			continue
		}
		f.Fields = append(f.Fields, f.argument(x))
	}
}

// listed holds the kinds of arguments for which completion has candidates.
var listed = []string{"node", "node[,node]", "RG[,RG]", "group", "name[,name]", "yes"}

func (f *Form) argument(x grammar.Argument) Field {
	usage := f.target.Operation.Usage
	return Field{Name: x.Name, Doc: x.Doc, Closed: x.Values == "true|false" || x.Values == "yes|no", attribute: x.Name, place: atEnd, secret: secretArgument(x.Name),
		Required: strings.Contains(" "+usage, " "+x.Name+"=") && !strings.Contains(usage, "|"),
		Many:     strings.Contains(x.Values, "[,"), Choice: slices.Contains(listed, x.Values) || strings.Contains(x.Values, "|"),
		Number: x.Values == "n" || x.Values == "SECONDS", Path: x.Values == "path" || x.Values == "FILE",
		write:   func(v string) []string { return []string{x.Name + "=" + v} },
		choices: func(c *Completion) []string { return c.argumentValues(x, "") }}
}

// attributes adds the attributes of the class, if the operation sets them.
func (f *Form) attributes() {
	t := f.target
	if t.Class == nil || !t.SetsAttributes() || !slices.Contains([]string{"add", "modify", "set"}, t.Action.Name) {
		return
	}
	if t.Action.Name == "modify" && t.Class.Renames() {
		f.Fields = append(f.Fields, Field{Name: "NAME", Doc: "the name. A new name renames the object; references to it are updated", attribute: t.Class.Attributes[0].Name,
			Required: true, place: atEnd, write: func(v string) []string { return []string{"NAME=" + v} }})
	}
	for i := range t.Class.Attributes {
		if a := &t.Class.Attributes[i]; !a.ReadOnly {
			f.Fields = append(f.Fields, f.attributeField(a))
		}
	}
}

func (f *Form) attributeField(a *attribute.Attribute) Field {
	x := Field{Name: a.Name, Doc: grammar.AttributeDoc(*a), Value: a.Default, powerHA: a.PowerHA, attribute: a.Name, place: atEnd, pairs: a.Kind == attribute.KindPairs, quoted: a.Quoted,
		Required: a.Required && a.Unless == "" && a.Implied == "",
		Many:     a.Kind == attribute.KindNames || a.Kind == attribute.KindList,
		Choice:   a.Kind == attribute.KindBool || len(a.Values) > 0 || a.Refers != "" && a.Kind != attribute.KindPairs,
		Closed:   a.Kind == attribute.KindBool || a.Kind == attribute.KindEnum,
		Seconds:  a.Kind == attribute.KindSeconds,
		Number:   a.Kind == attribute.KindInt || a.Kind == attribute.KindSeconds, Path: a.Kind == attribute.KindPath || a.Kind == attribute.KindCommand,
		write: func(v string) []string { return []string{a.Name + "=" + v} }}
	x.choices = func(c *Completion) []string {
		if a.Kind == attribute.KindBool {
			return []string{"true", "false"} // as a query shows them
		}
		var out []string
		for _, v := range c.values(f.target, a.Name, "") {
			out = append(out, strings.TrimPrefix(v, a.Name+"="))
		}
		return out
	}
	return x
}

// general adds the options that many operations share.
func (f *Form) general() {
	t := f.target
	flag := func(name, doc string) {
		f.Fields = append(f.Fields, Field{Name: strings.ToUpper(name), Doc: doc, Value: "no", Choice: true, Closed: true, place: atFront,
			choices: func(*Completion) []string { return []string{"yes", "no"} },
			write: func(v string) []string {
				if on, err := cluster.ParseBool(v); err == nil && !on {
					return nil
				}
				return []string{"--" + name}
			}})
	}
	if t.TakesReason() {
		f.Fields = append(f.Fields, Field{Name: grammar.ReasonAttr.Name, Doc: grammar.ReasonAttr.Doc, place: atEnd,
			write: func(v string) []string { return []string{grammar.ReasonAttr.Name + "=" + v} }},
			Field{Name: "TICKET", Doc: "the id of your change ticket, which shows beside the reason", place: atFront,
				write: func(v string) []string { return []string{"-T", v} }})
	}
	own := slices.ContainsFunc(f.Fields, func(x Field) bool { return x.Name == "FORCE" })
	if !own && slices.Contains([]string{"modify", "delete", "online", "offline", "move", "apply", "replace"}, t.Action.Name) {
		flag("force", "override refusals where this is possible; with delete, also remove the references to the object")
	}
	if t.Class != nil && (t.Operation == t.Action.AnyClass || slices.Contains([]string{"file_system", "resource_group", "volume_group",
		"application_controller", "application_monitor"}, t.Operation.Class)) && slices.Contains([]string{"add", "modify", "delete"}, t.Action.Name) {
		flag("stage", "stage the change until the next synchronisation")
	}
}

// secretArgument reports whether an argument is kept out of records, whatever its value.
func secretArgument(name string) bool {
	up := strings.ToUpper(name)
	return up == "TOKEN" || strings.HasSuffix(up, "PASSWORD")
}

// Masked returns v with each character of a secret replaced by a star.
func (x *Field) Masked(v string) string {
	switch {
	case x.secret:
		return strings.Repeat("*", len([]rune(v)))
	case x.Name == "URL":
		return endpoint.Starred(v)
	case !x.pairs:
		return v
	}
	var b strings.Builder
	key, hide := "", false
	for i, r := range v {
		between := strings.ContainsRune(", \t\n", r)
		if between && x.quoted {
			_, within := cluster.SplitCommand(v[:i])
			between = r != ',' && within == nil
		} else if between {
			between = !attribute.InQuotes(v[:i])
		}
		switch {
		case between:
			key, hide = "", false
		case r == ':' && !hide:
			hide = cluster.Secret(strings.Trim(key, `'"`))
			b.WriteRune(r)
			continue
		case hide:
			r = '*'
		default:
			key += string(r)
		}
		b.WriteRune(r)
	}
	return b.String()
}

// Command builds the command line from the values, without the program name. It returns an error that names any missing
// field.
func (f *Form) Command(values []string) ([]string, error) { return f.command(values, false) }

// Shown is like Command, but replaces secrets with *** and reports whether there were any.
func (f *Form) Shown(values []string) (args []string, secret bool, err error) {
	args, err = f.command(values, true)
	if err != nil {
		return nil, false, err
	}
	whole, err := f.command(values, false)
	return args, !slices.Equal(args, whole), err
}

func (f *Form) command(values []string, mask bool) ([]string, error) {
	if f.Subject != "" && len(f.fixed) == 0 {
		return nil, exit.Fail(exit.Missing, "%s needs an object", f.Operation)
	}
	var parts [atEnd + 1][]string
	for i := range f.Fields {
		x := &f.Fields[i]
		v := strings.TrimSpace(values[i])
		if x.Required && v == "" {
			return nil, attribute.At(x.Name, exit.Fail(exit.Missing, "%s needs a value: %s", x.Name, x.Doc))
		}
		if v == x.Value && !x.sent && (x.place != atName || v == "") {
			continue
		}
		if x.place == atName && strings.HasPrefix(v, "-") {
			return nil, attribute.At(x.Name, exit.Fail(exit.Incorrect, "%s: %q is not a valid name, because it begins with -", x.Name, v))
		}
		if mask && x.Masked(v) != v {
			v = maskShort(x, v)
		}
		parts[x.place] = append(parts[x.place], x.write(v)...)
	}
	if f.Subject != "" && len(parts[atEnd]) == 0 {
		return nil, exit.Fail(exit.Missing, "nothing was changed; type or choose another value")
	}
	t := f.target
	out := parts[atFront]
	if t.Action.Name == "query" && t.Operation.Names == grammar.NamesListOpt {
		out = append(out, "-v") // the objects, and not only their names
	}
	out = append(out, t.Action.Name)
	if t.Class != nil {
		out = append(out, t.Class.Name)
	} else if t.Operation.Class != "" {
		out = append(out, t.Operation.Class)
	}
	return append(append(append(out, f.fixed...), parts[atName]...), parts[atEnd]...), nil
}

// maskShort replaces each secret with three stars, which hides its length.
func maskShort(x *Field, v string) string {
	m := x.Masked(v)
	for strings.Contains(m, "****") {
		m = strings.ReplaceAll(m, "****", "***")
	}
	return m
}
