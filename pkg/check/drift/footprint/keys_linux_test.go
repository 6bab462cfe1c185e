package footprint

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"testing"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
)

// issue returns a new key with a certificate for the names, and the certificate of its intermediate authority.
func issue(t *testing.T, names ...string) (own, issuer string) {
	public, key, _ := ed25519.GenerateKey(rand.Reader)
	text := func(kind string, der []byte, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	sign := func(name, by string, names []string) string {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{Subject: pkix.Name{CommonName: name}, DNSNames: names,
			NotAfter: time.Now().Add(time.Hour)}, &x509.Certificate{Subject: pkix.Name{CommonName: by}}, public, key)
		return text("CERTIFICATE", der, err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return text("PRIVATE KEY", der, err) + sign("leaf", "mid", names), sign("mid", "root", nil)
}

// Clients refused the standby's certificate after a failover. And a renewed file was tested against another file's key.
func TestStandbysCertificateMustServeTheSameClients(t *testing.T) {
	const file = "/opt/tls/b.pem"
	for name, c := range map[string]struct {
		names []string
		chain bool
		want  string
	}{
		"renewed":      {[]string{"shop.test", "node2.shop.test", "lb2.test"}, true, ""},
		"a wildcard":   {[]string{"*.test"}, true, ""},
		"another site": {[]string{"blog.test", "lb2.test"}, true, file + " is not valid for shop.test, unlike the one on node1"},
		"no chain":     {[]string{"shop.test", "lb2.test"}, false, file + " lacks the certificate of its issuer, unlike the one on node1"},
	} {
		holder, standby := twoNodes(t)
		own, issuer := issue(t, "shop.test", "node1.shop.test", "lb1.test")
		for _, n := range []*node{holder, standby} {
			n.write("/etc/shop/conf.d/a.conf", "crt /opt/tls/a.pem\ncrt "+file+"\n")
			n.write("/opt/tls/a.pem", own+issuer)
		}
		holder.write(file, own+issuer)
		if own, issuer = issue(t, c.names...); c.chain {
			own += issuer
		}
		standby.write(file, own)
		if got := standby.faults(holder, shop()); got != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// haproxy refused all clients once its crl-file had expired, and all was well.
func TestRevocationListMustBeRenewed(t *testing.T) {
	const file = "/etc/shop/crl.pem"
	_, key, _ := ed25519.GenerateKey(rand.Reader)
	for name, c := range map[string]struct {
		line      string
		age, left time.Duration
		due       bool
	}{
		"expired":       {"crl-file " + file, day, -time.Hour, true},
		"soon":          {"crl-file " + file, 175 * day, 5 * day, true},
		"fetched daily": {"crl-file " + file, day, time.Hour, false},
		"unused":        {"# crl-file " + file, day, -time.Hour, false},
	} {
		der, err := x509.CreateRevocationList(rand.Reader,
			&x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now().Add(-c.age), NextUpdate: time.Now().Add(c.left)},
			&x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}}, key)
		if err != nil {
			t.Fatal(err)
		}
		n, _ := twoNodes(t)
		n.write("/etc/shop/site.conf", c.line)
		n.write(file, string(pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})))
		look := n.Begin(n.site)
		got := look.Expiring(look.Describe(t.Context(), drift.Group{Applications: []drift.Application{{Declared: []string{"/etc/shop"}}}}))
		if c.due != (len(got) == 1) || c.due && !got[0].List {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// Without a crlnumber file, openssl ca writes version 1, as here.
func TestRevocationListOfVersion1(t *testing.T) {
	const list = `-----BEGIN X509 CRL-----
MIGSMDowCgYIKoZIzj0EAwIwDjEMMAoGA1UEAwwDY2ExFw0yNjEyMjkxNzAzMDFa
Fw0yNjEyMjkxNzAzMDZaMAoGCCqGSM49BAMCA0gAMEUCIQDXBWAjAbm7N0OiWr+T
WysnXPTrSJmagbFw5SHSJ6J/WAIgB5lq3UVFO2t3lODpcBY0vKcvR17ES6KN4vWV
SDUYc/E=
-----END X509 CRL-----
`
	if k, _ := parsePEM([]byte(list)); !k.isCRL || k.expires.Sub(k.begins) != 5*time.Second {
		t.Errorf("%+v", k)
	}
}
