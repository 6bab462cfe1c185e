package pgserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// certify gives the server a new key and certificate. Without an issuer it signs itself.
func (s Server) certify(t *testing.T, issuer string, left time.Duration, names ...string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	leaf := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: names[0]}, DNSNames: names[1:],
		NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(left)}
	parent := leaf
	if issuer != "" {
		parent = &x509.Certificate{Subject: pkix.Name{Organization: []string{issuer}, CommonName: rand.Text()}}
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, parent, key.Public(), key)
	must(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	for name, block := range map[string]*pem.Block{"server.crt": {Type: "CERTIFICATE", Bytes: der}, "server.key": {Type: "PRIVATE KEY", Bytes: secret}} {
		must(t, s.edit(t.Context(), "store", s.Dir().file(name), string(pem.EncodeToMemory(block))))
	}
}

// A certificate is about to expire, is renewed without a reload, and loses its key.
func TestCertificateThatTheServerShowsIsJudged(t *testing.T) {
	const day = 24 * time.Hour
	s, ctx := realServer(t), t.Context()
	write(t, s.Dir().file(AlteredFile), "ssl = on\n")
	s.certify(t, "shop", 3*day, "node2")
	must(t, s.Start(ctx, time.Minute))
	var w ClientSetup
	look := func() ClientSetup {
		var err error
		w, err = s.ClientSetup(ctx, here.Nodes, w)
		must(t, err)
		return w
	}
	if look(); w.Certificate == nil || !w.Certificate.Due(time.Now()) || w.Unreloaded || w.WrongKey {
		t.Fatalf("three days before its end: %+v", w)
	}
	oldKey, _ := readFile(s.Dir().file("server.key"))
	s.certify(t, "shop", 30*day, "node2")
	if look(); !w.Certificate.Due(time.Now()) || !w.Unreloaded {
		t.Errorf("before the reload: %+v", w)
	}
	s.Dir().Reload()
	eventually(t, "the new certificate counts", func() bool { return !look().Certificate.Due(time.Now()) && !w.Unreloaded })
	if must(t, s.edit(ctx, "store", s.Dir().file("server.key"), oldKey)); !look().WrongKey {
		t.Error("the old key passes")
	}
}

// The standby's certificate lacks the service's name or has another issuer. Nodes' own names may differ.
func TestCertificatesDifferOnlyInWhatClientsVerify(t *testing.T) {
	s := realServer(t)
	s.Primary = "host=10.0.0.9"
	read := func(issuer string, names ...string) Certificate {
		s.certify(t, issuer, time.Hour, names...)
		c, _ := s.readCertificate(t.Context(), s.Dir().file("server.crt"), "", here.Nodes)
		return *c
	}
	primary := read("shop", "10.0.0.9", "node1.example.com", "10.0.0.1")
	for _, c := range []struct {
		primary, standby Certificate
		want             string
	}{
		{primary, read("shop", "10.0.0.9", "node2.example.com", "10.0.0.2"), ""},
		{primary, read("shop", "10.0.0.2"), "is not valid for 10.0.0.9"},
		{primary, read("other", "10.0.0.9"), "is not issued by shop"},
		{primary, read("", "10.0.0.9"), "is not issued by shop"},
		{read("", "node1"), read("", "node2"), ""},
	} {
		if got := c.primary.Unlike(c.standby); got != c.want {
			t.Errorf("%+v: %q, want %q", c.standby, got, c.want)
		}
	}
}

// pg_hba.conf admits a client by a name, which the nodes resolve differently.
func TestOnlyTheEndsOfTheClustersRolesCount(t *testing.T) {
	s := realPrimary(t)
	s.sql(t, `create role copier password 'x' valid until '2020-01-02 00:00 UTC'; create role watcher password 'x' valid until 'infinity';
		create role guest password 'x' valid until '-infinity'`)
	s.Params = map[string]string{"repuser": "copier", "monitor_user": "watcher"}
	w, err := s.ClientSetup(t.Context(), here.Nodes, ClientSetup{})
	if err != nil || len(w.RoleEnds) != 2 || w.RoleEnds["copier"].Unix() != 1577923200 || time.Until(w.RoleEnds["watcher"]) < 300*24*time.Hour {
		t.Errorf("the ends are %v (%v)", w.RoleEnds, err)
	}
}

func TestHostNamesOfTheRulesAreCompared(t *testing.T) {
	s := realPrimary(t)
	write(t, s.Dir().file("pg_hba.conf"), "local all all peer\nhost all all all reject\nhost all all 10.0.0.0/8 md5\nhost all all .example.com md5\n"+
		"host all all App.invalid md5\nhost replication all backup.invalid md5\nhost all all node1 md5\nhost all all localhost md5\n")
	d, err := queryObject[door](t.Context(), s, doorQuery)
	if err != nil || !slices.Equal(d.Hosts, []string{"app.invalid", "node1"}) || !namesNode("node1", here.Nodes) {
		t.Errorf("the names are %v (%v)", d.Hosts, err)
	}
	own := ClientSetup{Hosts: map[string]string{"same": "10.0.0.1", "moved": "10.0.0.2", "lost": "10.0.0.3", "unknown": "10.0.0.4"}}
	if got := own.OtherHosts(ClientSetup{Hosts: map[string]string{"same": "10.0.0.1", "moved": "10.0.0.5", "lost": ""}}); fmt.Sprint(got) != "[lost moved]" {
		t.Errorf("the differences are %v", got)
	}
}

// An extension's library is there, but one that it needs is not. Then the library itself is cut short.
func TestDependencyOfALibraryIsMissed(t *testing.T) {
	if _, err := exec.LookPath("cc"); err != nil {
		t.Skip("needs a C compiler")
	}
	s, ctx := realPrimary(t), t.Context()
	dir := filepath.Dir(s.Data)
	write(t, dir+"/a.c", "#include <stdio.h>\n__attribute__((constructor)) void mark(void) { fopen(\""+dir+"/ran\", \"w\"); }\n")
	must(t, exec.Command("cc", "-shared", "-fPIC", "-o", dir+"/libgeo.so", dir+"/a.c").Run())
	must(t, exec.Command("cc", "-shared", "-fPIC", "-o", dir+"/gis.so", dir+"/a.c", "-Wl,--no-as-needed,-rpath,"+dir, "-L"+dir, "-lgeo").Run())
	s.sql(t, `create function public.f() returns int language sql as 'select 1';
		update pg_proc set prolang = 13, probin = `+literal(dir+"/gis")+` where proname = 'f';
		alter system set shared_preload_libraries = `+literal(dir+"/gis"))
	expect := func(want string) {
		t.Helper()
		_, ofServer, err1 := s.ServerLacks(ctx)
		ofDatabase, err2 := s.LacksIn(ctx, Database{Name: maintenance})
		if fmt.Sprint(ofServer) != want || fmt.Sprint(ofDatabase) != want || err1 != nil || err2 != nil {
			t.Errorf("want %s, got %v (%v) and %v (%v)", want, ofServer, err1, ofDatabase, err2)
		}
	}
	expect("[]")
	must(t, os.Remove(dir+"/libgeo.so"))
	expect("[library libgeo.so]")
	must(t, os.Truncate(dir+"/gis.so", 10))
	expect("[intact library " + dir + "/gis.so]")
	if exists(dir + "/ran") {
		t.Error("the library's code has run")
	}
}
