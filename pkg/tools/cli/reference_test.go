package cli

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/model/attribute"
	"github.com/holdfast-ha/holdfast/pkg/model/config"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/exit"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/grammar"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
)

// upToDate compares a generated file with the one in the repository, or writes it with -update (make docs).
func upToDate(t *testing.T, path, want string) {
	t.Helper()
	if *update {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s is not what the tables say: make docs writes it anew", path)
	}
}

// The generated files match the current tables, and there are no stray files next to them.
func TestGenerated(t *testing.T) {
	upToDate(t, "../../../docs/reference/clmgr.md", manual.Reference())
	upToDate(t, "../../../docs/reference/output.md", manual.OutputReference())
	upToDate(t, "../../../docs/reference/problems.md", manual.Problems())
	schema, err := config.ClusterSchema()
	if err != nil {
		t.Fatal(err)
	}
	upToDate(t, "../../../docs/reference/cluster.schema.json", string(schema))
	pages := manual.Manuals()
	for name, text := range pages {
		upToDate(t, filepath.Join("../../../docs/man", name), text)
	}
	files, err := filepath.Glob("../../../docs/man/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if _, ok := pages[filepath.Base(f)]; !ok {
			t.Errorf("%s is made from no table", f)
		}
	}
	for shell, name := range manual.CompletionScripts {
		text, err := manual.CompletionFiles.ReadFile("completion/" + name)
		if err != nil {
			t.Fatal(shell, err)
		}
		upToDate(t, filepath.Join("../../../deploy/completion", name), string(text))
	}
}

// TestReferenceHasEverything looks for each word of the tables.
func TestReferenceHasEverything(t *testing.T) {
	for name, text := range map[string]string{"clmgr.md": manual.Reference(), "clmgr.1": manual.Manuals()["clmgr.1"]} {
		text = strings.ReplaceAll(text, "\\-", "-")
		for i := range grammar.Actions {
			if !strings.Contains(text, grammar.Actions[i].Name) {
				t.Errorf("%s lacks the action %s", name, grammar.Actions[i].Name)
			}
		}
		for _, c := range attribute.Classes() {
			for _, a := range c.Attributes {
				if !strings.Contains(text, a.Name) {
					t.Errorf("%s lacks %s of %s", name, a.Name, c.Name)
				}
			}
		}
		for _, f := range attribute.Foreigners() {
			if !strings.Contains(text, f.Name) {
				t.Errorf("%s lacks PowerHA's %s", name, f.Name)
			}
		}
	}
}

// overstruck is how a terminal's bold letter begins.
var overstruck = regexp.MustCompile(".\x08")

// TestManualsPassLint checks the manual pages with mandoc, if it is installed, and with man.
func TestManualsPassLint(t *testing.T) {
	mandoc, err := exec.LookPath("mandoc")
	if err != nil {
		t.Skip("mandoc is not installed")
	}
	for name, text := range manual.Manuals() {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		lint, _ := exec.Command(mandoc, "-Tlint", "-Wwarning", path).CombinedOutput() // its status only signals that there are messages
		for line := range strings.SplitSeq(strings.TrimSpace(string(lint)), "\n") {
			if line != "" && !strings.Contains(line, "missing date") { // a date would depend on the day of generation
				t.Error(line)
			}
		}
		var out bytes.Buffer
		c := exec.Command(mandoc, "-Tascii", path)
		c.Stdout = &out
		if err := c.Run(); err != nil || !strings.Contains(overstruck.ReplaceAllString(out.String(), ""), "NAME") {
			t.Errorf("%s cannot be shown: %v", name, err)
		}
	}
}

// No row of the table contradicts the definition's own classes, is duplicated, or names a class that does not exist.
func TestForeignTableIsConsistent(t *testing.T) {
	var actions []string
	for i := range grammar.Actions {
		actions = append(actions, grammar.Actions[i].Name)
	}
	seen := map[string]bool{}
	for _, f := range attribute.Foreigners() {
		if f.Why == "" || f.Name != strings.ToUpper(f.Name) || len(f.Scopes) == 0 || !f.Taken && len(f.Values) > 0 {
			t.Errorf("the line of %+v is not whole", f)
		}
		for _, n := range f.Not {
			if n[0] == "" || n[1] == "" || !f.Taken || f.Takes(n[0]) || !strings.Contains(f.Refusal(strings.ToUpper(n[0])), n[1]) {
				t.Errorf("%s: the line of %v is not whole", f.Name, n)
			}
		}
		for _, scope := range f.Scopes {
			if seen[scope+f.Name] {
				t.Errorf("%s of %s is there twice", f.Name, scope)
			}
			seen[scope+f.Name] = true
			c := grammar.ClassNamed(scope)
			switch {
			case c != nil && c.Attribute(f.Name) != nil:
				t.Errorf("%s has %s itself", scope, f.Name)
			case c == nil && !slices.Contains([]string{"snapshot", "user", "group", "logical_volume", "mirror_pool", "interface"}, scope) && !slices.Contains(actions, scope):
				t.Errorf("%s: no class or action %s", f.Name, scope)
			}
		}
	}
	for _, f := range grammar.ForeignActions {
		if a, err := grammar.FindAction(f.Name); err == nil {
			t.Errorf("the action %s is refused and exists as %s", f.Name, a.Name)
		}
	}
	for _, f := range grammar.ForeignClasses {
		for _, w := range append([]string{f.Name}, f.Aliases...) {
			if c, err := attribute.FindClass(w); err == nil && (c.Name == w || slices.Contains(c.Aliases, w)) {
				t.Errorf("the class %s is refused and exists as %s", w, c.Name)
			}
		}
	}
	for _, o := range grammar.ForeignOperations {
		a, err := grammar.FindAction(o.Action)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(a.ClassNames(), o.Class) {
			t.Errorf("%s %s is refused and exists", o.Action, o.Class)
		}
	}
}

