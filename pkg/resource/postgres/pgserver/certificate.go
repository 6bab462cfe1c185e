package pgserver

import (
	"bytes"
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ha/holdfast/pkg/util/certs"
)

// A Certificate is what clients verify of a server's chain.
type Certificate struct {
	File  string    `json:"file"`
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// Names are all that it is valid for. Shared are those by which clients may reach the service, rather than the node.
	Names  []string `json:"names"`
	Shared []string `json:"shared"`
	// Issuer is the authority's organization, which stays when that changes its intermediate certificates. It is "" for
	// a certificate that signs itself.
	Issuer string `json:"issuer"`
}

// Due reports whether a renewal is overdue.
func (c Certificate) Due(now time.Time) bool { return certs.Due(c.From, c.Until, now) }

// Unlike says why clients that accept this certificate may refuse the other, or returns "".
func (c Certificate) Unlike(other Certificate) string {
	for _, name := range c.Shared {
		if !certs.Covers(other.Names, name) {
			return "is not valid for " + name
		}
	}
	if c.Issuer != "" && other.Issuer != c.Issuer {
		return "is not issued by " + c.Issuer
	}
	return ""
}

// readCertificate returns nil for a file that it cannot read, and judges only a key that it can.
func (l Layout) readCertificate(ctx context.Context, file, keyFile string, nodes []string) (_ *Certificate, wrongKey bool) {
	var chain []*x509.Certificate
	for _, block := range l.readBlocks(file) {
		if c, err := x509.ParseCertificate(block); err == nil {
			chain = append(chain, c)
		}
	}
	if len(chain) == 0 {
		return nil, false
	}
	leaf := chain[0]
	c := &Certificate{File: file, From: leaf.NotBefore, Until: certs.Until(chain), Names: certs.Names(leaf)}
	if !bytes.Equal(leaf.RawIssuer, leaf.RawSubject) {
		c.Issuer = cmp.Or(strings.Join(leaf.Issuer.Organization, ", "), chain[len(chain)-1].Issuer.String())
	}
	service := l.service()
	for _, name := range c.Names {
		if strings.HasPrefix(name, "*") || namesNode(name, nodes) {
			continue
		}
		found, err := resolve(ctx, name)
		// Clients may know a name that this node does not. But one that a package has signed itself is an old host name.
		if name == service || err == nil && len(found) == 0 && c.Issuer != "" ||
			slices.ContainsFunc(found, func(a netip.Addr) bool { return a.String() == service }) {
			c.Shared = append(c.Shared, name)
		}
	}
	for _, block := range l.readBlocks(keyFile) {
		if public := publicOf(block); public != nil {
			return c, !public.Equal(leaf.PublicKey)
		}
	}
	return c, false
}

func (l Layout) readBlocks(path string) (blocks [][]byte) {
	text, _ := newReader(l.rights).read(path)
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block.Bytes)
	}
	return blocks
}

type publicKey interface{ Equal(crypto.PublicKey) bool }

// publicOf returns nil for what is no private key, or an encrypted one.
func publicOf(der []byte) publicKey {
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return &key.PublicKey
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return &key.PublicKey
	}
	key, _ := x509.ParsePKCS8PrivateKey(der)
	if signer, ok := key.(crypto.Signer); ok {
		public, _ := signer.Public().(publicKey)
		return public
	}
	return nil
}
