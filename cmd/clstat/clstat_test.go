package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gdamore/tcell/v3"
	"github.com/gdamore/tcell/v3/color"
	"go.uber.org/goleak"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
	"github.com/holdfast-ha/holdfast/test/fake/screen"
)

var update = flag.Bool("update", false, "write the golden files anew")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var noon = time.Date(2016, 2, 10, 11, 43, 5, 0, time.UTC)

func c1() api.Status {
	zero := 0.0
	return api.Status{
		Cluster: api.Cluster{Name: "c1", ID: 1120652512, State: api.ClusterStable, LocalNode: "node1", AgeSeconds: &zero, StaleSeconds: 3},
		Nodes: []api.Node{
			{Name: "node1", State: api.NodeNormal, Addresses: []api.Address{
				{Label: "node1_boot", Address: "10.1.1.1", Network: "net1", State: api.Up}, {Label: "svc1", Address: "10.1.1.10", Network: "net1", State: api.Up}}},
			{Name: "node2", State: api.NodeDead, Reason: "fenced by ipmi1", Addresses: []api.Address{
				{Label: "node2_boot", Address: "10.1.1.2", Network: "net1"}}},
		},
		Networks: []api.Network{{Name: "net1", State: api.Up}},
		Groups: []api.Group{
			{Name: "rg1", Nodes: []string{"node1", "node2"}, Instances: []api.Instance{{Node: "node1", State: api.GroupOnline}, {Node: "node2", State: api.GroupOffline}}},
			{Name: "rg2", Nodes: []string{"node2", "node1"}, Instances: []api.Instance{{Node: "node2", State: api.Unknown}, {Node: "node1", State: api.GroupOffline}}},
			{Name: "rg3", Nodes: []string{"node1"}, Instances: []api.Instance{{Node: "node1", State: api.GroupOffline, Due: api.DueLackOfNode}}},
		},
	}
}

func text(v view) string {
	var b strings.Builder
	for _, l := range v.lines() {
		b.WriteString(l.text + "\n")
	}
	return b.String()
}

func TestScreenLayouts(t *testing.T) {
	st, stale, none := c1(), c1(), c1()
	age := 12.0
	stale.Cluster.AgeSeconds = &age
	none.Cluster.AgeSeconds = nil
	none.Cluster.Warnings = []string{"no further failure is survived\x1b[2J"}
	for file, v := range map[string]view{
		"up.txt":      {status: &st, now: noon},
		"stale.txt":   {status: &stale, now: noon},
		"never.txt":   {status: &none, now: noon},
		"silent.txt":  {status: &st, seen: noon.Add(-42 * time.Second), err: errors.New("nobody listens there"), now: noon},
		"nothing.txt": {err: errors.New("nobody listens there"), now: noon},
	} {
		path, got := filepath.Join("testdata", file), text(v)
		if *update {
			if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
			continue
		}
		want, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if got != string(want) {
			t.Errorf("%s differs (go test -update writes it anew); got\n%s", file, got)
		}
	}
}

func TestAllStateNames(t *testing.T) {
	for state, want := range map[string]string{api.NodeNormal: "UP", api.NodeOffline: "DOWN", api.NodeSilent: api.Unknown, api.NodeIsolated: api.Unknown, api.NodeDead: "DOWN",
		api.NodeJoining: "JOINING", api.NodeQuarantined: "DOWN", api.NodeUnmanaged: "UP", "": api.Unknown, "SOMETHING NEW": api.Unknown} {
		if got := nodeState(&api.Node{State: state}); got != want {
			t.Errorf("node %q: %q, want %q", state, got, want)
		}
	}
	for state, want := range map[string]string{api.GroupOnline: "On line", api.GroupError: "Error (why)", api.Unknown: "Unknown (why)", "SOMETHING NEW": "Unknown (why)"} {
		if got := groupState(&api.Instance{State: state, Reason: "why"}); got != want {
			t.Errorf("group %q: %q, want %q", state, got, want)
		}
	}
}

type rig struct {
	backend *servertest.Backend
	socket  string
	stop    func()
}

