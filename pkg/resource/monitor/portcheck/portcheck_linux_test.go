package portcheck

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/model/endpoint"
)

// Linux answers at all of 127.0.0.0/8, so two such addresses stand for the service's and the node's.
var (
	service = netip.MustParseAddr("127.0.0.100")
	own     = netip.MustParseAddr("127.0.0.2")
	place   = endpoint.Place{Service: []netip.Addr{service}, Own: []netip.Addr{own}}

	holder  = node(own, service)
	standby = node(own)
)

// patient is the time limit of a question that must not run out of time, and brief of one that must.
const patient, brief = 30 * time.Second, 300 * time.Millisecond

func node(addresses ...netip.Addr) Checker {
	return Checker{Local: func() ([]netip.Addr, error) { return addresses, nil },
		Resolve: func(_ context.Context, name string) ([]netip.Addr, error) {
			if name == "www.example" {
				return []netip.Addr{service}, nil
			}
			return nil, &net.DNSError{IsNotFound: name == "typo.example"}
		}}
}

func listen(t *testing.T, host string) (net.Listener, int) {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Skipf("this machine cannot listen at %s: %v", host, err)
	}
	t.Cleanup(func() { l.Close() })
	return l, l.Addr().(*net.TCPAddr).Port
}

// serve gives each connection to handle, and closes it when the test ends.
func serve(t *testing.T, host string, handle func(net.Conn)) (port int) {
	t.Helper()
	l, port := listen(t, host)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			context.AfterFunc(t.Context(), func() { conn.Close() })
			go handle(conn)
		}
	}()
	return port
}

func hangUp(conn net.Conn) { conn.Close() }

func web(t *testing.T, host string, secure bool, handle http.HandlerFunc) (port int) {
	t.Helper()
	l, port := listen(t, host)
	s := &httptest.Server{Listener: l, Config: &http.Server{Handler: handle, ErrorLog: log.New(io.Discard, "", 0)}}
	if secure {
		s.StartTLS()
	} else {
		s.Start()
	}
	t.Cleanup(s.Close)
	return port
}

func expect(t *testing.T, c Checker, q Question, want State, words string) {
	t.Helper()
	limit := patient
	if want == Silent {
		limit = brief
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	q.Place = place
	got := c.Ask(ctx, q)
	if got.State != want || !strings.Contains(got.Sentence, words) || strings.Contains(got.Sentence, "s3cret") {
		t.Errorf("%s: want state %d and %q, got %+v", q.Endpoint, want, words, got)
	}
}

func monitor(e endpoint.Endpoint) Question   { return Question{Endpoint: e} }
func condition(e endpoint.Endpoint) Question { return Question{Endpoint: e, EveryNode: true} }

func url(format string, args ...any) endpoint.Endpoint {
	return endpoint.Endpoint{URL: fmt.Sprintf(format, args...)}
}

func TestMonitorAsksTheServiceAddress(t *testing.T) {
	from := make(chan string, 8)
	e := endpoint.Endpoint{Port: serve(t, service.String(), func(conn net.Conn) {
		from <- conn.RemoteAddr().(*net.TCPAddr).IP.String()
		conn.Close()
	})}
	expect(t, holder, monitor(e), Well, "127.0.0.100")
	if got := <-from; got != "127.0.0.1" {
		t.Errorf("the connection came from %s, which MySQL would block", got)
	}
	// Without the address, the answer would come from another node.
	expect(t, standby, monitor(e), Absent, "does not have the address 127.0.0.100")

	e = endpoint.Endpoint{Port: serve(t, "127.0.0.1", hangUp)}
	expect(t, holder, monitor(e), Closed, "nothing listens at 127.0.0.100:")
	e.Host = "localhost"
	expect(t, holder, monitor(e), Well, "127.0.0.1:")
}

func TestConditionGivesTheSameAnswerOnHolderAndStandby(t *testing.T) {
	for _, host := range []string{"127.0.0.1", own.String(), service.String()} {
		l, port := listen(t, host)
		go http.Serve(l, http.NotFoundHandler()) //nolint:errcheck // it ends with the listener
		for _, c := range []Checker{holder, standby} {
			expect(t, c, condition(endpoint.Endpoint{Port: port}), Well, host)
		}
		l.Close()
		for _, c := range []Checker{holder, standby} {
			expect(t, c, condition(endpoint.Endpoint{Port: port}), Closed, "of this node")
		}
	}
}

func TestOpenPortOfAHungProcess(t *testing.T) {
	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			_, port := listen(t, host)
			e := endpoint.Endpoint{Port: port, Host: host}
			expect(t, holder, monitor(e), Silent, "no process accepted")
			expect(t, holder, monitor(url("http://%s/", net.JoinHostPort(host, fmt.Sprint(port)))), Silent, "in time")
			e.Port = serve(t, host, func(net.Conn) {}) // it neither greets nor hangs up
			expect(t, holder, monitor(e), Well, "accepts connections")
		})
	}
}

