package webconsole

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// plans makes the backend offer some operations on db_rg, and preview a move. edit may change the preview.
func plans(b *servertest.Backend, edit func(api.Caller, *api.Preview) error) {
	b.Own = []api.Answer{api.CallPreview.By(func(_ context.Context, who api.Caller, q api.PreviewRequest) (api.Preview, error) {
		p := api.Preview{}
		if q.Op == api.OpMove {
			p.Steps = []api.PreviewStep{{Op: "release", Group: q.Groups[0], Node: "node1"}, {Op: "acquire", Group: q.Groups[0], Node: q.Node, Reason: "it is wanted there"}}
		}
		var err error
		if edit != nil {
			err = edit(who, &p)
		}
		return p, err
	})}
	possible(b, move("db_rg", "node2"), api.Choice{Op: api.OpRestart, Groups: []string{"db_rg"}}, api.Choice{Op: api.OpSuspend, Groups: []string{"db_rg"}})
}

// post sends a form, and returns the status, where it leads, and the page.
func (b *browser) post(path string, form url.Values, headers ...string) (int, string, string) {
	b.t.Helper()
	req, err := http.NewRequest(http.MethodPost, b.home+path, strings.NewReader(form.Encode()))
	if err != nil {
		b.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	plain := *b.http
	plain.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	res, err := plain.Do(req)
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	var text strings.Builder
	if err := res.Write(&text); err != nil {
		b.t.Fatal(err)
	}
	_, body, _ := strings.Cut(text.String(), "\r\n\r\n")
	return res.StatusCode, res.Header.Get("Location"), body
}

var formID = regexp.MustCompile(`name="id" value="([^"]*)"`)

// form opens the page of an operation, and returns the id of its form; "" if there is none.
func (b *browser) form(path string) (id, text string) {
	b.t.Helper()
	status, html := b.get(path)
	if status != http.StatusOK {
		b.t.Fatalf("%s: %d %s", path, status, html)
	}
	if m := formID.FindStringSubmatch(html); m != nil {
		id = m[1]
	}
	return id, words(html)
}

// await reloads a page until it contains want.
func (b *browser) await(path, want string) string {
	b.t.Helper()
	var text string
	for range 2000 {
		_, html := b.get(path)
		if text = words(html); strings.Contains(text, want) {
			return text
		}
		<-time.After(10 * time.Millisecond)
	}
	b.t.Fatalf("%s does not say %q:\n%s", path, want, text)
	return ""
}

const moveIt = "1/do?op=move&n=db_rg&to=node2"

// A move is previewed first and runs once, however often the form is submitted.
func TestMoveIsPreviewedAndRunsOnce(t *testing.T) {
	b, c := daemon(t, shop())
	plans(b, nil)
	track := func(r api.Request, _ *api.Status, _ api.Reply) func(*api.Status) Progress {
		return func(st *api.Status) Progress {
			if st.Group(r.Groups[0]).On(r.Node).State == api.GroupOnline {
				return Progress{Done: "db_rg is ONLINE on node2"}
			}
			return Progress{Waits: []string{"waiting for db_rg to start"}}
		}
	}
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}, Track: track}))
	if _, html := br.get("1/group?n=db_rg"); !strings.Contains(html, `href="do?n=db_rg&amp;op=move&amp;to=node2"`) || !strings.Contains(words(html), "Move db_rg to node2") {
		t.Errorf("the page of the group does not offer the move:\n%s", html)
	}
	id, text := br.form(moveIt)
	for _, want := range []string{"Move db_rg to node2?", "stop db_rg on node1", "start db_rg on node2 it is wanted there", "Leave it as it is", "clmgr move resource_group db_rg NODE=node2"} {
		if !strings.Contains(text, want) {
			t.Errorf("without %q:\n%s", want, text)
		}
	}
	if n := len(b.Requests()); n != 0 || id == "" {
		t.Fatalf("%d requests before the click, and the form %q", n, id)
	}
	var clicks sync.WaitGroup
	for range 3 {
		clicks.Go(func() {
			if status, to, html := br.post(moveIt, url.Values{"id": {id}}, "Origin", br.home[:strings.Index(br.home[8:], "/")+8]); status != http.StatusSeeOther || to != "result?id="+id {
				t.Errorf("a click: %d %s\n%s", status, to, html)
			}
		})
	}
	clicks.Wait()
	br.await("1/result?id="+id, "waiting for db_rg to start")
	if got := b.Requests(); len(got) != 1 || got[0].Op != api.OpMove || got[0].Node != "node2" || got[0].ID != id {
		t.Errorf("asked %+v", got)
	}
	b.Change(func(st *api.Status) {
		st.Groups[0].Instances[0].State, st.Groups[0].Instances[1].State = api.GroupOffline, api.GroupOnline
	})
	br.await("1/result?id="+id, "Done Move db_rg to node2 db_rg is ONLINE on node2")
	if status, _, _ := br.post(moveIt, url.Values{"id": {id}}); status != http.StatusSeeOther || len(b.Requests()) != 1 {
		t.Errorf("the form again: %d, %d requests", status, len(b.Requests()))
	}
}

