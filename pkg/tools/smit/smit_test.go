package smit

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gdamore/tcell/v3"
	"go.uber.org/goleak"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/manual"
	"github.com/holdfast-ha/holdfast/pkg/tools/cli/session"
	"github.com/holdfast-ha/holdfast/test/fake/screen"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const definition = `name: c1
nodes:
  - {name: node1, addresses: {net1: 10.1.1.1/24}}
  - {name: node2, addresses: {net1: 10.1.1.2/24}}
networks: [net1]
resource_groups:
  - {name: rg1, nodes: [node1, node2], fallback: NFB}
fence_devices:
  - {name: power, agent: /usr/sbin/fence_ipmilan, nodes: [node1], params: {login: admin, password: geheim}}
`

func c1() api.Status {
	zero := 0.0
	return api.Status{
		Cluster: api.Cluster{Name: "c1", State: api.ClusterStable, LocalNode: "node1", AgeSeconds: &zero, StaleSeconds: 3, DefinitionVersion: 1,
			Quorum: api.Quorum{Have: true, Voters: 2, Needed: 2, Alive: 2}},
		Nodes: []api.Node{{Name: "node1", State: api.NodeNormal}, {Name: "node2", State: api.NodeNormal}},
		Groups: []api.Group{{Name: "rg1", Nodes: []string{"node1", "node2"},
			Instances: []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}}}},
	}
}

// A terminal is a simulated terminal that shows the menus. It saves each screen, because only the drawing goroutine may
// read the simulation.
type terminal struct {
	*screen.Screen
	t       *testing.T
	backend *servertest.Backend
	home    string
	ended   chan struct{}

	mu    sync.Mutex
	drawn string
	news  chan struct{}
}

func open(t *testing.T, cols, rows int, path ...string) *terminal {
	t.Helper()
	x := &terminal{Screen: screen.New(t, cols, rows), t: t, backend: servertest.New(c1()), home: t.TempDir(),
		ended: make(chan struct{}), news: make(chan struct{}, 1)}
	x.backend.SetYAML(definition)
	s, err := apiserver.New(apiserver.Config{Backend: x.backend, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := apiserver.ListenLocal(socket, apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.ServeLocal(l) }()
	ctx, cancel := context.WithCancel(t.Context())
	env := session.Env{Name: "clmgr", LogDir: t.TempDir(), Location: time.UTC, Stdin: strings.NewReader(""), Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{},
		Getenv: func(n string) string { return map[string]string{"HOME": x.home, "HOLDFAST_SOCKET": socket}[n] }}
	go func() {
		defer close(x.ended)
		run(ctx, x, session.Menus{Env: env, Path: path})
	}()
	t.Cleanup(func() {
		cancel()
		<-x.ended
		s.Close()
		<-served
	})
	return x
}

func (x *terminal) Show() {
	x.Screen.Show()
	x.mu.Lock()
	x.drawn = strings.Join(x.Lines(), "\n") + "\n"
	x.mu.Unlock()
	select {
	case x.news <- struct{}{}:
	default:
	}
}

func (x *terminal) picture() string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.drawn
}

// until waits for a screen that contains all the texts.
func (x *terminal) until(want ...string) string {
	x.t.Helper()
	for {
		now := x.picture()
		if !slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(now, w) }) {
			return now
		}
		select {
		case <-x.news:
		case <-x.ended:
			x.t.Fatalf("it ended without %q:\n%s", want, now)
		case <-x.t.Context().Done():
			x.t.Fatalf("no %q on the screen:\n%s", want, now)
		case <-time.After(20 * time.Second):
			x.t.Fatalf("no %q on the screen:\n%s", want, now)
		}
	}
}

func (x *terminal) press(keys ...tcell.Key) {
	for _, k := range keys {
		x.Press(k, "", tcell.ModNone)
	}
}

func (x *terminal) write(text string) {
	for _, r := range text {
		x.Press(tcell.KeyRune, string(r), tcell.ModNone)
	}
}

// script returns the recorded script without its comments.
func (x *terminal) script() string {
	x.t.Helper()
	b, err := os.ReadFile(filepath.Join(x.home, scriptName))
	if err != nil {
		x.t.Fatal(err)
	}
	return string(b)
}

