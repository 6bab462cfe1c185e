package footprint

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

const day = 24 * time.Hour

// bundle writes a certificate of that age, with its key if it is the node's own.
func (n *node) bundle(path string, age, left time.Duration, own bool) {
	public, private, err := ed25519.GenerateKey(nil)
	c := &x509.Certificate{NotBefore: time.Now().Add(-age), NotAfter: time.Now().Add(left)}
	signed, second := x509.CreateCertificate(rand.Reader, c, c, public, private)
	der, third := x509.MarshalPKCS8PrivateKey(private)
	if err = errors.Join(err, second, third); err != nil {
		n.t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed})
	if own {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})...)
	}
	n.write(path, string(text))
}

// A new site's certificate was put into the directory of haproxy's crt on the holder only.
func TestFilesOfANamedDirectoryAreCompared(t *testing.T) {
	for _, c := range []struct {
		line, path string
		counts     bool
	}{
		{"bind :443 ssl crt /etc/ssl/shop/", "/etc/ssl/shop/blog.pem", true},
		{"bind :443 ssl crt /etc/ssl/private alpn h2", "/etc/ssl/private/blog.pem", true},
		{"include /opt/sites/*.conf;", "/opt/sites/blog.conf", true},
		{"include /opt/sites/*.conf;", "/opt/sites/blog.pem", false},
		{"crt /etc/ssl/shop/", "/etc/ssl/shop/blog.pem.bak", false},
		{"crt /etc/ssl/shop/", "/etc/ssl/shop/node1.pem", false},
		{"crt-base /etc/ssl/private", "/etc/ssl/private/other.pem", false},
		{"trust /etc/ssl/certs", "/etc/ssl/certs/other.pem", false},
		{"datadir = /srv/tables", "/srv/tables/auto.cnf", false},
		{"root /srv/www;", "/srv/www/app.js.map", false},
		{"mail /var/spool/shop", "/var/spool/shop/a.lst", false},
		{"pictures /srv/pictures", "/srv/pictures/a.png", false},
	} {
		holder, standby := twoNodes(t)
		holder.write("/etc/shop/conf.d/a.conf", c.line)
		standby.write("/etc/shop/conf.d/a.conf", c.line)
		if holder.write(c.path, "a 1"); keyName.MatchString(c.path) {
			holder.bundle(c.path, day, 90*day, true)
		}
		if got := standby.faults(holder, shop()); c.counts && got != c.path+" is missing" || !c.counts && got != "" {
			t.Errorf("%s, %s: %q", c.line, c.path, got)
		}
	}
}

// The certificate had expired on both nodes, and all was well.
func TestCertificateInUseMustBeRenewed(t *testing.T) {
	const site, file = "/etc/shop/site.conf", "/etc/shop/tls/a.pem"
	for name, c := range map[string]struct {
		in, line  string
		age, left time.Duration
		own, due  bool
	}{
		"expired":                {site, "crt " + file, 90 * day, -day, true, true},
		"soon":                   {site, "crt " + file, 85 * day, 5 * day, true, true},
		"in a directory":         {site, "crt /etc/shop/tls/", 90 * day, -day, true, true},
		"by its name alone":      {site, "crt a.pem", 90 * day, -day, true, true},
		"before a usual renewal": {site, "crt " + file, 61 * day, 29 * day, true, false},
		"short-lived":            {site, "crt " + file, 16 * time.Hour, 8 * time.Hour, true, false},
		"an old root":            {site, "ca-file " + file, 9000 * day, -day, false, false},
		"an unused file":         {site, "crt /etc/shop/tls/b.pem", 90 * day, -day, true, false},
		"a disabled site":        {"/etc/shop/sites-available/old", "crt " + file, 90 * day, -day, true, false},
	} {
		n, _ := twoNodes(t)
		n.write(c.in, c.line)
		n.bundle(file, c.age, c.left, c.own)
		l := n.Begin(n.site)
		got := l.Expiring(l.Describe(t.Context(), drift.Group{Applications: []drift.Application{{Declared: []string{"/etc/shop"}}}}))
		if c.due != (len(got) == 1) || c.due && got[0].Past != (c.left < 0) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// Files that differed in the node's own name raised an alarm once both got the same list of peers.
func TestEqualLinesThatNameMembersAreNoDifference(t *testing.T) {
	holder, standby := twoNodes(t)
	for _, n := range []*node{holder, standby} {
		n.sh(`printf 'peer node1 192.0.2.1:1\npeer node2 192.0.2.2:1\n' >>etc/shop/shop.conf`)
	}
	standby.expect(holder, shop(), "")
	holder.sh("echo allow node1 >>etc/shop/shop.conf")
	standby.sh("echo allow 192.0.2.1 >>etc/shop/shop.conf")
	standby.expect(holder, shop(), "/etc/shop/shop.conf differs from the one on node1")
}

// A haproxy that was started by hand shared the port, and kept the old configuration.
func TestStrayServer(t *testing.T) {
	const master, stray, worker, late = 1, 2, 3, 4
	n, _ := twoNodes(t)
	at := map[int]time.Duration{master: -2 * time.Hour, stray: -time.Hour, worker: time.Minute, late: time.Hour}
	n.Began = func(pids []int) (_, newest time.Time) {
		return newest, time.Unix(time.Now().Unix(), 0).Add(at[pids[len(pids)-1]])
	}
	for name, c := range map[string]struct {
		sockets [][]int
		want    int
	}{
		"started by hand":          {[][]int{{master, worker}, {stray}}, stray},
		"started after the change": {[][]int{{worker}, {late}}, 0},
		"one server's sockets":     {[][]int{{master}, {master, worker}}, 0},
	} {
		if got, _ := n.Begin(n.site).Stray([]drift.Load{{Subject: "/etc/shop/shop.conf"}}, c.sockets); got != c.want {
			t.Errorf("%s: process %d", name, got)
		}
	}
}
