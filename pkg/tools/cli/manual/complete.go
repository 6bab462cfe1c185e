package manual

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/clutils"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

// CompleteWord is the first argument by which the shells' scripts ask for completions: clmgr __complete WORD... CURRENT, or, for a
// tool, clmgr __complete @TOOL WORD... CURRENT.
const CompleteWord = "__complete"

// FileMark stands for the names of files, which the shell knows better.
const FileMark = ":files"

// CompletionPatience is how long a completion waits for object names before it offers none.
const CompletionPatience = time.Second

// CompletionFiles are the scripts of the shells.
//
//go:embed all:completion
var CompletionFiles embed.FS

// CompletionScripts name the script of each shell.
var CompletionScripts = map[string]string{"bash": "clmgr.bash", "zsh": "_clmgr", "ksh": "clmgr.ksh"}

// CompletionScript prints the script of a shell.
func CompletionScript(_ context.Context, s *session.Session, t *grammar.Target) error {
	shell := strings.ToLower(t.Name())
	file, ok := CompletionScripts[shell]
	if !ok {
		return exit.Fail(exit.Incorrect, "completion: %q is not one of %s%s", t.Name(), strings.Join(slices.Sorted(maps.Keys(CompletionScripts)), ", "),
			cluster.DidYouMean(shell, slices.Sorted(maps.Keys(CompletionScripts))))
	}
	text, err := fs.ReadFile(CompletionFiles, "completion/"+file)
	if err != nil {
		return fmt.Errorf("completion: %w", err)
	}
	_, err = s.Out.Write(text)
	return err
}

// Complete answers a shell: one candidate on a line. It never fails, because a shell cannot show the error.
func Complete(ctx context.Context, env session.Env, args []string) int {
	s := session.New(env, &session.Command{})
	defer s.Client.Close()
	c := &Completion{Client: s.Client}
	ctx, cancel := context.WithTimeout(ctx, CompletionPatience)
	defer cancel()
	c.Ctx = ctx
	for _, w := range c.Words(args) {
		fmt.Fprintln(s.Out, console.Printable(w))
	}
	return exit.OK
}

// A Completion is one completion request from a shell.
type Completion struct {
	Ctx    context.Context // ends with the call; the object lives no longer
	Client *client.Client
	def    *cluster.Definition
	Asked  bool
}

// Words returns the candidates for the last argument.
func (c *Completion) Words(args []string) []string {
	if len(args) == 0 {
		return nil
	}
	cur := args[len(args)-1]
	if strings.HasPrefix(args[0], "@") && len(args) > 1 {
		return c.toolWords(strings.ToLower(args[0][1:]), args[1:len(args)-1], cur)
	}
	p := &session.Parser{C: &session.Command{Delim: ":", Options: map[string]string{}}, Rest: args[:len(args)-1]}
	var open string // an option that waits for its value
	for len(p.Rest) > 0 {
		open = c.step(p)
	}
	return beginning(c.candidates(p.C, open, cur), cur)
}

// step consumes one complete word, and returns the option whose value is being typed.
func (c *Completion) step(p *session.Parser) string {
	arg := p.Take()
	switch {
	case strings.HasPrefix(arg, "--"):
		if slices.Contains([]string{"timeout", "socket", "connect", "access", "output", "file", session.IfVersion[1:]}, arg[2:]) {
			if len(p.Rest) == 0 {
				return arg
			}
			p.Take()
		}
	case len(arg) > 1 && arg[0] == '-':
		last := arg[len(arg)-1:]
		if strings.Contains(session.OptionsWithValue, last) || last == "f" && p.FileAction() {
			if len(p.Rest) == 0 {
				return "-" + last
			}
			p.C.Options[last] = p.Take()
		}
	default:
		p.Word(arg)
	}
	return ""
}

// beginning keeps the words that have cur as a prefix.
func beginning(list []string, cur string) []string {
	var out []string
	for _, w := range list {
		if w == FileMark || len(w) >= len(cur) && strings.EqualFold(w[:len(cur)], cur) {
			out = append(out, w)
		}
	}
	return out
}