// This test walks the menus. A new class or action fails it until a menu leads there, or elsewhere gives the reason why
// none does.
func TestMenusCoverEveryOperation(t *testing.T) {
	reached, seen := map[string]bool{}, map[string]bool{}
	var walk func(m *menu)
	walk = func(m *menu) {
		if seen[m.id] {
			return
		}
		seen[m.id] = true
		for _, e := range m.entries {
			id, sub := strings.CutPrefix(e.to, "@")
			switch {
			case sub && menuNamed(id) == nil:
				t.Errorf("%s leads to %s, which does not exist", m.id, e.to)
			case sub:
				walk(menuNamed(id))
			case !strings.HasPrefix(e.to, "!"):
				f, err := manual.NewForm(e.to)
				if err != nil || f.Operation != e.to {
					t.Errorf("%s leads to %q: %v", m.id, e.to, err)
				}
				reached[e.to] = true
			}
			if n := len(e.text()); n == 0 || n > 76 {
				t.Errorf("%s: the text of %s has %d letters", m.id, e.to, n)
			}
		}
	}
	walk(&menus[0])
	for _, m := range menus {
		if !seen[m.id] {
			t.Errorf("no menu leads to %s", m.id)
		}
	}
	for _, o := range manual.Operations() {
		if reached[o] == hidden(o) {
			t.Errorf("%s: in a menu %v, said to be in none %v", o, reached[o], hidden(o))
		}
	}
	for name, to := range fastPaths {
		if id, operation := find([]string{name}); id == "" && operation == "" {
			t.Errorf("the fast path %s to %s leads nowhere", name, to)
		}
	}
}

// TestEveryFormMakesACommand fills in the required fields and checks the words and their number with clmgr's parser.
func TestEveryFormMakesACommand(t *testing.T) {
	for _, o := range append(manual.Operations(), "simulate --live") {
		if hidden(o) {
			continue
		}
		f, err := manual.NewForm(o)
		if err != nil {
			t.Errorf("%s: %v", o, err)
			continue
		}
		values := make([]string, len(f.Fields))
		for i, x := range f.Fields {
			if len(x.Name) > entryColumn-3 || x.Name == "" || x.Doc == "" {
				t.Errorf("%s: the field %q (%s) does not fit", o, x.Name, x.Doc)
			}
			values[i] = x.Value
			if x.Required && x.Value == "" {
				values[i] = "1"
			}
		}
		args, err := f.Command(values)
		if f.Subject != "" { // an object is chosen first: TestChange
			if err == nil {
				t.Errorf("%s: %q changes nothing that was chosen", o, args)
			}
			continue
		}
		if err != nil {
			t.Errorf("%s: %v", o, err)
			continue
		}
		var out, errs bytes.Buffer
		env := session.Env{Name: "clmgr", LogDir: t.TempDir(), Stdin: strings.NewReader(""), Stdout: &out, Stderr: &errs,
			Getenv:  func(n string) string { return map[string]string{"HOLDFAST_SOCKET": "/nonexistent/s"}[n] },
			Confirm: func(string) bool { return false }}
		cli.Main(t.Context(), env, args)
		for _, wrong := range []string{"usage:", "has no attribute", "has no option", "needs a name;", "needs -", "is needed"} {
			if strings.Contains(errs.String(), wrong) {
				t.Errorf("%s: %q is refused: %s", o, args, errs.String())
			}
		}
	}
}

