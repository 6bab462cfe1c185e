// Package certs says for which names and how long clients accept a server's certificate, and when its renewal is overdue.
package certs

import (
	"bytes"
	"crypto/x509"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// Until returns the end of a chain that begins with the server's own certificate. Clients may know other ways to a root
// than the part behind its issuer.
func Until(chain []*x509.Certificate) time.Time {
	leaf := chain[0]
	if len(chain) > 1 && bytes.Equal(chain[1].RawSubject, leaf.RawIssuer) && chain[1].NotAfter.Before(leaf.NotAfter) {
		return chain[1].NotAfter
	}
	return leaf.NotAfter
}

// Due reports whether a renewal is overdue. Tools renew with a third of the lifetime left, however short that is.
func Due(from, until, now time.Time) bool {
	const most = 14 * 24 * time.Hour
	return now.After(until) || until.Sub(now) < min(most, until.Sub(from)/10)
}

// Names follows libpq, which looks at the common name unless an alternative name has its type.
func Names(c *x509.Certificate) (names []string) {
	for _, name := range c.DNSNames {
		names = append(names, strings.ToLower(name))
	}
	for _, address := range c.IPAddresses {
		names = append(names, address.String())
	}
	common := strings.ToLower(c.Subject.CommonName)
	if _, err := netip.ParseAddr(common); err == nil && len(c.IPAddresses) == 0 ||
		err != nil && len(c.DNSNames) == 0 && common != "" && !strings.Contains(common, " ") {
		names = append(names, common)
	}
	return names
}

// Covers reports whether a certificate with these names is valid for one.
func Covers(names []string, name string) bool {
	_, domain, _ := strings.Cut(name, ".")
	return slices.Contains(names, name) || slices.Contains(names, "*."+domain)
}
