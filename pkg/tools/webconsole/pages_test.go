package webconsole

import (
	"context"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// answers gives the backend its answer to a call. Use it before the console starts.
func answers[Q, A any](b *servertest.Backend, call api.TypedCall[Q, A], answer A, err error) {
	b.Own = append(b.Own, call.Of(func(context.Context, Q) (A, error) { return answer, err }))
}

// shows reloads a page until it has all the texts, because a page waits only briefly for data outside the status.
func (b *browser) shows(path string, texts ...string) (page string) {
	b.t.Helper()
	for range 600 {
		_, html := b.get(path)
		page = words(html)
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(page, text) }) {
			return page
		}
		<-time.After(50 * time.Millisecond)
	}
	b.t.Fatalf("%s lacks one of %q:\n%s", path, texts, page)
	return ""
}

// link returns the first address on a page that begins so.
func (b *browser) link(path, start string) string {
	b.t.Helper()
	_, page := b.get(path)
	_, rest, found := strings.Cut(page, `href="`+start)
	if !found {
		b.t.Fatalf("%s has no link to %s:\n%s", path, start, page)
	}
	rest, _, _ = strings.Cut(rest, `"`)
	return start + html.UnescapeString(rest)
}

// crashOfMany has twelve groups on node2, and after them twelve on node1, which has crashed.
func crashOfMany() api.Status {
	st := shop()
	crash(&st)
	lost, well := st.Groups[0], st.Groups[1]
	st.Groups = nil
	for i := range 24 {
		g := []api.Group{well, lost}[i/12]
		g.Name = fmt.Sprint("rg", i)
		st.Groups = append(st.Groups, g)
	}
	return st
}

// week has a move, a crash, and a night in which all nodes were off.
func week() api.Timeline {
	until := time.Date(2026, 3, 9, 12, 0, 0, 0, time.UTC)
	chain := func(steps ...api.Span) []api.Span {
		for i := range steps {
			if steps[i].To = until; i+1 < len(steps) {
				steps[i].To = steps[i+1].From
			}
		}
		return slices.DeleteFunc(steps, func(s api.Span) bool { return s.State == noRecord })
	}
	span := func(hours int, seconds float64, state api.SpanState, why string, nodes ...string) api.Span {
		from := until.Add(time.Duration(seconds*float64(time.Second)) - time.Duration(hours)*time.Hour)
		return api.Span{From: from, State: state, Why: why, Nodes: nodes}
	}
	return api.Timeline{Until: until, Groups: map[string][]api.Span{
		"db_rg": chain(span(169, 0, api.SpanOnline, "", "node1"), span(130, 0, api.SpanPlanned, "moved to node2 by alice"),
			span(130, 1.4, api.SpanOnline, "", "node2"), span(62, 0, noRecord, ""), span(54, 0, api.SpanOutage, "node2 has booted"),
			span(54, 3, api.SpanOnline, "", "node2"), span(9, 0, api.SpanOutage, "node2 stopped answering"),
			span(9, 8.2, api.SpanOnline, "", "node1")),
	}}
}

func open(t *testing.T, st api.Status, prepare func(*servertest.Backend)) *browser {
	t.Helper()
	b := servertest.New(st)
	prepare(b)
	return enter(t, <-serve(t, Config{Clusters: []Cluster{{Client: clientOf(t, b)}}, Location: time.UTC}))
}

func TestOneCrashIsOneCard(t *testing.T) {
	br := open(t, crashOfMany(), func(*servertest.Backend) {})
	br.shows("1/", "It is not known whether rg12 still runs on node1; likewise 11 more groups", "Groups: rg12 , rg13", "So the cluster does not survive",
		"Confirm that node1 is off", "Groups ? node1 does not answer, 12 groups ? rg12 not known")
	if _, html := br.get("1/"); strings.Count(html, "<article") != 1 {
		t.Errorf("not one card:\n%s", words(html))
	}
}

func TestTimelineShowsOutagesAndGaps(t *testing.T) {
	br := open(t, shop(), func(b *servertest.Backend) { answers(b, api.CallTimeline, week(), nil) })
	br.shows("1/timeline?last=week", "2 outages, 11.2 s in the 6 d 16 h on record", "outage for 8.2 s, then on node1 node2 stopped answering Explain",
		"outage for at least 3.0 s", "planned interruption for 1.4 s, then on node2", "not known for 8 h", "web_rg : nothing is known")
	for _, path := range []string{"1/timeline", "1/timeline?last=century", "1/group?n=db_rg"} {
		if page := br.shows(path, "db_rg : 1 outage, 8.2 s node1", "online on node1 for 8 h 59 min so far"); strings.Contains(page, "planned") {
			t.Errorf("%s shows more than a day:\n%s", path, page)
		}
	}
}

func TestGroupPageShowsSettingsAndStates(t *testing.T) {
	st := shop()
	st.Groups[0].Fallback = "NFB"
	st.Groups[0].Resources = append(st.Groups[0].Resources, api.Resource{Kind: "file_system", Name: "data", Node: "node1", State: "running"})
	st.Concerns = []api.Problem{{Code: "resource_lost", Severity: api.SeverityWarning, Class: "file_system", Object: "data", Group: "db_rg",
		What: "file system data is degraded on node1"}}
	br := open(t, st, func(b *servertest.Backend) {
		answers(b, api.CallSettings, api.Settings{Objects: []api.ObjectSettings{
			{Class: "application_controller", Name: "db_rg_app", Attributes: []api.Setting{{Name: "AGENT", Value: "systemd:<db>"}}},
			{Class: "file_system", Name: "data", Attributes: []api.Setting{{Name: "CHECK", Value: "fsck", Default: true}, {Name: "MOUNT_POINT", Value: "/db"}}},
		}}, nil)
	})
	br.shows("1/group?n=db_rg", "db_rg_app application, online, monitored on node1 AGENT systemd:&lt;db&gt;", "Fallback never fallback",
		"! data file system, has a problem on node1", "MOUNT_POINT /db Defaults CHECK fsck")
}