// haproxy at its maxconn accepts nothing, but goes on serving. Moving its address broke all sessions, again and again.
func TestFullServerIsToldFromHungOne(t *testing.T) {
	l, port := listen(t, "127.0.0.1")
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	served, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer served.Close()
	ask := func(e endpoint.Endpoint, sends bool) State {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		answer := make(chan Result)
		go func() { answer <- holder.Ask(ctx, Question{Endpoint: e, Place: place}) }()
		for range 10 {
			if <-time.After(brief / 10); sends {
				fmt.Fprint(served, "x")
			}
		}
		cancel()
		return (<-answer).State
	}
	for _, e := range []endpoint.Endpoint{{Port: port, Host: "127.0.0.1"}, url("http://%s/", l.Addr())} {
		if got := ask(e, true); got != Unknown {
			t.Errorf("%s, while it serves another client: state %d", e, got)
		}
		<-time.After(brief / 10) // the kernel counts in ticks
		if got := ask(e, false); got != Silent {
			t.Errorf("%s, while it serves nobody: state %d", e, got)
		}
	}
}

// The check waited in haproxy's queue behind two downloads, and each move broke them. Handshakes alone show no service.
func TestBusyServerIsToldFromOneWhoseRequestsHang(t *testing.T) {
	for downloads, want := range map[bool]State{true: Unknown, false: Silent} {
		port := serve(t, "127.0.0.1", func(conn net.Conn) {
			defer conn.Close()
			for b := make([]byte, 1024); ; {
				if _, err := conn.Read(b); err != nil {
					return
				}
				for b[0] != 'G' { // the check's GET has to wait
					if _, err := io.WriteString(conn, "x"); err != nil || !downloads {
						break
					}
					<-time.After(brief / 10)
				}
			}
		})
		client, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		time.AfterFunc(brief/10, func() { fmt.Fprint(client, "hello") })
		if got := holder.Ask(ctx, Question{Endpoint: url("http://127.0.0.1:%d/", port), Place: place}); got.State != want || got.Busy != downloads {
			t.Errorf("with downloads %v: %+v", downloads, got)
		}
		cancel()
		client.Close()
	}
}

