package outpost

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// A key is the seed of an Ed25519 key.
type key []byte

func newKey() key {
	k := make(key, ed25519.SeedSize)
	_, _ = rand.Read(k) // it never fails
	return k
}

func digest(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

// config returns the TLS configuration that presents the key, and the pin by which the other side recognises it. The
// certificate only carries the key. Names and dates are ignored, so a wrong clock locks nobody out.
func (k key) config() (c *tls.Config, pin string, err error) {
	if len(k) != ed25519.SeedSize {
		return nil, "", errors.New("the key is damaged")
	}
	private := ed25519.NewKeyFromSeed(k)
	template := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		return nil, "", err
	}
	public, err := x509.MarshalPKIXPublicKey(private.Public())
	return &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{"holdfast-outpost/1"},
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		ClientAuth:   tls.RequireAnyClientCert, SessionTicketsDisabled: true}, digest(public), err
}

// pinOf returns the pin of the other side. A handshake without a certificate fails before this is called.
func pinOf(s tls.ConnectionState) string {
	return digest(s.PeerCertificates[0].RawSubjectPublicKeyInfo)
}
