package client

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/api"
)

// heir returns another CA's certificate, cross-signed by this one.
func (c *ca) heir(of *ca) *x509.Certificate {
	c.t.Helper()
	tmpl := *of.cert
	der, err := x509.CreateCertificate(rand.Reader, &tmpl, c.cert, of.key.Public(), c.key)
	if err != nil {
		c.t.Fatal(err)
	}
	out, _ := x509.ParseCertificate(der)
	return out
}

// newsNode starts a node that serves updates for access files, and presents extra certificates with its own.
func (c *ca) newsNode(name string, shown []*x509.Certificate, news func() *api.AccessNews) string {
	c.t.Helper()
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	chain := [][]byte{c.issue("holdfast://"+testUUID+"/"+name, 5, time.Now().Add(time.Hour), x509.ExtKeyUsageServerAuth, key.Public()), c.cert.Raw}
	for _, s := range shown {
		chain = append(chain, s.Raw)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert,
		Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: key}}})
	if err != nil {
		c.t.Fatal(err)
	}
	srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := news()
		w.Header().Set(api.AccessHeader, n.Version())
		if r.URL.Path == api.PathAccess {
			_ = json.NewEncoder(w).Encode(n)
			return
		}
		_ = json.NewEncoder(w).Encode(api.Status{})
	})}
	done := make(chan struct{})
	go func() { _ = srv.Serve(l); close(done) }()
	c.t.Cleanup(func() { _ = srv.Close(); <-done })
	return l.Addr().String()
}

// An access file learns of nodes and of the CA's successor from any authenticated node, but accepts no CA that the
// previous one has not signed. A read-only file is left unchanged, and the user is notified.
func TestAccessFileFollowsNodesAndCA(t *testing.T) {
	old, next, evil := newCA(t), newCA(t), newCA(t)
	news := &api.AccessNews{}
	addr := next.newsNode("n1", []*x509.Certificate{old.heir(next)}, func() *api.AccessNews { return news })
	lost := next.newsNode("n1", []*x509.Certificate{evil.heir(next)}, func() *api.AccessNews { return news })
	n1 := api.ClientNode{Name: "n1", Addresses: []string{addr}, Certificate: 3}
	*news = api.AccessNews{CA: toPEM("CERTIFICATE", next.cert.Raw) + toPEM("CERTIFICATE", evil.cert.Raw),
		Nodes: []api.ClientNode{{Name: "n1", Addresses: []string{addr}, Certificate: 2}, {Name: "n2", Addresses: []string{"127.0.0.1:1"}}}}
	path := filepath.Join(t.TempDir(), "access.json")
	text := old.access(time.Now().Add(time.Hour), n1)
	if err := os.WriteFile(path, text, 0o400); err != nil {
		t.Fatal(err)
	}
	link := path + ".link"
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	var told []string
	call := func(connect string) error {
		t.Helper()
		c := Open(Where{Access: link, Connect: connect, Getenv: func(string) string { return "" }, Tell: func(s string) { told = append(told, s) }})
		defer c.Close()
		for range 2 {
			if _, err := c.Status(t.Context()); err != nil {
				return err
			}
		}
		return nil
	}
	if err := call(""); err != nil || len(told) != 1 || !strings.Contains(told[0], "cannot write to it") {
		t.Fatalf("read-only: %v, told %q", err, told)
	}
	if now, _ := os.ReadFile(path); string(now) != string(text) {
		t.Error("a file that is read-only was changed")
	}
	if err := os.Chmod(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := call(lost); err == nil || !strings.Contains(err.Error(), "does not belong to cluster") {
		t.Errorf("a CA that another one than ours has signed: %v", err)
	}
	if err := call(""); err != nil || len(told) != 1 {
		t.Fatalf("%v, told %q", err, told)
	}
	a, err := ReadAccess(path) // which refuses any mode but 600
	if err != nil {
		t.Fatal(err)
	}
	if a.CA != toPEM("CERTIFICATE", next.cert.Raw) || len(a.Nodes) != 2 || a.Nodes[0].Certificate != 3 {
		t.Errorf("the file has %+v and the CA\n%s", a.Nodes, a.CA)
	}
	if fi, err := os.Lstat(link); err != nil || fi.Mode()&os.ModeSymlink == 0 {
		t.Errorf("the link was replaced: %v", err)
	}
	if files, _ := os.ReadDir(filepath.Dir(path)); len(files) != 2 {
		t.Errorf("something is left: %v", files)
	}
	if err := call(""); err != nil { // by the new CA alone
		t.Error(err)
	}
	if got := successors([]*x509.Certificate{old.cert}, []*x509.Certificate{next.heir(evil), old.heir(next)}); len(got) != 3 {
		t.Errorf("%d of a line of three, shown in any order", len(got))
	}
}
