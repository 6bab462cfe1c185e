package webconsole

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// shop is a cluster in which all is well.
func shop() api.Status {
	zero, began := 0.0, time.Now().Add(-26*time.Hour)
	node := func(name, address string) api.Node {
		return api.Node{Name: name, State: api.NodeNormal, Voter: true, Incarnation: 1, Since: &began, Version: "2.0",
			Addresses: []api.Address{{Label: name + "_boot", Address: address, Network: "net1", Kind: api.AddressBoot, State: api.Up}}, Lease: &api.Lease{Armed: true}}
	}
	group := func(name, address, on, other string) api.Group {
		return api.Group{Name: name, Nodes: []string{on, other}, Wanted: api.GroupOnline,
			Instances:    []api.Instance{{Node: on, State: api.GroupOnline, Since: &began}, {Node: other, State: api.GroupOffline}},
			Applications: []api.Application{{Name: name + "_app", Node: on, State: api.AppMonitored}},
			Resources:    []api.Resource{{Kind: "service_ip", Name: name + "_svc", Node: on, State: "running", Address: address}}}
	}
	return api.Status{
		Cluster: api.Cluster{Name: "shop", State: api.ClusterStable, LocalNode: "node2", Leader: "node2", AgeSeconds: &zero, StaleSeconds: 3,
			Quorum: api.Quorum{Have: true, Voters: 3, Needed: 2, Alive: 3, Sentence: "one more failure is survived"}},
		Nodes:  []api.Node{node("node1", "10.77.1.1"), node("node2", "10.77.1.2"), node("node3", "10.77.1.3")},
		Groups: []api.Group{group("db_rg", "10.77.1.100", "node1", "node2"), group("web_rg", "10.77.1.101", "node2", "node3")},
	}
}

// crash simulates the loss of node1, with a group whose state is unknown.
func crash(st *api.Status) {
	now := time.Now().Add(-4 * time.Minute)
	st.Nodes[0].State, st.Nodes[0].Since, st.Nodes[0].Reason = api.NodeSilent, &now, "no sign of life on any path; the fence device pdu1 does not answer"
	st.Groups[0].Instances[0] = api.Instance{Node: "node1", State: api.Unknown, Was: api.GroupOnline, Since: &now,
		Reason: "node1 does not answer, and the fence device pdu1 does not answer, so nothing proves that it is off"}
	st.Groups[0].Applications[0].State = api.Unknown
	st.Groups[0].Resources[0].State = "unknown"
	st.Cluster.Quorum.Alive, st.Cluster.Quorum.Sentence = 2, "no further failure is survived"
}

// daemon serves a backend, and returns a client of it.
func daemon(t testing.TB, st api.Status) (*servertest.Backend, *client.Client) {
	t.Helper()
	b := servertest.New(st)
	return b, clientOf(t, b)
}

// possible gives the backend its operations on any object.
func possible(b *servertest.Backend, list ...api.Choice) {
	answers(b, api.CallChoices, api.Choices{Possible: list}, nil)
}

func move(group, to string) api.Choice {
	return api.Choice{Op: api.OpMove, Groups: []string{group}, Node: to}
}

func clientOf(t testing.TB, b apiserver.Backend) *client.Client {
	t.Helper()
	s, err := apiserver.New(apiserver.Config{Backend: b, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	l, err := apiserver.ListenLocal(socket, apiserver.Access{})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.ServeLocal(l) }()
	c := client.New(socket)
	t.Cleanup(func() {
		c.Close()
		s.Close()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return c
}

// serve runs a console until the test ends. The channel receives each address that it announces.
func serve(t testing.TB, cfg Config) <-chan string {
	t.Helper()
	addresses := make(chan string, 10)
	cfg.patience = cmp.Or(cfg.patience, time.Minute) // a busy machine must not make the state unknown
	cfg.Address = func(url string, _ bool) { addresses <- url }
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, cfg) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("run: %v", err)
		}
	})
	return addresses
}

