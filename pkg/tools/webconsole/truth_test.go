package webconsole

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// These tests are about pages that could mislead.

// withoutQuorum is the status on node2, after node1 and node3 have crashed. It has stopped web_rg.
func withoutQuorum() api.Status {
	st := shop()
	st.Time, st.Cluster.AgeSeconds, st.Cluster.Leader = time.Date(2020, 3, 2, 12, 1, 0, 0, time.UTC), new(60.0), ""
	st.Cluster.Quorum = api.Quorum{Voters: 3, Needed: 2, Alive: 1, Unheard: []string{"node1", "node3"}}
	st.Nodes[0].State, st.Nodes[2].State = api.Unknown, api.Unknown
	st.Groups[0].Instances[0] = api.Instance{Node: "node1", State: api.Unknown, Was: api.GroupOnline}
	st.Groups[1].Instances = []api.Instance{{Node: "node2", State: api.GroupOffline, Was: api.GroupOnline}, {Node: "node3", State: api.Unknown, Was: api.GroupOffline}}
	return st
}

func TestPagesWithoutQuorum(t *testing.T) {
	br := open(t, withoutQuorum(), func(*servertest.Backend) {})
	br.shows("wall", "node1 ? db_rg not known, last on node1 ? node2 ? web_rg not known, last on node2 ? node3 Seen by node2 at 2020-03-02 12:00 UTC")
	br.shows("1/events", "node2 has stopped web_rg; node2 has no connection to a quorum")
	_, html := br.get("1/")
	if !strings.Contains(html, `<p class="next">Start node1 and node3 again, or repair the network.</p><p class="next risky">Let this node continue alone only if`) {
		t.Errorf("the safe step and the forced configuration are not apart:\n%s", html)
	}
	if _, html := br.get("wall"); !strings.Contains(html, `href="1/"`) || !strings.Contains(html, `href="1/group?n=db_rg"`) {
		t.Errorf("the wall has no links:\n%s", html)
	}
}

func TestCardsHaveTheWordsOfStatus(t *testing.T) {
	st := shop()
	st.Nodes[0].State = api.NodeDead
	st.Groups[0].Instances = []api.Instance{{Node: "node1", State: api.GroupOffline}, {Node: "node2", State: api.GroupError, Reason: "the start has failed: no licence: see the manual"}}
	st.Groups[1].NoTakeover, st.Groups[1].Obstacles = &api.NoTakeover{Node: "node2", Why: "node1 is dead"}, []api.Obstacle{{Class: "node", Name: "node1"}}
	page := open(t, st, func(*servertest.Backend) {}).shows("1/", "So no node could take over web_rg if node2 fails.", "The start has failed: no licence: see the manual")
	if strings.Count(page, "no licence") != 1 {
		t.Errorf("the message is repeated:\n%s", page)
	}
}

func TestPlannedStopSaysWhoAndLeadsOn(t *testing.T) {
	st := shop()
	st.Nodes[0].State, st.Groups[0].Wanted = api.NodeOffline, api.GroupOffline
	st.Groups[0].Instances[0].State, st.Groups[0].Applications = api.GroupOffline, nil
	st.Works = []api.Work{{Kind: "stopped", Node: "node1", By: "anna [CHG-1: new kernel]", Since: time.Date(2020, 3, 2, 1, 0, 0, 0, time.UTC)}}
	open(t, st, func(*servertest.Backend) {}).shows("1/", "No problems 1 of 2 groups online (1 stopped), 2 of 3 nodes up",
		"node1 stopped since 2020-03-02 01:00 UTC, by anna [CHG-1: new kernel]", "Start db_rg …", "Start cluster services on node1 …")
	st.Nodes[1].State, st.Nodes[2].State = api.NodeOffline, api.NodeOffline
	if page := open(t, st, func(*servertest.Backend) {}).shows("1/", "0 of 3 nodes up", "Start cluster services on all nodes …"); strings.Contains(page, "is survived") {
		t.Errorf("a stopped cluster promises to survive:\n%s", page)
	}
}

func TestFailedApplicationIsNotCounted(t *testing.T) {
	st := shop()
	st.Groups[0].Applications[0].State, st.Groups[0].Instances[0].Service = api.AppFailed, api.ServiceFailed
	open(t, st, func(*servertest.Backend) {}).shows("1/", "1 of 2 groups online", "× db_rg application failed on node1")
}

// stalling answers only while its gate is open.
type stalling struct {
	*servertest.Backend
	gate chan struct{}
}

func (s stalling) Wait(ctx context.Context, since uint64) uint64 {
	select {
	case <-s.gate:
		return s.Backend.Wait(ctx, since)
	case <-time.After(pollLimit):
		return since
	}
}

func TestSilentDaemonIsNamedUntilItAnswers(t *testing.T) {
	b := stalling{servertest.New(shop()), make(chan struct{})}
	br := enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: clientOf(t, b)}}, patience: silentAfter}))
	br.shows("1/", "? shop: The state is not known", "has not answered for 2s", "was: online on node1")
	close(b.gate)
	br.shows("1/", "All is well")
}

