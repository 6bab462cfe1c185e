package cli

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/console"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
)

func TestGrammar(t *testing.T) {
	sec := func(d time.Duration) *time.Duration { return &d }
	set := func(pairs ...string) []attribute.Assignment {
		var out []attribute.Assignment
		for i := 0; i < len(pairs); i += 2 {
			out = append(out, attribute.Assignment{Attribute: pairs[i], Value: pairs[i+1]})
		}
		return out
	}
	for _, tc := range []struct {
		args []string
		want session.Command
	}{
		{[]string{"query", "cluster"}, session.Command{Words: []string{"query", "cluster"}}},
		{[]string{"-cSa", "NAME,STATE", "q", "no"}, session.Command{Form: session.FormColon, NoHeader: true, Attrs: []string{"NAME", "STATE"}, Words: []string{"q", "no"}}},
		{[]string{"-d,", "q", "no"}, session.Command{Form: session.FormColon, Delim: ",", Words: []string{"q", "no"}}},
		{[]string{"-d", "-", "q", "no"}, session.Command{Form: session.FormColon, Delim: "-", Words: []string{"q", "no"}}},
		{[]string{"-x", "-v", "-f", "-D", "-l", "MAX", "-T", "7", "q", "no"},
			session.Command{Form: session.FormXML, Verbose: true, Force: true, Level: "max", Trace: "7", Words: []string{"q", "no"}}},
		{[]string{"a", "rg", "g", "NODES=a,b", "Startup=OHN"}, session.Command{Words: []string{"a", "rg", "g"}, Set: set("NODES", "a,b", "Startup", "OHN")}},
		{[]string{"a", "ac", "x", "STARTSCRIPT=/a b=c", "STOPSCRIPT="}, session.Command{Words: []string{"a", "ac", "x"}, Set: set("STARTSCRIPT", "/a b=c", "STOPSCRIPT", "")}},
		{[]string{"a", "ac", "x", "STARTSCRIPT=line\nline"}, session.Command{Words: []string{"a", "ac", "x"}, Set: set("STARTSCRIPT", "line\nline")}},
		{[]string{"start", "cluster", "-o", "home"}, session.Command{Words: []string{"start", "cluster"}, Options: map[string]string{"o": "home"}}},
		{[]string{"start", "cluster", "-o", "JSON"}, session.Command{Form: session.FormJSON, Words: []string{"start", "cluster"}}},
		{[]string{"set", "failover", "-g", "app_rg", "-m", "next"}, session.Command{Words: []string{"set", "failover"}, Options: map[string]string{"g": "app_rg", "m": "next"}}},
		{[]string{"diff", "-f", "x.yaml"}, session.Command{Words: []string{"diff"}, Options: map[string]string{"f": "x.yaml"}}},
		{[]string{"-f", "APPLY", "-f", "-"}, session.Command{Force: true, Words: []string{"APPLY"}, Options: map[string]string{"f": "-"}}},
		{[]string{"rm", "rg", "x", "-f"}, session.Command{Force: true, Words: []string{"rm", "rg", "x"}}},
		{[]string{"--timeout=90s", "--no-wait", "--socket", "/s", "mv", "rg"}, session.Command{Timeout: sec(90 * time.Second), NoWait: true, Socket: "/s", Words: []string{"mv", "rg"}}},
		{[]string{"--timeout", "0", "x"}, session.Command{Timeout: sec(0), Words: []string{"x"}}},
		{[]string{"add", "rg", "--", "-odd", "A=B"}, session.Command{Words: []string{"add", "rg", "-odd", "A=B"}}},
		{[]string{"q", "rg", "-5"}, session.Command{Words: []string{"q", "rg", "-5"}}},
		{[]string{"A=B"}, session.Command{Words: []string{"A=B"}}},
	} {
		got, err := session.Parse(tc.args)
		if err != nil {
			t.Errorf("%q: %v", tc.args, err)
			continue
		}
		if tc.want.Delim == "" {
			tc.want.Delim = ":"
		}
		if tc.want.Options == nil {
			tc.want.Options = map[string]string{}
		}
		if !reflect.DeepEqual(*got, tc.want) {
			t.Errorf("%q:\n got %+v\nwant %+v", tc.args, *got, tc.want)
		}
	}
}