// Words from PowerHA scripts are accepted with a notice or refused with advice, never silently ignored.
func TestPowerHAWordsAreAcceptedOrRefused(t *testing.T) {
	for _, tc := range []struct {
		line   string
		status int
		want   string
	}{
		{"modify cluster HEARTBEAT_TYPE=Unicast MAX_EVENT_TIME=200", exit.OK, "NOTICE: modify cluster: HEARTBEAT_TYPE has no effect: heartbeats are unicast"},
		{"modify cluster HEARTBEAT_TYPE=multicast", exit.Incorrect, "only HEARTBEAT_TYPE=unicast is accepted"},
		{"modify cluster GRACE_PERIOD=10", exit.NotFound, "their sum is TOLERANCE"},
		{"modify rg rg1 MISC_DATA=x", exit.NotFound, "give it to the scripts as arguments"},
		{"modify rg rg1 SITE_POLICY=ignore PRIORITY=3", exit.OK, ""},
		{"query site", exit.OK, ""},
		{"add site b SITE_IP=228.1.1.1", exit.OK, "SITE_IP has no effect"},
		{"add tape t1", exit.NotFound, "the class tape of PowerHA does not work here"},
		{"discover cluster", exit.OK, ""},
		{"mv sip svc1 INTERFACE=en1", exit.NotFound, "move service_ip of PowerHA does not exist here"},
		{"manage logs collect RSCT_LOGS=yes DIRECTORY=/nonexistent/x", exit.NotFound, "NOTICE: manage logs: RSCT_LOGS has no effect: there is no RSCT"},
		{"modify ev node_up COMMAND=/x", exit.NotFound, "COMMAND is an attribute of PowerHA: the work of an event cannot be replaced"},
		{"-a GRACE_PERIOD query cluster", exit.NotFound, "cluster does not have PowerHA's attribute GRACE_PERIOD: "},
		{"delete cluster NODES=ALL", exit.NotFound, "run clmgr delete cluster on each node"},
	} {
		l := newLab(t)
		_, before := l.backend.YAML()
		got := l.run(strings.Fields(tc.line)...)
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) {
			t.Errorf("%s: status %d, %q; want %d with %q", tc.line, got.status, got.errors, tc.status, tc.want)
		}
		if _, after := l.backend.YAML(); tc.status != exit.OK && after != before {
			t.Errorf("%s: refused, and the definition has changed", tc.line)
		}
	}
}

// PowerHA's options either work or are reported as having no effect.
func TestOptionsAreNotSilentlyIgnored(t *testing.T) {
	for _, tc := range []struct {
		line   string
		status int
		want   string // in the error output; empty if there is none
	}{
		{"-c explain rg1", exit.OK, "-c (or -d) has no effect"},
		{"-x export", exit.OK, "-x has no effect"},
		{"-S query rg", exit.OK, "-S has no effect"},
		{"-a NAME modify rg rg1 PRIORITY=1", exit.OK, "-a has no effect"},
		{"-cS query rg", exit.OK, ""},
		{"-x query snapshot", exit.OK, ""},
		{"-a ID,KIND query event", exit.OK, ""},
		{"-a ID,SORT query event", exit.NotFound, "event has no attribute SORT"},
		{"-a NAME,TAKE query snapshot", exit.NotFound, `TAKE (did you mean "TAKEN"?)`},
		{"-o json -a ID query event", exit.OK, "-a has no effect"},
		{"-o json -a NAME query rg", exit.OK, ""},
		{"-D -T 7 -l max query cluster", exit.OK, ""},
	} {
		l := newLab(t)
		l.backend.OnExplain = func(string, string) (api.Explanation, error) {
			return api.Explanation{Group: "rg1", Sentences: []string{"so"}}, nil
		}
		l.backend.AddEvent(api.Event{ID: 1, Kind: "node_up", Sentence: "node1 is up"})
		if got := l.run("add", "snapshot", "s1"); got.status != 0 {
			t.Fatal(got)
		}
		got := l.run(strings.Fields(tc.line)...)
		if got.status != tc.status || !strings.Contains(got.errors, tc.want) || tc.want == "" && got.errors != "" {
			t.Errorf("%s: %d %q; want %d and %q", tc.line, got.status, got.errors, tc.status, tc.want)
		}
	}
	l := newLab(t)
	l.backend.AddEvent(api.Event{ID: 1, Kind: "node_up", Sentence: "node1 is up"})
	if got := l.run("-a", "KIND,ID", "query", "event"); got.out != "KIND=\"node_up\"\nID=\"1\"\n" {
		t.Errorf("%+v", got)
	}
}

// A class's own TIMEOUT attribute does not set the wait.
func TestClassTimeoutDoesNotSetWait(t *testing.T) {
	l := newLab(t)
	if got := l.run("add", "method", "m1", "FILE=/ha/m", "TIMEOUT=7"); got.status != 0 {
		t.Fatal(got)
	}
	if m := l.def().Methods; len(m) != 1 || m[0].Timeout.Seconds() != 7 {
		t.Errorf("the methods are %+v", m)
	}
}
