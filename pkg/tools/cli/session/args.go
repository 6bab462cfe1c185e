package session

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
)

// A form is the output format of a query.
type form int

const (
	FormText  form = iota // ATTR="VALUE" lines
	FormColon             // -c, -d X
	FormXML               // -x
	FormJSON              // -o json, and -o yaml
)

// A Command is one parsed command line: {options} ACTION [CLASS] [NAME] [ATTR=VALUE ...].
type Command struct {
	Form     form
	Delim    string
	NoHeader bool
	CSV      bool // the fields of FormColon are written as CSV
	YAML     bool // output is built as JSON and converted to YAML at the end
	Verbose  bool
	Thorough bool // -v was given twice
	Force    bool
	Help     bool
	Version  bool
	Attrs    []string // -a
	Level    string   // -l
	Trace    string   // -T
	Socket   string
	Connect  string
	Access   string
	Timeout  *time.Duration
	NoWait   bool
	Stage    bool     // the change waits for a sync
	Synced   bool     // an earlier operation of -M was a sync, so Stage holds back only changes of the definition
	Yes      bool     // go on without asking
	Strict   bool     // a warning against a move refuses it
	PlanOnly bool     // show and do nothing
	Local    bool     // the node's own copy of the definition will do
	Newest   bool     // the output includes everything acknowledged before the call
	Many     []string // -M: one operation per line
	Options  map[string]string

	Words []string // ACTION, CLASS, NAME, ...
	Set   []attribute.Assignment
}

// OptionsWithValue take the next word. Those that only some actions have (-g, -m, -n, -p, and -f as a file, -o as a placement) end
// up in command.options; the action says which it knows.
var OptionsWithValue = "adglmnopTM"

// The conditions of clmgr apply, without their first dash.
const (
	NoStop    = "-no-stop"
	ExitCode  = "-exit-code"
	IfVersion = "-if-version"
)

// fileActions are the actions whose -f names a file; so does that of a break-glass command. Everywhere else it means force.
var fileActions = []string{"diff", "apply"}

var assignment = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9_]*)=((?s).*)$`)

// ListChange matches ATTR+=VALUE and ATTR-=VALUE.
var ListChange = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9_]*)([+-])=((?s).*)$`)

// TakeListChanges moves the words of the form ATTR+=VALUE and ATTR-=VALUE to the assignments. Parse does not, because
// for some actions such a word is a file name or part of a command.
func (c *Command) TakeListChanges() {
	c.Words = slices.DeleteFunc(c.Words, func(word string) bool {
		m := ListChange.FindStringSubmatch(word)
		if m != nil {
			c.Set = append(c.Set, attribute.Assignment{Attribute: m[1], Op: attribute.Op(m[2]), Value: m[3]})
		}
		return m != nil
	})
}

// Parse parses a command line. It knows the options, but not which classes and attributes exist.
func Parse(args []string) (*Command, error) {
	c := &Command{Delim: ":", Options: map[string]string{}}
	p := &Parser{C: c, Rest: args}
	err := p.all()
	if err == nil {
		return c, nil
	}
	// A program expects the error in its form, also if -o comes after the mistake.
	rest := &Command{Form: c.Form, YAML: c.YAML, Words: slices.Clone(c.Words), Options: map[string]string{}}
	for p.C = rest; len(p.Rest) > 0; {
		_ = p.all() // the first mistake is the one to report
	}
	if rest.Form == FormJSON {
		c.Form, c.YAML = rest.Form, rest.YAML
	}
	return c, err
}

