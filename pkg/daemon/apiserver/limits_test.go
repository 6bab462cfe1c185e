package apiserver

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

var (
	mary = api.Caller{User: "mary", UID: 1001, Role: api.RoleView}
	otto = api.Caller{User: "otto", UID: 1002, Role: api.RoleView}
	root = api.Caller{User: "root", Role: api.RoleAdmin}
)

// A limitedServer calls a server under any identity.
type limitedServer struct {
	t *testing.T
	s *Server
}

func newLimitedServer(t *testing.T, cfg Config) limitedServer {
	t.Helper()
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	s, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return limitedServer{t, s}
}

func (d limitedServer) call(who api.Caller, call *api.Call, body io.Reader) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h := d.s.handler(func(*http.Request) (api.Caller, error) { return who, nil })
	h.ServeHTTP(w, httptest.NewRequestWithContext(context.Background(), call.Method, call.Path, body))
	return w
}

// An unprivileged caller cannot push an administrator's changes out of the audit log by repeating refused calls.
func TestRefusalsCannotFloodAuditLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		d := newLimitedServer(t, Config{Backend: servertest.New(api.Status{}), Audit: slog.New(slog.NewJSONHandler(&log, nil))})
		d.call(root, api.CallLeave.Call, nil)
		for range 10_000 {
			if w := d.call(mary, api.CallLeave.Call, nil); w.Code != http.StatusForbidden {
				t.Fatalf("a viewer's call: %d", w.Code)
			}
		}
		d.call(otto, api.CallLeave.Call, nil) // each caller has a separate quota
		time.Sleep(refusalWindow + time.Second)
		synctest.Wait()
		var records []api.AuditRecord
		left, ottos := 0, 0
		for line := range bytes.Lines(log.Bytes()) {
			var r api.AuditRecord
			if err := json.Unmarshal(line, &r); err != nil {
				t.Fatal(err)
			}
			records = append(records, r)
			left += r.LeftOut
			if r.User == "otto" {
				ottos++
			}
		}
		if len(records) != 1+refusalLines+1+1 || records[0].User != "root" || records[0].Result != "done" || ottos != 1 {
			t.Fatalf("%d records, first %+v, %d of otto", len(records), records[0], ottos)
		}
		if left != 10_000-refusalLines {
			t.Errorf("%d refusals are counted", left)
		}
		last := records[len(records)-1]
		if last.User != "mary" || last.Result != "forbidden" || last.Call == "" || !strings.Contains(last.Detail, "9980 refused calls") {
			t.Errorf("the line that counts them: %+v", last)
		}
		d.call(mary, api.CallLeave.Call, nil)
		if n := bytes.Count(log.Bytes(), []byte("\n")); n != len(records)+1 {
			t.Errorf("after the window %d lines: a refusal has no line", n)
		}
	})
}

