package footprint

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ha/holdfast/pkg/check/drift"
	"github.com/holdfast-ha/holdfast/pkg/platform/fileattr"
	"github.com/holdfast-ha/holdfast/pkg/util/certs"
)

// Each node may have a key and a certificate of its own. But they must fit each other and be valid, as on the holder.

// pemFile describes a file in PEM form. Only its names leave the node.
type pemFile struct {
	certKey    string // the public key of its first certificate
	privateKey string // the public key that belongs to its first private key
	// begins and expires are the dates of the certificate, or of the revocation list.
	begins, expires time.Time
	names           []string // the hosts for which the certificate is valid

	signedByCA      bool // the certificate is not self-signed
	hasIntermediate bool // the certificate of its issuer follows
	singleCert      bool // no certificate follows
	isCRL           bool // it is a revocation list
}

func selfSigned(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }

// parsePEM ignores what it cannot parse, such as an encrypted key.
func parsePEM(text []byte) (k pemFile, isPEM bool) {
	public := func(key crypto.PublicKey) string {
		der, _ := x509.MarshalPKIXPublicKey(key) // a key of an unknown kind is not compared
		return string(der)
	}
	var chain []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if isPEM = true; block.Type == "CERTIFICATE" && len(chain) < 2 {
			if c, err := x509.ParseCertificate(block.Bytes); err == nil {
				chain = append(chain, c)
				k.certKey, k.begins, k.expires = public(chain[0].PublicKey), chain[0].NotBefore, certs.Until(chain)
			}
		} else if block.Type == "X509 CRL" && k.expires.IsZero() {
			var list pkix.CertificateList //nolint:staticcheck // its successor refuses version 1, which openssl ca writes by default
			if _, err := asn1.Unmarshal(block.Bytes, &list); err == nil && !list.TBSCertList.NextUpdate.IsZero() {
				k.isCRL, k.begins, k.expires = true, list.TBSCertList.ThisUpdate, list.TBSCertList.NextUpdate
			}
		} else if signer := parsePrivateKey(block); signer != nil && k.privateKey == "" {
			k.privateKey = public(signer.Public())
		}
	}
	if len(chain) > 0 {
		k.isCRL = false
		k.names, k.signedByCA, k.singleCert = certs.Names(chain[0]), !selfSigned(chain[0]), len(chain) == 1
		k.hasIntermediate = !k.singleCert && bytes.Equal(chain[1].RawSubject, chain[0].RawIssuer) && !selfSigned(chain[1])
	}
	return k, isPEM
}

func parsePrivateKey(block *pem.Block) crypto.Signer {
	switch block.Type {
	case "RSA PRIVATE KEY":
		if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
			return key
		}
	case "EC PRIVATE KEY":
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key
		}
	case "PRIVATE KEY":
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		signer, _ := key.(crypto.Signer)
		return signer
	}
	return nil
}

// pairKeys runs on the holder. For each certificate it notes the file with its private key, and whether clients see it. For
// each private key it notes the permissions that others lack.
func (d *describer) pairKeys(g drift.Group) {
	var paths []string
	for _, path := range slices.Sorted(maps.Keys(d.files)) {
		if d.files[path].Form == formPEM {
			paths = append(paths, path)
		}
	}
	if len(paths) == 0 {
		return
	}
	keyFiles, inUse := map[string]string{}, d.inUse(g)
	for _, path := range slices.Backward(paths) {
		keyFiles[d.content(d.at(path)).privateKey] = path
	}
	for _, path := range paths {
		f, own := d.files[path], d.content(d.at(path)).pemFile
		if own.privateKey != "" {
			f.Hidden = uint8(^d.at(path).mode & 0o066)
		}
		if key := keyFiles[own.certKey]; key != "" && own.certKey != "" {
			f.Key, f.Valid, f.Shown = key, d.now.Before(own.expires), !f.Optional && inUse(path)
			if own.privateKey == own.certKey {
				f.Key = path
			}
		}
		if own.isCRL {
			f.Shown = !f.Optional && inUse(path)
		}
		if f.Shown && own.signedByCA { // a package's self-signed certificate has whatever name the host had at its installation
			f.Names, f.Chained = strings.Join(slices.DeleteFunc(slices.Clone(own.names), d.namesMachine), " "), own.hasIntermediate
		}
		d.files[path] = f
	}
}