func start(t *testing.T) *rig {
	t.Helper()
	r := &rig{backend: servertest.New(c1()), socket: filepath.Join(t.TempDir(), "s")}
	s, err := apiserver.New(apiserver.Config{Backend: r.backend, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := apiserver.ListenLocal(r.socket, apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.ServeLocal(l) }()
	stopped := false
	r.stop = func() {
		if !stopped {
			stopped = true
			s.Close()
			<-done
		}
	}
	t.Cleanup(r.stop)
	return r
}

func TestOnce(t *testing.T) {
	r := start(t)
	var out, errs bytes.Buffer
	if status := run([]string{"-a", "-o", "--socket", r.socket}, &out, &errs); status != 0 || !strings.Contains(out.String(), "Resource Group: rg1") {
		t.Errorf("%d %q %q", status, out.String(), errs.String())
	}
	out.Reset()
	var st api.Status
	if status := run([]string{"-o", "json", "--socket", r.socket}, &out, &errs); status != 0 || json.Unmarshal(out.Bytes(), &st) != nil || st.Cluster.Name != "c1" {
		t.Errorf("%d %q", status, out.String())
	}
	for _, tc := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"-o", "-n", "c2", "--socket", r.socket}, 1, `"c1", not to "c2"`},
		{[]string{"-o", "-c", "7", "--socket", r.socket}, 1, "id 1120652512, not to 7"},
		{[]string{"-o", "-n", "c1", "-c", "1120652512", "--socket", r.socket}, 0, ""},
		{[]string{"-o", "--socket", r.socket + "x"}, 1, "is clstrmgrd running"},
		{[]string{"-z"}, 2, "unexpected word"},
		{[]string{"-r", "0"}, 2, "a number of seconds"},
		{[]string{"-r", "NaN"}, 2, "a number of seconds"},
		{[]string{"-n"}, 2, "needs a value"},
		{[]string{"-h"}, 0, ""},
	} {
		errs.Reset()
		if status := run(tc.args, &out, &errs); status != tc.status || !strings.Contains(errs.String(), tc.want) {
			t.Errorf("%v: %d %q", tc.args, status, errs.String())
		}
	}
}

// A terminal is a simulated terminal of a given size, with the loop running on it. It copies its contents after each
// draw, because only the drawing goroutine may read the simulation's cells.
type terminal struct {
	*screen.Screen
	t      *testing.T
	done   chan error
	cancel context.CancelFunc

	mu    sync.Mutex
	drawn []string
	news  chan struct{}
}

func newTerminal(t *testing.T, cols, rows int) *terminal {
	t.Helper()
	return &terminal{Screen: screen.New(t, cols, rows), t: t, done: make(chan error, 1), news: make(chan struct{}, 1)}
}

func open(t *testing.T, r *rig, o options, cols, rows int) *terminal {
	t.Helper()
	x := newTerminal(t, cols, rows)
	c := client.New(r.socket)
	ctx, cancel := context.WithCancel(t.Context())
	x.cancel = cancel
	if o.refresh == 0 {
		o.refresh = time.Hour
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		x.done <- follow(ctx, x, c, o, time.Now)
	}()
	t.Cleanup(func() {
		cancel()
		<-ended
		c.Close()
	})
	return x
}

// Show draws the screen and saves its lines.
func (x *terminal) Show() {
	x.Screen.Show()
	x.mu.Lock()
	x.drawn = x.Lines()
	x.mu.Unlock()
	select {
	case x.news <- struct{}{}:
	default:
	}
}

// rows returns the last screen drawn.
func (x *terminal) rows() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.drawn
}

// until waits for a screen that contains want.
func (x *terminal) until(want string) {
	x.t.Helper()
	for !strings.Contains(strings.Join(x.rows(), "\n"), want) {
		select {
		case <-x.news:
		case <-x.t.Context().Done():
			x.t.Fatalf("no %q on the screen:\n%s", want, strings.Join(x.rows(), "\n"))
		case err := <-x.done:
			x.t.Fatalf("it ended (%v) without %q", err, want)
		}
	}
}

func (x *terminal) press(r rune) { x.Press(tcell.KeyRune, string(r), tcell.ModNone) }

func TestLive(t *testing.T) {
	r := start(t)
	x := open(t, r, options{}, 80, 24)
	x.until("Resource Group: rg1                State:  On line")
	if last := x.rows()[23]; !strings.Contains(last, "q/quit") {
		t.Errorf("last row %q", last)
	}
	r.backend.Change(func(st *api.Status) { st.Groups[0].Instances[0].State = api.GroupReleasing }) // shown at once, by long poll
	x.until("Resource Group: rg1                State:  Releasing")
	x.Reshape(80, 10) // paging
	x.until("more lines")
	x.press('f')
	x.until("Resource Group: rg3")
	x.press('b')
	x.until(title)
	x.press('q')
	if err := <-x.done; err != nil {
		t.Error(err)
	}
}

func TestLiveReportsLostDaemon(t *testing.T) {
	r := start(t)
	x := open(t, r, options{}, 100, 30)
	x.until("SubState: STABLE")
	r.stop()
	x.until("STALE: the daemon has not answered for")
	if screen := strings.Join(x.rows(), "\n"); !strings.Contains(screen, "State: UNKNOWN") || !strings.Contains(screen, "Resource Group: rg1") {
		t.Errorf("the last known state, marked as old, is wanted:\n%s", screen)
	}
	x.cancel()
	<-x.done
}