// Nor can a caller with thousands of user ids, as for containers, or with long texts. A change is always logged, even
// if its answer was lost or it was only partly applied.
func TestChangesAreAuditedDespiteRefusalFlood(t *testing.T) {
	var log bytes.Buffer
	b := servertest.New(api.Status{})
	answer, failure := api.Reply{}, error(nil)
	b.Own = []api.Answer{api.CallRequest.By(func(context.Context, api.Caller, api.Request) (api.Reply, error) { return answer, failure })}
	d := newLimitedServer(t, Config{Backend: b, Audit: slog.New(slog.NewJSONHandler(&log, nil))})
	long := `{"id":"0123456789abcdef","command":{"argv":["` + strings.Repeat("x", 30_000) + `"]}}`
	for uid := range 500 {
		if w := d.call(api.Caller{User: "x", UID: 100_000 + uid, Role: api.RoleView}, api.CallRemote.Call, strings.NewReader(long)); w.Code != http.StatusForbidden {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}
	if n := log.Len(); n == 0 || n > 100_000 {
		t.Errorf("one user has written %d bytes", n)
	}
	olga := api.Caller{User: "olga", UID: 7, Role: api.RoleOperate}
	stop := func() int {
		log.Reset()
		d.call(olga, api.CallRequest.Call, strings.NewReader(`{"id":"0123456789abcdef","op":"offline","groups":["g"]}`))
		return strings.Count(log.String(), `"user":"olga"`)
	}
	answer.Refused = "no"
	for range refusalLines {
		stop()
	}
	if stop() != 0 {
		t.Error("a refusal too many has a line")
	}
	answer.Index = 7 // the first of two groups is stopped
	if stop() != 1 {
		t.Error("a part that was done has no record")
	}
	for _, failure = range []error{api.Errorf(api.CodeUncertain, "no answer"), context.Canceled} {
		if stop() != 1 {
			t.Errorf("%v: it may have been done, and has no record", failure)
		}
	}
	d.s.Close()
	if !strings.Contains(log.String(), "refused calls of this and other callers are not listed") {
		t.Errorf("at the end: %s", log.String())
	}
}

// A stopping daemon writes its pending refusal counts, and an administrator's refused calls are always logged.
func TestRefusalCountsAreFlushedOnShutdown(t *testing.T) {
	var log bytes.Buffer
	d := newLimitedServer(t, Config{Backend: servertest.New(api.Status{}), Audit: slog.New(slog.NewJSONHandler(&log, nil))})
	for range refusalLines + 5 {
		d.call(mary, api.CallJoin.Call, nil)
		d.call(root, api.CallJoin.Call, strings.NewReader("{}"))
	}
	d.s.Close()
	if n := strings.Count(log.String(), `"user":"root"`); n != refusalLines+5 {
		t.Errorf("%d records of an administrator", n)
	}
	if !strings.Contains(log.String(), `"left_out":5`) {
		t.Errorf("the last refusals are not counted:\n%s", log.String())
	}
}

// countedBody tells whether anybody has read it.
type countedBody struct {
	io.Reader
	read atomic.Int64
}

func (b *countedBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.read.Add(int64(n))
	return n, err
}

// A few callers cannot monopolise a node, which has leases to renew. Only some heavy calls run at once, and the others
// are refused before their body is read. Administrators' calls run regardless.
func TestHeavyCallsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := servertest.New(api.Status{})
		goOn := make(chan struct{})
		var mu sync.Mutex
		now, most, total := map[string]int{}, map[string]int{}, 0
		b.Own = []api.Answer{api.CallCheck.By(func(_ context.Context, who api.Caller, _ api.DefinitionText) (api.CheckReport, error) {
			mu.Lock()
			now[who.User]++
			most[who.User] = max(most[who.User], now[who.User])
			total++
			mu.Unlock()
			<-goOn
			mu.Lock()
			now[who.User]--
			mu.Unlock()
			return api.CheckReport{}, nil
		})}
		d := newLimitedServer(t, Config{Backend: b})
		var wg sync.WaitGroup
		var busy, read atomic.Int64
		for i := range 300 {
			who := []api.Caller{mary, otto, {User: "client:x", UID: -1, Role: api.RoleOperate}}[i%3]
			wg.Go(func() {
				body := &countedBody{Reader: strings.NewReader(`{"yaml":"x"}`)}
				if w := d.call(who, api.CallCheck.Call, body); w.Code == http.StatusTooManyRequests {
					busy.Add(1)
					read.Add(body.read.Load())
					if w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), `"busy"`) {
						t.Errorf("%v %s", w.Header(), w.Body)
					}
				}
			})
		}
		synctest.Wait()
		if total != heavyAll || busy.Load() != 300-heavyAll || read.Load() != 0 {
			t.Errorf("%d run at once, %d were refused, %d bytes of theirs were read", total, busy.Load(), read.Load())
		}
		for range 3 {
			wg.Go(func() {
				if w := d.call(root, api.CallCheck.Call, strings.NewReader(`{"yaml":"x"}`)); w.Code != http.StatusOK {
					t.Errorf("an administrator's: %d %s", w.Code, w.Body)
				}
			})
		}
		synctest.Wait()
		if most["root"] != 3 || most["mary"] > heavyEach || most["otto"] > heavyEach || most["client:x"] > heavyEach {
			t.Errorf("at once: %v", most)
		}
		close(goOn)
		wg.Wait()
		if w := d.call(mary, api.CallCheck.Call, strings.NewReader(`{"yaml":"x"}`)); w.Code != http.StatusOK {
			t.Errorf("when all have ended: %d %s", w.Code, w.Body)
		}
	})
}

// A confirmed event stream counts as a heavy call only until it is confirmed: the same user can still ask for the status.
func TestStreamIsHeavyOnlyUntilConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newLimitedServer(t, Config{Backend: servertest.New(api.Status{})})
		h := d.s.handler(func(*http.Request) (api.Caller, error) { return mary, nil })
		ctx, cancel := context.WithCancel(t.Context())
		get := func(url string) int {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, url, nil))
			return w.Code
		}
		var wg sync.WaitGroup
		for range heavyEach {
			wg.Go(func() { get(api.PathEvents + "?follow=yes&confirmed=yes") })
		}
		synctest.Wait()
		if got := get(api.PathStatus + "?confirmed=yes"); got != http.StatusOK {
			t.Errorf("beside %d streams a confirmed status gets %d", heavyEach, got)
		}
		cancel()
		wg.Wait()
	})
}