// A browser keeps cookies, and follows the first page to the pages themselves.
type browser struct {
	t    testing.TB
	http *http.Client
	home string
}

func enter(t testing.TB, address string) *browser {
	t.Helper()
	jar, _ := cookiejar.New(nil)
	b := &browser{t: t, http: &http.Client{Jar: jar, Transport: &http.Transport{}}}
	t.Cleanup(b.http.CloseIdleConnections)
	res, err := b.http.Get(address)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	_, path, _ := strings.Cut(res.Header.Get("Refresh"), "url=")
	if res.StatusCode != http.StatusOK || path == "" {
		t.Fatalf("the address does not open the pages: %s", res.Status)
	}
	b.home = address[:strings.LastIndex(address, "/")] + path
	return b
}

func (b *browser) get(path string) (int, string) {
	b.t.Helper()
	res, err := b.http.Get(b.home + path)
	if err != nil {
		b.t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return res.StatusCode, string(text)
}

var tag = regexp.MustCompile(`<[^>]*>`)

// words returns the text of a page.
func words(html string) string {
	return strings.Join(strings.Fields(tag.ReplaceAllString(html, " ")), " ")
}

// loses gives the backend its answer to "what if".
func loses(b *servertest.Backend, losses []api.Loss) {
	b.Own = append(b.Own, api.CallWhatIf.Of(func(context.Context, api.Nothing) (api.WhatIf, error) {
		return api.WhatIf{Losses: losses}, nil
	}))
}

func TestPages(t *testing.T) {
	b, c := daemon(t, shop())
	b.OnExplain = func(group, _ string) (api.Explanation, error) {
		return api.Explanation{Group: group, Sentences: []string{"node1 is its home node"}, Nodes: []api.NodeVerdict{
			{Node: "node1", State: api.GroupOnline, Can: true}, {Node: "node2", State: api.GroupOffline, Reason: "its disk is missing"}}}, nil
	}
	b.AddEvent(api.Event{Kind: "node_down", Node: "node3", Severity: api.SeverityWarning, Sentence: "node node3 is down", Time: time.Now()})
	b.AddEvent(api.Event{Kind: "rg_move", Group: "db_rg", Sentence: "group db_rg is online", Time: time.Now()})
	b.AddEvent(api.Event{Kind: "token", Sentence: "somebody made a token", Time: time.Now()})
	loses(b, []api.Loss{{Node: "node1", Group: "db_rg", To: []string{"node2"}},
		{Node: "node2", Group: "web_rg", Why: "node3 has no disk"}})
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	for _, tc := range []struct {
		path string
		want []string
		not  string
	}{
		{"", []string{"All is well", "2 of 2 groups online, 3 of 3 nodes up, one more failure is survived", "db_rg online on node1 10.77.1.100", "node3 up", "Seen by node2 at"}, "made a token"},
		{"1/group?n=db_rg", []string{"online on node1", "node1 is its home node", "node2 cannot run it its disk is missing", "db_rg_svc service ip, running on node1"}, "web_rg"},
		{"1/node?n=node2", []string{"node2 up since", "web_rg online", "10.77.1.2 up", "the deadman is armed"}, "10.77.1.1 "},
		{"1/events", []string{"group db_rg is online", "made a token", "node node3 is down"}, ""},
		{"1/events?severity=warning&group=&node=", []string{"node node3 is down"}, "made a token"},
		{"1/events?severity=error", []string{"No such events"}, "node node3 is down"},
		{"1/what-if", []string{"If node1 fails ✓ db_rg runs on node2", "If node2 fails", "runs on no node node3 has no disk", "If node3 fails No group is affected"}, ""},
		{"wall", []string{"shop", "db_rg"}, "<nav"},
	} {
		status, html := br.get(tc.path)
		text := words(html)
		for _, w := range tc.want {
			if status != http.StatusOK || !strings.Contains(text, w) {
				t.Errorf("%q: %d, without %q:\n%s", tc.path, status, w, text)
			}
		}
		if tc.not != "" && (strings.Contains(text, tc.not) || strings.Contains(html, tc.not)) {
			t.Errorf("%q has %q:\n%s", tc.path, tc.not, text)
		}
	}
	for _, path := range []string{"2/", "0/", "x/", "1/group?n=nosuch", "1/node", "1/nosuch"} {
		if status, _ := br.get(path); status != http.StatusNotFound {
			t.Errorf("%q: %d", path, status)
		}
	}
}

// stopwatch measures the time in which this process runs. A ticker drops ticks while the machine stands still.
func stopwatch(t *testing.T) (elapsed func() time.Duration) {
	const step = 10 * time.Millisecond
	var steps atomic.Int64
	go func() {
		tick := time.NewTicker(step)
		defer tick.Stop()
		for t.Context().Err() == nil {
			<-tick.C
			steps.Add(1)
		}
	}()
	return func() time.Duration { return time.Duration(steps.Load()) * step }
}

// The stream delivers changes at once: a crash is on the page within a second.
func TestCrashAppearsImmediately(t *testing.T) {
	b, c := daemon(t, shop())
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, br.home+"1/?live", nil)
	if err != nil {
		t.Fatal(err)
	}
	res, err := br.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	lines := bufio.NewScanner(res.Body)
	lines.Buffer(nil, 1<<20)
	var elapsed func() time.Duration
	for lines.Scan() {
		var m struct {
			Title string
			Parts map[string]string
		}
		data, ok := strings.CutPrefix(lines.Text(), "data: ")
		if !ok {
			continue
		}
		if err := json.Unmarshal([]byte(data), &m); err != nil {
			t.Fatal(err)
		}
		switch {
		case elapsed == nil && strings.Contains(m.Parts["verdict"], "All is well"):
			elapsed = stopwatch(t)
			b.Change(crash)
		case strings.Contains(m.Parts["problems"], "it is not known whether db_rg still runs on node1"):
			if took := elapsed(); took > time.Second {
				t.Errorf("it took %s", took)
			}
			if m.Title != "× shop: Problem" || !strings.Contains(m.Parts["problems"], "clmgr confirm node_down node1") || m.Parts["wall"] != "" {
				t.Errorf("%+v", m)
			}
			return
		}
	}
	t.Fatal("the stream ended", lines.Err())
}