func TestPagesThatStandStillClaimNothingInTheirTitle(t *testing.T) {
	br := open(t, shop(), func(b *servertest.Backend) { plans(b, nil) })
	for _, path := range []string{moveIt, "1/what-if", "1/availability"} {
		if page := br.shows(path, "shop: "); strings.Contains(page, "All is well") {
			t.Errorf("%s:\n%s", path, page)
		}
	}
}

func TestMissingPagesLeadBack(t *testing.T) {
	br := open(t, shop(), func(*servertest.Backend) {})
	for _, path := range []string{"1/group?n=gone", "1/result?id=forgotten"} {
		if status, html := br.get(path); status != http.StatusNotFound || !strings.Contains(html, `href="./">Show the cluster`) {
			t.Errorf("%s: %d\n%s", path, status, html)
		}
	}
}

func TestTimelineSaysWhatItLeavesOut(t *testing.T) {
	line := api.Timeline{Until: time.Now(), Groups: map[string][]api.Span{}}
	for i := range 14 {
		from := line.Until.Add(time.Duration(i-14) * time.Minute)
		line.Groups["web_rg"] = append(line.Groups["web_rg"], api.Span{From: from, To: from.Add(time.Minute), State: []api.SpanState{api.SpanOutage, api.SpanOnline}[i%2], Nodes: []string{"node2"}[:i%2]})
	}
	page := open(t, shop(), func(b *servertest.Backend) { answers(b, api.CallTimeline, line, nil) }).shows("1/timeline", "7 outages, 7 min", "with 2 more interruptions")
	if strings.Index(page, "web_rg") > strings.Index(page, "db_rg") {
		t.Errorf("the group with outages is not first:\n%s", page)
	}
}

// availabilityOfShop has one outage of web_rg.
func availabilityOfShop(b *servertest.Backend) {
	at := time.Date(2020, 3, 2, 1, 0, 0, 0, time.UTC)
	answers(b, api.CallAvailability, api.Availability{Since: at.AddDate(0, 0, -9), Until: at.AddDate(0, 0, 21), Groups: []api.GroupAvailability{
		{Group: "db_rg", Percent: new(99.9999), PercentWithoutPlanned: new(100.0), PlannedSeconds: 2},
		{Group: "web_rg", Percent: new(99.99), PercentWithoutPlanned: new(99.99), UnplannedSeconds: 246, UnknownSeconds: 9, Outages: 1, LongestSeconds: 246, LongestAt: &at}}}, nil)
	b.Own = append(b.Own, api.CallOutage.Of(func(_ context.Context, q api.OutageQuery) (api.Outage, error) {
		if q.At.Before(at) || q.At.After(at.Add(246*time.Second)) {
			return api.Outage{}, api.Errorf(api.CodeNotFound, "not then")
		}
		return api.Outage{Group: q.Group, State: api.SpanOutage, From: at, To: at.Add(246 * time.Second), Seconds: 246, Causes: []string{"node2 <lost> its power"},
			Steps: []api.OutageStep{{Group: q.Group, From: at, Seconds: 246, What: "the cluster had no quorum"}}}, nil
	}))
}

func TestAvailabilityLeadsToTheCause(t *testing.T) {
	br := open(t, shop(), availabilityOfShop)
	br.shows("1/availability", "web_rg Explain the longest 99.9900 % 99.9900 % 4 min 6 s - 9.0 s 1 4 min 6 s - db_rg")
	br.shows("1/"+br.link("1/availability", "outage?"), "web_rg did not serve for 4 min 6 s, from 2020-03-02 01:00:00 UTC", "node2 &lt;lost&gt; its power", "the cluster had no quorum")
}

func TestOperationTakesAReasonAndATime(t *testing.T) {
	st := shop()
	st.Orders = []api.Order{{Number: 7, Due: time.Now().Add(time.Hour), What: "restart web_rg", By: "anna", Op: api.OpRestart, Groups: []string{"web_rg"}}}
	asked := make(chan api.Caller, 2)
	var backend *servertest.Backend
	br := open(t, st, func(b *servertest.Backend) {
		plans(b, nil)
		backend, b.OnDo = b, func(who api.Caller, _ api.Request) (api.Reply, error) { asked <- who; return api.Reply{Order: 8}, nil }
	})
	id, _ := br.form(moveIt)
	typed := url.Values{"id": {id}, "REASON": {"new <disk>"}, "TICKET": {"CHG-1"}, "AT": {"soon"}}
	if status, _, html := br.post(moveIt, typed); status != http.StatusConflict || !strings.Contains(html, `value="new &lt;disk&gt;"`) ||
		!strings.Contains(html, `<div id="d-AT"><p class="mistake">use a time such as`) || len(backend.Requests()) > 0 {
		t.Fatalf("a wrong time: %d\n%s", status, html)
	}
	typed.Set("AT", "+2h")
	_, result, _ := br.post(moveIt, typed)
	br.shows("1/"+result, "Done", "This is order 8")
	if who := <-asked; who.Reason != "new <disk>" || who.Ticket != "CHG-1" || time.Until(backend.Requests()[0].At) < time.Hour {
		t.Errorf("%+v: %+v", who, backend.Requests())
	}
	br.shows("1/group?n=web_rg", "restart web_rg (order 7), by anna")
	id, _ = br.form("1/" + br.link("1/", "do?n=7"))
	_, result, _ = br.post("1/do", url.Values{"id": {id}})
	if br.shows("1/"+result, "The order is cancelled"); backend.Requests()[1].Order != 7 {
		t.Errorf("%+v", backend.Requests())
	}
}