func TestLiveRefreshAsksAtOnce(t *testing.T) {
	r := start(t)
	waits := make(chan struct{}, 10)
	r.backend.OnWait = func(uint64) { waits <- struct{}{} }
	x := open(t, r, options{}, 80, 24)
	<-waits
	x.press('r')
	<-waits // the long poll was cancelled and restarted
	x.press('Q')
	<-x.done
}

func TestLiveExitsWhenTerminalCloses(t *testing.T) {
	x := open(t, start(t), options{}, 80, 24)
	x.EventQ() <- tcell.NewEventError(io.EOF)
	<-x.done
}

func TestLiveExitsOnWrongCluster(t *testing.T) {
	x := open(t, start(t), options{name: "c2"}, 80, 24)
	if err := <-x.done; err == nil || !strings.Contains(err.Error(), "c1") {
		t.Errorf("got %v", err)
	}
}

// Drawing works on terminals of unusual sizes, and on one that shrinks.
func TestAnySize(t *testing.T) {
	st := c1()
	for _, size := range [][2]int{{1, 1}, {2, 1}, {1, 50}, {80, 2}, {80, 3}, {20, 5}, {300, 100}} {
		s := screen.New(t, size[0], size[1])
		d := &display{screen: s, view: view{status: &st, now: noon}, top: 1000}
		d.draw()
		if d.top < 0 || d.top > len(d.view.live(max(size[0], 1))) {
			t.Errorf("%v: top is %d", size, d.top)
		}
		for range 5 {
			d.handle(tcell.NewEventKey(tcell.KeyPgDn, "", tcell.ModNone), nil)
			d.draw()
		}
	}
}

func TestLongLinesAreCutVisibly(t *testing.T) {
	s := newTerminal(t, 10, 2)
	d := &display{screen: s}
	d.put(0, 0, 10, line{text: "0123456789"})
	d.put(0, 1, 10, line{text: "0123456789a"})
	s.Show()
	if rows := s.rows(); rows[0] != "0123456789" || rows[1] != "012345678>" {
		t.Errorf("%q", rows)
	}
}

// Nothing depends on colour: -a uses no attributes at all, and NO_COLOR disables colours.
func TestNoColour(t *testing.T) {
	st := c1()
	for _, tc := range []struct{ ascii, noColour bool }{{false, false}, {true, false}, {false, true}} {
		if tc.noColour {
			t.Setenv("NO_COLOR", "1")
		}
		s := screen.New(t, 90, 40)
		d := &display{screen: s, ascii: tc.ascii, colours: newPalette(tc.ascii), view: view{status: &st, now: noon}}
		d.draw()
		bold, coloured := false, false
		for cell := range 90 * 40 {
			_, style, _ := s.Get(cell%90, cell/90)
			if bg := style.GetBackground(); bg != color.Default {
				t.Fatalf("a cell has the colour %v behind it, which may hide its text", bg)
			}
			coloured = coloured || style.GetForeground() != color.Default
			bold = bold || style.HasBold()
		}
		if bold == tc.ascii || coloured != (!tc.ascii && !tc.noColour) {
			t.Errorf("%+v: bold %v, coloured %v", tc, bold, coloured)
		}
	}
}

// The verdict is on the first line, no text is cut, and a wide terminal shows the newest events on the right.
func TestWide(t *testing.T) {
	st := c1()
	st.Nodes[1].Reason = "the lease of node node2 ran out at 11:40:12, and the fence device ipmi1 says since then that the machine is off"
	events := []api.Event{{Time: noon, Sentence: "the oldest"}, {Time: noon, Severity: api.SeverityError, Sentence: "the newest, about which there is so much to say that one line is not enough for it"}}
	for _, cols := range []int{80, 160} {
		s := newTerminal(t, cols, 50)
		d := &display{screen: s, view: view{status: &st, now: noon, events: events}}
		d.draw()
		s.Show()
		rows := s.rows()
		text := strings.Join(rows, "\n")
		if !strings.HasPrefix(rows[0], "Problem: it is not known whether rg2 still runs on node2") ||
			!strings.Contains(rows[1]+rows[2], "Confirm this only") || !strings.Contains(rows[1]+rows[2], "node_down node2") {
			t.Errorf("%d columns: it begins with\n%s\n%s\n%s", cols, rows[0], rows[1], rows[2])
		}
		if !strings.Contains(text, "machine is off") || strings.Contains(text, ">") {
			t.Errorf("%d columns: something is cut:\n%s", cols, text)
		}
		if there := strings.Contains(text, "the oldest"); there != (cols >= eventsFrom) || there && strings.Index(text, "the newest") > strings.Index(text, "the oldest") {
			t.Errorf("%d columns: the events are wrong:\n%s", cols, text)
		}
		t.Logf("%d columns:\n%s", cols, text)
	}
}