func TestProtectionPage(t *testing.T) {
	st := shop()
	st.Cluster.DefinitionVersion = 5
	st.Cluster.Repository = &api.Repository{Name: "repo", Device: "/dev/sdr", Host: "node2", Voter: true, Alive: true}
	then := time.Date(2020, 3, 2, 1, 0, 0, 0, time.UTC)
	br := open(t, st, func(b *servertest.Backend) {
		answers(b, api.CallBackups, api.BackupList{Subjects: []api.BackupSubject{{Job: "sys", Of: "node1", Last: &then, Kept: 3, State: "success"},
			{Job: "sys", Of: "node2", State: "failed", Sentence: "the store is full"}}}, nil)
		answers(b, api.CallLastVerification, api.LastVerification{Time: then, DefinitionVersion: 4, Errors: 2}, nil)
	})
	br.shows("1/", "Votes 3 of 3 answer, 2 needed", "Repository disk votes, hosted by node2", "! Backups 1 of 2 failed or overdue",
		"× Verification failed at 2020-03-02 01:00 UTC with 2 errors the definition has changed since")
	br.shows("1/protection", "DEVICE /dev/sdr", "sys of node1 last good image 2020-03-02 01:00 UTC, 3 kept", "the store is full", "The findings need the role operate")
	br.shows("1/node?n=node2", "hosts that of the repository disk repo")
}

func TestHealthyNodePageDoesNotAlarm(t *testing.T) {
	st := shop()
	st.Nodes[1].Lease.MarginSeconds = new(0.5)
	st.Groups[1].Instances[0].State = api.GroupAcquiring
	br := open(t, st, func(*servertest.Backend) {})
	page := br.shows("1/node?n=node2", "db_rg runs on node1") + br.shows("1/node?n=node3", "web_rg starting on node2")
	if strings.Contains(page, "offline") || strings.Contains(page, "are left") {
		t.Error(page)
	}
}

func TestPagesWorkWithAnOlderDaemon(t *testing.T) {
	br := open(t, shop(), func(b *servertest.Backend) {
		unknown := api.Errorf(api.CodeNotFound, "unknown call")
		answers(b, api.CallSettings, api.Settings{}, unknown)
		answers(b, api.CallTimeline, api.Timeline{}, unknown)
		answers(b, api.CallLastVerification, api.LastVerification{}, unknown)
		answers(b, api.CallPreview, api.Preview{}, (&api.PreviewRequest{Op: "added later"}).Check())
	})
	br.shows("1/", "All is well", "? Verification not known")
	br.shows("1/group?n=db_rg", "running on node1 10.77.1.100", "The settings are not known", "may be older")
	br.shows("1/timeline", "Not known", "may be older")
	br.shows("1/do?op=restart&n=db_rg", "too old to show a plan", "clmgr restart resource_group db_rg")
}

func TestRestartSuspendAndResume(t *testing.T) {
	st := shop()
	st.Groups[1].Suspended = true
	var backend *servertest.Backend
	br := open(t, st, func(b *servertest.Backend) { backend = b; plans(b, nil) })
	br.shows("1/group?n=db_rg", "Restart the applications of db_rg", "Suspend db_rg")
	br.shows("1/", "suspended on node2", "Resume web_rg")
	for i, tc := range []struct {
		op    api.Op
		group string
	}{{api.OpRestart, "db_rg"}, {api.OpSuspend, "db_rg"}, {api.OpResume, "web_rg"}} {
		id, _ := br.form(fmt.Sprintf("1/do?op=%s&n=%s", tc.op, tc.group))
		if n := len(backend.Requests()); n != i {
			t.Fatalf("the plan of %s has made a request", tc.op)
		}
		_, result, _ := br.post("1/do", url.Values{"id": {id}})
		br.shows("1/"+result, "accepted")
		if r := backend.Requests()[i]; r.Op != tc.op || !slices.Equal(r.Groups, []string{tc.group}) {
			t.Errorf("%+v: %+v", tc, r)
		}
	}
}

func TestLogOutEndsOnlyItsOwnSession(t *testing.T) {
	_, c := daemon(t, shop())
	addresses := serve(t, Config{Clusters: []Cluster{{Client: c}}})
	leaving := enter(t, <-addresses)
	staying := enter(t, <-addresses)
	home, err := url.Parse(leaving.home)
	if err != nil {
		t.Fatal(err)
	}
	copied := leaving.http.Jar.Cookies(home)
	stream, err := leaving.http.Get(leaving.home + "1/?live")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	leaving.shows("logout", "Stay logged in")
	if status, _, _ := leaving.post("logout", nil, "Origin", "https://other.example"); status != http.StatusForbidden {
		t.Errorf("a log-out from another website: %d", status)
	}
	leaving.shows("1/", "All is well")
	leaving.post("logout", nil)
	if rest, err := io.ReadAll(stream.Body); err != nil || !strings.HasSuffix(string(rest), "{\"title\":\"\"}\n\n") {
		t.Errorf("the open page was not told: %v", err)
	}
	leaving.http.Jar.SetCookies(home, copied)
	if status, html := leaving.get("1/"); status != http.StatusForbidden || strings.Contains(html, "shop") {
		t.Errorf("a copy of the cookie still works: %d", status)
	}
	staying.shows("1/", "All is well")
}