func (c *Completion) candidates(cmd *session.Command, open, cur string) []string {
	var act *grammar.Action
	var t *grammar.Target
	words := cmd.Words
	help := len(words) > 0 && grammar.IsHelp(words[0])
	if help {
		words = words[1:]
	}
	if len(words) > 0 {
		act, _ = grammar.FindAction(words[0])
	}
	if act != nil && act.Bare != nil {
		t = &grammar.Target{Action: act, Operation: act.Bare}
	} else if act != nil && len(words) > 1 {
		t = &grammar.Target{Action: act}
		if t.Find(act, words[1]) != nil {
			t = nil
		}
	}
	switch {
	case open != "":
		return c.optionValues(t, open, cur)
	case strings.HasPrefix(cur, "-"):
		return optionWords(t)
	case len(words) == 0:
		var out []string
		for _, a := range grammar.Actions {
			out = append(out, a.Name)
		}
		if help {
			for _, c := range attribute.Classes() {
				out = append(out, c.Name)
			}
			return append(out, grammar.Topics...)
		}
		return append(out, "help")
	case act == nil:
		return nil
	case act.Bare == nil && len(words) == 1:
		return act.ClassNames()
	case t == nil:
		return nil
	case help:
		return c.attributes(t, false)
	}
	if name, value, ok := strings.Cut(cur, "="); ok {
		if words := c.agentValues(t, cmd, name, value); len(beginning(words, cur)) > 0 {
			return words
		}
		return c.values(t, name, value)
	}
	have := len(words) - 2
	if act.Bare != nil {
		have++
	}
	var out []string
	if takesMore(t.Operation.Names, have) {
		out = c.names(t, cur)
	}
	return append(out, c.attributes(t, true)...)
}

func takesMore(a grammar.Arity, have int) bool {
	switch a {
	case grammar.NamesNone:
		return false
	case grammar.NamesUpToTwo:
		return have < 2
	case grammar.NamesAll:
		return true
	}
	return have < 1
}

// names returns the candidates for the word after the class: existing objects, except for add.
func (c *Completion) names(t *grammar.Target, cur string) []string {
	switch {
	case t.Action.Name == "completion":
		return slices.Sorted(maps.Keys(CompletionScripts))
	case t.Action.Name == "explain":
		return slices.Concat(c.objects("resource_group"), c.objects("node"), []string{"outage"})
	case t.Action.Name == "describe":
		return c.agentNames(t.Operation.Class, cur)
	case t.Action.Name == "simulate" || t.Action.Name == "import":
		return []string{FileMark}
	case t.Action.Name == "view" && t.Operation.Class == "log":
		var out []string
		for _, l := range grammar.Logs {
			out = append(out, l.Name)
		}
		return out
	case t.Operation.Class == "node_down" || t.Operation.Class == "token":
		return c.objects("node")
	case t.Operation.Class == "priority":
		return c.list(cur, c.objects("resource_group"))
	case t.Operation.Class == "snapshot" && t.Action.Name != "add":
		return c.list(cur, c.snapshots())
	case t.Action.Name == "add" || t.Class == nil:
		return nil
	}
	return c.list(cur, c.objects(t.Class.Name))
}

// list completes the next name of a list, keeping the text before the last comma.
func (c *Completion) list(cur string, names []string) []string {
	i := strings.LastIndex(cur, ",")
	if i < 0 {
		return names
	}
	var out []string
	taken := strings.Split(cur[:i], ",")
	for _, n := range names {
		if !slices.Contains(taken, n) {
			out = append(out, cur[:i+1]+n)
		}
	}
	return out
}

// attributes returns the names that the operation takes.
func (c *Completion) attributes(t *grammar.Target, equals bool) []string {
	sign := ""
	if equals {
		sign = "="
	}
	var out []string
	for _, a := range t.Operation.Attrs {
		out = append(out, a.Name+sign)
	}
	if t.Class == nil || !t.SetsAttributes() {
		return out
	}
	for _, a := range t.Class.Attributes {
		if !a.ReadOnly || t.Action.Name == "query" {
			out = append(out, a.Name+sign)
		}
	}
	if t.Action.Name == "query" {
		for _, l := range grammar.LiveAttributes[t.Class.Name] {
			out = append(out, l.Name+sign)
		}
	}
	return out
}