func TestAddAGroup(t *testing.T) {
	x := open(t, 80, 24)
	x.until("Holdfast", "> Cluster Nodes and Networks")
	x.press(tcell.KeyDown, tcell.KeyEnter)
	x.until("Cluster Applications and Resources", "> Resource Groups")
	x.press(tcell.KeyEnter, tcell.KeyEnter)
	x.until("Add a Resource Group", "* NAME", "NODES", "ADDRESS", "Move down for the rarer fields")
	x.press(tcell.KeyEnter)
	x.until("ERROR", "NAME needs a value")
	x.press(tcell.KeyEnter)
	x.write("app_rg")
	x.press(slices.Repeat([]tcell.Key{tcell.KeyDown}, 7)...)
	x.press(tcell.KeyF4)
	x.until("ONE OR MORE", "node1", "node2")
	x.press(tcell.KeyDown, tcell.KeyF7, tcell.KeyUp, tcell.KeyF7)
	x.until(" 2 node1", " 1 node2")
	x.press(tcell.KeyEnter)
	x.until("[node2,node1")
	for range 22 { // skip the other fields of the short forms
		x.press(tcell.KeyDown)
	}
	x.until("[OFAN")
	x.press(tcell.KeyTab)
	x.until("[OAAN")
	x.press(tcell.KeyF1)
	x.until("HELP", "first available node", "Tab selects the next")
	x.press(tcell.KeyF3, tcell.KeyF6)
	x.until("COMMAND", "clmgr add resource_group app_rg NODES=node2,node1 STARTUP=OAAN")
	x.press(tcell.KeyF3, tcell.KeyEnter)
	x.until("COMMAND STATUS", "Command: OK", "stdout: yes", "exit status: 0", "app_rg is defined")
	if text, _ := x.backend.YAML(); !strings.Contains(text, "app_rg") {
		t.Errorf("the definition is\n%s", text)
	}
	if s := x.script(); !strings.Contains(s, "\nclmgr add resource_group app_rg NODES=node2,node1 STARTUP=OAAN\n") {
		t.Errorf("the script is\n%s", s)
	}
	x.press(tcell.KeyF3)
	x.until("Add a Resource Group") // the dialog is still there
	x.press(tcell.KeyF10)
	<-x.ended
}

// A change form shows the current values, sends only the changed ones, and never shows a secret.
func TestChange(t *testing.T) {
	x := open(t, 80, 40, "modify", "fence_device")
	x.until("Change/Show a Fence Device", "> power")
	x.press(tcell.KeyEnter)
	x.until("[/usr/sbin/fence_ipmilan", "[login:admin,password:***")
	x.press(tcell.KeyEnter)
	x.until("nothing was changed")
	x.press(tcell.KeyF3, tcell.KeyDown, tcell.KeyDown, tcell.KeyDown, tcell.KeyCtrlU)
	x.write("login:root,password:neu")
	if now := x.until("[login:root,password:***"); strings.Contains(now, "neu") {
		t.Errorf("the secret is on the screen:\n%s", now)
	}
	x.press(tcell.KeyF6)
	x.until("clmgr modify fence_device power 'PARAMS=login:root,password:***'")
	x.press(tcell.KeyF3, tcell.KeyEnter)
	x.until("Command: OK")
	if text, _ := x.backend.YAML(); !strings.Contains(text, "neu") {
		t.Errorf("the definition is\n%s", text)
	}
	if s := x.script(); strings.Contains(s, "neu") || strings.Contains(s, "\nclmgr") || !strings.Contains(s, "with secrets in place of ***") {
		t.Errorf("the script is\n%s", s)
	}
}

// Nothing is removed without a second Enter, and a failure is shown with its status.
func TestRemovalRequiresConfirmation(t *testing.T) {
	x := open(t, 80, 24, "delete", "rg")
	x.until("Remove a Resource Group")
	x.write("rg1")
	x.press(tcell.KeyEnter)
	x.until("ARE YOU SURE?", "clmgr delete resource_group rg1")
	x.press(tcell.KeyF3)
	x.until("Remove a Resource Group", "[rg1")
	x.press(tcell.KeyEnter)
	x.until("ARE YOU SURE?")
	x.Press(tcell.KeyRune, "m", tcell.ModAlt|tcell.ModCtrl) // Esc and Enter together, as on a slow line
	x.until("Remove a Resource Group", "[rg1 ")
	if text, _ := x.backend.YAML(); !strings.Contains(text, "rg1") {
		t.Error("it is gone without a yes")
	}
	x.write("0")
	x.press(tcell.KeyEnter, tcell.KeyEnter)
	x.until("Command: failed", "stderr: yes", "exit status: 2", "rg10")
}

// A prompt from clmgr itself appears on the screen, and answering No cancels the command.
func TestCommandPromptIsShown(t *testing.T) {
	for _, operation := range asks {
		x := open(t, 80, 24, strings.Fields(operation)...)
		switch operation {
		case "format repository":
			continue // the same question of the same function; it needs a repository
		case "confirm node_down":
			x.until("* NODE")
			x.write("node2")
			x.press(tcell.KeyEnter)
		case "delete cluster", "leave cluster":
			x.until("REASON")
			x.press(tcell.KeyEnter)
		}
		x.until("ARE YOU SURE?")
		x.press(tcell.KeyF3)
		x.until("Command: failed", "not confirmed; nothing was done")
		if len(x.backend.Requests()) > 0 {
			t.Errorf("%s: asked %+v", operation, x.backend.Requests())
		}
	}
}