// If the cluster has changed, or the operation is forbidden or unknown, the page says so and nothing is done.
func TestOperationRequiresValidPreview(t *testing.T) {
	b, c := daemon(t, shop())
	var mu sync.Mutex
	var say func(*api.Preview) error
	answer := func(f func(*api.Preview) error) { mu.Lock(); say = f; mu.Unlock() }
	plans(b, func(_ api.Caller, p *api.Preview) error {
		mu.Lock()
		defer mu.Unlock()
		if say == nil {
			return nil
		}
		return say(p)
	})
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	for name, tc := range map[string]struct {
		f    func(*api.Preview) error
		want string
	}{
		"refused":   {func(p *api.Preview) error { p.Refused = "node2 is down"; return nil }, "The cluster would refuse this: node2 is down"},
		"no right":  {func(p *api.Preview) error { p.Lacks = api.RoleAdmin; return nil }, "It needs the role admin"},
		"already":   {func(p *api.Preview) error { p.Already = true; return nil }, "Nothing has to be done It is so already"},
		"viewer":    {func(*api.Preview) error { return api.Errorf(api.CodeForbidden, "no") }, "This needs the role operate"},
		"no leader": {func(*api.Preview) error { return api.Errorf(api.CodeUnavailable, "no leader answers") }, "not possible from here now: no leader answers"},
	} {
		answer(nil)
		id, _ := br.form(moveIt)
		answer(tc.f)
		if status, _, html := br.post(moveIt, url.Values{"id": {id}}); status != http.StatusConflict || !strings.Contains(words(html), tc.want) || !strings.Contains(words(html), "nothing was done") {
			t.Errorf("%s, after the preview: %d\n%s", name, status, words(html))
		}
		if id, text := br.form(moveIt); id != "" || !strings.Contains(text, tc.want) {
			t.Errorf("%s: a form %q\n%s", name, id, text)
		}
	}
	answer(nil)
	id, _ := br.form(moveIt)
	for name, f := range map[string]func() (int, string, string){
		"no id":        func() (int, string, string) { return br.post(moveIt, nil) },
		"a made-up id": func() (int, string, string) { return br.post(moveIt, url.Values{"id": {"0123456789abcdef"}}) },
		"another origin": func() (int, string, string) {
			return br.post(moveIt, url.Values{"id": {id}}, "Origin", "https://evil.example")
		},
		"another port": func() (int, string, string) {
			return br.post(moveIt, url.Values{"id": {id}}, "Sec-Fetch-Site", "same-site")
		},
		"no origin": func() (int, string, string) { return br.post(moveIt, url.Values{"id": {id}}, "Origin", "null") },
		"too long": func() (int, string, string) {
			return br.post(moveIt, url.Values{"id": {id}, "x": {strings.Repeat("x", maxForm)}})
		},
		"no such node": func() (int, string, string) { return br.post("1/do?op=move&n=db_rg&to=node9", nil) },
		"no such verb": func() (int, string, string) { return br.post("1/do?op=destroy&n=db_rg", nil) },
		"no cluster":   func() (int, string, string) { return br.post("7/do?op=online&n=db_rg", nil) },
	} {
		if status, _, html := f(); status < 400 {
			t.Errorf("%s: %d %s", name, status, html)
		}
	}
	if got := b.Requests(); len(got) != 0 {
		t.Errorf("asked %+v", got)
	}
}

