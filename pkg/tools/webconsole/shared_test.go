package webconsole

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
	"github.com/holdfast-ha/holdfast/pkg/client"
)

// If the cluster does not answer, nobody is let in, and strangers learn nothing about it.
func TestSharedConsoleDeniesAccessWithoutCluster(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "none")
	shared := &Shared{Connect: func(string) *client.Client { return client.New(socket) }}
	for _, tc := range []struct{ method, path, header, value, want string }{
		{"GET", "/wall", "Cookie", "", "not logged in"},
		{"GET", "/1/", "Cookie", loginCookie + "=x", "not logged in"},
		{"GET", "/1/?live", "Cookie", "", `"title":""`},
		{"GET", "/1/", "Cookie", loginCookie + "=" + api.LoginDigest("x"), "cannot check your login"},
		{"GET", "/1/", "Sec-Fetch-Site", "cross-site", "Open the console"},
		{"GET", "/login/x", "Sec-Fetch-Site", "cross-site", "<button>Log in"},
		{"POST", "/login/x", "Cookie", "", "The link was not used"},
		{"POST", "/login/x", "Cookie", seedCookie + "=x", "<button>Try again"},
		{"POST", "/login/x", "Origin", "https://other.example", "other websites"},
		{"GET", "/logout", "Cookie", "", "<button>Log out"},
		{"POST", "/logout", "Cookie", loginCookie + "=" + api.LoginDigest("x"), "could not end the login"},
		{"POST", "/logout", "Sec-Fetch-Site", "cross-site", "other websites"},
		{"POST", "/1/do", "Origin", "http://console.example", "other websites"},
		{"POST", "/1/do", "Sec-Fetch-Site", "same-site", "other websites"},
	} {
		d := &door{Shared: shared, visits: &visits{}, lanes: newLanes()}
		w, r := httptest.NewRecorder(), httptest.NewRequest(tc.method, "https://console.example"+tc.path, nil)
		r.Header.Set(tc.header, tc.value)
		d.handler().ServeHTTP(w, r)
		text := w.Body.String()
		if !strings.Contains(text, tc.want) || strings.Contains(text, socket) ||
			w.Header().Get("Content-Security-Policy") != policy {
			t.Errorf("%+v: %d %s", tc, w.Code, text)
		}
	}
}

func TestRenewedCertificateNeedsNoRestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "site.pem")
	renew := func(name string) {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		site := &x509.Certificate{DNSNames: []string{name}}
		cert, certErr := x509.CreateCertificate(rand.Reader, site, site, key.Public(), key)
		der, keyErr := x509.MarshalPKCS8PrivateKey(key)
		text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}),
			pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
		if err := errors.Join(certErr, keyErr, os.WriteFile(file, text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	renew("old")
	warnings := 0
	c, err := ReadCertificate(file, file, func(error) { warnings++ })
	if err := errors.Join(err, os.Truncate(file, 10)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"old", "new"} {
		c.read = time.Time{}
		if got, _ := c.current(nil); got.Leaf.DNSNames[0] != want || warnings != 1 {
			t.Errorf("got %v and %d warnings, want %s", got.Leaf.DNSNames, warnings, want)
		}
		renew("new")
	}
}

// The cluster still accepts the login, as it does when it had no leader at the moment of the log-out.
func TestSharedLogOutWorksWithoutLeader(t *testing.T) {
	_, cluster := daemon(t, shop())
	nobody := client.New(filepath.Join(t.TempDir(), "none"))
	shared := &Shared{Connect: func(secret string) *client.Client {
		if secret == "" {
			return nobody
		}
		return cluster
	}}
	ctx, cancel := context.WithCancel(t.Context())
	d := &door{Shared: shared, lanes: newLanes(), visits: &visits{ctx: ctx, shared: shared, open: map[string]*visit{}, ended: map[string]bool{}}}
	defer d.visits.wait()
	defer cancel()
	for _, step := range [][3]string{{"GET", "/wall", "Holdfast</title>"}, {"POST", "/logout", "could not end"}, {"GET", "/wall", "not logged in"}} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(step[0], "https://console.example"+step[1], nil)
		r.Header.Set("Cookie", loginCookie+"="+api.LoginDigest("x"))
		if d.handler().ServeHTTP(w, r); !strings.Contains(w.Body.String(), step[2]) {
			t.Fatalf("%v: %s", step, w.Body)
		}
	}
}