// Short calls wait for their turn. A call that hangs neither waits for a turn nor holds one.
func TestShortCallsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := servertest.New(api.Status{})
		goOn := make(chan struct{})
		var now, most atomic.Int64
		b.Own = []api.Answer{api.CallHealth.Of(func(context.Context, api.Nothing) (api.Health, error) {
			most.Store(max(most.Load(), now.Add(1)))
			defer now.Add(-1)
			<-goOn
			return api.Health{}, nil
		})}
		d := newLimitedServer(t, Config{Backend: b})
		var wg sync.WaitGroup
		for range 50 {
			wg.Go(func() {
				if w := d.call(mary, api.CallHealth.Call, nil); w.Code != http.StatusOK {
					t.Errorf("%d %s", w.Code, w.Body)
				}
			})
		}
		synctest.Wait()
		if n := int64(cap(d.s.turnstile.turns)); most.Load() != n {
			t.Errorf("%d at once, want %d", most.Load(), n)
		}
		if w := d.call(mary, api.CallLocks.Call, nil); w.Code != http.StatusOK {
			t.Errorf("a call that may hang: %d", w.Code)
		}
		if w := d.call(root, api.CallStatus.Call, nil); w.Code != http.StatusOK {
			t.Errorf("an administrator's: %d", w.Code)
		}
		close(goOn)
		wg.Wait()
		for range cap(d.s.turnstile.turns) {
			d.s.turnstile.turns <- struct{}{}
		}
		if w := d.call(otto, api.CallStatus.Call, nil); w.Code != http.StatusTooManyRequests {
			t.Errorf("after %v without a turn: %d", turnPatience, w.Code)
		}
	})
}

// If the metrics port is in use, the daemon warns instead of exiting, and serves metrics once the port is free.
func TestMetricsListenerRetriesBusyPort(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	warned := make(chan string, 10)
	log := slog.New(slog.NewTextHandler(writerFunc(func(b []byte) { warned <- string(b) }), nil))
	d := newLimitedServer(t, Config{Backend: servertest.New(api.Status{}), Log: log})
	done := make(chan error, 1)
	go func() {
		done <- d.s.ServeMetricsAt(taken.Addr().String(), http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "up 1\n") }))
	}()
	if text := <-warned; !strings.Contains(text, "cannot serve metrics") || !strings.Contains(text, taken.Addr().String()) {
		t.Errorf("it says %s", text)
	}
	_ = taken.Close()
	if text := <-warned; !strings.Contains(text, "metrics are served now") {
		t.Errorf("it says %s", text)
	}
	tr := &http.Transport{}
	defer tr.CloseIdleConnections()
	req, _ := http.NewRequestWithContext(t.Context(), "GET", "http://"+taken.Addr().String()+"/metrics", nil)
	res, err := tr.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	d.s.Close()
	if err := <-done; err != nil || res.StatusCode != http.StatusOK {
		t.Errorf("%v, %d", err, res.StatusCode)
	}
}

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) { f(b); return len(b), nil }

// The audit log also goes to the system log, which may restart or hang.
func TestSyslogWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	w := &SyslogWriter{Path: path}
	defer w.Close()
	if err := w.Connect(); err == nil {
		t.Error("nobody listens, and it is no error")
	}
	var l *net.UnixConn
	for life := range 2 {
		var err error
		if l, err = net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"}); err != nil {
			t.Fatal(err)
		}
		if _, err := fmt.Fprintf(w, `{"n":%d}`, life); err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 1000)
		n, err := l.Read(b)
		if got := string(b[:n]); err != nil || !strings.HasPrefix(got, "<86>") || !strings.Contains(got, "holdfast-audit[") || !strings.HasSuffix(got, fmt.Sprintf(`]: {"n":%d}`, life)) {
			t.Errorf("%v %q", err, got)
		}
		if life == 0 {
			_ = l.Close()
			_ = os.Remove(path)
		}
	}
	defer l.Close()
	var err error
	for range 10_000 { // nobody reads any more
		if _, err = w.Write(make([]byte, 1000)); err != nil {
			break
		}
	}
	if !errors.Is(err, context.DeadlineExceeded) && (err == nil || !strings.Contains(err.Error(), "timeout")) {
		t.Errorf("a log that hangs: %v", err)
	}
}

// Messages that any caller can trigger at will are logged once per caller and time window.
func TestCallerWarningsAreRateLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s seldom
		said := 0
		for range 1000 {
			if s.first("mary") {
				said++
			}
		}
		if said != 1 || !s.first("otto") {
			t.Errorf("%d lines for one caller, or none for another", said)
		}
		time.Sleep(refusalWindow)
		if !s.first("mary") || len(s.told) != 1 {
			t.Errorf("after the window: %v", s.told)
		}
	})
}