func TestStatusDecides(t *testing.T) {
	var followed atomic.Bool
	other := web(t, "127.0.0.1", false, func(http.ResponseWriter, *http.Request) { followed.Store(true) })
	t.Setenv("http_proxy", fmt.Sprint("http://127.0.0.1:", other))
	port := web(t, service.String(), false, func(w http.ResponseWriter, r *http.Request) {
		switch user, password, _ := r.BasicAuth(); r.URL.Path {
		case "/away":
			http.Redirect(w, r, fmt.Sprint("http://127.0.0.1:", other), http.StatusFound)
		case "/private":
			if user != "u" || password != "s3cret/" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		case "/hints":
			w.WriteHeader(http.StatusEarlyHints)
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/stream":
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
	})
	at := fmt.Sprint("www.example:", port)
	expect(t, holder, monitor(url("http://%s/away", at)), Well, "302 Found")
	expect(t, holder, monitor(url("http://u:s3cret%%2F@%s/private", at)), Well, "u:***@")
	expect(t, holder, monitor(url("http://u:s3cret@%s/private", at)), Wrong, "401 Unauthorized")
	expect(t, holder, monitor(url("http://%s/hints", at)), Wrong, "503 Service Unavailable")
	expect(t, holder, monitor(url("http://%s/stream", at)), Well, "200 OK")
	expect(t, holder, monitor(url("https://%s/", at)), Wrong, "use http://")
	expect(t, standby, condition(url("http://%s/", at)), Closed, "listens only at 127.0.0.100")
	if followed.Load() {
		t.Error("a redirect or a proxy was followed")
	}
}

func TestStandbyAsksItselfWithTheServicesName(t *testing.T) {
	seen := make(chan string, 2)
	port := web(t, "127.0.0.1", true, func(_ http.ResponseWriter, r *http.Request) {
		seen <- r.TLS.ServerName + " " + r.Host
	})
	e := url("https://www.example:%d/", port)
	expect(t, standby, condition(e), Well, "200 OK")
	if got, want := <-seen, fmt.Sprint("www.example www.example:", port); got != want {
		t.Errorf("the server saw %q, want %q", got, want)
	}
	expect(t, standby, condition(url("https://127.0.0.100:%d/", port)), Well, "200 OK")
}

func TestServersThatSpeakNoHTTP(t *testing.T) {
	for words, says := range map[string]string{
		"without an answer":        "",
		"did not answer with HTTP": "SSH-2.0-s3cret\r\n",
		"http://localhost":         strings.Repeat("HTTP/1.1 100 Continue\r\n\r\n", maxAnswer/20),
	} {
		port := serve(t, "127.0.0.1", func(conn net.Conn) {
			_, _ = conn.Read(make([]byte, 1024))
			_, _ = io.WriteString(conn, says)
			conn.Close()
		})
		expect(t, holder, monitor(url("http://localhost:%d/", port)), Wrong, words)
	}
}

func TestFaultsOfTheNodeSayNothingAboutTheService(t *testing.T) {
	expect(t, holder, monitor(url("http://typo.example/")), Unknown, "not known")
	expect(t, holder, monitor(url("http://slow.example/")), Unknown, "no name server")
	blind := Checker{Local: func() ([]netip.Addr, error) { return nil, errors.New("no memory") }}
	expect(t, blind, monitor(endpoint.Endpoint{Port: 1}), Unknown, "no memory")
}

// A redirect to https was added to a proxy, and its URL then passed on a node that reached no backend.
func TestRedirectToHTTPSIsFollowedWhereThatStopsNothing(t *testing.T) {
	secure := web(t, "127.0.0.1", true, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/private" {
			w.WriteHeader(http.StatusForbidden)
		} else if r.URL.Path != "/well" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	l, unused := listen(t, "127.0.0.1")
	port := web(t, "127.0.0.1", false, func(w http.ResponseWriter, r *http.Request) {
		host := map[string]string{"/away": fmt.Sprint("localhost:", secure), "/closed": fmt.Sprint("www.example:", unused)}[r.URL.Path]
		if host == "" {
			host = fmt.Sprint("www.example:", secure)
		}
		http.Redirect(w, r, "https://"+host+r.URL.Path, http.StatusFound)
	})
	l.Close()
	for _, path := range []string{"app", "well", "private", "away", "closed"} {
		q := condition(url("http://www.example:%d/%s", port, path))
		expect(t, standby, q, Well, "302 Found")
		if q.Follow = true; path == "app" {
			expect(t, standby, q, Wrong, "redirects to https, which answers 503")
		} else {
			expect(t, standby, q, Well, "302 Found")
		}
	}
}