// Names and outputs are rendered as text, without markup, terminal sequences or changes of writing direction.
func TestHostileNames(t *testing.T) {
	const evil = "<script>alert(1)</script>\"'><img src=x onerror=alert(1)>\x1b[2J\u202egnp.exe\u2067&amp;?a=b#c/../d"
	st := shop()
	st.Cluster.Name, st.Cluster.LocalNode, st.Cluster.Quorum.Sentence = evil, evil, evil
	st.Cluster.Warnings = []string{evil}
	st.Nodes[0].Name, st.Nodes[0].Reason, st.Nodes[0].State, st.Nodes[0].Version = evil, evil, api.NodeDead, evil
	st.Nodes[0].Addresses = []api.Address{{Label: evil, Address: evil, Network: evil, Kind: evil, State: evil}}
	g := &st.Groups[0]
	g.Name, g.Sentence, g.Why = evil, evil, evil
	g.Instances = []api.Instance{{Node: evil, State: api.GroupError, Reason: evil}}
	g.Applications = []api.Application{{Name: evil, Node: evil, State: api.AppFailed, Reason: evil}}
	g.Resources = []api.Resource{{Kind: evil, Name: evil, Node: evil, State: evil, Address: evil, Detail: evil}}
	b, c := daemon(t, st)
	b.OnExplain = func(string, string) (api.Explanation, error) {
		return api.Explanation{Sentences: []string{evil}, Nodes: []api.NodeVerdict{{Node: evil, State: evil, Reason: evil}}}, nil
	}
	b.AddEvent(api.Event{Kind: evil, Node: evil, Group: evil, Sentence: evil, Advice: evil, Severity: api.SeverityError})
	plans(b, func(_ api.Caller, p *api.Preview) error {
		p.Steps, p.Groups = []api.PreviewStep{{Op: evil, Group: evil, Node: evil, Reason: evil}}, []api.PreviewGroup{{Group: evil, Why: evil, Before: []api.PreviewPlace{{Node: evil, State: api.GroupOnline}}}}
		return nil
	})
	loses(b, []api.Loss{{Node: "node2", Group: evil, To: []string{evil}, Why: evil}})
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Name: "a", Client: c}, {Name: evil, Client: c}}}))
	_, now := br.get("1/")
	links := regexp.MustCompile(`href="((?:group|node)\?n=[^"]*)"`).FindAllStringSubmatch(now, -1)
	if len(links) != 7 {
		t.Fatalf("%d links to groups and nodes", len(links))
	}
	paths := []string{"", "wall", "1/", "1/events", "1/what-if"}
	for _, l := range links {
		paths = append(paths, "1/"+strings.ReplaceAll(l[1], "&amp;", "&"))
	}
	name := url.QueryEscape(st.Groups[0].Name)
	paths = append(paths, "1/do?op=clear&n="+name, "1/do?op=leave&n="+name)
	id, _ := br.form("1/do?op=offline&n=" + name)
	if status, to, html := br.post("1/do", url.Values{"id": {id}}); status != http.StatusSeeOther {
		t.Errorf("an operation: %d\n%s", status, html)
	} else {
		paths = append(paths, "1/"+to)
	}
	for _, path := range paths {
		status, html := br.get(path)
		if status != http.StatusOK || !strings.Contains(html, "&lt;script&gt;alert(1)") {
			t.Errorf("%s: %d, without the name:\n%s", path, status, html)
		}
		for _, not := range []string{"<script>", "<img", "\x1b", "\u202e", "\u2067"} {
			if strings.Contains(html, not) {
				t.Errorf("%s has %q", path, not)
			}
		}
	}
}