// namesMachine reports whether a certificate's name stands for a machine rather than the service.
func (l *Look) namesMachine(name string) bool {
	return !strings.Contains(name, ".") || strings.HasPrefix(name, "localhost.") || name == "127.0.0.1" ||
		slices.ContainsFunc(slices.Concat(l.site.Own, l.site.Others), func(member string) bool {
			short, _, _ := strings.Cut(strings.ToLower(member), ".")
			return name == member || strings.Trim(short, "0123456789") != "" && strings.Contains(name, short)
		})
}

// missingName returns a name of the holder's certificate for which this one is not valid. Names that differ only in their
// numbers, such as lb1 and lb2, are each node's own.
func (k pemFile) missingName(names string) string {
	unnumbered := func(name string) string {
		return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r >= '0' && r <= '9' }), "#")
	}
	wanted := strings.Fields(names)
	for _, name := range wanted {
		renumbered := func(own string) bool { return !slices.Contains(wanted, own) && unnumbered(own) == unnumbered(name) }
		if k.certKey != "" && !certs.Covers(k.names, name) && !slices.ContainsFunc(k.names, renumbered) {
			return name
		}
	}
	return ""
}

// inUse returns a test for whether the configuration in force names a file or its directory, or else a start has read it.
// An old file may lie beside the others, and a site that is not enabled may still name one.
func (d *describer) inUse(g drift.Group) func(path string) bool {
	named, configWords := map[string]bool{}, []words{}
	for path, f := range d.files {
		if f.Role == drift.Config && f.Form == formText && !f.Optional && inForce(path) {
			c := d.content(d.at(path))
			configWords = append(configWords, c.words)
			for _, name := range c.mentions {
				named[name] = true
			}
		}
	}
	for i := range g.Applications {
		for _, path := range slices.Concat(g.Applications[i].Read, g.Applications[i].Running.Arguments, g.Named) {
			named[path] = true
		}
	}
	return func(path string) bool {
		return named[path] || d.inListed[path] || slices.ContainsFunc(configWords, func(w words) bool { return w.has(filepath.Base(path)) })
	}
}

// Expiring looks at this node's own version of the certificates that a group shows to its clients, and of its revocation lists.
func (l *Look) Expiring(d *drift.Description) (list []drift.Expiry) {
	for _, f := range d.Files {
		if !f.Shown || !filepath.IsAbs(f.Path) || !l.at(f.Path).is(unix.S_IFREG) {
			continue
		}
		k := l.content(l.at(f.Path)).pemFile
		past := l.now.After(k.expires)
		// A list with a short life is fetched by a job, which may do so at the last moment.
		watched := k.certKey != "" || k.isCRL && (past || k.expires.Sub(k.begins) >= 28*24*time.Hour)
		if watched && certs.Due(k.begins, k.expires, l.now) {
			list = append(list, drift.Expiry{Path: f.Path, At: k.expires, Past: past, List: k.isCRL})
		}
	}
	return list
}

// keys runs on a standby. It finds a key or certificate that exists, but that the server or its clients would refuse.
func (c *comparison) keys(want drift.File) drift.Difference {
	d, e := drift.Difference{Subject: want.Path, Weight: weigh(want)}, c.at(want.Path)
	if want.Form != formPEM || c.describe(want.Path, drift.Input).Form != formPEM {
		return d
	}
	switch own := c.content(e).pemFile; {
	case uint8(e.mode&0o066)&want.Hidden != 0:
		d.Aspect, d.Fault = "mode", fmt.Sprintf("is a private key with the mode %04o, which is wider than on %s", e.mode&0o777, c.holder)
		d.OpenHere, d.Copies = true, c.closable(want, e) && fileattr.ListAt(c.m.Root+e.real) == nil // a list sets bits of the mode
	case want.Key != "" && (own.privateKey == "" || own.privateKey != own.certKey) && c.describe(want.Key, drift.Input).Form == formPEM &&
		c.content(c.at(want.Key)).privateKey != own.certKey:
		d.Aspect, d.Fault = "key", "does not fit the key "+want.Key
	case want.Valid && c.now.After(own.expires):
		d.Aspect, d.Fault = "date", "has expired, unlike the one on "+c.holder
	case own.missingName(want.Names) != "":
		d.Aspect, d.Fault = "names", "is not valid for "+own.missingName(want.Names)+", unlike the one on "+c.holder
	case want.Chained && own.signedByCA && own.singleCert:
		d.Aspect, d.Fault = "chain", "lacks the certificate of its issuer, unlike the one on "+c.holder
	}
	return d
}