// values returns an attribute's possible values, each prefixed with its name.
func (c *Completion) values(t *grammar.Target, name, value string) []string {
	var list []string
	switch a := t.ClassAttribute(strings.TrimRight(name, "+-")); {
	case a != nil && a.Kind == attribute.KindBool:
		list = []string{"yes", "no", "true", "false"}
	case a != nil && len(a.Values) > 0:
		list = a.Values
	case a != nil && a.Refers != "" && a.Kind == attribute.KindNames:
		list = c.list(value, c.objects(a.Refers))
	case a != nil && a.Refers != "" && a.Kind == attribute.KindName:
		list = c.objects(a.Refers)
	case a != nil && (a.Kind == attribute.KindPath || a.Kind == attribute.KindCommand):
		return []string{FileMark}
	case a == nil:
		for _, x := range t.Operation.Attrs {
			if strings.EqualFold(x.Name, name) {
				list = c.argumentValues(x, value)
			}
		}
	}
	var out []string
	for _, v := range list {
		if v == FileMark {
			return []string{FileMark}
		}
		out = append(out, name+"="+v)
	}
	return out
}

// argumentValues returns the candidates for an argument, whose Values are either choices separated by | or a kind.
func (c *Completion) argumentValues(a grammar.Argument, value string) []string {
	switch a.Values {
	case "node":
		return c.objects("node")
	case "node[,node]":
		return c.list(value, c.objects("node"))
	case "RG[,RG]":
		return c.list(value, c.objects("resource_group"))
	case "group":
		return c.objects("resource_group")
	case "name[,name]":
		return c.list(value, c.objects("method"))
	case "path", "FILE":
		return []string{FileMark}
	case "yes":
		return []string{"yes"}
	}
	if strings.Contains(a.Values, "|") {
		return strings.Split(a.Values, "|")
	}
	return nil
}

func (c *Completion) optionValues(t *grammar.Target, open, cur string) []string {
	if t != nil && len(open) == 2 {
		for _, o := range t.Operation.Options {
			if o.Name == open[1:] {
				out := c.argumentValues(o, cur)
				if open == "-o" {
					out = append(out, session.OutputForms...)
				}
				return out
			}
		}
	}
	switch open {
	case "-o", "--output":
		return session.OutputForms
	case "-l":
		return session.Levels
	case "-a":
		if t == nil || t.Class == nil {
			return nil
		}
		return c.list(cur, grammar.AttributeNames(t.Class))
	case "--socket", "--file":
		return []string{FileMark}
	}
	return nil
}

func optionWords(t *grammar.Target) []string {
	out := []string{"-h"}
	for _, r := range "acdfloSTvxDM" {
		out = append(out, "-"+string(r))
	}
	if t != nil {
		for _, o := range t.Operation.Options {
			if w := "-" + o.Name; !slices.Contains(out, w) {
				out = append(out, w)
			}
		}
	}
	for _, l := range session.LongOptions {
		out = append(out, "--"+l)
	}
	return out
}

// objects returns the names of the objects of a class, if the daemon answers in time.
func (c *Completion) objects(class string) []string {
	d, k := c.definition(), grammar.ClassNamed(class)
	if d == nil || k == nil {
		return nil
	}
	return k.Names(d)
}

// definition asks the daemon once. It returns nil without an answer.
func (c *Completion) definition() *cluster.Definition {
	if !c.Asked {
		c.Asked = true
		if text, err := c.Client.Staged(c.Ctx); err == nil {
			if d, faults := session.DecodeStored("the definition", []byte(text.YAML)); len(faults) == 0 {
				c.def = d
			}
		}
	}
	return c.def
}

func (c *Completion) snapshots() []string {
	list, err := c.Client.Snapshots(c.Ctx)
	if err != nil {
		return nil
	}
	return session.SnapshotNames(list)
}

// toolWords returns the candidates for the other tools: their options, and groups or nodes.
func (c *Completion) toolWords(name string, before []string, cur string) []string {
	x, ok := clutils.Tools[name]
	if !ok {
		return nil
	}
	if len(before) > 0 && len(before[len(before)-1]) == 2 && before[len(before)-1][0] == '-' {
		letter := before[len(before)-1][1:]
		if i := strings.Index(x.Flags, letter); i >= 0 && strings.HasPrefix(x.Flags[i+1:], ":") {
			return beginning(c.flagValues(x.FlagValue(letter), cur), cur)
		}
	}
	if strings.HasPrefix(cur, "-") {
		var out []string
		for _, r := range x.Flags {
			if r != ':' {
				out = append(out, "-"+string(r))
			}
		}
		return beginning(out, cur)
	}
	if x.Names == "" {
		return nil
	}
	return beginning(c.objects(x.Names), cur)
}

func (c *Completion) flagValues(kind, cur string) []string {
	return c.argumentValues(grammar.Argument{Values: kind}, cur)
}