// F3 stops waiting for a command that does not finish, and its outcome is shown.
func TestStopWaiting(t *testing.T) {
	x := open(t, 80, 24, "query", "event")
	x.until("Show Events", "FOLLOW")
	x.press(tcell.KeyEnd, tcell.KeyDown, tcell.KeyDown, tcell.KeyDown, tcell.KeyDown, tcell.KeyDown)
	x.write("yes")
	x.press(tcell.KeyEnter)
	x.until("Command: running")
	x.press(tcell.KeyF3)
	x.until("exit status:")
	x.press(tcell.KeyF3)
	x.until("Show Events")
}

// Esc and a digit, as one key or two, act as a function key. Esc alone goes back.
func TestEscape(t *testing.T) {
	x := open(t, 80, 24, "resource_group")
	x.until("Resource Groups", "Add a Resource Group")
	x.Press(tcell.KeyRune, "1", tcell.ModAlt)
	x.until("HELP", "clsmit add resource_group")
	x.press(tcell.KeyEscape)
	x.write("3")
	x.until("Move cursor")
	x.press(tcell.KeyEnter)
	x.until("* NAME")
	x.press(tcell.KeyEscape, tcell.KeyEscape)
	x.until("Move cursor")
	x.press(tcell.KeyEscape)
	x.write("0")
	<-x.ended
}

// The menus exit when the terminal is gone, because nobody could leave them.
func TestMenusExitWhenTerminalCloses(t *testing.T) {
	x := open(t, 80, 24)
	x.until("Holdfast")
	x.EventQ() <- tcell.NewEventError(io.EOF)
	select {
	case <-x.ended:
	case <-time.After(20 * time.Second):
		t.Error("the menus are still there")
	}
}

// TestAnySize opens every menu and dialog on windows that are too small, and draws them.
func TestAnySize(t *testing.T) {
	for _, size := range [][2]int{{1, 1}, {10, 3}, {40, 10}, {80, 24}, {200, 80}} {
		s := screen.New(t, size[0], size[1])
		p := &painter{s, size[0], size[1]}
		for i := range menus {
			newMenuView(&menus[i]).draw(p)
		}
		for _, o := range manual.Operations() {
			f, err := manual.NewForm(o)
			if err != nil || len(f.Fields) == 0 {
				continue
			}
			d := &dialog{form: f, values: make([]string, len(f.Fields))}
			for d.at = range f.Fields {
				d.edit(key{code: tcell.KeyRune, r: 'x'})
				d.draw(p)
			}
		}
		(&textView{title: "HELP", lines: []string{strings.Repeat("word ", 500)}}).draw(p)
		(&sureView{text: strings.Repeat("word ", 500)}).draw(p)
		(&status{lines: make([]string, 100)}).draw(p)
	}
}

func TestFindInTheOutput(t *testing.T) {
	v := &status{wrapped: []string{"one", "two", "Three", "four", "three"}}
	v.press(nil, key{code: tcell.KeyRune, r: '/'})
	for _, r := range "three" {
		v.press(nil, key{code: tcell.KeyRune, r: r})
	}
	v.press(nil, key{code: tcell.KeyEnter})
	if v.first != 2 {
		t.Errorf("Enter leads to %d, want 2", v.first)
	}
	v.press(nil, key{code: tcell.KeyRune, r: 'n'})
	if v.first != 4 {
		t.Errorf("n leads to %d, want 4", v.first)
	}
}

func TestQuote(t *testing.T) {
	if got := quote([]string{"clmgr", "A=$(id)", "it's", "", "x;y", "a_b=1,2:3/4"}); got != `clmgr 'A=$(id)' 'it'\''s' '' 'x;y' a_b=1,2:3/4` {
		t.Error(got)
	}
}

func TestWithoutATerminal(t *testing.T) {
	for _, tc := range []struct {
		path []string
		want string
	}{{nil, "needs a terminal"}, {[]string{"nowhere"}, `fast path "nowhere"`}} {
		var errs bytes.Buffer
		if status := Main(t.Context(), session.Menus{Path: tc.path, Env: session.Env{Stderr: &errs}}); status != 2 || !strings.Contains(errs.String(), tc.want) {
			t.Errorf("%v: %d %q", tc.path, status, errs.String())
		}
	}
}
