package client

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

const testUUID = "11111111-2222-4333-8444-555555555555"

type ca struct {
	t    *testing.T
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
}

func newCA(t *testing.T) *ca {
	t.Helper()
	c := &ca{t: t}
	c.key, _ = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
		NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, c.key.Public(), c.key)
	if err != nil {
		t.Fatal(err)
	}
	c.cert, _ = x509.ParseCertificate(der)
	return c
}

func toPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

func (c *ca) issue(uri string, number uint64, until time.Time, use x509.ExtKeyUsage, pub any) []byte {
	c.t.Helper()
	u, err := url.Parse(uri)
	if err != nil {
		c.t.Fatal(err)
	}
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(2), Subject: pkix.Name{SerialNumber: strconv.FormatUint(number, 10)}, NotAfter: until,
		ExtKeyUsage: []x509.ExtKeyUsage{use}, URIs: []*url.URL{u}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, c.cert, pub, c.key)
	if err != nil {
		c.t.Fatal(err)
	}
	return der
}

// serve acts as a cluster node: it presents the certificate and answers every call.
func (c *ca) serve(uri string, number uint64, use x509.ExtKeyUsage, clients tls.ClientAuthType) string {
	c.t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	der := c.issue(uri, number, time.Now().Add(time.Hour), use, key.Public())
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: clients, ClientCAs: x509.NewCertPool(),
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
	if err != nil {
		c.t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		st := api.Status{Version: number}
		_ = json.NewEncoder(w).Encode(st)
	})}
	done := make(chan struct{})
	go func() { _ = srv.Serve(l); close(done) }()
	c.t.Cleanup(func() { _ = srv.Close(); <-done })
	return l.Addr().String()
}

func (c *ca) access(until time.Time, nodes ...api.ClientNode) []byte {
	c.t.Helper()
	k, csr, err := NewKey()
	if err != nil {
		c.t.Fatal(err)
	}
	r, err := x509.ParseCertificateRequest(csr)
	if err != nil {
		c.t.Fatal(err)
	}
	cert := c.issue("holdfast-client://"+testUUID+"/alice", 7, until, x509.ExtKeyUsageClientAuth, r.PublicKey)
	text, err := k.Access(&api.ClientAccess{Name: "alice", Role: api.RoleView, Expires: until, Cluster: "demo", UUID: testUUID, Nodes: nodes,
		CA: toPEM("CERTIFICATE", c.cert.Raw), Certificate: toPEM("CERTIFICATE", cert)})
	if err != nil {
		c.t.Fatal(err)
	}
	return text
}

func open(t *testing.T, text []byte, connect string) *Client {
	t.Helper()
	path := filepath.Join(t.TempDir(), "access.json")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	c := Open(Where{Access: path, Connect: connect, Getenv: func(string) string { return "" }})
	t.Cleanup(c.Close)
	return c
}

// The server must be a node listed in the file, with a certificate from the cluster's CA that is not outdated. At a
// node's address it must be that node.
func TestServerIdentityIsVerified(t *testing.T) {
	good, later := newCA(t), time.Now().Add(time.Hour)
	node := func(n string) string { return "holdfast://" + testUUID + "/" + n }
	server := x509.ExtKeyUsageServerAuth
	n1 := good.serve(node("n1"), 5, server, tls.RequestClientCert)
	for name, tc := range map[string]struct{ addr, connect, want string }{
		"the node":               {n1, "", ""},
		"a host":                 {"127.0.0.1:1", n1, ""},
		"the node's name":        {n1, "n1", ""},
		"a second host":          {"127.0.0.1:1", "127.0.0.1:1," + n1, ""},
		"nobody":                 {"127.0.0.1:1", "", "no node can be reached"},
		"another node":           {good.serve(node("n2"), 5, server, tls.RequestClientCert), "", "node n2 answers at the address of node n1"},
		"no member":              {"127.0.0.1:1", good.serve(node("n3"), 5, server, tls.RequestClientCert), "does not list node n3"},
		"an older certificate":   {good.serve(node("n1"), 4, server, tls.RequestClientCert), "", "no longer valid"},
		"another cluster's":      {good.serve("holdfast://x/n1", 5, server, tls.RequestClientCert), "", "belongs to cluster"},
		"another CA's":           {newCA(t).serve(node("n1"), 5, server, tls.RequestClientCert), "", "does not belong to cluster demo"},
		"a client as a node":     {good.serve("holdfast-client://"+testUUID+"/n1", 5, server, tls.RequestClientCert), "", "does not belong to a node"},
		"no server":              {good.serve(node("n1"), 5, x509.ExtKeyUsageClientAuth, tls.RequestClientCert), "", "does not belong to cluster demo"},
		"our certificate is bad": {good.serve(node("n1"), 5, server, tls.RequireAndVerifyClientCert), "", "refuses this certificate"},
	} {
		c := open(t, good.access(later, api.ClientNode{Name: "n1", Addresses: []string{tc.addr}, Certificate: 5}, api.ClientNode{Name: "n2"}), tc.connect)
		st, err := c.Status(t.Context())
		switch u, _ := errors.AsType[*UnreachableError](err); {
		case tc.want == "" && (err != nil || st.Version != 5):
			t.Errorf("%s: %v", name, err)
		case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)):
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		case tc.want != "" && (u == nil || !u.NeverSent()):
			t.Errorf("%s: it is not known that nothing was sent: %v", name, err)
		}
		if !c.OverNetwork() {
			t.Errorf("%s: it is a local client", name)
		}
	}
}

