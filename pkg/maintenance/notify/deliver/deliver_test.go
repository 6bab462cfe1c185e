package deliver

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify"
	"github.com/holdfast-ha/holdfast/pkg/maintenance/notify/notifytest"
	"github.com/holdfast-ha/holdfast/pkg/model/cluster"
)

func example() *notify.Message {
	return &notify.Message{ID: "c1.7", Cluster: "demo", ClusterID: "c1", Event: "rg_error", EventID: 7, At: time.Date(2026, 11, 22, 20, 0, 0, 0, time.UTC), Severity: cluster.SeverityError,
		Group: "app_rg", Reason: "no node can\r\nBcc: x@evil take it", Advice: "clmgr explain app_rg", Note: "call 112", Method: "ops", By: "node2"}
}

func mailServer(t *testing.T, s *notifytest.MailServer) (*cluster.Method, string) {
	t.Helper()
	config, ca := serverTLS(t)
	s.TLS = config
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(l)
	t.Cleanup(func() { _ = l.Close(); s.Close() })
	file := filepath.Join(t.TempDir(), "ca.pem")
	write(t, file, ca, 0o644)
	m := &cluster.Method{Name: "ops", Type: cluster.MethodNotify, Contacts: []string{"a@example.com"}, From: "cluster@example.com", Server: l.Addr().String(),
		TLS: cluster.TLSStart, Timeout: 10 * time.Second, CAFile: file}
	return m, file
}