// The pages are inaccessible without the printed address, both to other users of this machine and to other websites.
func TestAccessRequiresPrintedAddress(t *testing.T) {
	_, c := daemon(t, shop())
	addresses := serve(t, Config{Clusters: []Cluster{{Client: c}}})
	first := <-addresses
	host := strings.Split(first, "/")[2]
	br := enter(t, first)
	second := <-addresses
	stranger := &http.Client{Transport: &http.Transport{}}
	defer stranger.CloseIdleConnections()
	for _, tc := range []struct {
		name    string
		client  *http.Client
		method  string
		url     string
		headers string
		status  int
	}{
		{"his own page", br.http, "GET", br.home, "", 200},
		{"his own page through ssh -L", br.http, "GET", br.home, "Host: localhost:9000", 200},
		{"his own origin", br.http, "GET", br.home, "Origin: http://" + host, 200},
		{"the address again", stranger, "GET", first, "", 403},
		{"the path without the cookie", stranger, "GET", br.home, "", 403},
		{"another cookie", stranger, "GET", br.home, "Cookie: " + cookieName + "=x", 403},
		{"no path", br.http, "GET", "http://" + host + "/", "", 403},
		{"an asset without the cookie", stranger, "GET", br.home + "look.css", "", 403},
		{"a name that leads here", br.http, "GET", br.home, "Host: evil.example:" + strings.Split(host, ":")[1], 403},
		{"a name that leads here, with the address", stranger, "GET", second, "Host: evil.example", 403},
		{"a page from elsewhere", br.http, "GET", br.home, "Origin: https://evil.example", 403},
		{"a page without origin", br.http, "GET", br.home, "Origin: null", 403},
		{"a server on another port", br.http, "GET", br.home, "Sec-Fetch-Site: same-site", 403},
		{"a link from elsewhere", br.http, "GET", br.home, "Sec-Fetch-Site: cross-site", 403},
		{"a form", br.http, "POST", br.home, "", 405},
		{"a browser that only prepares", stranger, "GET", second, "Sec-Purpose: prefetch", 403},
		{"the next address", stranger, "GET", second, "Sec-Fetch-Site: cross-site", 200},
	} {
		req, err := http.NewRequest(tc.method, tc.url, nil)
		if err != nil {
			t.Fatal(err)
		}
		if name, value, ok := strings.Cut(tc.headers, ": "); ok {
			req.Header.Set(name, value)
			if name == "Host" { // the client would not send its cookie there
				req.Host = value
				for _, c := range br.http.Jar.Cookies(req.URL) {
					req.AddCookie(c)
				}
			}
		}
		res, err := tc.client.Do(req)
		if err != nil {
			t.Errorf("%s: %v", tc.name, err)
			continue
		}
		text, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if res.StatusCode != tc.status || tc.status != 200 && strings.Contains(string(text), "shop") {
			t.Errorf("%s: %s", tc.name, res.Status)
		}
		if p := res.Header.Get("Content-Security-Policy"); !strings.HasPrefix(p, "default-src 'none'") || res.Header.Get("Cache-Control") != "no-store" {
			t.Errorf("%s: headers %v", tc.name, res.Header)
		}
	}
}

