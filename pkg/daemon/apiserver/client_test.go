package apiserver_test

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"io"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver"
	"github.com/holdfast-ha/holdfast/pkg/daemon/apiserver/servertest"
)

// An authority signs certificates for one test.
type authority struct {
	t    *testing.T
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
}

func newAuthority(t *testing.T) *authority {
	t.Helper()
	a := &authority{t: t}
	a.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: time.Unix(0, 0), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, a.key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	a.cert, _ = x509.ParseCertificate(der)
	return a
}

func (a *authority) issue(uri string) tls.Certificate {
	return a.issueNamed(uri, pkix.Name{CommonName: "x"})
}

func (a *authority) issueNamed(uri string, subject pkix.Name) tls.Certificate {
	a.t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: subject, NotBefore: time.Unix(0, 0), NotAfter: time.Now().Add(time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth}, DNSNames: []string{"holdfast"}}
	if uri != "" {
		u, err := url.Parse(uri)
		if err != nil {
			a.t.Fatal(err)
		}
		tmpl.URIs = []*url.URL{u}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, key.Public(), a.key)
	if err != nil {
		a.t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

func (a *authority) pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

type door struct {
	t       *testing.T
	ca      *authority
	addr    string
	backend *servertest.Backend
	log     *syncBuffer
	seen    []api.Caller
	deleted string // a client that is not good any more
	login   string // the secret that calls send
}

// startDoor serves clients the way the links deliver them: the handshake accepts any certificate, and the client that
// it names is looked up on each call. The TLS library verifies no chain, because the links do that themselves.
func startDoor(t *testing.T) *door {
	t.Helper()
	d := &door{t: t, ca: newAuthority(t), backend: servertest.New(api.Status{}), log: &syncBuffer{}}
	d.backend.OnDo = func(who api.Caller, _ api.Request) (api.Reply, error) {
		d.seen = append(d.seen, who)
		return api.Reply{Index: 3}, nil
	}
	client := func(cs tls.ConnectionState, from string) (api.Caller, error) {
		if len(cs.VerifiedChains) > 0 || from == "" {
			t.Errorf("%d verified chains, from %q", len(cs.VerifiedChains), from)
		}
		name := strings.TrimPrefix(cs.PeerCertificates[0].URIs[0].Path, "/")
		role := map[string]api.Role{"vera": api.RoleView, "otto": api.RoleOperate, "alice": api.RoleAdmin,
			"web": api.RoleConsole, "lena": api.RoleOperate}[name]
		if name == d.deleted || role == "" {
			return api.Caller{}, errors.New("the certificate is void")
		}
		return api.Caller{User: "client:" + name, UID: 0, Role: role, Command: true, Node: "node1"}.LimitedTo(map[string][]string{"lena": {"shop"}}[name]), nil
	}
	s, err := apiserver.New(apiserver.Config{Backend: d.backend, Log: slog.New(slog.NewTextHandler(d.log, nil)),
		Client: client, Login: logins})
	if err != nil {
		t.Fatal(err)
	}
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := tls.NewListener(tcp, &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{d.ca.issue("holdfast://u/n1")},
		ClientAuth: tls.RequestClientCert})
	d.addr = tcp.Addr().String()
	done := make(chan error, 1)
	go func() { done <- s.ServeClients(l) }()
	t.Cleanup(func() {
		s.Close()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return d
}

func (d *door) call(cert *tls.Certificate, method, path, body string) (int, string) {
	d.t.Helper()
	cfg := &tls.Config{RootCAs: d.ca.pool(), ServerName: "holdfast"}
	if cert != nil {
		cfg.Certificates = []tls.Certificate{*cert}
	}
	tr := &http.Transport{TLSClientConfig: cfg}
	defer tr.CloseIdleConnections()
	req, _ := http.NewRequestWithContext(context.Background(), method, "https://"+d.addr+path, strings.NewReader(body))
	req.Header.Set("Holdfast-On-Behalf-Of", `{"user":"root","uid":0,"role":"admin"}`) // ignored; only the certificate counts
	req.Header.Set(api.LoginHeader, d.login)
	res, err := tr.RoundTrip(req)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = res.Body.Close() }()
	text, _ := io.ReadAll(res.Body)
	return res.StatusCode, string(text)
}

func TestClientRoleComesFromCertificate(t *testing.T) {
	d := startDoor(t)
	names := map[string]*tls.Certificate{}
	for _, n := range []string{"vera", "otto", "alice", "nobody"} {
		c := d.ca.issue("holdfast-client://u/" + n)
		names[n] = &c
	}
	start := func() string { return `{"id":"` + client.NewID() + `","op":"start"}` }
	confirm := func() string { return `{"id":"` + client.NewID() + `","op":"confirm-node-down","node":"n2"}` }
	command := func() string { return `{"id":"` + client.NewID() + `","command":{"argv":["id"]}}` }
	for _, tc := range []struct {
		who, method, path, body, want string
		status                        int
	}{
		{"", "GET", api.PathStatus, "", "no verified client", 403},
		{"nobody", "GET", api.PathStatus, "", "is void", 403},
		{"vera", "GET", api.PathStatus, "", "cluster", 200},
		{"vera", "GET", api.PathClients, "", `only has the role \"view\"`, 403},
		{"otto", "GET", api.PathClients, "", "clients", 200},
		{"vera", "POST", api.PathRequests, start(), "client:vera only has the role \\\"view\\\"", 403},
		{"otto", "POST", api.PathRequests, start(), `"index":3`, 200},
		{"otto", "POST", api.PathRequests, confirm(), `only has the role \"operate\"`, 403},
		{"alice", "POST", api.PathRequests, confirm(), `"index":3`, 200},
		{"alice", "POST", api.PathRemote, command(), "may not run free commands", 403},
		{"alice", "DELETE", api.PathCluster, "", "works only on the node itself", 403},
		{"alice", "POST", api.PathCluster, "{}", "works only on the node itself", 403},
		{"alice", "POST", api.PathJoin, "{}", "works only on the node itself", 403},
		{"alice", "POST", api.PathRecover, "{}", "works only on the node itself", 403},
		{"alice", "POST", api.PathLockOpen, "{}", "works only on the node itself", 403},
		{"alice", "POST", api.PathAdmit, "{}", "works only on the node itself", 403},
	} {
		status, text := d.call(names[tc.who], tc.method, tc.path, tc.body)
		if status != tc.status || !strings.Contains(text, tc.want) {
			t.Errorf("%s %s as %q: %d %s, want %d with %q", tc.method, tc.path, tc.who, status, text, tc.status, tc.want)
		}
	}
	if len(d.seen) != 2 {
		t.Fatalf("%d calls reached the backend, want 2", len(d.seen))
	}
	for _, who := range d.seen {
		if who.UID != -1 || who.Command || who.Node != "" || !who.Remote() || who.From == "" {
			t.Errorf("the backend saw %+v", who)
		}
	}
	// The role is looked up on each call, not at the handshake.
	tr := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: d.ca.pool(), ServerName: "holdfast", Certificates: []tls.Certificate{*names["alice"]}}}
	defer tr.CloseIdleConnections()
	for _, want := range []int{200, 403} {
		res, err := (&http.Client{Transport: tr}).Get("https://" + d.addr + api.PathStatus)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, res.Body)
		_ = res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("status %d, want %d", res.StatusCode, want)
		}
		d.deleted = "alice"
	}
}

