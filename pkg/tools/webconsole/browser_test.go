package webconsole

import (
	"flag"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/check/health"
	"github.com/holdfast-ha/holdfast/test/chromium"
)

var pictures = flag.String("pictures", "", "a directory for pictures of the pages")

// The pages work on a phone and on a desktop, follow the cluster, can be used with the keyboard alone, and work without
// JavaScript.
func TestBrowser(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, c := daemon(t, shop())
	for _, e := range []string{"node node1 takes part", "group web_rg is online on node node2: all its resources are acquired", "group db_rg is online on node node1: all its resources are acquired"} {
		b.AddEvent(api.Event{Group: strings.Fields(e)[1], Sentence: e, Time: time.Now()})
	}
	w.Size(360, 640)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelector('h1')?.innerText === 'All is well'")
	home := w.Eval("location.href")
	w.Fits("Now, on a phone")
	w.Picture("well-phone")

	// Move to the first group by keyboard. The focus stays there while the page changes.
	for range 8 {
		if w.Press("Tab", 9); strings.HasPrefix(w.Eval("document.activeElement.getAttribute('href')"), "group") {
			break
		}
	}
	began := time.Now()
	b.Change(crash)
	w.Until("document.title.startsWith('×') && document.getElementById('groups').innerText.includes('not known')")
	if took := time.Since(began); took > 4*time.Second { // a browser is slow; see TestCrashAppearsImmediately
		t.Errorf("the crash was on the page after %s", took)
	}
	if at := w.Eval("document.activeElement.getAttribute('href')"); at != "group?n=db_rg" {
		t.Errorf("the focus is on %s", at)
	}
	w.Fits("a problem, on a phone")
	w.Picture("crash-phone")
	w.Size(1024, 768)
	w.Picture("crash-wide")
	w.Press("Enter", 13)
	w.Until("document.querySelector('h1')?.innerText === 'db_rg'")
	w.Picture("group-wide")
	for _, page := range []string{"events", "what-if", "node?n=node1", "../wall"} {
		w.Size(360, 640)
		w.Load(home + page)
		w.Until("document.readyState === 'complete' && location.href.endsWith('" + strings.TrimPrefix(page, "..") + "')")
		w.Fits(page)
		w.Size(1024, 768)
		w.Picture(strings.Trim(strings.NewReplacer("?n=", "-", "/", "").Replace(page), "."))
	}

	// Without JavaScript the page loads itself again.
	w.Call("Emulation.setScriptExecutionDisabled", map[string]any{"value": true}, nil)
	w.Call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	w.Load(home)
	w.Until("document.querySelector('noscript meta') && document.querySelector('h1')?.innerText === 'Problem'")
	w.Picture("crash-dark")
	w.Well()
}

// A move that is started with two clicks happens once, and a node is confirmed to be off with the keyboard alone.
func TestBrowserRunsOperations(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, c := daemon(t, shop())
	plans(b, nil)
	w.Size(360, 640)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelector('h1')?.innerText === 'All is well'")
	home := w.Eval("location.href")
	w.Load(home + "group?n=db_rg")
	w.Until("document.querySelector('#orders a')")
	w.Picture("group-phone")
	w.Load(home + "do?op=move&n=db_rg&to=node2")
	w.Ready("form button")
	w.Fits("a preview")
	w.Picture("move-phone")
	w.Size(1024, 768)
	w.Picture("move-wide")
	w.DoubleClick("form button")
	w.Until("location.pathname.endsWith('/result') && document.querySelector('h1')?.innerText.includes('accepted')")
	w.Picture("result-wide")
	if got := b.Requests(); len(got) != 1 {
		t.Errorf("two clicks: %d requests", len(got))
	}

	b.Change(crash)
	w.Size(360, 640)
	w.Load(home)
	w.Until("document.querySelector('#problems a.do')")
	w.Tab("document.activeElement.innerText.startsWith('Confirm that node1 is off')")
	w.Press("Enter", 13)
	w.Until("document.querySelector('form [name=name]')")
	w.Fits("a confirmation")
	w.Picture("confirm-phone")
	w.Tab("document.activeElement.name === 'name'")
	w.Call("Input.insertText", map[string]any{"text": "node1"}, nil)
	w.Tab("document.activeElement.name === 'sure'")
	w.Press(" ", 32)
	w.Ready("form button")
	w.Tab("document.activeElement.tagName === 'BUTTON'")
	w.Press("Enter", 13)
	w.Until("location.pathname.endsWith('/result') && document.querySelector('h1')?.innerText.includes('accepted')")
	if got := b.Requests(); len(got) != 2 || got[1].Op != api.OpConfirmDown {
		t.Errorf("with the keyboard: %+v", got)
	}
	w.Well()
}

// On a phone the groups are on the first screen however many problems there are. Folds work by keyboard and stay open.
func TestBrowserKeepsGroupsInSight(t *testing.T) {
	w := chromium.Open(t, *pictures)
	st := crashOfMany()
	for i := range 10 {
		st.Cluster.Findings = append(st.Cluster.Findings, health.WarningOf(&st.Cluster, fmt.Sprint("warning ", i, strings.Repeat(" with many words", 10))))
	}
	b, c := daemon(t, st)
	w.Size(360, 640)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelectorAll('article').length === 11")
	w.Fits("many problems")
	w.Picture("many-phone")
	w.Until("[...document.querySelectorAll('#groups li')].filter(e => e.getBoundingClientRect().bottom < 640 && e.textContent.includes('not known')).length >= 3")
	w.Eval("document.querySelector('article a').focus()")
	w.Tab("document.activeElement.tagName === 'SUMMARY'")
	w.Press("Enter", 13)
	w.Until("document.querySelector('article details').open")
	b.Change(func(st *api.Status) { st.Nodes[0].Reason = "another reason" })
	w.Until("document.querySelector('article').innerText.includes('another reason') && document.activeElement.tagName === 'SUMMARY'")
	w.Well()
}

// The timeline draws even a short outage within the content security policy, and a log-out closes the pages.
func TestBrowserShowsTheTimelineAndLogsOut(t *testing.T) {
	w := chromium.Open(t, *pictures)
	b, c := daemon(t, shop())
	answers(b, api.CallTimeline, week(), nil)
	w.Load(<-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	w.Until("document.querySelector('#groups a')")
	home := w.Eval("location.href")
	w.Size(1000, 600)
	w.Load(home + "timeline?last=week")
	w.Until("document.querySelector('svg.bad rect')?.getBoundingClientRect().width > 0")
	w.Picture("week-wide")
	w.Call("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": "dark"}}}, nil)
	w.Size(360, 640)
	w.Fits("the timeline")
	w.Picture("week-dark")
	w.Tab("document.activeElement.innerText === 'Log out'")
	w.Press("Enter", 13)
	w.Ready("form button")
	w.Tab("document.activeElement.tagName === 'BUTTON'")
	w.Press("Enter", 13)
	w.Until("document.querySelector('h1')?.innerText === 'You are logged out'")
	w.Well()
	w.Load(home)
	w.Until("document.querySelector('h1')?.innerText === 'You are not logged in'")
}