func TestWarningThatThePlanLackedNeedsAnotherClick(t *testing.T) {
	br := open(t, shop(), func(b *servertest.Backend) {
		plans(b, nil)
		b.OnDo = func(_ api.Caller, r api.Request) (api.Reply, error) {
			if r.Strict {
				return api.Reply{Refused: "a warning is open", Strict: true, Warnings: []string{"files would stay on node1"}}, nil
			}
			return api.Reply{}, nil
		}
	})
	id, _ := br.form(moveIt)
	_, result, _ := br.post(moveIt, url.Values{"id": {id}})
	br.shows("1/"+result, "Nothing was done yet", "files would stay on node1", "Do it all the same")
	br.post("1/do", url.Values{"id": {id}})
	br.shows("1/"+result, "accepted")
}

// A doorway is a shared console whose cluster accepts any login, and notes those that are ended.
type doorway struct {
	*door
	ended chan string
}

func newDoorway(t *testing.T, ends time.Time) doorway {
	b, ended := servertest.New(shop()), make(chan string, 4)
	answers(b, api.CallHealth, api.Health{Role: api.RoleAdmin, Login: "alice", LoginEnds: ends}, nil)
	cluster := clientOf(t, b)
	own := client.Open(client.Where{Getenv: func(string) string { return "" }, Dial: loginServer(t, ended)})
	shared := &Shared{Location: time.UTC, Connect: func(secret string) *client.Client {
		if secret == "" {
			return own
		}
		return cluster
	}}
	ctx, cancel := context.WithCancel(context.Background())
	d := &door{Shared: shared, lanes: newLanes(), visits: &visits{ctx: ctx, shared: shared, open: map[string]*visit{}, ended: map[string]bool{}}}
	t.Cleanup(func() { cancel(); d.visits.wait() })
	return doorway{d, ended}
}

// loginServer stands in for the calls that only a console with a certificate may make.
func loginServer(t *testing.T, ended chan<- string) func(context.Context) (net.Conn, error) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q api.CloseLogin
		if r.URL.Path == api.PathLoginClose && json.NewDecoder(r.Body).Decode(&q) == nil {
			ended <- q.Secret
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte("{}"))
	}))
	t.Cleanup(s.Close)
	return func(ctx context.Context) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", s.Listener.Addr().String())
	}
}

func (d doorway) ask(method, path string, headers ...string) (int, string) {
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, "https://console.example"+path, nil)
	r.Header.Set("Cookie", loginCookie+"="+api.LoginDigest("first")+"; "+seedCookie+"=x")
	for i := 0; i+1 < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	d.handler().ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func TestSharedConsoleNamesItsLoginAndNeverEdits(t *testing.T) {
	d := newDoorway(t, time.Date(2120, 3, 2, 1, 0, 0, 0, time.UTC))
	if _, html := d.ask("GET", "/1/"); !strings.Contains(html, "alice, until 2120-03-02 01:00 UTC") || strings.Contains(html, "setup") {
		t.Error(html)
	}
	for _, request := range [][2]string{{"GET", "/1/setup"}, {"GET", "/1/edit?op=add+resource_group"}, {"POST", "/1/edit?op=add+resource_group"}} {
		if status, _ := d.ask(request[0], request[1]); status != http.StatusNotFound {
			t.Errorf("%v: %d", request, status)
		}
	}
	if _, html := d.ask("GET", "/1/group?n=db_rg", "Sec-Fetch-Site", "cross-site"); !strings.Contains(html, `href="./group?n=db_rg"`) {
		t.Errorf("a link from another site loses its page:\n%s", html)
	}
	if status, html := d.ask("POST", "/login/second"); status != http.StatusSeeOther || len(d.ended) != 1 || <-d.ended != api.LoginDigest("first") {
		t.Errorf("a second link leaves the first login valid: %d %s", status, html)
	}
}

// The cluster never refuses this login, just as if no node answered.
func TestVisitEndsWithItsLogin(t *testing.T) {
	d := newDoorway(t, time.Now().Add(time.Second))
	if _, stream := d.ask("GET", "/1/?live"); !strings.HasSuffix(stream, "{\"title\":\"\"}\n\n") || d.visits.find(api.LoginDigest("first")) != nil {
		t.Errorf("the open page was not told:\n%s", stream)
	}
}