// The audit record names the certificate and where the call came from.
func TestAuditLogIdentifiesClients(t *testing.T) {
	d := startDoor(t)
	cert := d.ca.issueNamed("holdfast-client://u/otto", pkix.Name{CommonName: "otto", SerialNumber: "42"})
	d.call(&cert, "POST", api.PathRequests, `{"id":"`+client.NewID()+`","op":"start"}`)
	log := d.log.String()
	for _, want := range []string{"user=client:otto", "SERIALNUMBER=42", "CN=otto", "from=127.0.0.1:", "role=operate", "result=done", "index=3"} {
		if !strings.Contains(log, want) {
			t.Errorf("no %s in the record:\n%s", want, log)
		}
	}
}

// Requests for new clients are validated before they reach the backend, and no private key is requested or returned.
func TestNewClients(t *testing.T) {
	d := startDoor(t)
	alice := d.ca.issue("holdfast-client://u/alice")
	id := `"id":"` + client.NewID() + `"`
	for body, want := range map[string]string{
		`{` + id + `,"name":"bob","role":"view","csr":"eA=="}`:                            `"name":"bob"`,
		`{` + id + `,"name":"bob","role":"root","csr":"eA=="}`:                            "must be view, operate or admin",
		`{` + id + `,"name":"bob","csr":"eA=="}`:                                          "must be view, operate or admin",
		`{` + id + `,"name":"","role":"view","csr":"eA=="}`:                               "needs a name",
		`{` + id + `,"name":"bob","role":"view"}`:                                         "certificate request",
		`{` + id + `,"name":"bob","role":"view","csr":"eA==","ttl_seconds":-1}`:           "at most 3650 days",
		`{` + id + `,"name":"bob","role":"view","csr":"eA==","ttl_seconds":1e99}`:         "at most 3650 days",
		`{"id":"short","name":"bob","role":"view","csr":"eA=="}`:                          "id must have",
		`{` + id + `,"name":"bob","role":"view","csr":"eA==","key":"eA=="}`:               "unknown field",
		`{` + id + `,"name":"` + strings.Repeat("x", 70000) + `","role":"view","csr":""}`: "too long",
	} {
		if _, text := d.call(&alice, "POST", api.PathClients, body); !strings.Contains(text, want) {
			t.Errorf("%.100s: %.200s, want %q", body, text, want)
		}
	}
	otto := d.ca.issue("holdfast-client://u/otto")
	if status, _ := d.call(&otto, "POST", api.PathClients, `{`+id+`,"name":"eve","role":"admin","csr":"eA=="}`); status != 403 {
		t.Errorf("an operator makes an administrator: %d", status)
	}
}

func TestMetricsListenerServesNothingElse(t *testing.T) {
	s, err := apiserver.New(apiserver.Config{Backend: servertest.New(api.Status{}), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() {
		done <- s.ServeMetrics(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "up 1\n") }))
	}()
	defer func() { s.Close(); <-done }()
	tr := &http.Transport{}
	defer tr.CloseIdleConnections()
	for path, want := range map[string]int{"/metrics": 200, api.PathStatus: 404} {
		req, _ := http.NewRequestWithContext(t.Context(), "GET", "http://"+l.Addr().String()+path, nil)
		res, err := tr.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != want {
			t.Errorf("%s: %d, want %d", path, res.StatusCode, want)
		}
	}
}