// Confirming that a node is off requires typing its name.
func TestConfirmNodeDownRequiresName(t *testing.T) {
	b, c := daemon(t, shop())
	plans(b, nil)
	b.Change(crash)
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	const confirm = "1/do?op=confirm&n=node1"
	if _, html := br.get("1/"); !strings.Contains(html, `href="do?n=node1&amp;op=confirm"`) {
		t.Errorf("the problem does not offer its remedy:\n%s", html)
	}
	id, _ := br.form(confirm)
	for _, form := range []url.Values{{}, {"name": {"node2"}, "sure": {"yes"}}, {"name": {"NODE1"}, "sure": {"yes"}}, {"name": {"node1"}}} {
		form.Set("id", id)
		status, _, html := br.post(confirm, form)
		if status != http.StatusConflict || !strings.Contains(words(html), "Nothing was done, because") || len(b.Requests()) != 0 {
			t.Errorf("%v: %d\n%s", form, status, words(html))
		}
	}
	if status, _, _ := br.post(confirm, url.Values{"id": {id}, "name": {" node1 "}, "sure": {"yes"}}); status != http.StatusSeeOther {
		t.Errorf("with the name: %d", status)
	}
	br.await("1/result?id="+id, "accepted")
	if got := b.Requests(); len(got) != 1 || got[0].Op != api.OpConfirmDown || got[0].Node != "node1" {
		t.Errorf("asked %+v", got)
	}
}

// If the leader dies after the click, the page says what is known, and the same request can be sent again.
func TestUnknownOutcomeAllowsResend(t *testing.T) {
	b, c := daemon(t, shop())
	plans(b, nil)
	lost := make(chan struct{})
	b.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
		select {
		case <-lost:
			return api.Reply{Refused: fmt.Sprint("it was ", r.Node)}, nil
		default:
			return api.Reply{}, api.Errorf(api.CodeUncertain, "the leader did not answer")
		}
	}
	offered = 3 * time.Second // the daemon must answer within it, also on a busy machine
	t.Cleanup(func() { offered = offerLimit })
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	id, _ := br.form(moveIt)
	br.post(moveIt, url.Values{"id": {id}})
	text := br.await("1/result?id="+id, "It is not known whether this was done")
	if !strings.Contains(text, "The leader did not answer") || !strings.Contains(text, "You can safely ask again") {
		t.Error(text)
	}
	close(lost)
	if status, _, _ := br.post(moveIt, url.Values{"id": {id}}); status != http.StatusSeeOther {
		t.Errorf("again: %d", status)
	}
	br.await("1/result?id="+id, "Nothing was done Move db_rg to node2 It was node2")
}

// A read-only user gets an explanation and no links to operations.
func TestViewerIsOfferedNoOperations(t *testing.T) {
	b, c := daemon(t, shop())
	b.Own = []api.Answer{api.CallHealth.Of(func(context.Context, api.Nothing) (api.Health, error) { return api.Health{Role: api.RoleView}, nil })}
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	br.await("1/group?n=db_rg", "Your access has the role view. Operations need the role operate.")
	for _, page := range []string{"1/", "1/group?n=db_rg", "1/node?n=node1"} {
		if _, html := br.get(page); strings.Contains(html, `href="do`) {
			t.Errorf("%s offers an operation:\n%s", page, html)
		}
	}
}