func TestBadGrammar(t *testing.T) {
	l := newLab(t)
	for _, tc := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"-z", "q", "cl"}, exit.NotFound, "no option -z"},
		{[]string{"--tmeout", "3", "q", "cl"}, exit.NotFound, `did you mean "timeout"`},
		{[]string{"--timeout"}, exit.Missing, "needs a value"},
		{[]string{"--timeout", "soon", "q", "cl"}, exit.Incorrect, `"soon" is not a time`},
		{[]string{"--timeout", "-3", "q", "cl"}, exit.Incorrect, `"-3" is not a time`},
		{[]string{"--no-wait=yes", "q", "cl"}, exit.Incorrect, "takes no value"},
		{[]string{"-a"}, exit.Missing, "-a needs a value"},
		{[]string{"-l", "loud", "q", "cl"}, exit.Incorrect, "loud"},
		{[]string{"-T", "a\nb", "q", "cl"}, exit.Incorrect, "one line"},
		{[]string{"qurey", "cl"}, exit.NotFound, `did you mean "query"`},
		{[]string{"s", "cl"}, exit.NotFound, "could be"},
		{[]string{"move", "cluster"}, exit.NotFound, "use one of: resource_group"},
		{[]string{"query", "rescource_group"}, exit.NotFound, `did you mean "resource_group"`},
		{[]string{"move", "rg"}, exit.Missing, "needs a name; usage: clmgr move resource_group RG[,RG] NODE=node"},
		{[]string{"move", "rg", ","}, exit.Missing, "needs a name"},
		{[]string{"move", "rg", "rg1"}, exit.Missing, "needs NODE=node"},
		{[]string{"move", "rg", "rg1", "rg2", "NODE=node2"}, exit.Incorrect, "unexpected word"},
		{[]string{"online", "rg", "rg1", "node2"}, exit.Incorrect, "clmgr online resource_group rg1 NODE=node2"},
		{[]string{"move", "rg1", "node9"}, exit.NotFound, `no node "node9"`},
		{[]string{"move", "rg1"}, exit.Missing, "needs NODE=node"},
		{[]string{"move", "rg", "rg1", "NOD=node2"}, exit.NotFound, `NOD (did you mean "NODE"?)`},
		{[]string{"move", "rg", "rg1", "NODE=node2", "node=node1"}, exit.Incorrect, "given twice"},
		{[]string{"move", "rg", "rg1", "NODE=node2", "-m", "x"}, exit.NotFound, "has no option -m"},
		{[]string{"set", "failover", "-g", "a", "-g", "b", "-m", "next"}, exit.Incorrect, "-g is given twice"},
		{[]string{"export", "x"}, exit.Incorrect, "does not take a name"},
		{[]string{"explain"}, exit.Missing, "explain needs a name"},
		{[]string{"explain", "a", "b", "c"}, exit.Incorrect, "unexpected word"},
		{[]string{"confirm", "node_up", "x"}, exit.NotFound, "use one of: data_loss, new_data, node_down"},
		{[]string{"move", "rg", "a\x00b", "NODE=n"}, exit.Incorrect, "invalid characters"},
	} {
		got := l.run(tc.args...)
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) || got.out != "" {
			t.Errorf("%q: status %d, %q, %q; want %d with %q", tc.args, got.status, got.out, got.errors, tc.status, tc.want)
		}
	}
}

func TestWordsIgnoreCaseAndAcceptPrefixes(t *testing.T) {
	for _, line := range []string{"query resource_group rg1", "QUERY RESOURCE_GROUP rg1", "q rg rg1", "ls res rg1", "Show Rg rg1", "que resource rg1", "get RG rg1"} {
		l := newLab(t)
		if got := l.run(strings.Fields(line)...); got.status != 0 || !strings.HasPrefix(got.out, `NAME="rg1"`) {
			t.Errorf("%s: %d %q", line, got.status, got.errors)
		}
	}
}