// all reads up to the end, or up to a mistake.
func (p *Parser) all() error {
	for len(p.Rest) > 0 {
		arg := p.Take()
		var err error
		switch {
		case p.literal:
			p.Word(arg)
		case arg == "--":
			p.literal = true
		case strings.HasPrefix(arg, "--"):
			err = p.long(arg[2:])
		case len(arg) > 1 && arg[0] == '-' && !negativeNumber(arg):
			err = p.short(arg[1:])
		default:
			p.Word(arg)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func negativeNumber(s string) bool {
	_, err := strconv.Atoi(s)
	return err == nil
}

// Parser reads a command line word by word.
type Parser struct {
	C       *Command
	Rest    []string
	literal bool // after "--"
}

// Take takes the next word.
func (p *Parser) Take() string {
	a := p.Rest[0]
	p.Rest = p.Rest[1:]
	return a
}

// Word records an action, class or name, or, from the third word on, an assignment: `clmgr add cluster A=B` has no
// name, and a name has no '='.
func (p *Parser) Word(arg string) {
	if m := assignment.FindStringSubmatch(arg); m != nil && len(p.C.Words) > 0 && !p.literal {
		p.C.Set = append(p.C.Set, attribute.Assignment{Attribute: m[1], Value: m[2]})
		return
	}
	p.C.Words = append(p.C.Words, arg)
}

// short reads a group of one-letter options, the last of which may take a value: -cSa STATE, -d, or -aSTATE.
func (p *Parser) short(letters string) error {
	for i, r := range letters {
		l := string(r)
		if !strings.Contains(OptionsWithValue, l) && (r != 'f' || !p.FileAction()) {
			if err := p.flag(r); err != nil {
				return err
			}
			continue
		}
		value := letters[i+len(l):]
		if value == "" {
			if len(p.Rest) == 0 {
				return exit.Fail(exit.Missing, "option -%s needs a value", l)
			}
			value = p.Take()
		}
		return p.valued(r, value)
	}
	return nil
}

// FileAction reports whether -f names a file here.
func (p *Parser) FileAction() bool {
	if _, glass := p.C.Options[BreakGlass]; glass || slices.Contains(p.Rest, "-"+BreakGlass) {
		return true
	}
	if len(p.C.Words) == 0 {
		return false
	}
	for _, a := range fileActions {
		if strings.EqualFold(p.C.Words[0], a) {
			return true
		}
	}
	return false
}

func (p *Parser) flag(r rune) error {
	c := p.C
	switch r {
	case 'c':
		c.Form = FormColon
	case 'S':
		c.NoHeader = true
	case 'x':
		c.Form = FormXML
	case 'v':
		c.Verbose, c.Thorough = true, c.Verbose
	case 'f':
		c.Force = true
	case 'D': // nothing is added by itself, so there is nothing to switch off
	case 'h', '?':
		c.Help = true
	default:
		return exit.Fail(exit.NotFound, "there is no option -%c; see clmgr help options", r)
	}
	return nil
}

func (p *Parser) valued(r rune, v string) error {
	c := p.C
	switch r {
	case 'a':
		c.Attrs = append(c.Attrs, cluster.SplitList(v)...)
	case 'd':
		if v == "" {
			return exit.Fail(exit.Missing, "option -d needs a delimiter")
		}
		c.Form, c.Delim = FormColon, v
	case 'l':
		return c.setLevel(v)
	case 'T':
		if strings.ContainsAny(v, "\r\n") || len(v) > 64 {
			return exit.Fail(exit.Incorrect, "option -T: a transaction id can have at most 64 characters, on one line")
		}
		c.Trace = v
	case 'M':
		c.Many = append(c.Many, strings.Split(v, "\n")...)
	case 'o':
		return c.setOutput(v)
	default:
		return c.option(string(r), v)
	}
	return nil
}

// option keeps an option that only some actions have.
func (c *Command) option(letter, v string) error {
	if _, twice := c.Options[letter]; twice {
		return exit.Fail(exit.Incorrect, "option -%s is given twice", letter)
	}
	c.Options[letter] = v
	return nil
}

// setOutput takes -o: an output form, or whatever else the action understands (start cluster -o home).
func (c *Command) setOutput(v string) error {
	switch strings.ToLower(v) {
	case "json", "json/1":
		c.Form, c.YAML = FormJSON, false
	case "yaml", "yaml/1":
		c.Form, c.YAML = FormJSON, true
	case "csv":
		c.Form, c.CSV = FormColon, true
	case "text":
		c.Form = FormText
	case "xml":
		c.Form = FormXML
	default:
		for _, f := range []string{"json/", "yaml/"} {
			if strings.HasPrefix(strings.ToLower(v), f) {
				return exit.Fail(exit.Incorrect, "option -o: this clmgr can only write form 1 (%s1), not %q", f, v)
			}
		}
		return c.option("o", v)
	}
	return nil
}

// OutputForms lists the output formats that -o accepts in every action.
var OutputForms = []string{"json", "yaml", "text", "xml", "csv"}

// Levels lists the values of -l. See Record for their effects.
var Levels = []string{"error", "standard", "low", "med", "high", "max"}

func (c *Command) setLevel(v string) error {
	if l := strings.ToLower(v); slices.Contains(Levels, l) {
		c.Level = l
		return nil
	}
	return exit.Fail(exit.Incorrect, "option -l: %q is not one of %s", v, strings.Join(Levels, ", "))
}

func (p *Parser) long(s string) error {
	name, value, has := strings.Cut(s, "=")
	need := func() (string, error) {
		if has {
			return value, nil
		}
		if len(p.Rest) == 0 {
			return "", exit.Fail(exit.Missing, "option --%s needs a value", name)
		}
		return p.Take(), nil
	}
	if flagOnly[name] && has {
		return exit.Fail(exit.Incorrect, "option --%s takes no value", name)
	}
	c := p.C
	switch name {
	case "help":
		c.Help = true
	case "version":
		c.Version = true
	case "force":
		c.Force = true
	case "no-wait":
		c.NoWait = true
	case "verbose":
		c.Verbose, c.Thorough = true, c.Verbose
	case "timeout":
		v, err := need()
		if err != nil {
			return err
		}
		return c.SetTimeout(v, "option --timeout")
	case "socket":
		v, err := need()
		c.Socket = v
		return err
	case "connect":
		v, err := need()
		c.Connect = v
		return err
	case "access":
		v, err := need()
		c.Access = v
		return err
	case "output":
		v, err := need()
		if err != nil {
			return err
		}
		return c.setOutput(v)
	case "file":
		v, err := need()
		if err != nil {
			return err
		}
		return c.option("f", v)
	case "stage":
		c.Stage = true
	case "yes":
		c.Yes = true
	case "strict":
		c.Strict = true
	case "plan":
		c.PlanOnly = true
	case "local":
		c.Local = true
	case "confirmed":
		c.Newest = true
	case "live":
		return c.option("live", "yes")
	case BreakGlass[1:]:
		return c.option(BreakGlass, "yes")
	case NoStop[1:], ExitCode[1:]:
		return c.option("-"+name, "yes")
	case IfVersion[1:]:
		v, err := need()
		if err != nil {
			return err
		}
		return c.option(IfVersion, v)
	default:
		return exit.Fail(exit.NotFound, "there is no option --%s%s; see clmgr help options", name,
			cluster.DidYouMean(name, slices.Concat(LongOptions, []string{NoStop[1:], ExitCode[1:], IfVersion[1:]})))
	}
	return nil
}

var flagOnly = map[string]bool{"help": true, "version": true, "force": true, "no-wait": true, "verbose": true, "live": true, "stage": true, "yes": true, "strict": true, "plan": true, "confirmed": true, "local": true, BreakGlass[1:]: true,
	NoStop[1:]: true, ExitCode[1:]: true}

// LongOptions are the options with two dashes.
var LongOptions = []string{"help", "version", "force", "no-wait", "verbose", "live", "stage", "yes", "plan", "confirmed", "local", "timeout", "socket", "connect", "access", "output", "file", "strict"}

// SetTimeout sets how long to wait.
func (c *Command) SetTimeout(v, what string) error {
	d, err := cluster.ParseSeconds(v)
	if err != nil || d < 0 {
		return exit.Fail(exit.Incorrect, "%s: %q is not a time; use a number of seconds, or for example 90s or 2m (0 waits without a limit)", what, v)
	}
	c.Timeout = &d
	return nil
}

// Take removes an assignment from the command and returns its value.
func (c *Command) Take(attr string) (string, bool) {
	for i, s := range c.Set {
		if strings.EqualFold(s.Attribute, attr) {
			c.Set = append(c.Set[:i:i], c.Set[i+1:]...)
			return s.Value, true
		}
	}
	return "", false
}

// TakeYes takes an attribute that is no by default.
func (s *Session) TakeYes(name string) (bool, error) {
	v, given := s.Take(name)
	yes, err := cluster.ParseBool(v)
	if given && err != nil {
		return false, exit.Fail(exit.Incorrect, "%s: %v", name, err)
	}
	return given && yes, nil
}
