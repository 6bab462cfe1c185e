package webconsole

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

// A line lies between the browser and the console. While it is cut, it swallows all without a word, and the
// connections of that time stay dead.
type line struct {
	address string
	era     atomic.Int64 // odd while it is cut
}

func newLine(t *testing.T, console string) *line {
	to, err := url.Parse(console)
	l, listenErr := net.Listen("tcp", "127.0.0.1:0")
	if err != nil || listenErr != nil {
		t.Fatal(err, listenErr)
	}
	out := &line{address: "http://" + l.Addr().String() + to.Path}
	var work sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); work.Wait() })
	work.Go(func() {
		for outer, err := l.Accept(); err == nil; outer, err = l.Accept() {
			inner, err := net.Dial("tcp", to.Host)
			if err != nil {
				_ = outer.Close()
				continue
			}
			context.AfterFunc(t.Context(), func() { _ = outer.Close() })
			work.Go(func() { _, _ = io.Copy(inner, outer); _ = inner.Close() })
			work.Go(func() { _, _ = io.Copy(&lossy{Writer: outer, line: out, era: -1}, inner); _ = outer.Close() })
		}
	})
	return out
}

type lossy struct {
	io.Writer
	line *line
	era  int64 // of its first answer
}

func (w *lossy) Write(p []byte) (int, error) {
	now := w.line.era.Load()
	if w.era < 0 {
		w.era = now
	}
	if now != w.era || now%2 == 1 {
		return len(p), nil
	}
	return w.Writer.Write(p)
}

func TestBrowserNeverShowsOldAsCurrent(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, c := daemon(t, spread(30))
	l := newLine(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}, Location: time.UTC}))
	w.Call("Emulation.setTimezoneOverride", map[string]any{"timezoneId": "Asia/Tokyo"}, nil)
	w.Load(l.address)
	const well, lost = "document.title.includes('All is well') && lost.hidden", "document.title.startsWith('? No news since') && !lost.hidden"
	w.Until("window.lost && " + well + " && seen.innerText.endsWith(' JST')")

	// A command is selected, and a group begins to fail.
	b.Change(func(st *api.Status) { st.Nodes[2].State = api.NodeQuarantined })
	w.Until("document.querySelector('article code')")
	w.Eval("getSelection().selectAllChildren(document.querySelector('article code'))")
	b.Change(func(st *api.Status) {
		st.Nodes[2].State, st.Groups[29].Instances[0].State = api.NodeNormal, api.GroupError
	})
	w.Until("groups.querySelector('li').innerText.includes('g29') && groups.querySelector('details').open")
	if text := w.Eval("problems.innerText"); !strings.Contains(text, "g29 is in ERROR") {
		t.Errorf("the cards stand still:\n%s", text)
	}
	b.Change(func(st *api.Status) { st.Groups = spread(30).Groups })
	w.Until(well)

	// The stream dies in silence. The page's own clock measures, because a busy machine delays the test's questions.
	w.Eval("window.beats = 0, setInterval(() => beats += lost.hidden ? 1 : 0, 100)")
	l.era.Add(1)
	w.Eval("beats = 0")
	if w.Until(lost); w.Eval("beats <= 25") != "true" {
		t.Errorf("the page was silent for %s tenths of a second", w.Eval("beats"))
	}
	// A phone is locked, and unlocked while the connection still hangs.
	for _, hidden := range []bool{true, false} {
		if w.Eval(fmt.Sprintf("(Object.defineProperty(document, 'hidden', {value: %t, configurable: true}), document.dispatchEvent(new Event('visibilitychange')), %s)", hidden, lost)) != "true" {
			t.Errorf("hidden %t: the page looks current: %s", hidden, w.Eval("document.title"))
		}
	}
	l.era.Add(1)
	w.Until(well)
}

func TestBrowserFindsAGroupAmongAThousand(t *testing.T) {
	w := chromium.Open(t, *pictures)
	st := spread(1000)
	st.Groups[777].Instances[0].State = api.GroupError
	b, c := daemon(t, st)
	plans(b, func(_ api.Caller, p *api.Preview) error {
		for _, g := range st.Groups[:37] {
			p.Steps = append(p.Steps, api.PreviewStep{Op: "release", Group: g.Name, Node: "node1"}, api.PreviewStep{Op: "acquire", Group: g.Name, Node: "node2"})
			p.Groups = append(p.Groups, api.PreviewGroup{Group: g.Name, After: []api.PreviewPlace{{Node: "node2", State: api.GroupOnline}}})
		}
		return nil
	})
	w.Size(360, 640)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelector('#groups li')?.innerText.includes('g777') && groups.querySelector('li').getBoundingClientRect().bottom < 640")
	w.Fits("1,000 groups")
	w.Picture("1000-phone")
	home := w.Eval("location.href")
	w.Fill("q", "G55")
	w.Press("Enter", 13)
	w.Until("document.querySelector('#groups p')?.innerText === '11 of 1000 groups match.'")
	w.Load(home + "?troubled=on")
	w.Until("document.querySelector('#groups p')?.innerText === '1 of 1000 groups match.'")
	w.Load(home + "do?op=leave&n=node1")
	w.Until("document.querySelector('.head')?.innerText.includes('34 more groups will run on node2') && document.querySelector('form button').getBoundingClientRect().bottom < 640")
	w.Picture("long-plan-phone")
	w.Well()
}

// Each page fits a phone and a desktop, in both colour schemes. A form is filled in with the keyboard alone.
func TestBrowserEdits(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, cfg := editor(t, api.RoleAdmin)
	availabilityOfShop(b)
	w.Load(<-serve(t, cfg))
	w.Until("document.querySelector('#groups a')")
	home := w.Eval("location.href")
	look := func(name, text string) {
		t.Helper()
		w.Until("document.readyState === 'complete' && document.body.innerText.includes('" + text + "') && document.getAnimations().length === 0")
		w.Views(name)
	}
	for _, page := range [][3]string{{"availability", "availability", "Explain the longest"}, {"outage?n=web_rg&at=2020-03-02T01:01:00Z", "outage", "Cause"},
		{"edit?op=add+resource_group", "add", "more fields"}, {"setup", "setup", "Earlier definitions"}} {
		w.Load(home + page[0])
		look(page[1], page[2])
	}
	w.Tab("document.activeElement.textContent === 'Change watch'")
	w.Press("Enter", 13)
	look("change", "MONITORINTERVAL")
	w.Fill("MONITORINTERVAL", "often")
	w.Press("Enter", 13)
	look("mistake", "has a mistake")
	w.Until("document.activeElement.name === 'MONITORINTERVAL'")
	w.Fill("MONITORINTERVAL", "5")
	w.Press("Enter", 13)
	look("plan", "Make this change")
	w.Tab("document.activeElement.innerText === 'Make this change'")
	w.Press("Enter", 13)
	look("changed", "Done")
	if text, _ := b.YAML(); !strings.Contains(text, "monitor_interval: 5s") {
		t.Error(text)
	}
}