func serverTLS(t *testing.T) (*tls.Config, string) {
	t.Helper()
	cert, key, err := notifytest.Certificate("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}}, string(cert)
}

func write(t *testing.T, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

func TestMail(t *testing.T) {
	s := &notifytest.MailServer{User: "cluster", Password: "s3cret-word"}
	m, _ := mailServer(t, s)
	m.User, m.SecretFile = "cluster", filepath.Join(t.TempDir(), "password")
	write(t, m.SecretFile, "s3cret-word\n", 0o644)
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Fatalf("a password that everybody can read: %v", err)
	}
	if err := os.Chmod(m.SecretFile, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err != nil {
		t.Fatal(err)
	}
	l := s.Letters()
	if len(l) != 1 || !l[0].TLS || l[0].User != "cluster" || l[0].From != "cluster@example.com" || strings.Join(l[0].To, " ") != "a@example.com" {
		t.Fatalf("%+v", l)
	}
	for _, want := range []string{"Message-ID: <c1.7@example.com>", "Subject: [demo] ERROR rg_error app_rg: no node can Bcc: x@evil take it", "X-Holdfast-Event: rg_error",
		"Auto-Submitted: auto-generated", "Why:       no node can Bcc: x@evil take it", "To do:     clmgr explain app_rg", "Note:      call 112",
		"clmgr query events SINCE=3D6", "Sent by node", "Importance: high"} {
		if !strings.Contains(l[0].Data, want) {
			t.Errorf("%q is missing in\n%s", want, l[0].Data)
		}
	}
	write(t, m.SecretFile, "wrong-word", 0o600)
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err == nil || strings.Contains(err.Error(), "word") {
		t.Errorf("a wrong password: %v", err)
	}
}

func TestMailIsRefused(t *testing.T) {
	s := &notifytest.MailServer{Refuse: "b@example.com"}
	m, _ := mailServer(t, s)
	if err := send(t.Context(), m, "b@example.com", example(), time.Unix(1000, 0)); !errors.Is(err, notify.ErrRefused) || !strings.Contains(err.Error(), "no such user") {
		t.Errorf("a recipient that is not there: %v", err)
	}
	m.CAFile = ""
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err == nil || errors.Is(err, notify.ErrRefused) || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a server that nobody vouches for: %v", err)
	}
	m.TLS = cluster.TLSNone
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err != nil || len(s.Letters()) != 1 || s.Letters()[0].TLS {
		t.Errorf("without TLS: %v, %+v", err, s.Letters())
	}
	s.TLS, m.TLS = nil, cluster.TLSStart
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err == nil || len(s.Letters()) != 1 {
		t.Errorf("a server without STARTTLS: %v", err)
	}
	m.Server = "127.0.0.1:1"
	if err := send(t.Context(), m, "a@example.com", example(), time.Unix(1000, 0)); err == nil || errors.Is(err, notify.ErrRefused) {
		t.Errorf("no server: %v", err)
	}
}

func TestWebhook(t *testing.T) {
	dir := t.TempDir()
	status := http.StatusOK
	r := &notifytest.Receiver{Status: func(notifytest.Post) int { return status }}
	config, ca := serverTLS(t)
	s := httptest.NewUnstartedServer(r)
	s.TLS = config
	s.StartTLS()
	defer s.Close()
	m := &cluster.Method{Name: "hook", Type: cluster.MethodNotify, Contacts: []string{s.URL + "/hook/TOPSECRET"}, Timeout: 10 * time.Second}
	if err := send(t.Context(), m, "", example(), time.Unix(1000, 0)); err == nil || errors.Is(err, notify.ErrRefused) || len(r.Posts()) != 0 {
		t.Fatalf("a server that nobody vouches for: %v", err)
	}
	m.CAFile, m.SecretFile = filepath.Join(dir, "ca"), filepath.Join(dir, "key")
	write(t, m.CAFile, ca, 0o644)
	write(t, m.SecretFile, "hmac-key\n", 0o600)
	file := filepath.Join(dir, "url")
	write(t, file, m.Contacts[0]+"\n", 0o600)
	m.Contacts = []string{file}
	if err := send(t.Context(), m, "", example(), time.Unix(1000, 0)); err != nil {
		t.Fatal(err)
	}
	p := r.Posts()[0]
	if p.Path != "/hook/TOPSECRET" || p.Header.Get(notify.HeaderID) != "c1.7" || p.Header.Get("Content-Type") != "application/json" ||
		p.Header.Get(notify.HeaderSignature) != notify.Sign("hmac-key", time.Unix(1000, 0), p.Body) {
		t.Errorf("%+v", p)
	}
	var got map[string]any
	if err := json.Unmarshal(p.Body, &got); err != nil || got["event"] != "rg_error" || got["severity"] != "error" || got["advice"] != "clmgr explain app_rg" ||
		!strings.Contains(got["text"].(string), "Why:") || got["id"] != "c1.7" {
		t.Errorf("%v %s", err, p.Body)
	}
	for _, c := range []struct {
		status  int
		refused bool
	}{{404, true}, {429, false}, {500, false}, {302, false}} {
		status = c.status
		if err := send(t.Context(), m, "", example(), time.Unix(1000, 0)); err == nil || errors.Is(err, notify.ErrRefused) != c.refused || strings.Contains(err.Error(), "TOPSECRET") {
			t.Errorf("%d: %v", c.status, err)
		}
	}
	s.Close()
	if err := send(t.Context(), m, "", example(), time.Unix(1000, 0)); err == nil || strings.Contains(err.Error(), "TOPSECRET") || strings.Contains(err.Error(), "hmac-key") {
		t.Errorf("no server: %v", err)
	}
	write(t, file, "not a url TOPSECRET", 0o600)
	if err := send(t.Context(), m, "", example(), time.Unix(1000, 0)); err == nil || strings.Contains(err.Error(), "TOPSECRET") {
		t.Errorf("no URL: %v", err)
	}
}

// A receiver that accepts the connection and never answers costs no more than the method's timeout.
func TestHungReceiverTimesOut(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, m := range []*cluster.Method{
		{Type: cluster.MethodNotify, Contacts: []string{"a@example.com"}, From: "c@example.com", Server: l.Addr().String(), TLS: cluster.TLSNone, Timeout: 100 * time.Millisecond},
		{Type: cluster.MethodNotify, Contacts: []string{"http://" + l.Addr().String()}, Timeout: 100 * time.Millisecond},
	} {
		err := send(t.Context(), m, m.Contacts[0], example(), time.Unix(1000, 0)) // either the method's or the connection's timeout may fire first
		if err == nil || !strings.Contains(err.Error(), "not finished within") && !strings.Contains(err.Error(), "timeout") {
			t.Errorf("%s: %v", m.Via(), err)
		}
	}
}