// A move names a group and a node, with or without the words around them.
func TestShortMoves(t *testing.T) {
	for _, line := range []string{"move rg rg1 NODE=node2", "move rg1 node2", "move rg rg1 node2", "mv resource_group rg1 node2"} {
		l := newLab(t)
		if got := l.run(append(strings.Fields(line), "--no-wait")...); got.status != 0 || !strings.Contains(got.out, "move resource_group rg1 NODE=node2: "+
			"accepted by the cluster") {
			t.Errorf("%s: %d %q %q", line, got.status, got.out, got.errors)
		}
	}
}

// No word in the table has two meanings, everything has help, and the help can be printed.
func TestActionTableIsConsistent(t *testing.T) {
	words := map[string]string{}
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		for _, w := range append([]string{a.Name}, a.Aliases...) {
			if other, taken := words[w]; taken {
				t.Errorf("%q means %s and %s", w, other, a.Name)
			}
			words[w] = a.Name
			if w != strings.ToLower(w) {
				t.Errorf("%q has upper case", w)
			}
		}
		if a.Doc == "" || (a.Bare == nil && a.AnyClass == nil && len(a.Operations) == 0) {
			t.Errorf("action %s has no help or nothing to do", a.Name)
		}
		ops := append([]grammar.Operation(nil), a.Operations...)
		for _, o := range []*grammar.Operation{a.AnyClass, a.Bare} {
			if o != nil {
				ops = append(ops, *o)
			}
		}
		for _, o := range ops {
			if o.Doc == "" || o.Run == nil {
				t.Errorf("%s %s has no help or nothing to run", a.Name, o.Class)
			}
			for _, x := range o.Attrs {
				if x.Name != strings.ToUpper(x.Name) || x.Values == "" || x.Doc == "" {
					t.Errorf("%s %s: attribute %+v", a.Name, o.Class, x)
				}
			}
			for _, x := range o.Options {
				line := []string{a.Name, "-" + x.Name, "value"}
				if x.Name == "f" {
					line = append(line, "-"+session.BreakGlass)
				}
				if c, err := session.Parse(line); err != nil || c.Options[x.Name] == "" || x.Doc == "" {
					t.Errorf("%s %s: option -%s cannot be given or has no help", a.Name, o.Class, x.Name)
				}
			}
		}
	}
	for class, live := range grammar.LiveAttributes {
		c := grammar.ClassNamed(class)
		if c == nil {
			t.Errorf("live attributes of a class %q that does not exist", class)
			continue
		}
		for _, x := range live {
			if a := c.Attribute(x.Name); a != nil && (a.Name == x.Name || x.Get != nil) || x.Doc == "" { // an alias may be shown too
				t.Errorf("%s: the live attribute %s is one of the definition's too, or has no help", class, x.Name)
			}
		}
	}
}

// Help can be requested for each action, class and attribute.
func TestHelpForEveryActionClassAndAttribute(t *testing.T) {
	l := newLab(t)
	ask := func(args ...string) string {
		got := l.run(args...)
		if got.status != 0 || got.out == "" || got.errors != "" {
			t.Errorf("%v: status %d, %q, %q", args, got.status, got.out, got.errors)
		}
		for line := range strings.SplitSeq(got.out, "\n") {
			if len(line) > 125 {
				t.Errorf("%v: a line of %d columns: %s", args, len(line), line)
			}
		}
		return got.out
	}
	golden(t, "help.txt", ask())
	golden(t, "help-options.txt", ask("help", "options"))
	ask("help", "rg")
	golden(t, "help-status.txt", ask("help", "status"))
	golden(t, "help-start-cluster.txt", ask("start", "cluster", "-h"))
	if out := ask("help", "add", "rg", "fallover"); !strings.HasPrefix(out, "  FALLOVER=FNPN|FUDNP|BO ") {
		t.Errorf("help of one attribute: %q", out)
	}
	for i := range grammar.Actions {
		a := &grammar.Actions[i]
		ask("help", a.Name)
		if a.Bare != nil {
			continue
		}
		for _, class := range a.ClassNames() {
			if out := ask(a.Name, class, "-h"); !strings.HasPrefix(out, "Example: clmgr "+a.Name+" "+class) {
				t.Errorf("help of %s %s begins with %q", a.Name, class, console.FirstLine(out))
			}
		}
	}
	for _, c := range attribute.Classes() {
		for _, a := range c.Attributes {
			if out := ask("help", "modify", c.Name, a.Name); !strings.Contains(out, a.Name+"=") {
				t.Errorf("help of %s %s: %q", c.Name, a.Name, out)
			}
		}
		for _, a := range grammar.LiveAttributes[c.Name] {
			ask("help", "query", c.Name, a.Name)
		}
	}
	if got := l.run("help", "add", "rg", "nosuch"); got.status != exit.NotFound {
		t.Errorf("help of an attribute that does not exist: %d", got.status)
	}
}

