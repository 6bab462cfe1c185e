package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A client certificate names its holder and ignores anything else in the request. Client and node certificates are not
// interchangeable.
func TestClientCertificates(t *testing.T) {
	id, err := NewCluster(filepath.Join(t.TempDir(), "id"), "demo", "node1")
	if err != nil {
		t.Fatal(err)
	}
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	csr, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{"node1"}}, key)
	if err != nil {
		t.Fatal(err)
	}
	expires := time.Now().Add(time.Hour)
	cert, err := id.SignClient(csr, "alice", "operate", 42, expires)
	if err != nil {
		t.Fatal(err)
	}
	digest, err := ReadClientRequest(csr)
	if err != nil || len(digest) != 64 {
		t.Fatalf("%q %v", digest, err)
	}
	shown := func(c *x509.Certificate) tls.ConnectionState {
		return tls.ConnectionState{HandshakeComplete: true, PeerCertificates: []*x509.Certificate{c}}
	}
	got, err := id.verifyClient(shown(cert))
	if err != nil || got.Name != "alice" || got.Number != 42 || got.Key != digest || len(cert.DNSNames) != 0 ||
		!strings.Contains(got.Subject, "CN=alice") || !strings.Contains(got.Subject, "OU=operate") {
		t.Errorf("%+v, %v", got, err)
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		if node, err := id.verify(cert, use); err == nil {
			t.Errorf("it is node %q", node)
		}
	}
	if _, err := PeerNode(shown(cert)); !errors.Is(err, ErrOtherKind) {
		t.Errorf("as a node: %v", err)
	}
	if _, _, err := id.readMemberCert(cert.Raw); err == nil {
		t.Error("it is a member's card")
	}
	node, _ := id.Certificates()
	if _, err := id.verifyClient(shown(node)); !errors.Is(err, ErrOtherKind) {
		t.Errorf("a node as a client: %v", err)
	}
	if _, err := ClientOf(shown(node)); err == nil {
		t.Error("a node as a client")
	}

	past, err := id.SignClient(csr, "alice", "operate", 43, time.Now().Add(-time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := id.verifyClient(shown(past)); !errors.Is(err, ErrClientVoid) {
		t.Errorf("expired: %v", err)
	}
	other, err := NewCluster(filepath.Join(t.TempDir(), "id"), "demo", "node1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := other.verifyClient(shown(cert)); err == nil || errors.Is(err, ErrClientVoid) || !strings.Contains(err.Error(), "another CA") {
		t.Errorf("another cluster's: %v", err)
	}
	for _, bad := range []string{"", "a/b", "../x", "a b", strings.Repeat("x", 65)} {
		if _, err := id.SignClient(csr, bad, "view", 1, expires); err == nil {
			t.Errorf("the name %q is taken", bad)
		}
	}
	rsaLike := append([]byte{}, csr...)
	rsaLike[len(rsaLike)-1] ^= 1
	for name, b := range map[string][]byte{"nothing": nil, "garbage": []byte("x"), "another signature": rsaLike} {
		if _, err := ReadClientRequest(b); err == nil {
			t.Errorf("a request of %s is taken", name)
		}
	}
}
