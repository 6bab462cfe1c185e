package peer

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/quorum/identity"
)

// clientOf creates a client certificate as the identity's cluster would.
func clientOf(t testing.TB, id *identity.Identity, name string, number uint64, expires time.Time) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{}, key)
	if err != nil {
		t.Fatal(err)
	}
	c, err := id.SignClient(csr, name, "view", number, expires)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: key}
}

// shows returns a TLS configuration that presents the certificate and requests the protocols.
func shows(cert *tls.Certificate, protos ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, NextProtos: protos,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			if cert == nil {
				return &tls.Certificate{}, nil
			}
			return cert, nil
		}}
}

// door serves a node's API and responds with the caller's identity.
func door(t *testing.T, p *Peer) {
	t.Helper()
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, err := identity.ClientOf(*r.TLS)
		fmt.Fprint(w, c.Name, " ", c.Number, " ", r.Proto, " ", err)
	})}
	l := p.Listener(ProtoHTTP1)
	done := make(chan struct{})
	go func() { _ = srv.Serve(l); close(done) }()
	t.Cleanup(func() { srv.Close(); <-done })
}

func ask(addr string, cfg *tls.Config) (string, error) {
	tr := &http.Transport{TLSClientConfig: cfg, ForceAttemptHTTP2: len(cfg.NextProtos) > 0 && cfg.NextProtos[0] == ProtoHTTP2}
	defer tr.CloseIdleConnections()
	r, err := (&http.Client{Transport: tr, Timeout: 20 * time.Second}).Get("https://" + addr + "/")
	if err != nil {
		return "", err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	return string(b), err
}

// counted waits for the refusal counters, because a caller may see its refusal before the count is raised. It serves
// the test that an admitted client reaches only the API, and that nobody else does: no node, no deleted, expired or
// foreign certificate, and no caller without one.
func counted(p *Peer, enough func(Refused) bool) Refused {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for range 10_000 {
		if now := p.Refused(); enough(now) {
			return now
		}
		<-tick.C
	}
	return p.Refused()
}

func TestClientConnections(t *testing.T) {
	c := newCluster(t, nil, "n1", "n2")
	defer c.close()
	c.peers["n2"].Close()
	floor := atomic.Uint64{} // clients of lower numbers are void
	p := c.start("n2", func(cfg *Config) {
		cfg.Client = func(x identity.Client) error {
			if x.Number < floor.Load() {
				return identity.ErrClientVoid
			}
			return nil
		}
	})
	door(t, p)
	addr := p.Addrs()[0].String()
	good := clientOf(t, c.ids["n1"], "alice", 7, time.Now().Add(time.Hour))
	for _, proto := range []string{ProtoHTTP1, ProtoHTTP2} {
		want := map[string]string{ProtoHTTP1: "alice 7 HTTP/1.1 <nil>", ProtoHTTP2: "alice 7 HTTP/2.0 <nil>"}[proto]
		if got, err := ask(addr, shows(&good, proto)); err != nil || got != want {
			t.Errorf("%s: %q, %v", proto, got, err)
		}
	}
	before := p.Refused()
	node := func() *tls.Certificate {
		cfg := c.ids["n1"].ClientTLS("n2")
		cert, err := cfg.GetClientCertificate(nil)
		if err != nil {
			t.Fatal(err)
		}
		return cert
	}()
	foreign := clientOf(t, identities(t, "n2")["n2"], "alice", 7, time.Now().Add(time.Hour))
	expired := clientOf(t, c.ids["n1"], "alice", 7, time.Now().Add(-time.Hour))
	for name, tc := range map[string]struct {
		cert   *tls.Certificate
		client uint64 // expected rise of that counter; otherwise Unknown rises
	}{"a node's certificate": {node, 1}, "an expired one": {&expired, 1}, "another cluster's": {&foreign, 0}, "none": {nil, 0}} {
		old := p.Refused()
		if got, err := ask(addr, shows(tc.cert, ProtoHTTP1)); err == nil {
			t.Errorf("%s: it is served: %q", name, got)
		}
		if now := counted(p, func(now Refused) bool { return now != old }); now.Client-old.Client != tc.client || now.Unknown-old.Unknown != 1-tc.client {
			t.Errorf("%s: counted as %+v, before as %+v", name, now, old)
		}
	}
	// Nor is it accepted as a node's certificate, at either end.
	for _, proto := range []string{ProtoPeer, ProtoRaft} {
		if err := refusedBy(addr, shows(&good, proto)); err != nil {
			t.Errorf("a client's certificate, %s: %v", proto, err)
		}
	}
	// If both are requested, the members' protocols take precedence.
	if err := refusedBy(addr, shows(&good, ProtoHTTP1, ProtoPeer)); err != nil {
		t.Error(err)
	}
	if now := counted(p, func(now Refused) bool { return now.Client >= before.Client+5 }); now.Void != before.Void || now.Stranger != before.Stranger || now.Client != before.Client+5 {
		t.Errorf("counted as %+v, before as %+v", now, before)
	}

	// Once the client is deleted, its connection is closed and it cannot open another.
	conn, err := tls.Dial("tcp", addr, shows(&good, ProtoHTTP1))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	b := make([]byte, 1024)
	if _, err := conn.Read(b); err != nil {
		t.Fatal(err)
	}
	p.CheckClients()
	fmt.Fprint(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	if _, err := conn.Read(b); err != nil {
		t.Fatalf("the connection of a good client is closed: %v", err)
	}
	floor.Store(8)
	p.CheckClients()
	if n, err := conn.Read(b); err == nil || isTimeout(err) {
		t.Errorf("the connection of a deleted client is open: %d bytes, %v", n, err)
	}
	if got, err := ask(addr, shows(&good, ProtoHTTP1)); err == nil {
		t.Errorf("a deleted client is served: %q", got)
	}
	newer := clientOf(t, c.ids["n1"], "alice", 8, time.Now().Add(time.Hour))
	if got, err := ask(addr, shows(&newer, ProtoHTTP1)); err != nil || !strings.HasPrefix(got, "alice 8") {
		t.Errorf("a newer one: %q, %v", got, err)
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// refusedBy returns nil if the other side closes the connection.
func refusedBy(addr string, cfg *tls.Config) error {
	conn, err := (&tls.Dialer{Config: cfg}).DialContext(context.Background(), "tcp", addr)
	if err != nil {
		return nil
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
	_, _ = conn.Write(appendFrame(nil, kindRequest, 1, 0, "echo", "x"))
	if n, err := conn.Read(make([]byte, 1)); err == nil || isTimeout(err) {
		return fmt.Errorf("it read %d bytes: %w", n, err)
	}
	return nil
}

// Without Config.Client, all clients are refused.
func TestClientsAreRefusedWithoutHandler(t *testing.T) {
	c := newCluster(t, nil, "n1")
	defer c.close()
	good := clientOf(t, c.ids["n1"], "alice", 7, time.Now().Add(time.Hour))
	if err := refusedBy(c.peers["n1"].Addrs()[0].String(), shows(&good, ProtoHTTP1)); err != nil {
		t.Error(err)
	}
}