// A page of a typical cluster is small, including its assets, and loads nothing from elsewhere.
func TestSize(t *testing.T) {
	b, c := daemon(t, shop())
	for range shortHistory {
		b.AddEvent(api.Event{Group: "db_rg", Sentence: "group db_rg is free of node node1: the lease of node node1 ran out: 6.20 s since its last possible grant", Time: time.Now()})
	}
	b.Change(crash)
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: c}}}))
	_, html := br.get("1/")
	size := len(html)
	for _, m := range regexp.MustCompile(`(?:href|src)="([^"]*)"`).FindAllStringSubmatch(html, -1) {
		if strings.Contains(m[1], ":") || strings.HasPrefix(m[1], "/") {
			t.Errorf("a link to %s", m[1])
		}
	}
	for _, asset := range []string{"look.css", "live.js"} {
		if !strings.Contains(html, `"../`+asset+`"`) {
			t.Errorf("the page does not load %s", asset)
		}
		_, text := br.get(asset)
		size += len(text)
		if strings.Contains(text, "http") || strings.Contains(text, "@import") || strings.Contains(text, "url(") {
			t.Errorf("%s loads something", asset)
		}
	}
	if size > 20<<10 {
		t.Errorf("%d bytes", size)
	}
	t.Logf("%d bytes", size)
}

// A stale status is never shown as healthy.
func TestStaleStatusIsNotShownAsHealthy(t *testing.T) {
	_, well := daemon(t, shop())
	lost := shop()
	age := 60.0
	lost.Cluster.Name, lost.Cluster.AgeSeconds = "mail", &age
	_, stale := daemon(t, lost)
	nobody := client.New(filepath.Join(t.TempDir(), "none"))
	defer nobody.Close()
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{"a", well}, {"b", stale}, {"crm", nobody}}}))
	_, html := br.get("")
	if text := words(html); !strings.Contains(text, "2 clusters need attention 1 of 3 clusters are well") || !strings.Contains(text, "crm The state is not known: no answer from crm") ||
		!strings.Contains(text, "mail The state is not known: node2 has not heard") || !strings.Contains(text, "Well: shop") {
		t.Error(text)
	}
	for i, want := range map[int]string{2: "was: online on node1", 3: "the socket does not exist"} {
		_, html := br.get(fmt.Sprintf("%d/", i))
		if !strings.Contains(words(html), want) || strings.Contains(html, `class="ok"`) {
			t.Errorf("cluster %d: without %q, or well:\n%s", i, want, html)
		}
	}
}