// A first address that accepts connections but stays silent does not hold up the next.
func TestSilentNodeIsSkipped(t *testing.T) {
	good := newCA(t)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	n2 := good.serve("holdfast://"+testUUID+"/n2", 5, x509.ExtKeyUsageServerAuth, tls.RequestClientCert)
	c := open(t, good.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1", Addresses: []string{silent.Addr().String()}},
		api.ClientNode{Name: "n2", Addresses: []string{n2}}), "")
	if _, err := c.Status(t.Context()); err != nil {
		t.Error(err)
	}
}

// Waiting fails at once if the access is permanently unusable.
func TestWaitFailsFastOnInvalidAccess(t *testing.T) {
	good := newCA(t)
	n1 := good.serve("holdfast://"+testUUID+"/n1", 5, x509.ExtKeyUsageServerAuth, tls.RequireAndVerifyClientCert)
	for name, c := range map[string]*Client{
		"refused":  open(t, good.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1", Addresses: []string{n1}}), ""),
		"expired":  open(t, good.access(time.Now().Add(-time.Hour), api.ClientNode{Name: "n1", Addresses: []string{n1}}), ""),
		"damaged":  open(t, []byte("{"), ""),
		"no hosts": open(t, good.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1"}), ""),
	} {
		var retries atomic.Int32
		_, err := c.WaitFor(t.Context(), func(*api.Status) (bool, error) { return false, nil }, func(error) { retries.Add(1) })
		if err == nil || retries.Load() > 0 {
			t.Errorf("%s: %v after %d retries", name, err, retries.Load())
		}
		if err := c.Follow(t.Context(), 0, 1, func(api.Event) error { return nil }, nil); err == nil {
			t.Errorf("%s: the stream is followed", name)
		}
	}
}

func TestAccessFiles(t *testing.T) {
	good := newCA(t)
	text := good.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1", Addresses: []string{"127.0.0.1:1"}})
	change := func(edit func(map[string]any)) []byte {
		m := map[string]any{}
		if err := json.Unmarshal(text, &m); err != nil {
			t.Fatal(err)
		}
		edit(m)
		b, _ := json.Marshal(m)
		return b
	}
	var a Access
	if err := json.Unmarshal(text, &a); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		text []byte
		want string
	}{
		"empty":         {nil, "damaged"},
		"another":       {[]byte(`{"format":2}`), "format is 2"},
		"no CA":         {change(func(m map[string]any) { m["ca"] = "x" }), "ca:"},
		"another's key": {change(func(m map[string]any) { m["key"] = keyOf(t, good) }), "do not match"},
		"no nodes":      {change(func(m map[string]any) { delete(m, "nodes") }), "nodes"},
		"long":          {[]byte(strings.Repeat(" ", maxAccessFile+1)), "longer than"},
	} {
		path := filepath.Join(t.TempDir(), "a")
		if err := os.WriteFile(path, tc.text, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := ReadAccess(path); err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "PRIVATE") {
			t.Errorf("%s: %v, want %q", name, err, tc.want)
		}
	}
	if _, err := ReadAccess(t.TempDir()); err == nil {
		t.Error("a directory is read")
	}
	path := filepath.Join(t.TempDir(), "a")
	if err := os.WriteFile(path, text, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadAccess(path); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("a file that others may read: %v", err)
	}
}

func keyOf(t *testing.T, c *ca) string {
	t.Helper()
	var a Access
	if err := json.Unmarshal(c.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1"}), &a); err != nil {
		t.Fatal(err)
	}
	return a.Key
}

// Options override the environment, a socket and the network exclude each other, and a node's own daemon takes
// precedence over a file in the home directory.
func TestConnectionSettingsPrecedence(t *testing.T) {
	good := newCA(t)
	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".holdfast"), 0o700); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(home, ".holdfast", "access.json")
	if err := os.WriteFile(file, good.access(time.Now().Add(time.Hour), api.ClientNode{Name: "n1", Addresses: []string{"127.0.0.1:1"}}), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		where   Where
		env     map[string]string
		network bool
		err     string
	}{
		"a socket":             {Where{Socket: "/s"}, nil, false, ""},
		"a socket by the env":  {Where{}, map[string]string{api.SocketEnv: "/s", "HOME": home}, false, ""},
		"a file":               {Where{Access: file}, nil, true, ""},
		"a file by the env":    {Where{}, map[string]string{AccessEnv: file}, true, ""},
		"hosts":                {Where{Connect: "h"}, map[string]string{"HOME": home}, true, ""},
		"hosts by the env":     {Where{}, map[string]string{ConnectEnv: "h", AccessEnv: file}, true, ""},
		"a socket after all":   {Where{Socket: "/s"}, map[string]string{ConnectEnv: "h", AccessEnv: file}, false, ""},
		"a file after all":     {Where{Access: file}, map[string]string{api.SocketEnv: "/s"}, true, ""},
		"both":                 {Where{Socket: "/s", Connect: "h"}, nil, true, "cannot be used together"},
		"both by the env":      {Where{}, map[string]string{api.SocketEnv: "/s", ConnectEnv: "h"}, true, "cannot be used together"},
		"hosts without a file": {Where{Connect: "h"}, nil, true, "no access file was found"},
		"nothing":              {Where{}, map[string]string{"HOME": "/nonexistent"}, false, ""},
	} {
		tc.where.Getenv = func(k string) string { return tc.env[k] }
		c := Open(tc.where)
		if c.OverNetwork() != tc.network {
			t.Errorf("%s: over the network: %v", name, c.OverNetwork())
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		if _, err := c.Status(ctx); tc.err != "" && (err == nil || !strings.Contains(err.Error(), tc.err)) {
			t.Errorf("%s: %v", name, err)
		}
		cancel()
		c.Close()
	}
}