func TestSeveralOperationsInOneCall(t *testing.T) {
	l := newLab(t)
	got := l.run("-M", "add sip s2 ADDRESS=10.1.1.21 NETWORK=net1\nadd sip s3 ADDRESS=10.1.1.22 NETWORK=net1\n\ndelete sip nosuch\nadd sip s4 ADDRESS=10.1.1.23 NETWORK=net1")
	d := l.def()
	if got.status != exit.NotFound || d.ServiceIP("s2") == nil || d.ServiceIP("s3") == nil || d.ServiceIP("s4") != nil {
		t.Errorf("status %d, %q; it stops at the first that fails", got.status, got.errors)
	}
	for _, bad := range []string{"add 'x", "-M 'query cluster'"} {
		if got := l.run("-M", bad); got.status != exit.Incorrect {
			t.Errorf("%s: %d %q", bad, got.status, got.errors)
		}
	}
}

func TestErrorsInJSON(t *testing.T) {
	l := newLab(t)
	got := l.run("-o", "json", "query", "rg", "rg9")
	if got.status != exit.NotFound || !strings.Contains(got.errors, `"status": 2`) || !strings.Contains(got.errors, `"error": "there is no resource_group`) {
		t.Errorf("%d %q", got.status, got.errors)
	}
}

func TestVersion(t *testing.T) {
	l := newLab(t)
	if got := l.run("--version"); got.out != "clmgr (Holdfast) 1.0\n" {
		t.Errorf("got %q", got.out)
	}
}

func TestQuotedValuesAreSafeToEvaluate(t *testing.T) {
	for in, want := range map[string]string{`a"b`: `a\"b`, "$(reboot)": `\$(reboot)`, "`x`": "\\`x\\`", "a\nb": "a b", `\`: `\\`, "\x1b[2J": "?[2J"} {
		if got := console.Quoted(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

// FuzzGrammar checks that no command line makes the parser or dispatcher panic, and that an invalid one never exits
// with 0.
func FuzzGrammar(f *testing.F) {
	for _, s := range []string{"query cluster", "-cSa NAME q rg", "add rg x NODES=a,b", "set failover -g x -m next", "start cluster -o home",
		"diff -f x", "-M a\\nb", "--timeout=3 mv rg x NODE=y", "-d", "--", "-", "help add rg nodes", "explain", "view log x TAIL=3", "-ffff -a=,, q"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, line string) {
		args := strings.Split(line, " ")
		c, err := session.Parse(args)
		if err != nil {
			if exit.StatusOf(err) == exit.OK {
				t.Errorf("%q: the error %v has status 0", args, err)
			}
			return
		}
		if len(c.Words) == 0 || grammar.IsHelp(c.Words[0]) {
			return
		}
		a, err := grammar.FindAction(c.Words[0])
		if err != nil {
			return
		}
		tg, err := a.Target(c.Words[1:])
		if err != nil {
			if exit.StatusOf(err) == exit.OK {
				t.Errorf("%q: the error %v has status 0", args, err)
			}
			return
		}
		s := &session.Session{Command: c}
		if tg.Operation == nil || tg.Operation.Run == nil {
			t.Errorf("%q: nothing to run", args)
		}
		_ = grammar.CheckOptions(s, tg)
		_ = tg.Usage()
	})
}
